import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { stepViolations } from "../../kit/histories/step-checks.ts";
import type { StepHistory } from "../../kit/histories/step-history.ts";
import { SHARDS } from "../attach/grant-checker.ts";
import { injectProcessFaults } from "../attach/process-faults.ts";
import { RECOVERY_MS } from "../attach/progress-checker.ts";
import { Services } from "../attach/services.ts";
import { CommitChecker } from "../world/checkers.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { injectOwnerFaults } from "./faults.ts";
import { LoggingHandlers, PLANNED_FAILURE, PREFIX } from "./handlers.ts";
import { LastCalls } from "./last-calls.ts";
import { SkewedCluster } from "./skewed-cluster.ts";
import { StateTable } from "./state-table.ts";
import { StateWatchers } from "./watchers.ts";
import { StepWorkload } from "./workload.ts";

const LEASE_MS = 2_000;
const FAULTS_MS = 25_000;
/** The trimming begins a minute after the first steps, and reads again every 10 s. */
const UNTIL_TRIMMING_MS = 72_000;
/** Mean pauses of one caller. */
const PAUSE_MS = { busy: 200, calm: 1_500 } as const;

export interface StateRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly history: StepHistory;
  /** Number of deliveries in which a follower has run. */
  readonly chains: number;
  /** The number of faults of each kind. */
  readonly faults: ReadonlyMap<string, number>;
  /** Versions that watchers have got, that they have skipped, and that the leader has trimmed. */
  readonly versions: Readonly<Record<"seen" | "skipped" | "trimmed", number>>;
}

/**
 * Runs keys with a state on three nodes: with faults, and then without. In odd seeds the nodes run the handlers
 * themselves. In even seeds attached processes do, but in every fourth seed not at the second and the fourth node. In
 * every third seed the faults begin with the trimming, and two watchers are over a minute late.
 */
export function runStateSeed(seed: number, faultsMs = FAULTS_MS): StateRun {
  const world = new StateWorld(seed);
  const { cluster, workload, watchers, table, handlers, services } = world;
  const { scheduler } = cluster;
  if (seed % 3 === 0) {
    workload.start(UNTIL_TRIMMING_MS, PAUSE_MS.calm);
    watchers.delaySome(UNTIL_TRIMMING_MS + 5_000);
    scheduler.runUntil(cluster.prng.between(0.9, 1) * UNTIL_TRIMMING_MS);
  }
  const untilMs = scheduler.now + faultsMs;
  workload.start(untilMs, PAUSE_MS.busy);
  const tempo = new HalfTempo(scheduler, cluster.prng.fork(), 0);
  const faults = [
    injectFaults(cluster, untilMs, tempo, true),
    injectOwnerFaults(cluster, untilMs),
    injectProcessFaults(cluster, services, untilMs, tempo),
  ];
  scheduler.runUntil(untilMs);

  world.recover();
  const last = new LastCalls(cluster);
  const unanswered = last.await(workload.sendToEach(last.core));
  last.ringAllAlarms();
  scheduler.runUntilDone(scheduler.now + RECOVERY_MS, () => watchers.behind().length === 0);
  const { messages } = workload;
  const history = { ends: last.readEnds(), runs: handlers.runs, messages, commits: table.commits };
  const violations = [
    ...stepViolations(history),
    ...[table, watchers, workload, world.observer].flatMap((checker) => checker.violations),
    ...watchers.behind(),
    ...unanswered.map(({ key, code }) => `after the faults a message to ${key} ended with ${code}`),
    ...services.errors.filter((error) => !error.includes(PLANNED_FAILURE)),
  ];
  return {
    ...{ seed, violations, history, chains: handlers.chains },
    faults: new Map(faults.flatMap((counts) => [...counts])),
    versions: { ...watchers.counts, trimmed: table.trimmed },
  };
}

/** Three sources of faults act at once. At their own pace they would let few steps through. */
class HalfTempo extends Tempo {
  override pause(ms: number): number {
    return 2 * ms;
  }
}

/** The cluster of one seed, with its services and their users. */
class StateWorld {
  readonly observer = new CommitChecker();
  readonly cluster: SkewedCluster;
  readonly handlers: LoggingHandlers;
  readonly services: Services;
  readonly table: StateTable;
  readonly workload: StepWorkload;
  readonly watchers: StateWatchers;

  constructor(seed: number) {
    const attach = (address: string) =>
      seed % 2 === 0 && (seed % 4 > 0 || !/\.[24]:/.test(address));
    const cluster = new SkewedCluster(seed, {
      ...{ nodes: 0, leaseMs: LEASE_MS, generations: true, drift: true },
      ...{ observer: this.observer, attach },
      configure: (address) => ({
        sharding: { shards: SHARDS, placement: "rendezvous" },
        statePrefixes: [PREFIX],
        stepRunner: attach(address)
          ? undefined
          : this.handlers.runnerAt(() => this.#hostAt(address)),
      }),
    });
    // The promises assume that no proxy delivers a message twice.
    cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    this.cluster = cluster;
    this.handlers = new LoggingHandlers(cluster);
    this.services = new Services(cluster, (process) => this.handlers.runnerAt(() => process));
    this.table = new StateTable(cluster);
    this.workload = new StepWorkload(cluster);
    for (const number of [1, 2, 3]) cluster.add(`10.0.0.${number}:8080`);
    this.watchers = new StateWatchers(cluster, this.table);
    this.services.startWithHandlers();
  }

  /** Ends the faults, and gives the cluster its time to recover. */
  recover(): void {
    const { scheduler } = this.cluster;
    this.cluster.heal();
    this.handlers.phase = "settling";
    scheduler.runUntil(scheduler.now + 1); // the last processes restart
    this.services.startWithHandlers();
    scheduler.runUntil(scheduler.now + RECOVERY_MS);
  }

  #hostAt(address: string) {
    const node = this.cluster.nodes.find((each) => each.address === address) as SimulatedNode;
    return { node, machine: node.machine };
  }
}
