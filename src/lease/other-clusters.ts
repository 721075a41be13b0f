import { HedgerowError } from "../errors.ts";
import { sleep } from "../runtime/operation.ts";
import type { CallOptions, Clock } from "../runtime/runtime.ts";
import type { LockRow, LockStore } from "../store/ports.ts";
import { LOCK_ROW_PREFIX } from "../store/reserved-names.ts";
import { GO_DEFAULT_LEASE_MS } from "./go-timing.ts";
import { lockRowName } from "./row-name.ts";
import { leaseTiming } from "./timing.ts";

const MAX_NAMED = 3;
const FIX = "if that is not intended, give all nodes the same lock name";
const OUTER_QUOTES = /^["'`‘’“”]+|["'`‘’“”]+$/g;
/** Pause between two reads of another cluster's lock, in milliseconds. */
const READ_EVERY_MS = 100;

/** Names of other clusters' locks in the same tables. Those clusters share the log with this one. */
export async function otherLocks(
  store: Pick<LockStore, "list">,
  lockName: string,
): Promise<string[]> {
  const locks = await store.list(LOCK_ROW_PREFIX);
  const names = locks.map(({ name }) => name.slice(LOCK_ROW_PREFIX.length));
  return names.filter((name) => name !== lockName);
}

/** The other clusters that have a leader, each with its lock name and its lock's row. */
export async function otherLiveClusters(
  store: Pick<LockStore, "list">,
  lockName: string,
  call?: CallOptions,
): Promise<{ name: string; row: LockRow }[]> {
  return (await store.list(LOCK_ROW_PREFIX, call))
    .map(({ name, row }) => ({ name: name.slice(LOCK_ROW_PREFIX.length), row }))
    .filter(({ name, row }) => name !== lockName && mayBeHeld(row));
}

/**
 * A warning that names the other clusters with a leader in the lock table; null if there are none. A mistyped lock
 * name starts such a cluster. Throws the store's errors.
 */
export async function otherClustersWarning(
  store: Pick<LockStore, "list">,
  lockName: string,
  call?: CallOptions,
): Promise<string | null> {
  const others = await otherLiveClusters(store, lockName, call);
  if (others.length === 0) return null;
  const named = others
    .slice(0, MAX_NAMED)
    .map(({ name, row }) => `${JSON.stringify(name)} (leader ${row.writer})`);
  const more = others.length > MAX_NAMED ? ` and ${others.length - MAX_NAMED} more` : "";
  const clusters = `cluster${others.length === 1 ? "" : "s"} ${named.join(", ")}${more}`;
  return `the lock table also has the ${clusters}, while this one is ${JSON.stringify(lockName)}: ${FIX}`;
}

/** Returns a name without the quotes around it, which a file of variables may have left there. */
export function withoutQuotes(name: string): string {
  return name.trim().replace(OUTER_QUOTES, "");
}

/**
 * Throws `wrong_cluster` if a running cluster has this lock name with other quotes, since the service would get two
 * leaders. Only a renewal shows that a cluster runs: the holder of its row may have crashed.
 */
export async function checkQuotedLockName(
  store: Pick<LockStore, "list" | "read">,
  clock: Clock,
  lockName: string,
): Promise<void> {
  for (const { name, row } of await otherLiveClusters(store, lockName)) {
    if (withoutQuotes(name) !== withoutQuotes(lockName)) continue;
    const endsAt = clock.now() + takeoverAgeMs(row);
    while (clock.now() < endsAt) {
      await sleep(clock, READ_EVERY_MS);
      const next = await store.read(lockRowName(name));
      if (next === null || !mayBeHeld(next) || next.heartbeatId === row.heartbeatId) continue;
      const problem = `the lock name ${lockName} differs only by quotes from that of the running cluster ${name}`;
      const fix = "give the same name, or stop all nodes before you change it";
      throw new HedgerowError("wrong_cluster", `${problem}: ${fix}`);
    }
  }
}

function mayBeHeld(row: LockRow): boolean {
  return (row.ageMs ?? 0) < takeoverAgeMs(row);
}

function takeoverAgeMs({ leaseMs }: LockRow): number {
  return leaseTiming(leaseMs ?? GO_DEFAULT_LEASE_MS).takeoverAgeMs;
}
