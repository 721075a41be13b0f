import { HedgerowError } from "../errors.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { CALL_BOUNDS, CallLimiter } from "./call-limiter.ts";
import { checkExpectedEnd, QueuePace } from "./queue-pace.ts";

/** Maximum running calls of one key: two full chains, and half of a `CallLimiter`. */
export const MAX_KEY_CALLS = CALL_BOUNDS.running / 2;
/** Minimum calls of a key that keep it busy. With fewer, its pace would only be that of its callers. */
const MIN_BUSY_CALLS = MAX_KEY_CALLS / 2;
/** Minimum milliseconds of one period of a key's pace. */
const PERIOD_MS = 100;

interface KeyCallOptions<T> {
  /** That of `CallLimiter.run`. */
  readonly bind?: (work: () => Promise<T>) => () => Promise<T>;
  /** Runs outside the limit, in place of a refusal. For a call with an id, whose result its owner may have already. */
  readonly ifRefused?: (() => Promise<T>) | undefined;
}

/** The calls of one key, while it has any. */
interface KeyCalls {
  running: number;
  /** Created when the key reaches its limit, and dropped below `MIN_BUSY_CALLS`. */
  queue: KeyQueue | null;
  waiting: number;
}

interface KeyQueue {
  readonly limiter: CallLimiter;
  readonly pace: QueuePace;
  /** The start of the present period, and the number of its calls that a handler has ended. */
  since: number;
  handled: number;
}

/** Keeps one busy key from taking all running calls of a further limiter. Its other calls wait here, or are refused early. */
export class KeyLimiter {
  readonly #byKey = new Map<string, KeyCalls>();

  constructor(private readonly clock: Clock) {}

  /** Throws `overloaded` if the call would wait for too long. */
  async run<T>(
    key: string,
    operation: Operation,
    bytes: number,
    work: () => Promise<T>,
    { bind, ifRefused }: KeyCallOptions<T> = {},
  ): Promise<T> {
    const calls = this.#byKey.getOrInsertComputed(key, () => ({
      running: 0,
      queue: null,
      waiting: 0,
    }));
    if (calls.running < MAX_KEY_CALLS && calls.waiting === 0)
      return await this.#run(key, calls, work);
    calls.queue ??= this.#queueOf(calls);
    const { pace, limiter } = calls.queue;
    const ahead = calls.running + calls.waiting;
    let isWaiting = true;
    const start = () => {
      isWaiting = false;
      calls.waiting--;
      return this.#run(key, calls, work);
    };
    calls.waiting++;
    try {
      checkExpectedEnd(key, ahead, (ahead + 1) * pace.msPerCall(), operation.remainingMs());
      return await limiter.run(operation, bytes, start, bind);
    } catch (error) {
      if (!isWaiting || ifRefused === undefined || !HedgerowError.is(error, "overloaded"))
        throw error;
    } finally {
      if (isWaiting) calls.waiting--;
      this.#dropIfUnused(key, calls);
    }
    return await ifRefused();
  }

  async #run<T>(key: string, calls: KeyCalls, work: () => Promise<T>): Promise<T> {
    calls.running++;
    try {
      const result = await work();
      if (calls.queue !== null) this.#countHandled(calls.queue);
      return result;
    } catch (error) {
      if (calls.queue !== null && HedgerowError.is(error, "rejected", "handler_failed"))
        this.#countHandled(calls.queue);
      throw error;
    } finally {
      calls.running--;
      if (calls.waiting === 0 && calls.running < MIN_BUSY_CALLS) calls.queue = null;
      calls.queue?.limiter.startWaiting();
      this.#dropIfUnused(key, calls);
    }
  }

  #queueOf(calls: KeyCalls): KeyQueue {
    const { clock } = this;
    const mayStart = () => calls.running < MAX_KEY_CALLS;
    // The signal never aborts. A waiting call notices a stop when it gets a slot.
    const limiter = new CallLimiter(clock, new AbortController().signal, CALL_BOUNDS, mayStart);
    return { limiter, pace: new QueuePace(), since: clock.now(), handled: 0 };
  }

  #countHandled(queue: KeyQueue): void {
    const now = this.clock.now();
    queue.handled++;
    if (now - queue.since < PERIOD_MS) return;
    queue.pace.record(now - queue.since, queue.handled);
    queue.since = now;
    queue.handled = 0;
  }

  #dropIfUnused(key: string, calls: KeyCalls): void {
    if (calls.running + calls.waiting === 0 && this.#byKey.get(key) === calls)
      this.#byKey.delete(key);
  }
}
