import { HedgerowError } from "../errors.ts";
import { anySignal } from "./abort.ts";

// A plain generator queues `return` and `throw` behind a `next` that waits, perhaps for ever. These end that wait.

/** No caller sees this reason, so all share one error and its stack trace. */
const LEFT = new HedgerowError("canceled", "the caller has left the loop");

type Items<T> = AsyncGenerator<T, void, undefined>;

/** Makes the generator call `leave` at the start of each `return` and `throw`. */
export function onLeave<T>(items: Items<T>, leave: () => void): Items<T> {
  const { return: end, throw: fail } = items;
  items.return = (value) => {
    leave();
    return end.call(items, value);
  };
  items.throw = (error) => {
    leave();
    return fail.call(items, error);
  };
  return items;
}

/** The generator of `create`, whose signal aborts when the caller leaves. The generator must then end without an error. */
export function withLeaveSignal<T>(create: (left: AbortSignal) => Items<T>): Items<T> {
  const left = new AbortController();
  return onLeave(create(left.signal), () => left.abort(LEFT));
}

/** Like `anySignal`, for a caller that may have no signal. */
export function joinSignals(
  caller: AbortSignal | undefined,
  left: AbortSignal,
): ReturnType<typeof anySignal> {
  return caller ? anySignal(caller, left) : { signal: left, leave() {} };
}

/** Yields the items of `open`, whose signal aborts with either of the two. Ends without an error when `left` aborts. */
export async function* untilLeft<T>(
  left: AbortSignal,
  caller: AbortSignal | undefined,
  open: (signal: AbortSignal) => AsyncIterable<T>,
): Items<T> {
  const { signal, leave } = joinSignals(caller, left);
  try {
    for await (const item of open(signal)) {
      if (left.aborted) return;
      yield item;
    }
  } catch (error) {
    if (!left.aborted) throw error;
  } finally {
    leave();
  }
}
