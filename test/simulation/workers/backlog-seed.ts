import type { KeyStep } from "../../../src/api/key-states.ts";
import { Rejected } from "../../../src/errors.ts";
import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { jsonOf } from "../../../src/portable/messages/message-data.ts";
import { UNKNOWN_METHOD } from "../../../src/portable/values/actor-arguments.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { PREFIX } from "../scenarios/step-story.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import { usualLength } from "../world/faults.ts";
import { type Ledger, LedgerQueue } from "./ledger-queue.ts";
import { LeftoverChecker } from "./leftover-checker.ts";
import { NODE_FAULTS } from "./node-faults.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";
import { StallChecker } from "./stall-checker.ts";
import { WorkerFleet } from "./worker-fleet.ts";
import { WorkerStory } from "./worker-story.ts";

/** Each owner gets more keys than it retries as probes, or tries at each sweep. */
const KEYS: readonly string[] = Array.from({ length: 120 }, (_, i) => `${PREFIX}${i}`);
const METHODS: readonly string[] = ["old", "newer", "newest"];
const ROUNDS = 6;

export interface BacklogRun {
  readonly seed: number;
  readonly violations: readonly string[];
  /** Numbers of all calls, and of those that rested when the last workers started. */
  readonly counts: Readonly<Record<"queued" | "resting", number>>;
}

/**
 * Queues calls for many keys while the service is down or lacks their methods, with deployments and faults of nodes in between.
 * In the end the service has all methods, and each call must run without waiting for the periodic sweep.
 */
export function runBacklogSeed(seed: number): BacklogRun {
  const leftovers = new LeftoverChecker();
  const story = new BacklogStory(seed, leftovers);
  const { cluster, fleet, queue } = story;
  story.addFirstWorker();
  for (let i = 0; i < ROUNDS; i++) story.runRound();
  const resting = cluster.inbox.waiting.filter(({ dueAt }) => dueAt === "rests").length;
  cluster.heal();
  story.deploy(METHODS);
  const violations = [
    ...new StallChecker(cluster, leftovers).drain(2 * LEASE_MS),
    ...queue.violations((key) => story.read(key)),
    ...fleet.overlaps.violations,
    ...fleet.all.flatMap(({ errors }) => errors),
    ...story.wrong,
    ...leftovers.checkIdleWorkers(cluster),
  ];
  return { seed, violations, counts: { queued: queue.count, resting } };
}

class BacklogStory extends WorkerStory {
  readonly fleet = new WorkerFleet(this.cluster, (worker) => this.#stepsOf(worker, ["old"]));
  readonly queue = new LedgerQueue(this.cluster);
  readonly #prng = this.cluster.prng.fork();

  constructor(seed: number, { clockOf }: LeftoverChecker) {
    super({ generations: true, drift: true, hasInbox: true, workersClock: clockOf }, {}, seed);
  }

  addFirstWorker(): void {
    this.fleet.start();
    this.pass(LEASE_MS);
  }

  /** Changes the service, queues calls, and may hit a node meanwhile. */
  runRound(): void {
    const { cluster, fleet } = this;
    const prng = this.#prng;
    const change = prng.pick(["none", "deploy", "deploy", "close", "crash"] as const);
    if (change === "deploy") this.deploy(METHODS.filter(() => prng.chance(0.6)));
    if (change === "close") for (const worker of fleet.running) void worker.close();
    if (change === "crash") for (const worker of fleet.running) worker.crash();
    const lastsMs = usualLength(prng) * LEASE_MS;
    const method = prng.pick(METHODS);
    for (let i = prng.pick([0, 5, 100]); i > 0; i--)
      cluster.scheduler.after(prng.between(0, lastsMs), () =>
        this.queue.queue(prng.pick(KEYS), { method }),
      );
    const victim = prng.pick(this.running);
    const [name, begin] = prng.pick(Object.entries(NODE_FAULTS));
    const end = victim !== undefined && prng.chance(0.4) ? begin(cluster, victim) : null;
    cluster.trace.add(
      this.now,
      `${change}, queue ${method}; ${end ? `${victim.address} ${name}` : "no fault"}`,
    );
    this.pass(lastsMs);
    end?.();
    this.pass(prng.between(0, 2) * LEASE_MS);
  }

  /** Replaces all workers by one or two that have these methods. */
  deploy(methods: readonly string[]): void {
    const { fleet } = this;
    const old = fleet.running;
    fleet.stepsOf = (worker) => this.#stepsOf(worker, methods);
    fleet.scaleUpTo(old.length + 1 + this.#prng.int(2));
    this.cluster.trace.add(this.now, `deploy ${methods}`);
    this.pass(this.#prng.between(0, 1_000));
    for (const worker of old) void worker.close();
  }

  #stepsOf({ machine }: SimulatedWorker, methods: readonly string[]): KeyStateRunner {
    const onMessage = async (state: Ledger, data: Uint8Array, { signal }: KeyStep<null>) => {
      const { method, label } = jsonOf(data) as Record<"method" | "label", string>;
      if (!methods.includes(method))
        throw new Rejected(UNKNOWN_METHOD, `no ${method}: there are ${methods}`);
      state.labels = [...(state.labels ?? []), label];
      await sleep(machine, this.#prng.between(0, 100), signal);
    };
    const runner = stepRunnerOf({ keyStates: { [PREFIX]: { initial: {}, onMessage } } });
    runner.methodsOf = () => methods;
    return runner;
  }
}
