import { lockRowName } from "../../../src/lease/row-name.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { HeldPermit } from "../../../src/claims/permits/held-permit.ts";
import { permitTiming } from "../../../src/claims/permits/timing.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import { checkLogHistories } from "../../kit/histories/log-model.ts";
import {
  CommitChecker,
  checkConditions,
  checkLog,
  checkLostToken,
  checkRealTimeOrder,
  checkSingleLeader,
} from "./checkers.ts";
import { type ClusterOptions, SimulatedCluster, type SimulatedNode } from "./cluster.ts";
import { injectFaults } from "./faults.ts";
import { addGoContenders } from "./go-contender.ts";
import { KeyWorkload } from "./key-workload.ts";
import { checkOldCursors } from "./old-cursors.ts";
import { makeLastCalls } from "./last-calls.ts";
import { LockWorkload } from "./lock-workload.ts";
import { MAX_DRIFT } from "./machine.ts";
import { ManyNames, RARE_KEYS } from "./many-names.ts";
import { DOCUMENTS, OwnerWorkload } from "./owner-workload.ts";
import { PermitWorkload } from "./permit-workload.ts";
import { addPromotions, type Replication } from "./postgres.ts";
import { RegisterWorkload } from "./register-workload.ts";
import { Tempo } from "./tempo.ts";
import { WatchWorkload } from "./watch-workload.ts";
import { isUnknown, KEYS, type PutRecord, Workload } from "./workload.ts";

const LEASE_MS = 2_000;
/** Longer than any call takes, and longer than the leader waits before it revokes a permit. */
const CLOSING_MS = slowest(permitTiming(LEASE_MS).revokeAfterMs) + 1_000;
/** Maximum time from the last fault until all nodes know one leader, its term and each other. */
const RECOVERY_MS = 15_000;
/** Maximum time from the last fault until a node leads: a pending call times out, and the last lease expires. */
const LEADS_AGAIN_MS = slowest(leaseTiming(LEASE_MS).takeoverAgeMs + LEASE_MS / 2);
/** Additional time if a Go contender left a marker. */
const PAST_MARKER_MS = slowest(leaseTiming(LEASE_MS).takeoverAgeMs);
/** Maximum time until all nodes have renewed their sessions: a pending call times out, and its retry succeeds. */
const RENEWED_MS = slowest(LEASE_MS + LEASE_MS / 2);

/** Maximum time for which a permit is held after a promotion has lost its row: the old leader may still renew it. */
const LOST_PERMIT_MS = slowest(LEASE_MS + permitTiming(LEASE_MS).leaseMs);

/** Maximum time of a watcher's last read, with one retry. */
const WATCHED_MS = 20_000;

/** Maximum time from the last call until all lifetimes have ended, and readers know that. */
const EXPIRED_MS = 20_000;
/** Time in which a new leader erases what is old enough. */
const ERASED_MS = 100_000;
const HOUR_MS = 3_600_000;

export interface RunOptions extends Pick<
  ClusterOptions,
  "store" | "clock" | "generations" | "protections" | "keepLines"
> {
  /** Simulated milliseconds with faults. Default 30,000. */
  readonly faultsMs?: number;
  /** Uses PostgreSQL's rules, and promotes replicas. */
  readonly postgres?: Replication | undefined;
  /** Whether the `KeyWorkload` runs, which doubles the time of a run. Default: in every third seed. */
  readonly hasKeys?: boolean;
}

export type RunResult = ReturnType<typeof runSeed>;

/**
 * Runs a cluster of five nodes with faults, then without. Checks safety after every event, and progress at the end. Clocks
 * drift in every second seed, every fourth seed has contenders of the Go system, and in every fifth seed keys have
 * owners. Every third seed has transactions, deletes, lifetimes and reads by prefix. In even seeds the rows of a commit
 * share their timestamp. In every fifteenth seed some nodes watch many names.
 */
