import { HedgerowError } from "../errors.ts";
import { lockRowName } from "../lease/row-name.ts";
import { leaseTiming } from "../lease/timing.ts";
import { isAddress } from "../runtime/hosts.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { LockStore } from "../store/ports.ts";
import type { SeedJoiner } from "./seed-joiner.ts";

const PAUSE_MS = 500;

export interface LockHolderOptions {
  readonly store: Pick<LockStore, "read">;
  readonly clock: Clock;
  readonly joining: Pick<SeedJoiner, "meet">;
  /** This node's address. */
  readonly address: string;
  readonly lockName: string;
  readonly leaseMs: number;
}

/**
 * Returns when this node has joined the holder of the leader's lock, or that lock has no living holder. Only then are
 * the node's members all the nodes that run. Throws `unavailable` if a holder renews the lock, and does not respond.
 */
export async function meetLockHolder(options: LockHolderOptions): Promise<void> {
  const { store, clock, joining, address, lockName, leaseMs } = options;
  const startedAt = clock.now();
  let heartbeat = { id: "", seenAt: startedAt };
  for (; ; await sleep(clock, PAUSE_MS)) {
    const row = await store.read(lockRowName(lockName));
    if (row === null || row.writer === address || !isAddress(row.writer)) return;
    if (row.heartbeatId !== heartbeat.id) heartbeat = { id: row.heartbeatId, seenAt: clock.now() };
    const { takeoverAgeMs } = leaseTiming(row.leaseMs ?? leaseMs);
    if ((row.ageMs ?? clock.now() - heartbeat.seenAt) >= takeoverAgeMs) return;
    const failure = await joining.meet(row.writer);
    if (failure === null) return;
    if (heartbeat.seenAt - startedAt < 2 * takeoverAgeMs) continue;
    const problem = `the tables need a migration, but the release of the leader ${row.writer} is unknown (${failure.message})`;
    const fix = "let this node reach the leader's peer port, or stop all nodes first";
    throw new HedgerowError("unavailable", `${problem}: ${fix}`, { cause: failure });
  }
}
