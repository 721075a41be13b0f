import { sleep } from "../../runtime/operation.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";

/**
 * Counts the running steps of one kind, and can keep new ones back for a limited time.
 * `DecidingAttempts` closes the gate to run a handler alone that is suspected of crashing its process.
 */
export class StepGate {
  /** The running steps with their start times, oldest first. */
  readonly #running = new Set<{ readonly since: number }>();
  /** The steps that wait; null while the gate is open. */
  #waiting: (() => void)[] | null = null;
  #onIdle: (() => void) | null = null;
  #onWaiting: (() => Promise<void>) | null = null;
  #window: Timer | null = null;

  /** `windowMs` limits both the wait for a running step, and the time for which the gate then stays closed. */
  constructor(
    private readonly clock: Clock,
    private readonly windowMs: number,
  ) {}

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** Counts a step until the result is disposed. Returns a promise only while the gate is closed. */
  enter(): Disposable | Promise<Disposable> {
    const waiting = this.#waiting;
    if (waiting === null) return this.#begin();
    void this.#onWaiting?.();
    return new Promise((resolve) => void waiting.push(() => resolve(this.#begin())));
  }

  /**
   * Keeps new steps back until `open`. Resolves when each running step has ended or has run for `windowMs`. Throws
   * when `signal` aborts.
   */
  async close(signal: AbortSignal): Promise<void> {
    this.#waiting ??= [];
    for (let waitMs = this.#restMs(); waitMs > 0; waitMs = this.#restMs()) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onIdle = resolve;
      await Promise.race([promise, sleep(this.clock, Math.ceil(waitMs), signal)]);
    }
  }

  /**
   * Once `windowMs` has passed and a step is waiting, calls `prepare` and then opens the gate. `prepare` must not
   * reject.
   */
  openAfterWindow(prepare: () => Promise<void>): void {
    const waiting = this.#waiting;
    const open = async () => {
      this.#onWaiting = null;
      await prepare();
      if (this.#waiting === waiting) this.open();
    };
    this.#window = this.clock.schedule(this.windowMs, () => {
      if (waiting?.length === 0) this.#onWaiting = open;
      else void open();
    });
  }

  open(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    this.#onIdle = null;
    this.#onWaiting = null;
    this.#window?.cancel();
    for (const admit of waiting) admit();
  }

  #begin(): Disposable {
    const step = { since: this.clock.now() };
    this.#running.add(step);
    return {
      [Symbol.dispose]: () => {
        this.#running.delete(step);
        if (this.#onIdle !== null && this.#restMs() <= 0) this.#onIdle();
      },
    };
  }

  /** Milliseconds until the newest running step has run for `windowMs`. */
  #restMs(): number {
    const since = [...this.#running].at(-1)?.since ?? -Infinity;
    return since + this.windowMs - this.clock.now();
  }
}
