// Writes of a lock's row whose responses are lost. Each would keep the lock from all callers for a lease.
import { isOutcomeUnknown } from "../errors.ts";
import { sleep } from "../runtime/operation.ts";
import type { CallOptions, Runtime } from "../runtime/runtime.ts";
import { timeLeft } from "../store/calls.ts";
import type { LockContender, LockStore } from "../store/ports.ts";
import { isUsersRow } from "../store/reserved-names.ts";

/** Milliseconds before a release is repeated. */
const REPEAT_AFTER_MS = 20;

/** An id for one takeover: 52 random bits, never 0. */
export function newTakeoverId({ random }: Runtime): number {
  return Number(Bun.hash.xxHash64(random.id()) >> 12n) + 1;
}

/**
 * Returns the token of a takeover that has failed with `error`, if the lock's row proves that it was committed. Throws
 * `error` otherwise.
 */
export async function findTakeover(
  store: LockStore,
  { name, writer, takeoverId }: LockContender,
  error: unknown,
  call: CallOptions,
): Promise<number> {
  const hasTime = (call.timeoutMs ?? Infinity) >= 1;
  if (takeoverId === undefined || !isOutcomeUnknown(error) || !hasTime) throw error;
  const row = await store.read(name, call).catch(() => null); // the outcome stays unknown
  if (row?.takeoverId === takeoverId && row.writer === writer) return row.token;
  throw error;
}

/** Releases a lock. Repeats the release after an unknown outcome while the call has time left. */
export async function releaseRow(
  { store, runtime: { clock } }: { readonly store: LockStore; readonly runtime: Runtime },
  name: string,
  token: number,
  call: CallOptions = {},
): Promise<"released" | "lost"> {
  const rest = timeLeft(clock, call);
  const isRetried = isUsersRow(name); // a stopping leader may have no time for a second attempt
  for (;;) {
    try {
      return await store.release(name, token, { ...rest(), isRetried });
    } catch (error) {
      if (!isOutcomeUnknown(error) || rest().timeoutMs < 2 * REPEAT_AFTER_MS) throw error;
    }
    await sleep(clock, REPEAT_AFTER_MS, call.signal);
  }
}
