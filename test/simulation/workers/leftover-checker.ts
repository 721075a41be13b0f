import { RunStepEnd } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import type { Core } from "../../../src/node/core.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import type { StepCall } from "../../../src/actors/workers/step-call.ts";
import type { Worker } from "../../../src/actors/workers/worker.ts";
import { MAX_CONCURRENT_ALARMS } from "../../../src/portable/actors/checked-key-state.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { serverOf, WorkerStory } from "./worker-story.ts";

interface Pending {
  timers: number;
  readonly steps: Set<{ readonly key: string }>;
}

type IdleTimers = Readonly<Record<"leader" | "follower", number>>;

/** Finds the steps, slots, reservations and timers that the nodes still have after all work has ended. */
export class LeftoverChecker {
  static #idleTimers: IdleTimers | undefined;
  readonly #pending = new Map<Core, Pending>();

  /** The option `workersClock` of the cluster. Counts the timers, and the steps that the node's keys wait for. */
  readonly clockOf = (clock: Clock, core: Core): Clock => {
    const pending = { timers: 0, steps: new Set<{ key: string }>() };
    this.#pending.set(core, pending);
    queueMicrotask(() => countSteps(core, pending));
    return {
      bootId: clock.bootId,
      now: () => clock.now(),
      wallMicros: () => clock.wallMicros(),
      schedule(ms, run) {
        let isPending = true;
        const end = () => {
          if (isPending) pending.timers--;
          isPending = false;
        };
        pending.timers++;
        const timer = clock.schedule(ms, () => {
          end();
          run();
        });
        return {
          cancel() {
            end();
            timer.cancel();
          },
        };
      },
    };
  };

  /** Whether a running node waits for the result of a step of this key. */
  awaitsStep({ nodes }: SimulatedCluster, key: string): boolean {
    const steps = nodes
      .filter(isRunning)
      .flatMap(({ core }) => [...(this.#pending.get(core)?.steps ?? [])]);
    return steps.some((step) => step.key === key);
  }

  /** Call it when no step should run, while the workers are still attached. */
  checkIdleWorkers(cluster: SimulatedCluster): string[] {
    return cluster.nodes.filter(isRunning).flatMap((node) => {
      const workers = serverOf(node).home.all().toArray();
      const counts = {
        "steps of its keys": this.#pending.get(node.core)?.steps.size ?? 0,
        "steps in its workers": sum(workers.map(({ open }) => open.steps)),
        slots: sum(workers.map(takenSlotsOf)),
        reservations: reservationsAt(cluster, node, workers),
      };
      return describe(node, counts);
    });
  }

  /** Call it when all workers have ended. Passes time until their attachments have expired. */
  checkWithoutWorkers(cluster: SimulatedCluster): string[] {
    LeftoverChecker.#idleTimers ??= LeftoverChecker.#countIdleTimers();
    const idle = LeftoverChecker.#idleTimers;
    return Array.from(this.#timersAfterWorkers(cluster), ([node, timers]) => {
      const { home, directory } = serverOf(node);
      return describe(node, {
        timers: timers - idle[node.core.isLeader ? "leader" : "follower"],
        workers: home.all().toArray().length,
        "listed workers": directory.count,
      });
    }).flat();
  }

  #timersAfterWorkers({ nodes, scheduler, options }: SimulatedCluster): Map<SimulatedNode, number> {
    scheduler.runUntil(scheduler.now + 2 * options.leaseMs);
    const timersOf = ({ core }: SimulatedNode) => this.#pending.get(core)?.timers ?? 0;
    return new Map(nodes.filter(isRunning).map((node) => [node, timersOf(node)]));
  }

  /** Counts the timers of nodes that have had a worker, but neither steps nor faults. */
  static #countIdleTimers(): IdleTimers {
    const checker = new LeftoverChecker();
    const story = new WorkerStory({ workersClock: checker.clockOf });
    story.addWorker().crash();
    const timers = checker.#timersAfterWorkers(story.cluster);
    const [leader, follower] = story.leaderFirst().map((node) => timers.get(node));
    return { leader, follower } as IdleTimers;
  }
}

function countSteps({ workers }: Core, pending: Pending): void {
  if (workers === null) return;
  const { steps } = workers;
  const run = steps.run.bind(steps);
  steps.run = (...step) => {
    const entry = { key: step[1].key };
    pending.steps.add(entry);
    return run(...step).finally(() => pending.steps.delete(entry));
  };
}

/** Takes each prefix's slots until none is free. */
function takenSlotsOf({ slots, attachment: { stateHandlers } }: Worker): number {
  const taken = stateHandlers.prefixes.map((prefix) => {
    const frees: (() => void)[] = [];
    const alarm = { step: { prefix, isAlarm: true }, asAttempt: {} };
    while (slots.hasFree(alarm)) frees.push(slots.take(alarm, `probe ${frees.length}`));
    for (const free of frees) free();
    return (stateHandlers.maxConcurrentAlarms(prefix) ?? MAX_CONCURRENT_ALARMS) - frees.length;
  });
  return sum(taken);
}

/** Offers each worker a deciding attempt that is already canceled. A worker that is still reserved is busy for it. */
function reservationsAt(
  { scheduler }: SimulatedCluster,
  node: SimulatedNode,
  workers: readonly Worker[],
): number {
  let busy = 0;
  for (const { id, takesSteps, attachment } of workers) {
    if (!takesSteps) continue;
    const call = {
      ...{ worker: id, key: "", callers: "", data: new Uint8Array(), timeoutMs: 1 },
      step: { prefix: attachment.stateHandlers.prefixes[0], isAlarm: true },
      asAttempt: { isDeciding: true, waitMs: 0, waitedMs: 0, waitingAlarms: 0 },
    } as StepCall;
    void Promise.resolve(serverOf(node).home.run(call, AbortSignal.abort())).then(({ end }) => {
      if (end === RunStepEnd.BUSY) busy++;
    });
  }
  scheduler.runUntil(scheduler.now);
  return busy;
}

function isRunning({ machine, core }: SimulatedNode): boolean {
  return machine.alive && core.running;
}

function describe({ address }: SimulatedNode, counts: Record<string, number>): string[] {
  const left = Object.entries(counts).filter(([, count]) => count > 0);
  return left.map(([what, count]) => `left behind: ${what}: ${count} on ${address}`);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
