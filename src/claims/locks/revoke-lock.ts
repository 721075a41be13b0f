import { DEFAULT_LOCK_LEASE_MS, OWN_ROW_PREFIX } from "../../api/checks/locks.ts";
import type { RevokeLockOptions } from "../../api/claim-admin.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { namedRowName, parseToken } from "../../lease/row-name.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { Operation } from "../../runtime/operation.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { LockRow } from "../../store/ports.ts";
import {
  holderOf,
  leaseLeftMs,
  type LockHolder,
  revokedWriterOf,
} from "../../lease/lock-holder.ts";
import type { LocksOptions } from "./locks-options.ts";

export interface RevokedLock {
  readonly holder: LockHolder;
  /** Milliseconds until the next holder can begin. */
  readonly freeInMs: number;
}

/**
 * Revokes a lock by a takeover without a new holder: the row gets a new token and a fresh heartbeat, and keeps its
 * lease. The holder's next renewal fails, and contenders wait for a whole lease, as after a crash.
 */
export async function revokeLock(
  { store, runtime: { clock }, shutdown }: Pick<LocksOptions, "store" | "runtime" | "shutdown">,
  name: string,
  { token, ...call }: RevokeLockOptions,
): Promise<RevokedLock> {
  const what = `lock ${JSON.stringify(name)}`;
  if (name.startsWith(OWN_ROW_PREFIX)) {
    const fix = "move the leader with `hedgerow leader step-down`, or stop the node";
    throw usageError(`${what} belongs to the nodes and cannot be revoked: ${fix}`);
  }
  const rowName = namedRowName(name);
  let expected = token === undefined ? null : parseToken("token", token);
  using operation = new Operation(clock, what, call, DEFAULT_TIMEOUT_MS, shutdown);
  const rest = () => ({ timeoutMs: operation.remainingMs(), signal: operation.signal });
  const leftMs = (row: LockRow) => leaseLeftMs(row, clock.wallMicros());
  let row = await store.read(rowName, rest());
  // A store may refuse the takeover if the holder has renewed the lock since the read.
  for (;;) {
    if (row === null || leftMs(row) === 0) {
      throw new HedgerowError("not_found", `${what} is not held: see \`hedgerow locks\``);
    }
    const holder = holderOf(row);
    expected ??= holder.token;
    if (holder.token !== expected) {
      const problem = `${what} has another holder now, with the token ${holder.token}`;
      throw new HedgerowError("conflict", `${problem}: check again with \`hedgerow locks\``);
    }
    const leaseMs = row.leaseMs ?? DEFAULT_LOCK_LEASE_MS;
    const { takeoverAgeMs } = leaseTiming(leaseMs);
    if (holder.isRevoked) return { holder, freeInMs: leftMs(row) ?? takeoverAgeMs };
    const takeover = { name: rowName, writer: revokedWriterOf(row), leaseMs, minAgeMs: 0 };
    const seen = { expectedToken: row.token, watchedHeartbeatId: row.heartbeatId };
    const result = await store.acquire({ ...takeover, ...seen }, rest());
    if (result.kind === "acquired") {
      return { holder: { ...holder, isRevoked: true }, freeInMs: takeoverAgeMs };
    }
    row = result.row;
  }
}
