import { readLease } from "../../lease/cluster-lease.ts";
import { findLockName } from "../../lease/find-lock-name.ts";
import { GO_DEFAULT_LEASE_MS } from "../../lease/go-timing.ts";
import { otherClustersWarning } from "../../lease/other-clusters.ts";
import { lockRowName } from "../../lease/row-name.ts";
import { leaseTiming, maxRoundTripMs } from "../../lease/timing.ts";
import { GO_LEADER_FIX, goLeaderProblem } from "../../leader/go-leader.ts";
import { failed, passed, type Finding } from "../../observe/finding.ts";
import { isAddress } from "../../runtime/hosts.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock, Runtime } from "../../runtime/runtime.ts";
import type { OpenedStore, StoreReport, TableNames } from "../../store/adapter.ts";
import { adapterFor, NO_STORE, openStore } from "../../store/open.ts";
import type { LockRow, Store } from "../../store/ports.ts";
import { durationText } from "../values.ts";
import { checkLogFormat } from "./log-format.ts";
import { isNodeAt, takesConnections } from "./network.ts";
import { checkTableSize } from "./table-size.ts";
import { checkYieldRequests } from "./yield-requests.ts";
import { checkRestoreHold } from "./restore-hold.ts";
import { readRestoreHold } from "../../store/restore-hold.ts";

const PING_TIMEOUT_MS = 2_000;

/** The store to check. */
export interface StoreTarget extends TableNames {
  /** Text of `--store`. */
  readonly spec: string;
  readonly lockName: string;
  /** Value of `--lease` in milliseconds; null: the cluster's. */
  readonly leaseMs: number | null;
  /** Addresses of the running node's members, which include Go nodes with `--hedge-peers`. Default: none. */
  readonly members?: readonly string[];
}

/** Checks the store without any change. */
export async function checkStore(target: StoreTarget, runtime: Runtime): Promise<StoreReport> {
  const { spec, lockTable, logTable } = target;
  if (spec === NO_STORE) {
    const says =
      "none: no leader; members, broadcasts, sharders and spill stores still work; serve needs --tls files or none";
    return { findings: [passed("store", says)], writtenMs: null, leader: null };
  }
  let contents: readonly Finding[] = [];
  const open = async () => {
    await using stack = new AsyncDisposableStack();
    const store = await openStore(spec, { ...target, runtime, lockedMs: PING_TIMEOUT_MS });
    stack.defer(() => store.close());
    const opened = await inspectStore(store, target, runtime);
    contents = [
      ...(await checkOtherClusters(store, target.lockName)),
      ...checkRestoreHold(await readRestoreHold(store.settings, { timeoutMs: PING_TIMEOUT_MS })),
      ...(await checkLogFormat(store, { timeoutMs: PING_TIMEOUT_MS })),
      ...(await checkTableSize(store.log, { timeoutMs: PING_TIMEOUT_MS })),
    ];
    return opened;
  };
  const report = await adapterFor(spec).check(spec, { lockTable, logTable, runtime, open });
  return { ...report, findings: [...report.findings, ...contents] };
}

/** Only a warning, since clusters may share tables on purpose. */
async function checkOtherClusters({ lock }: Store, givenName: string): Promise<Finding[]> {
  const lockName = await findLockName(lock, givenName);
  const warning = await otherClustersWarning(lock, lockName, { timeoutMs: PING_TIMEOUT_MS });
  return warning === null ? [] : [passed("clusters", `warning: ${warning}`)];
}

/** Measures the store's speed, and reads the leader. */
async function inspectStore(
  store: Store,
  target: StoreTarget,
  runtime: Runtime,
): Promise<OpenedStore> {
  const started = runtime.clock.now();
  await store.ping({ timeoutMs: PING_TIMEOUT_MS });
  const pingMs = Math.ceil(runtime.clock.now() - started);
  const asked = runtime.clock.now();
  const lockName = await findLockName(store.lock, target.lockName);
  const found = { ...target, lockName };
  const holder = await liveHolder(store, found);
  // The first call may have included the connection.
  const roundTripMs = Math.min(pingMs, runtime.clock.now() - asked);
  const leaseMs = await readLease({ store, lockName, givenMs: target.leaseMs });
  const slow = checkRoundTrip(roundTripMs, leaseMs);
  if (holder === null) return { pingMs, leader: null, lease: slow };
  if (holder.isGoTerm === true && target.members?.includes(holder.writer) === true) {
    return { pingMs, leader: holder.writer, lease: slow };
  }
  if (holder.isGoTerm === true && !(await isNodeAt(holder.writer, runtime.clock))) {
    const goLeader = failed("leader", goLeaderProblem(holder.writer), GO_LEADER_FIX);
    return { pingMs, leader: null, lease: [goLeader, ...slow] };
  }
  const leader = holder.writer;
  const checkHolder = async () =>
    isAddress(leader) && !(await takesConnections(leader, runtime.clock))
      ? [await checkSilentHolder(store, holder, found, runtime.clock)]
      : checkLease(holder, target.leaseMs);
  const timing = leaseTiming(leaseOf(holder, target));
  const [lease, requests] = await Promise.all([
    checkHolder(),
    checkYieldRequests(store.lock, { lockName, holder: leader }, timing, runtime.clock),
  ]);
  return { pingMs, leader, lease: [...lease, ...requests, ...slow] };
}

