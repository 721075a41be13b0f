import { CommitChecker, checkSingleLeader } from "../world/checkers.ts";
import { SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import type { Prng } from "../world/prng.ts";
import { type RunOptions, readAll } from "../world/run-seed.ts";
import { Tempo } from "../world/tempo.ts";
import { GRANTS, nameOf, SHARDS } from "./grant-checker.ts";
import { injectProcessFaults } from "./process-faults.ts";
import { Services } from "./services.ts";

const LEASE_MS = 2_000;
/** Time from the last fault until the service must lead and own all keys. */
const RECOVERY_MS = 20_000;
/** Maximum time of the last messages. */
const LAST_MESSAGES_MS = 10_000;

export type AttachRunOptions = Pick<RunOptions, "faultsMs" | "protections" | "keepLines">;

/**
 * Runs nodes and their attached processes with faults, then without. Three nodes begin, or one in every fifth seed, each
 * with up to two processes. In every third seed the second and the fourth node run without `--attach`.
 * In every fourth seed only processes and their links have faults, so their grants last longer.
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
  violations.push(
    ...checkRecovery(cluster, services),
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
    takeOvers: observer.tokens.length,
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

/** Checks that a node leads. If the service runs anywhere, it must hold every grant, and reply. */
function checkRecovery(cluster: SimulatedCluster, services: Services): string[] {
  const { scheduler, nodes } = cluster;
  const { grantees, processes, messages, counters } = services;
  const when = `${RECOVERY_MS} ms after the last fault`;
  if (cluster.leaders().length === 0) return [`no node leads ${when}`];
  const stuck = processes.filter(({ isRunning }) => !isRunning);
  if (stuck.length > 0) return stuck.map(({ name }) => `${name} still attaches or closes ${when}`);
  if (grantees.length === 0) return [];
  const holders = GRANTS.map((grant) => grantees.find((each) => each.token(grant) !== null));
  const free = GRANTS.filter((_, index) => holders[index] === undefined);
  if (free.length > 0) return free.map((grant) => `no process holds ${nameOf(grant)} ${when}`);

  const handled = GRANTS.filter(
    (_, index) => !processes.some((each) => each === holders[index] && !each.hasHandlers),
  );
  counters.timeoutMs = LAST_MESSAGES_MS; // a commit from the time of the faults may still delay writes
  const sent = messages.sendToEach((nodes[0] as SimulatedNode).core, handled);
  const haveEnded = () => sent.values().every(({ outcome }) => outcome !== null);
  scheduler.runUntilDone(scheduler.now + LAST_MESSAGES_MS, haveEnded);
  const failed = [...sent].filter(([, { outcome }]) => outcome !== "ok");
  return failed.map(([grant, { outcome }]) => `a message to ${nameOf(grant)} ${when}: ${outcome}`);
}
