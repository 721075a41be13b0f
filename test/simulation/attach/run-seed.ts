import { CommitChecker, checkSingleLeader } from "../world/checkers.ts";
import { SimulatedCluster } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import type { Prng } from "../world/prng.ts";
import { type RunOptions, readAll } from "../world/run-seed.ts";
import { Tempo } from "../world/tempo.ts";
import { SHARDS } from "./grant-checker.ts";
import { injectProcessFaults } from "./process-faults.ts";
import { ProgressChecker, RECOVERY_MS } from "./progress-checker.ts";
import { Services } from "./services.ts";

const LEASE_MS = 2_000;

export type AttachRunOptions = Pick<RunOptions, "faultsMs" | "protections" | "keepLines">;

/**
 * Runs nodes and their attached processes with faults, then without. Three nodes begin, or one in every fifth seed, each
 * with up to two processes. In every third seed the second and the fourth node run without `--attach`.
 * In every fourth seed only processes and their links have faults, so their grants last longer. Every second seed ends
 * with a crash loop.
 */
export function runAttachSeed(seed: number, options: AttachRunOptions = {}) {
  const { faultsMs = 30_000, protections = true, keepLines = false } = options;
  const violations: string[] = [];
  const observer = new CommitChecker();
  const attach = (address: string) => seed % 3 !== 0 || !/\.[24]:/.test(address);
  const cluster: SimulatedCluster = new SimulatedCluster(seed, {
    ...{ nodes: 0, leaseMs: LEASE_MS, generations: true, drift: true },
    ...{ observer, attach, protections, keepLines },
    configure: (address) => ({
      sharding: { shards: SHARDS, placement: "rendezvous" },
      ...(!attach(address) && services.handlersAt(address)),
    }),
  });
  const { scheduler } = cluster;
  const services = new Services(cluster);
  const { counters, messages, grants } = services;
  const prng = cluster.prng.fork();
  for (const number of seed % 5 === 2 ? [1] : [1, 2, 3]) {
    const node = cluster.add(`10.0.0.${number}:8080`);
    const processes = attach(node.address) ? prng.pick(number === 1 ? [1, 2] : [0, 1, 1, 2]) : 0;
    for (let i = 0; i < processes; i++) services.start(node);
  }
  scheduler.afterEach = () => {
    checkSingleLeader(cluster, violations);
    services.check();
  };
  const tempo = new Tempo(scheduler, prng.fork(), faultsMs);
  messages.start(faultsMs, 4, tempo);
  const ofNodes = injectFaults(cluster, seed % 4 === 1 ? 0 : faultsMs, tempo, true);
  const ofProcesses = injectProcessFaults(cluster, services, faultsMs, tempo);
  scheduler.runUntil(faultsMs);

  cluster.heal();
  endSomeServices(cluster, services, prng);
  scheduler.runUntil(faultsMs + RECOVERY_MS);
  const progress = new ProgressChecker(cluster, services);
  const stalls = progress.checkRecovery();
  if (stalls.length === 0 && seed % 2 === 0) stalls.push(...progress.checkBesideCrashLoop(prng));
  violations.push(
    ...stalls,
    ...observer.violations,
    ...grants.violations,
    ...messages.check(),
    ...counters.check(readAll(cluster, [...counters.keys])),
    ...services.errors,
  );
  return {
    seed,
    violations: violations as readonly string[],
    traceHash: cluster.trace.hash,
    lines: cluster.trace.lines,
    events: scheduler.events,
    simulatedMs: scheduler.now,
    /** The number of faults of each kind. */
    faults: new Map([...ofNodes, ...ofProcesses]) as ReadonlyMap<string, number>,
    /** Increments that were acknowledged, and that were refused for their fence. */
    acknowledged: counters.acknowledged,
    refused: counters.fenced,
    gets: counters.gets,
    replies: messages.replies,
    gains: grants.gains,
    crashLoops: progress.crashLoops,
    takeovers: observer.tokens.length,
  };
}

/** Leaves some nodes, or all, without a process for good. */
function endSomeServices(cluster: SimulatedCluster, services: Services, prng: Prng): void {
  const share = prng.pick([0, 0.3, 0.3, 0.6, 1]);
  const bare = cluster.nodes.filter(() => prng.chance(share));
  for (const process of services.processes.filter(({ node }) => bare.includes(node))) {
    if (process.isRunning && prng.chance(0.5)) process.close();
    else process.crash();
  }
}