export function runSeed(seed: number, options: RunOptions = {}) {
  const { faultsMs = 30_000, postgres, hasKeys = seed % 3 === 0, ...clusterOptions } = options;
  const go = seed % 4 === 0 && postgres === undefined;
  const databaseJumps = !go && seed % 4 !== 2;
  const violations: string[] = [];
  const observer = new CommitChecker();
  const owners = seed % 5 === 0 && postgres === undefined ? new OwnerWorkload(() => cluster) : null;
  const cluster: SimulatedCluster = new SimulatedCluster(seed, {
    ...(owners && { configure: owners.configure }),
    generations: true,
    ...clusterOptions,
    nodes: 5,
    leaseMs: LEASE_MS,
    observer,
    drift: seed % 2 === 1,
    postgres: postgres !== undefined,
  });
  const { scheduler } = cluster;
  if (!databaseJumps && postgres === undefined) {
    cluster.database.setAbilities({
      versionsPerKey: go ? "one" : "rising-ids",
    });
  }
  // The table's history has no place for commits that a promotion loses.
  const keys = hasKeys && postgres !== "asynchronous" ? new KeyWorkload(cluster, observer) : null;
  const lost: string[] = [];
  const workload = new Workload(cluster);
  // A key that is replaced both ways is linearizable only while the database's clock is not set back.
  const registers = new RegisterWorkload(cluster, databaseJumps ? 0 : 0.3);
  const locks = new LockWorkload(cluster);
  // A permit whose row an asynchronous replica lacks is held beyond the limit: docs/operate/postgres.md.
  const permits = new PermitWorkload(cluster, (claim) => {
    const lostAt =
      claim instanceof HeldPermit ? observer.lostGrants.get(claim.claim.grant) : undefined;
    return lostAt !== undefined && scheduler.now < lostAt + LOST_PERMIT_MS;
  });
  const watches = new WatchWorkload(cluster);
  const hasManyNames = keys !== null && seed % 15 === 9;
  const manyNames = hasManyNames ? new ManyNames(cluster, keys.readers) : null;
  scheduler.afterEach = () => {
    locks.holders.check();
    permits.holders.check();
    const leaders = cluster.leaders();
    checkSingleLeader(cluster, violations, leaders);
    checkLostToken(cluster, observer, lost, leaders);
  };
  const workMs = faultsMs + RECOVERY_MS;
  const tempo = new Tempo(scheduler, cluster.prng.fork(), faultsMs);
  workload.start(workMs, 4, tempo);
  registers.start(workMs, 2, tempo);
  locks.start(workMs, 3, tempo);
  permits.start(workMs, 3, tempo);
  watches.start(workMs, 3);
  owners?.start(workMs, 3, tempo);
  keys?.start(workMs, tempo);
  manyNames?.start(faultsMs);
  const faults = injectFaults(cluster, faultsMs, tempo, databaseJumps);
  if (go) addGoContenders(cluster, faultsMs);
  if (postgres !== undefined) addPromotions(cluster, postgres, faultsMs);
  scheduler.runUntil(faultsMs);

  cluster.heal();
  const leadsAgainMs = LEADS_AGAIN_MS + (go ? PAST_MARKER_MS : 0);
  if (!scheduler.runUntilDone(faultsMs + leadsAgainMs, () => cluster.leaders().length > 0)) {
    violations.push(`nobody leads ${leadsAgainMs} ms after the last fault: ${describe(cluster)}`);
  }
  if (!scheduler.runUntilDone(faultsMs + RECOVERY_MS, () => isWhole(cluster))) {
    violations.push(`not whole ${RECOVERY_MS} ms after the last fault: ${describe(cluster)}`);
  }
  if (owners !== null) {
    const isRenewed = () => cluster.nodes.every(hasRenewedSession);
    if (!scheduler.runUntilDone(scheduler.now + RENEWED_MS, isRenewed))
      violations.push(`a session is not renewed ${RENEWED_MS} ms after recovery`);
  }
  watches.watchEverywhere("last");
  const lastPuts = cluster.nodes.map((_, i) => workload.put("last", i));
  owners?.finish();
  const lastLocks = locks.lastRound();
  const lastPermits = permits.lastRound();
  const failedLastCalls = makeLastCalls(cluster);
  for (const part of [workload, registers, locks, permits, watches, keys]) part?.stop();
  // When a leader has led for this time, no earlier write can still arrive.
  const endedAt = scheduler.now;
  const lastTermAt = () => Math.min(endedAt + RECOVERY_MS, Math.max(endedAt, observer.heldSince));
  const closedAt = () => lastTermAt() + CLOSING_MS;
  while (scheduler.now < closedAt()) scheduler.runUntil(closedAt());
  for (const put of lastPuts) {
    if (put?.outcome !== "ok")
      violations.push(`a put after recovery: ${put?.outcome ?? "no node"}`);
  }
  if (lastLocks() > 0) violations.push(`${lastLocks()} locks did not work after recovery`);
  if (lastPermits() > 0) violations.push(`${lastPermits()} permits did not work after recovery`);
  violations.push(...failedLastCalls());

  const stored = readAll(cluster, [...KEYS, "last"]);
  scheduler.runUntilDone(scheduler.now + WATCHED_MS, () => watches.isComplete(stored));
  if (manyNames !== null) {
    const rare = readAll(cluster, RARE_KEYS);
    scheduler.runUntilDone(scheduler.now + WATCHED_MS, () => manyNames.watches.isComplete(rare));
    violations.push(...manyNames.watches.check(rare));
  }
  // Callers may have read versions that a promotion lost, so the history of such a key is not linearizable.
  const { lostVersions } = observer;
  const kept = new Map([...stored].filter(([key]) => !lostVersions.has(key)));
  const isKept = ({ key, id }: PutRecord) => lostVersions.get(key)?.has(id) !== true;
  const puts = workload.puts.filter(isKept);
  const histories = [...workload.histories()].filter(([key]) => kept.has(key));
  violations.push(
    ...lost,
    ...locks.wrong,
    ...locks.holders.violations,
    ...permits.wrong,
    ...permits.holders.violations,
    ...readNow(cluster, permits.leaks()),
    ...(owners?.check(readAll(cluster, DOCUMENTS)) ?? []),
    ...observer.violations,
    ...workload.wrong,
    ...checkLog(workload.puts, stored, isKept),
    ...checkConditions(puts, stored),
    ...checkLogHistories(new Map(histories), oldestFirst(kept)),
    ...(postgres === "asynchronous" ? [] : registers.check()),
    ...watches.check(kept),
    ...checkRealTimeOrder(puts),
  );
  if (keys !== null) violations.push(...finishKeys(cluster, keys));
  const countPuts = (outcome: string) =>
    workload.puts.filter((put) => put.outcome === outcome).length;
  return {
    seed,
    violations: violations as readonly string[],
    traceHash: cluster.trace.hash,
    lines: cluster.trace.lines,
    events: scheduler.events,
    simulatedMs: scheduler.now,
    /** The number of faults of each kind. */
    faults,
    acknowledged: countPuts("ok"),
    /** Acknowledged `noAppend` puts. */
    replaced: registers.acknowledged,
    refused: countPuts("conflict"),
    unknown: workload.puts.filter(isUnknown).length,
    gets: workload.gets.length,
    watched: watches.seen,
    /** Versions that the watchers of many names received. */
    watchedAmongMany: manyNames?.watches.seen ?? 0,
    /** Acknowledged updates through the owners of keys, and senders that gave up. */
    updates: owners?.acknowledged.size ?? 0,
    keys: keys?.counts ?? null,
    gaveUp: owners?.gaveUp ?? 0,
    locksTaken: locks.acquired,
    permitsTaken: permits.acquired,
    /** Takeovers of the leader lock by Hedgerow nodes. */
    takeovers: observer.tokens.length,
    goTakeovers: observer.goTakeovers,
    markersOvercome: observer.markersOvercome,
    promotions: observer.promotions,
    lostVersions: [...lostVersions.values()].reduce((sum, ids) => sum + ids.size, 0),
  };
}

