import { HedgerowError } from "../errors.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { validLease } from "../store/store-rules.ts";
import type { LockRow, Store } from "../store/ports.ts";
import { GO_DEFAULT_LEASE_MS } from "./go-timing.ts";
import { lockRowName } from "./row-name.ts";
import { leaseTiming } from "./timing.ts";

const NEW_CLUSTER_LEASE_MS = 5_000;
/** Milliseconds within which a running contender takes over a free lock. */
const TAKEOVER_MS = 2_000;
/** Pause between two reads of a lock without contenders, in milliseconds. */
const READ_EVERY_MS = 100;

export interface ClusterLeaseOptions {
  readonly store: Pick<Store, "lock" | "settings">;
  readonly clock: Clock;
  readonly lockName: string;
  /** This node's `lease` option; null: use the cluster's. */
  readonly givenMs: number | null;
  /** Called once, if the node must wait to see whether the holder of another lease still runs. */
  readonly onWait?: (holder: string, leaseMs: number) => void;
}

export interface ClusterLease {
  readonly leaseMs: number;
  /** Lease to assume for a holder whose row has none. */
  readonly assumedLeaseMs: number;
}

/**
 * Reads the cluster's lease without changing the setting. If there is none, returns `givenMs` or the default of a new
 * cluster.
 */
export async function readLease(options: Omit<ClusterLeaseOptions, "clock">): Promise<number> {
  const { store, lockName, givenMs } = options;
  const row = await store.lock.read(lockRowName(lockName));
  const stored = await store.settings.read(settingOf(lockName));
  const { leaseMs } = currentLease(row, stored, givenMs);
  return leaseMs ?? givenMs ?? NEW_CLUSTER_LEASE_MS;
}

/**
 * Agrees with the other nodes on the cluster's lease, before this node contends: DESIGN.md. Throws `wrong_cluster`
 * if a node leads with a lease other than the given one. Only a renewal shows that: the row's holder may have crashed.
 */
export async function agreeOnLease(options: ClusterLeaseOptions): Promise<ClusterLease> {
  const { store, clock, lockName, givenMs, onWait } = options;
  const setting = settingOf(lockName);
  const assumedMs = givenMs ?? GO_DEFAULT_LEASE_MS;
  /** The row's heartbeat (null: no row), and the time since which it has been the same and without a holder. */
  let heartbeatId: string | null | undefined;
  let since = 0;
  for (;;) {
    const row = await store.lock.read(lockRowName(lockName));
    const stored = await store.settings.read(setting);
    const current = currentLease(row, stored, givenMs);
    const leaseMs = givenMs ?? current.leaseMs ?? NEW_CLUSTER_LEASE_MS;
    if (current.leaseMs !== null && current.leaseMs !== leaseMs) {
      const last = heartbeatId;
      heartbeatId = row?.heartbeatId ?? null;
      if (current.holder !== null && last === undefined) onWait?.(current.holder, current.leaseMs);
      else if (current.holder !== null && heartbeatId !== last)
        throw otherLeaseError(current.holder, current.leaseMs, leaseMs);
      if (heartbeatId !== last || current.holder !== null) since = clock.now();
      if (!isIdle(row, clock.now() - since, leaseTiming(current.leaseMs).takeoverAgeMs)) {
        await sleep(clock, READ_EVERY_MS);
        continue;
      }
    }
    const agreed = { leaseMs, assumedLeaseMs: Math.max(leaseMs, assumedMs) };
    const text = String(leaseMs);
    if (stored === text) return agreed;
    // Fails if another node has changed the setting since it was read.
    if ((await store.settings.change(setting, stored, text)) === text) return agreed;
  }
}

function settingOf(lockName: string): string {
  return `lease/${lockName}`;
}

/** The cluster's lease, null for a new cluster; and the holder's address, if its lease has not expired. */
function currentLease(row: LockRow | null, stored: string | null, givenMs: number | null) {
  const settingMs = validLease(stored === null ? null : Number(stored));
  if (row === null) return { leaseMs: settingMs, holder: null };
  const rowMs = row.leaseMs ?? givenMs ?? GO_DEFAULT_LEASE_MS;
  const isExpired = row.ageMs !== null && row.ageMs >= leaseTiming(rowMs).takeoverAgeMs;
  if (isExpired) return { leaseMs: settingMs ?? rowMs, holder: null };
  // The lease of Go's hedge is unknown, and must not replace that of the running nodes.
  if (row.isGoTerm === true) return { leaseMs: givenMs ?? settingMs ?? rowMs, holder: null };
  return { leaseMs: rowMs, holder: row.ageMs === null ? null : row.writer };
}

/** Whether no node contends for the lock. Contenders wait until its heartbeat is `takeoverAgeMs` old. */
function isIdle(row: LockRow | null, unchangedMs: number, takeoverAgeMs: number): boolean {
  // The row's age is unknown.
  if (row?.ageMs === null) return unchangedMs >= takeoverAgeMs + TAKEOVER_MS;
  const expiredMs = row === null || row.ageMs === Infinity ? 0 : row.ageMs - takeoverAgeMs;
  return Math.max(unchangedMs, expiredMs) >= TAKEOVER_MS;
}

function otherLeaseError(leader: string, leaseMs: number, givenMs: number): HedgerowError {
  const problem = `--lease is ${givenMs} ms, but ${leader} leads with ${leaseMs} ms`;
  const fix = "omit --lease, or stop all nodes before you change it";
  return new HedgerowError("wrong_cluster", `${problem}: ${fix}`);
}
