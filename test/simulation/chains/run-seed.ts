import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { WorkerService } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import { SHARDS } from "../attach/grant-checker.ts";
import { RECOVERY_MS } from "../attach/progress-checker.ts";
import { Story } from "../scenarios/world.ts";
import { besideNodes, type Deployment, ON_WORKERS } from "../states/deployment.ts";
import { injectOwnerFaults } from "../states/faults.ts";
import { StateTable } from "../states/state-table.ts";
import { WorkerFleet } from "../workers/worker-fleet.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { BusyActors, PLAIN_PREFIX, PURE_PREFIX } from "./busy-actors.ts";
import { BUSY_KEYS, BusyWorkload, LONGEST_TIMEOUT_MS } from "./busy-workload.ts";
import { chainViolations, killViolations } from "./chain-checks.ts";
import type { ChainHistory } from "./history.ts";

const DEPLOYMENTS = [besideNodes(false), besideNodes(true), ON_WORKERS] as const;
/** Milliseconds after which the processes have attached, and the shards have settled. */
const STARTED_MS = 2_500;
/** Milliseconds between two calls that kill their worker. Its successors attach meanwhile. */
const KILL_PAUSE_MS = 6_000;

export interface ChainSeedRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly history: ChainHistory;
  /** Number of deliveries in which a follower has run. */
  readonly chains: number;
}

/** Sends bursts of calls to pure and plain actors under faults. By `seed % 3`, nodes, sidecars' processes or workers run them. */
export function runChainSeed(seed: number, faultsMs = 12_000): ChainSeedRun {
  const deployment = DEPLOYMENTS[seed % DEPLOYMENTS.length] as Deployment;
  const world = new ChainWorld(seed, deployment);
  const { story, actors } = world;
  const { cluster } = story;
  const service = deployment.serviceOf(cluster, () => actors.newRunner());
  service.start();
  story.pass(STARTED_MS);
  const untilMs = story.now + faultsMs;
  const workload = new BusyWorkload(cluster, true);
  workload.start(untilMs);
  const tempo = new HalfTempo(cluster.scheduler, cluster.prng.fork(), 0);
  injectFaults(cluster, untilMs, tempo, true);
  injectOwnerFaults(cluster, untilMs, BUSY_KEYS);
  service.injectFaults(untilMs, tempo);
  cluster.scheduler.runUntil(untilMs);

  cluster.heal();
  story.pass(1); // the last processes restart
  service.start();
  story.pass(RECOVERY_MS);
  return world.finish(workload);
}

/** The only faults are calls that kill their worker, each in a burst of others. */
export function runKillSeed(seed: number, kills = 4): ChainSeedRun {
  const world = new ChainWorld(seed, ON_WORKERS);
  const { story, actors } = world;
  const { cluster } = story;
  const fleet: WorkerFleet = new WorkerFleet(cluster, (worker) =>
    actors.newRunner(() => fleet.crash(worker, 0)),
  );
  fleet.scaleUpTo(3);
  story.pass(STARTED_MS);
  const workload = new BusyWorkload(cluster, false);
  for (let i = 0; i < kills; i++) {
    workload.sendBurst(cluster.prng.pick(BUSY_KEYS), "kill");
    story.pass(KILL_PAUSE_MS);
  }
  const hasEnded = ({ endedAt }: { endedAt: number }) => endedAt < Infinity;
  story.until("all calls end", LONGEST_TIMEOUT_MS, () =>
    workload.calls.every(({ sendings }) => sendings.every(hasEnded)),
  );
  const run = world.finish(workload);
  return { ...run, violations: [...run.violations, ...killViolations(run.history)] };
}

/** Three sources of faults act at once. At their own pace they would let few chains through. */
class HalfTempo extends Tempo {
  override pause(ms: number): number {
    return 2 * ms;
  }
}

class ChainWorld {
  readonly actors: BusyActors = new BusyActors(() => this.story.cluster);
  readonly story: Story;
  readonly #table: StateTable;

  constructor(
    private readonly seed: number,
    { flags, hasProcesses }: Deployment,
  ) {
    const configure = () => ({
      sharding: { shards: SHARDS, placement: "rendezvous" as const },
      statePrefixes: [PLAIN_PREFIX, PURE_PREFIX],
      stepRunner: hasProcesses ? undefined : this.actors.newRunner(),
    });
    this.story = new Story({ generations: true, drift: true, ...flags, configure }, seed);
    const { cluster } = this.story;
    // The promises assume that no proxy delivers a message twice.
    cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    cluster.network.neverRepeated.add(WorkerService.method.runStep.name);
    this.#table = new StateTable(cluster);
  }

  finish(workload: BusyWorkload): ChainSeedRun {
    const { seed, story, actors } = this;
    const unanswered = story.value(workload.writeEach());
    const history = { runs: actors.runs, calls: workload.calls, commits: this.#table.commits };
    const violations = [
      ...chainViolations(history),
      ...workload.violations,
      ...unanswered.map((key) => `after the faults a call to ${key} got no reply`),
    ];
    return { seed, violations, history, chains: actors.chains };
  }
}