/** Checks the keys when their lifetimes have ended, and their rows when they are hours old. */
function finishKeys(cluster: SimulatedCluster, keys: KeyWorkload): string[] {
  const { scheduler, nodes } = cluster;
  const deadline = scheduler.now + EXPIRED_MS;
  while (!keys.isComplete() && scheduler.now < deadline) scheduler.runUntil(scheduler.now + 500);
  const violations = keys.check();
  // A new leader takes the age of rows from the database's clock, so the hours need not be simulated.
  for (const node of nodes) cluster.crash(node);
  cluster.jump(cluster.databaseMachine, 3 * HOUR_MS);
  cluster.restart(nodes[0] as SimulatedNode);
  scheduler.runUntil(scheduler.now + ERASED_MS);
  violations.push(...keys.table.violations, ...keys.lifetimes.checkErasure());
  return [...violations, ...checkOldCursors(cluster, nodes[0] as SimulatedNode, keys.table)];
}

/** The simulated time in which `ms` pass on the slowest clock. */
function slowest(ms: number): number {
  return ms / (1 - MAX_DRIFT);
}

/** Whether all nodes know one leader, its term and each other. */
function isWhole(cluster: SimulatedCluster): boolean {
  const [leader, second] = cluster.leaders();
  if (leader === undefined || second !== undefined) return false;
  // A Go contender may have overwritten the row just before the faults ended. The leader has not noticed that yet.
  if (cluster.database.locks.read(lockRowName("simulated"))?.isGoTerm === true) return false;
  // A promotion may have ended the leader's claim in the same way.
  if (cluster.postgres?.token(lockRowName("simulated")) === null) return false;
  // A leader that was paused until the faults ended may have too little time left for a renewal.
  if ((leader.core.election?.lease.heldForMs ?? 0) < LEASE_MS / 2) return false;
  // A node that learns of a restart ends its streams to that address.
  const processes = processesKnownTo(leader);
  if (!cluster.nodes.every((node) => Bun.deepEquals(processesKnownTo(node), processes)))
    return false;
  return cluster.nodes.every(
    ({ core }) =>
      core.running &&
      core.leader === leader.address &&
      // The same address may have a new term. A stream that a node opens under the previous one ends with it.
      core.token === leader.core.token &&
      core.members().filter((member) => !member.suspect).length === cluster.nodes.length,
  );
}

