import { HedgerowError } from "../errors.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { CALL_BOUNDS, CallLimiter } from "./call-limiter.ts";
import { QueuePace } from "./queue-pace.ts";

/** Maximum running calls of one key: two full chains, and half of a `CallLimiter`. */
export const MAX_KEY_CALLS = CALL_BOUNDS.running / 2;
/** Minimum calls of a key that keep it busy. With fewer, its pace would only be that of its callers. */
const MIN_BUSY_CALLS = MAX_KEY_CALLS / 2;
/** Minimum milliseconds of one period of a key's pace. */
const PERIOD_MS = 100;

type Bind<T> = (work: () => Promise<T>) => () => Promise<T>;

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

  /** Throws `overloaded` if the call would wait for too long. `bind` is that of `CallLimiter.run`. */
  async run<T>(
    key: string,
    operation: Operation,
    bytes: number,
    work: () => Promise<T>,
    bind?: Bind<T>,
  ): Promise<T> {
    const calls = this.#byKey.getOrInsertComputed(key, () => ({
      running: 0,
      queue: null,
      waiting: 0,
    }));
    if (calls.running < MAX_KEY_CALLS && calls.waiting === 0)
      return await this.#run(key, calls, work);
    calls.queue ??= this.#queueOf(calls);
    calls.queue.pace.check(key, calls.running + calls.waiting, operation.remainingMs());
    let isWaiting = true;
    const start = () => {
      isWaiting = false;
      calls.waiting--;
      return this.#run(key, calls, work);
    };
    calls.waiting++;
    try {
      return await calls.queue.limiter.run(operation, bytes, start, bind);
    } finally {
      if (isWaiting) calls.waiting--;
      this.#dropIfUnused(key, calls);
    }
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
