// The heartbeats of feeds, which single streams share.
import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Interval of heartbeats in milliseconds. Proxies end quiet requests by default, some after only 15 s. */
export const HEARTBEAT_MS = 8_000;
/** Interval of heartbeats in a `timed` stream, whose client counts silence as lag. */
export const TIMED_HEARTBEAT_MS = 2_000;

/**
 * Yields the messages, and a `heartbeat()` after each `intervalMs` without a message. The reader awaits each `next`
 * before the following one. A generator would cost three more promises for each message of each watcher.
 */
export function withHeartbeats<T>(
  clock: Clock,
  messages: AsyncIterable<T>,
  heartbeat: () => T,
  intervalMs = HEARTBEAT_MS,
): AsyncIterableIterator<T> {
  const source = messages[Symbol.asyncIterator]();
  /** The source's next message, until the reader gets it. Heartbeats may overtake it. */
  let coming: Promise<IteratorResult<T>> | null = null;
  let isAwaited = false;
  let reader: PromiseWithResolvers<IteratorResult<T>> | null = null;
  // A message only moves `dueAt`. The timer finds that out when it fires.
  let dueAt = 0;
  let timer: Timer | null = null;
  const respond = (result: IteratorResult<T>) => {
    reader?.resolve(result);
    reader = null;
  };
  const sendHeartbeatIfDue = () => {
    const leftMs = dueAt - clock.now();
    timer = leftMs >= 1 ? clock.schedule(leftMs, sendHeartbeatIfDue) : null;
    if (timer === null && reader !== null) respond({ value: heartbeat() });
  };
  const onMessage = (result: IteratorResult<T>) => {
    isAwaited = false;
    if (result.done === true) timer?.cancel();
    if (reader !== null) coming = null;
    respond(result);
  };
  const onError = (error: unknown) => {
    isAwaited = false;
    timer?.cancel();
    reader?.reject(error);
  };
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    next() {
      reader = Promise.withResolvers();
      dueAt = clock.now() + intervalMs;
      timer ??= clock.schedule(intervalMs, sendHeartbeatIfDue);
      coming ??= source.next();
      if (!isAwaited) coming.then(onMessage, onError);
      isAwaited = true;
      return reader.promise;
    },
    async return() {
      timer?.cancel();
      // Not awaited, since the source may wait for a message that never comes. The end of the call ends the source.
      void source.return?.().catch(() => {});
      return { done: true, value: undefined };
    },
  };
}
