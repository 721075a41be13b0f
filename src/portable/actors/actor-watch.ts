import type { Cluster } from "../../api/cluster.ts";
import { type ErrorCode, HedgerowError } from "../../errors.ts";
import { joinSignals, withLeaveSignal } from "../../runtime/iteration.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Milliseconds before a watch begins again, if its previous attempt has found nothing new. */
const RESTART_PAUSE_MS = 1_000;
/**
 * After these errors the watch starts again with a read. `invalid_argument` means that its starting version has been
 * erased.
 */
const LOST_POSITION: readonly ErrorCode[] = ["expired", "invalid_argument"];
/** When the watch starts again, its read is retried after these errors. A running watch outlasts an outage too. */
const OUTAGE: readonly ErrorCode[] = ["unavailable", "timeout", "outcome_unknown", "overloaded"];

export interface WatchedState<State> {
  readonly cluster: Pick<Cluster, "getEntry" | "watch">;
  readonly clock: Clock;
  readonly key: string;
  /** Gets null for an absent or deleted key. */
  readonly decode: (stored: string | null) => State;
}

/** Implements an actor's `watch`. */
export function watchState<State>(
  watched: WatchedState<State>,
  caller: AbortSignal | undefined,
): AsyncGenerator<State, void, undefined> {
  return withLeaveSignal(async function* (left) {
    const { signal, leave } = joinSignals(caller, left);
    try {
      for await (const stored of storedStates(watched, signal)) yield watched.decode(stored);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      leave();
    }
  });
}

/**
 * Yields the stored state and then each change, with null for none. It reads first, since a watch reports nothing for
 * an absent key.
 */
async function* storedStates(
  { cluster, clock, key }: WatchedState<unknown>,
  signal: AbortSignal,
): AsyncGenerator<string | null, void, undefined> {
  /** Version of the last state; "" for an absent key, and null before the first. */
  let last: string | null = null;
  for (;;) {
    const before: string | null = last;
    let survived = last === null ? [] : OUTAGE;
    try {
      const current = await cluster.getEntry(key, { signal });
      survived = LOST_POSITION;
      if (last !== (current?.version ?? "")) yield current?.value ?? null;
      last = current?.version ?? "";
      const start = current === undefined ? { initial: true } : { fromId: current.version };
      for await (const { value, version, deleted } of cluster.watch(key, { ...start, signal })) {
        last = deleted ? "" : version;
        yield deleted ? null : value;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error) || !survived.includes(error.code)) throw error;
      if (last === before) await sleep(clock, RESTART_PAUSE_MS, signal);
    }
  }
}