/**
 * Reports a leader that accepts no connections: either that it still renews its lease, or when another node may take over.
 */
async function checkSilentHolder(
  store: Store,
  holder: LockRow,
  target: StoreTarget,
  clock: Clock,
): Promise<Finding> {
  const { writer, heartbeatId } = holder;
  const { renewEveryMs, takeoverAgeMs } = leaseTiming(leaseOf(holder, target));
  await sleep(clock, 1.5 * renewEveryMs);
  const now = await liveHolder(store, target);
  if (now !== null && now.heartbeatId !== heartbeatId) {
    const fix = "open its peer port to this machine, or run doctor where a node runs";
    return failed("lease", `${writer} renews it, but accepts no connections from here`, fix);
  }
  const leftMs = now === null ? 0 : takeoverAgeMs - (now.ageMs ?? 0);
  const end = leftMs === 0 ? "now" : `in ${(leftMs / 1e3).toFixed(1)} s`;
  const problem = `${writer} held it, no longer renews it, and accepts no connections`;
  return failed("lease", problem, `wait: another node may take over ${end}`);
}

/** Empty if the store is fast enough for a leader to renew its lease in time. */
export function checkRoundTrip(roundTripMs: number, leaseMs: number): Finding[] {
  const isFast = (ms: number) => roundTripMs <= maxRoundTripMs(leaseTiming(ms));
  if (isFast(leaseMs)) return [];
  let enoughMs = Math.ceil(leaseMs / 1_000) * 1_000;
  while (!isFast(enoughMs)) enoughMs += 1_000;
  const problem = `the store answers in ${Math.ceil(roundTripMs)} ms, too slowly for a lease of ${durationText(leaseMs)}`;
  const fix = `move the nodes nearer to the store, or stop them all and start them with --lease ${durationText(enoughMs)}`;
  return [failed("renewals", problem, fix)];
}

/** The lock's row, unless its lease has expired. */
async function liveHolder(
  store: Store,
  { lockName, leaseMs }: StoreTarget,
): Promise<LockRow | null> {
  const row = await store.lock.read(lockRowName(lockName), { timeoutMs: PING_TIMEOUT_MS });
  if (row === null || row.ageMs === null) return null;
  return row.ageMs < leaseTiming(leaseOf(row, { leaseMs })).takeoverAgeMs ? row : null;
}

function leaseOf(holder: LockRow, { leaseMs }: Pick<StoreTarget, "leaseMs">): number {
  return holder.leaseMs ?? leaseMs ?? GO_DEFAULT_LEASE_MS;
}

function checkLease(holder: LockRow, leaseMs: number | null): Finding[] {
  if (holder.leaseMs === null) {
    if (leaseMs === null) return [];
    const unknown = `the database does not store the lease of the leader ${holder.writer}: compare it yourself`;
    return [passed("lease", `${durationText(leaseMs)}; ${unknown}`)];
  }
  const theirs = durationText(holder.leaseMs);
  if (leaseMs === null || holder.leaseMs === leaseMs) {
    // A crashed leader still counts as leader until then.
    const leftMs = leaseTiming(holder.leaseMs).takeoverAgeMs - (holder.ageMs ?? 0);
    const end = `ends in ${(leftMs / 1e3).toFixed(1)} s unless renewed`;
    return [passed("lease", `${theirs}, as ${holder.writer} has it; ${end}`)];
  }
  const problem = `${durationText(leaseMs)}, but ${holder.writer}, which leads, has ${theirs}`;
  return [failed("lease", problem, `give --lease ${theirs}, the same on all nodes`)];
}
