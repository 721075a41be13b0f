import type { MessageContext } from "../../../src/api/messages.ts";
import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { WorkerService } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import type { KeyStateRunner, StepContext } from "../../../src/portable/actors/run-step.ts";
import { stepViolations } from "../../kit/histories/step-checks.ts";
import type { StepHistory } from "../../kit/histories/step-history.ts";
import { injectOwnerFaults } from "../states/faults.ts";
import { LoggingHandlers, PREFIX } from "../states/handlers.ts";
import { LastCalls } from "../states/last-calls.ts";
import { SkewedCluster } from "../states/skewed-cluster.ts";
import { StateTable } from "../states/state-table.ts";
import { StateWatchers } from "../states/watchers.ts";
import { StepWorkload } from "../states/workload.ts";
import { CommitChecker } from "../world/checkers.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { injectWorkerFaults } from "./faults.ts";
import { LeftoverChecker } from "./leftover-checker.ts";
import { injectSingleFaults } from "./node-faults.ts";
import {
  countQueuedCalls,
  type QueuedCounts,
  queuedMessagesOf,
  queuedViolations,
} from "./queued-checks.ts";
import { QueuedWorkload } from "./queued-workload.ts";
import { shardTokensOf } from "./shard-tokens.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";
import { StallChecker } from "./stall-checker.ts";
import { WorkerFleet } from "./worker-fleet.ts";
import { SHARDS } from "./worker-story.ts";

const LEASE_MS = 2_000;
const WORKERS = 3;
/** Milliseconds after which the workers have attached, and the shards have settled. */
const STARTED_MS = 2_500;
/** Milliseconds after the faults. They outlast the longest timeout of a call. */
const RECOVERY_MS = 16_000;
/** Mean pause of one caller in milliseconds. */
const PAUSE_MS = 200;
/** Maximum milliseconds until a worker that a handler has killed is replaced. */
const RESTART_MS = 2_000;

/**
 * "all": nodes, workers, the network and the database have faults at the same time. "workers": only workers and their links
 * have. "single": one node at a time has a fault, while workers come and go.
 */
export type FaultMix = "all" | "workers" | "single";

export interface WorkerRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly history: StepHistory;
  /** Number of deliveries in which a follower has run. */
  readonly chains: number;
  /** The number of faults of each kind. */
  readonly faults: ReadonlyMap<string, number>;
  /** Number of steps that began while their key's former step, which had had its signal, still ran. */
  readonly besideAborted: number;
  readonly queued: QueuedCounts;
  readonly traceHash: string;
}

export function faultMixOf(seed: number): FaultMix {
  return (["single", "all", "workers"] as const)[seed % 3] as FaultMix;
}

/** Runs direct calls, queued calls and alarms of the same keys on three nodes and their workers: with faults, and then without. */
export function runWorkerSeed(seed: number, faultsMs = 20_000): WorkerRun {
  const world = new WorkerWorld(seed);
  const { cluster, fleet, workload, queue, table, handlers, watchers, leftovers } = world;
  const { scheduler } = cluster;
  const mix = faultMixOf(seed);
  scheduler.runUntil(STARTED_MS);
  const tokens = shardTokensOf(cluster, SHARDS);
  const untilMs = scheduler.now + faultsMs;
  workload.start(untilMs, PAUSE_MS);
  queue.start(untilMs);
  const faults = world.injectFaults(mix, untilMs);
  scheduler.runUntil(untilMs);

  const stalled = world.recover();
  const hasMoved = mix === "workers" && shardTokensOf(cluster, SHARDS) !== tokens;
  const last = new LastCalls(cluster);
  const unanswered = last.await(workload.sendToEach(last.core));
  last.ringAllAlarms();
  scheduler.runUntilDone(scheduler.now + RECOVERY_MS, () => watchers.behind().length === 0);
  const messages = [...workload.messages, ...queuedMessagesOf(queue.calls)];
  const history = { ends: last.readEnds(), runs: handlers.runs, messages, commits: table.commits };
  const violations = [
    ...stepViolations(history),
    ...queuedViolations(queue.calls, history),
    ...stalled,
    ...fleet.overlaps.violations,
    ...(hasMoved ? ["a fault of a worker has moved a shard or the leadership"] : []),
    ...[table, watchers, workload, world.observer].flatMap((checker) => checker.violations),
    ...watchers.behind(),
    ...unanswered.map(({ key, code }) => `after the faults a message to ${key} ended with ${code}`),
    ...fleet.all.flatMap(({ errors }) => errors),
    ...leftovers.checkIdleWorkers(cluster),
  ];
  for (const worker of fleet.running) worker.crash();
  violations.push(...leftovers.checkWithoutWorkers(cluster));
  return {
    ...{ seed, violations, history, chains: handlers.chains, traceHash: cluster.trace.hash },
    faults: new Map(faults.flatMap((counts) => [...counts])),
    besideAborted: fleet.overlaps.besideAborted,
    queued: countQueuedCalls(queue.calls, history),
  };
}

