import { KeyedMutex } from "../concurrency/keyed-mutex.ts";
import { HedgerowError } from "../errors.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Milliseconds for which an attempt waits for the others. It has its key's turn meanwhile, and the next notice tries again. */
const WAIT_MS = 250;
/** Milliseconds without a deciding attempt after an attempt without a result. A dying process may still accept a request. */
const AFTER_CRASH_MS = 1_000;

/**
 * Runs one deciding attempt at a time on this node. An attempt is deciding if its alarm has failed should it have no
 * result. A crash ends all attempts of its process, so only a lone one shows which alarm causes it.
 */
export class DecidingAttempts {
  readonly #mutex = new KeyedMutex("a deciding attempt");
  #pausedUntil = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly shutdown: AbortSignal,
  ) {}

  /** The right to run a deciding attempt, until it is disposed; null if the attempt must wait. Throws `stopped`. */
  async tryAcquire(): Promise<Disposable | null> {
    using operation = new Operation(this.clock, "onAlarm", {}, WAIT_MS, this.shutdown);
    try {
      const held = await this.#mutex.take("", operation);
      if (this.clock.now() >= this.#pausedUntil) return held;
      held[Symbol.dispose]();
    } catch (error) {
      if (!HedgerowError.is(error, "timeout")) throw error;
    }
    return null;
  }

  /** Call it when any attempt has ended without a result. */
  onCrash(): void {
    this.#pausedUntil = this.clock.now() + AFTER_CRASH_MS;
  }
}