/**
 * Whether a node's session has enough time left for a renewal. If a fault has dropped the last renewal, the node may
 * lose its shards after the faults have ended, and the database then rightly refuses the put of a running handler.
 */
function hasRenewedSession({ core }: SimulatedNode): boolean {
  return core.running && core.owners.shardHolder.sessionHeldForMs >= LEASE_MS / 2;
}

function processesKnownTo({ core }: SimulatedNode): Map<string, number> {
  return new Map(core.members().map(({ address, incarnation }) => [address, incarnation]));
}

function describe(cluster: SimulatedCluster): string {
  return cluster.nodes
    .map(
      ({ address, core }) => `${address} knows ${core.leader} and ${core.members().length} members`,
    )
    .join("; ");
}

/** Reads the database directly, without faults. */
function readNow<T>({ scheduler }: SimulatedCluster, reading: Promise<T>): T {
  let found: { readonly value: T } | null = null;
  void reading.then((value) => {
    found = { value };
  });
  scheduler.runUntil(scheduler.now);
  return (found as unknown as { readonly value: T }).value;
}

/** The versions of each key in the database, newest first. */
export function readAll(
  cluster: SimulatedCluster,
  keys: readonly string[],
): Map<string, StoredEntry[]> {
  const { log } = cluster.database.connect();
  if (log === null) throw new Error("the simulated database has a log");
  const reading = Promise.all(keys.map((key) => log.read(key, -1)));
  return new Map(readNow(cluster, reading).map((entries, i) => [keys[i] ?? "", entries]));
}

function oldestFirst(stored: ReadonlyMap<string, readonly StoredEntry[]>): Map<string, string[]> {
  return new Map([...stored].map(([key, entries]) => [key, entries.map(({ id }) => id).reverse()]));
}