/** Three sources of faults act at once. At their own pace they would let few steps through. */
class SlowTempo extends Tempo {
  override pause(ms: number): number {
    return 2 * ms;
  }
}

/** The cluster of one seed, with its workers and their users. */
class WorkerWorld {
  readonly observer = new CommitChecker();
  readonly leftovers = new LeftoverChecker();
  readonly cluster: SkewedCluster;
  readonly handlers: LoggingHandlers;
  readonly fleet: WorkerFleet;
  readonly table: StateTable;
  readonly workload: StepWorkload;
  readonly queue: QueuedWorkload;
  readonly watchers: StateWatchers;

  constructor(seed: number) {
    const cluster = new SkewedCluster(seed, {
      ...{ nodes: 0, leaseMs: LEASE_MS, generations: true, drift: true, observer: this.observer },
      workers: () => true,
      hasInbox: true,
      workersClock: this.leftovers.clockOf,
      configure: () => ({
        sharding: { shards: SHARDS, placement: "rendezvous" },
        statePrefixes: [PREFIX],
      }),
    });
    // The promises assume that no proxy delivers a message twice.
    cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    cluster.network.neverRepeated.add(WorkerService.method.runStep.name);
    this.cluster = cluster;
    this.handlers = new LoggingHandlers(cluster);
    this.table = new StateTable(cluster);
    this.workload = new StepWorkload(cluster);
    this.queue = new QueuedWorkload(cluster);
    for (const number of [1, 2, 3]) cluster.add(`10.0.0.${number}:8080`);
    this.watchers = new StateWatchers(cluster, this.table);
    this.fleet = new WorkerFleet(cluster, (worker) => this.#stepsOf(worker));
    this.fleet.scaleUpTo(WORKERS);
  }

  injectFaults(mix: FaultMix, untilMs: number): ReadonlyMap<string, number>[] {
    const { cluster, fleet } = this;
    if (mix === "single") return [injectSingleFaults(fleet, untilMs)];
    const tempo = new (mix === "all" ? SlowTempo : Tempo)(
      cluster.scheduler,
      cluster.prng.fork(),
      0,
    );
    const ofWorkers = injectWorkerFaults(fleet, untilMs, tempo);
    if (mix === "workers") return [ofWorkers];
    return [
      ofWorkers,
      injectFaults(cluster, untilMs, tempo, true),
      injectOwnerFaults(cluster, untilMs),
    ];
  }

  /** Ends the faults, and gives the cluster its time to recover and to run all queued calls. Returns the violations. */
  recover(): string[] {
    this.cluster.heal();
    this.handlers.phase = "settling";
    const stalled = new StallChecker(this.cluster, this.leftovers).drain(RECOVERY_MS);
    this.cluster.scheduler.runUntilDone(Infinity, () => !this.handlers.isHanging);
    return stalled;
  }

  /** The log of handlers needs the time of day of each step's owner. */
  #stepsOf(worker: SimulatedWorker): KeyStateRunner {
    // By key, since other keys' steps begin between the calls of a chain.
    const owners = new Map<string, SimulatedNode>();
    const crash = () => this.fleet.crash(worker, this.cluster.prng.between(0, RESTART_MS));
    const runner = this.handlers.runnerAt((key) => ({
      node: owners.get(key) as SimulatedNode,
      machine: worker.machine,
      crash,
    }));
    const run = runner.run.bind(runner);
    runner.run = (request, context) => {
      const owner = this.#ownerOf(context as StepContext & MessageContext, request.data === null);
      owners.set(context.key, owner);
      return run(request, context);
    };
    return runner;
  }

  /** A message's step whose key has no owner now is never stored, so any node will do for it. */
  #ownerOf({ key, from }: StepContext & MessageContext, isAlarm: boolean): SimulatedNode {
    const { nodes } = this.cluster;
    const owner = nodes.find(({ address, machine, core }) =>
      isAlarm ? address === from : machine.alive && core.owners.messages.owned(key) !== null,
    );
    return owner ?? (nodes[0] as SimulatedNode);
  }
}
