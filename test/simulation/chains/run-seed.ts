import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { WorkerService } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import { DEFAULT_STREAM_LIMITS } from "../../../src/peers/link/limits.ts";
import { SHARDS } from "../attach/grant-checker.ts";
import { RECOVERY_MS } from "../attach/progress-checker.ts";
import { Story } from "../scenarios/world.ts";
import { besideNodes, type Deployment, ON_WORKERS, type Service } from "../states/deployment.ts";
import { injectOwnerFaults } from "../states/faults.ts";
import { StateTable } from "../states/state-table.ts";
import { WorkerFleet } from "../workers/worker-fleet.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import { ActivityTable } from "./activity-table.ts";
import { BusyActors, PLAIN_PREFIX, type ProcessOptions, PURE_PREFIX } from "./busy-actors.ts";
import { BUSY_KEYS, BusyWorkload, LONGEST_TIMEOUT_MS, MAX_MESSAGE_BYTES } from "./busy-workload.ts";
import { calmViolations, killViolations } from "./calm-checks.ts";
import { chainViolations } from "./chain-checks.ts";
import type { ChainHistory } from "./history.ts";

const DEPLOYMENTS = [besideNodes(false), besideNodes(true), ON_WORKERS] as const;
/** Milliseconds after which the processes have attached, and the shards have settled. */
const STARTED_MS = 2_500;
/** Milliseconds in which the last burst has sent its calls. */
const LAST_BURST_MS = 100;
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
  const world = new ChainWorld(seed, deploymentOf(seed), true);
  const { story, actors } = world;
  const { cluster } = story;
  const service = world.startService();
  const untilMs = story.now + faultsMs;
  const workload = new BusyWorkload(cluster, actors, true);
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

/** Like `runChainSeed`, without faults. So the checkers also know each call's outcome, deadline and position. */
export function runCalmSeed(seed: number, ms = 12_000): ChainSeedRun {
  const world = new ChainWorld(seed, deploymentOf(seed), false);
  const { story, actors } = world;
  world.startService();
  const workload = new BusyWorkload(story.cluster, actors, true);
  workload.start(story.now + ms);
  story.pass(ms + LAST_BURST_MS);
  world.awaitCalls(workload);
  return world.finish(workload, calmViolations);
}

/** Exceeds each bound of a chain on a key of its own, and lets timeouts end within chains. There are no faults. */
export function runFloodSeed(seed: number): ChainSeedRun {
  const world = new ChainWorld(seed, deploymentOf(seed), false);
  world.startService([{}]);
  const workload = new BusyWorkload(world.story.cluster, world.actors, false);
  workload.sendFlood(`${PURE_PREFIX}calls`, 400);
  workload.sendFlood(`${PURE_PREFIX}messages`, 12, { messageBytes: 60_000 });
  workload.sendFlood(`${PURE_PREFIX}replies`, 12, { replyBytes: 60_000 });
  for (const timeoutMs of [6, 8, 10, 12, LONGEST_TIMEOUT_MS])
    workload.sendSlowBurst(`${PURE_PREFIX}slow-${timeoutMs}`, timeoutMs);
  world.awaitCalls(workload);
  return world.finish(workload, calmViolations);
}

/** The only faults are calls that kill their worker, each in a burst of others. */
export function runKillSeed(seed: number, kills = 4): ChainSeedRun {
  const world = new ChainWorld(seed, ON_WORKERS, true);
  const { story, actors } = world;
  const { cluster } = story;
  const fleet: WorkerFleet = new WorkerFleet(cluster, (worker) =>
    actors.newRunner({ crash: () => fleet.crash(worker, 0) }),
  );
  fleet.scaleUpTo(3);
  story.pass(STARTED_MS);
  const workload = new BusyWorkload(cluster, actors, false);
  for (let i = 0; i < kills; i++) {
    workload.sendFatalBurst(cluster.prng.pick(BUSY_KEYS));
    story.pass(KILL_PAUSE_MS);
  }
  world.awaitCalls(workload);
  return world.finish(workload, killViolations);
}

function deploymentOf(seed: number): Deployment {
  return DEPLOYMENTS[seed % DEPLOYMENTS.length] as Deployment;
}

/** Only workers are chosen by their methods, so only they may lack one. Every fourth seed has processes of 0.11.0. */
function versionsOf(seed: number): ProcessOptions[] {
  const lacksMethod = deploymentOf(seed) === ON_WORKERS;
  return [{}, { lacksMethod }, { lacksMethod, ignoresFollowers: seed % 4 === 0 }];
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
  readonly #activities = new ActivityTable();

  constructor(
    private readonly seed: number,
    private readonly deployment: Deployment,
    drift: boolean,
  ) {
    const { flags, hasProcesses } = deployment;
    const configure = () => ({
      sharding: { shards: SHARDS, placement: "rendezvous" as const },
      statePrefixes: [PLAIN_PREFIX, PURE_PREFIX],
      limits: { ...DEFAULT_STREAM_LIMITS, maxMessageBytes: MAX_MESSAGE_BYTES },
      stepRunner: hasProcesses ? undefined : this.actors.newRunner(),
    });
    this.story = new Story({ generations: true, drift, ...flags, configure }, seed);
    const { cluster } = this.story;
    // The promises assume that no proxy delivers a message twice.
    cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    cluster.network.neverRepeated.add(WorkerService.method.runStep.name);
    this.#table = new StateTable(cluster, (rows) => this.#activities.record(rows, this.story.now));
  }

  /** Starts the processes with these versions in turn, and waits until they have attached. */
  startService(versions = versionsOf(this.seed)): Service {
    const { story, actors, deployment } = this;
    let started = 0;
    const service = deployment.serviceOf(story.cluster, () =>
      actors.newRunner(versions[started++ % versions.length]),
    );
    service.start();
    story.pass(STARTED_MS);
    return service;
  }

  awaitCalls(workload: BusyWorkload): void {
    this.story.until("all calls end", LONGEST_TIMEOUT_MS, () => workload.hasEnded);
  }

  /** `check` finds further violations. */
  finish(
    workload: BusyWorkload,
    check: (history: ChainHistory) => Iterable<string> = () => [],
  ): ChainSeedRun {
    const { seed, story, actors } = this;
    const { calls, operatorCalls } = workload;
    const unanswered = story.value(workload.writeEach());
    const stored = { commits: this.#table.commits, activities: this.#activities.commits };
    const history = { runs: actors.runs, calls, operatorCalls, ...stored };
    const violations = [
      ...chainViolations(history),
      ...check(history),
      ...workload.violations,
      ...unanswered.map((key) => `after the faults a call to ${key} got no reply`),
    ];
    return { seed, violations, history, chains: actors.chains };
  }
}
