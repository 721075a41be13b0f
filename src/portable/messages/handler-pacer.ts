import type { Clock } from "../../runtime/runtime.ts";

/** Milliseconds for which handlers may use the event loop before they yield to it. */
const SLICE_MS = 10;
/** The pause after a longer slice, as a share of the excess. One tick of the loop is too short for a round trip. */
const PAUSE = { share: 0.1, maxMs: 50 };
/** The part of its timeout for which an alarm or a queued call may wait for its handler's start. */
const ALARM_WAIT = { share: 0.1, minMs: 50 };

/** Whether an alarm or a queued call must go back to its node. Its handler could otherwise time out because of the handlers before it. */
export function hasAlarmWaitedTooLong(waitedMs: number, timeoutMs: number): boolean {
  return waitedMs > Math.max(ALARM_WAIT.minMs, ALARM_WAIT.share * timeoutMs);
}

/**
 * Begins handlers, and lets renewals and results pass between those that block the event loop. It measures each handler
 * up to its first `await`, so quick handlers need neither a timer nor a queue.
 */
export class HandlerPacer {
  /** The waiting handlers: the alarms and queued calls of each prefix, and all messages under null. The first queue has the slice. */
  readonly #queues = new Map<string | null, Set<() => void>>();
  #spentMs = 0;
  #isQueuing = false;

  constructor(private readonly clock: Clock) {}

  /** Whether a new handler would wait: from the start of a pause until all queues are empty. */
  get isQueuing(): boolean {
    return this.#isQueuing;
  }

  /** Calls `begin` at once, or later in the caller's async context. `alarmPrefix` is null for a message. */
  run<T>(alarmPrefix: string | null, begin: () => T | Promise<T>): T | Promise<T> {
    if (this.#isQueuing) return this.#runLater(alarmPrefix, begin);
    try {
      return this.#measure(begin);
    } finally {
      if (this.#spentMs >= SLICE_MS && !this.#isQueuing) this.#pause();
    }
  }

  async #runLater<T>(alarmPrefix: string | null, begin: () => T | Promise<T>): Promise<T> {
    const queue = this.#queues.get(alarmPrefix) ?? new Set();
    this.#queues.set(alarmPrefix, queue);
    await new Promise<void>((resolve) => void queue.add(resolve));
    let running: T | Promise<T>;
    try {
      running = this.#measure(begin);
    } finally {
      if (this.#spentMs < SLICE_MS) this.#resumeNext();
      else this.#pause();
    }
    return await running;
  }

  #measure<T>(begin: () => T): T {
    const startedAt = this.clock.now();
    try {
      return begin();
    } finally {
      this.#spentMs += this.clock.now() - startedAt;
    }
  }

  /** The queue that has used the slice goes last, behind those that arrive during the pause. */
  #pause(): void {
    const pauseMs = Math.floor(Math.min(PAUSE.maxMs, PAUSE.share * (this.#spentMs - SLICE_MS)));
    const [first] = this.#queues;
    this.#isQueuing = true;
    const resume = () => {
      this.#spentMs = 0;
      if (first !== undefined && this.#queues.delete(first[0])) this.#queues.set(...first);
      this.#resumeNext();
    };
    // A timer alone may fire before the loop has handled any I/O.
    this.clock.schedule(pauseMs, pauseMs === 0 ? resume : () => this.clock.schedule(0, resume));
  }

  #resumeNext(): void {
    for (const [name, queue] of this.#queues) {
      for (const resume of queue) {
        queue.delete(resume);
        resume();
        return;
      }
      this.#queues.delete(name);
    }
    this.#isQueuing = false;
  }
}
