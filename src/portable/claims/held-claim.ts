import { claimLostError, explainedTimeoutError, HedgerowError } from "../../errors.ts";
import { checkOnRead } from "../../runtime/abort.ts";
import type { CallOptions } from "../../runtime/runtime.ts";

/** A lock or permit that this process holds until it is released or lost. A lost claim is never held again. */
export abstract class HeldClaim implements AsyncDisposable {
  #isLost = false;
  /** Reason of the signal, after a loss or an interruption. */
  #reason: HedgerowError | null = null;
  /** Created when the signal is first read, since a process may hold thousands of claims. */
  #controller: AbortController | null = null;
  #releasing: Promise<void> | null = null;
  /** Whether the program does work under the claim; null while unknown. */
  #hasWork: boolean | null = null;
  #workEnd: PromiseWithResolvers<void> | null = null;

  /** `what` names the claim in errors. `onRelease` releases it, and never rejects. */
  constructor(
    readonly what: string,
    private readonly onRelease: () => Promise<void>,
  ) {}

  /** Milliseconds until the deadline by this process's clock; 0 or less once it has passed. */
  protected abstract get remainingMs(): number;

  /** Milliseconds until the claim expires unless it is renewed; 0 once it is lost, interrupted or released. */
  get heldForMs(): number {
    return this.#releasing !== null || this.#reason !== null ? 0 : Math.max(0, this.remainingMs);
  }

  /** Whether the claim is held now. Compares the clock, so the result is correct even if timers are late. */
  get held(): boolean {
    return this.#releasing === null && !this.#isLost && this.remainingMs > 0;
  }

  /** Whether the claim is held, and the program has read its signal or declared it with `await using`. */
  get hasWork(): boolean {
    return this.#hasWork === true && this.held;
  }

  /**
   * Aborts with `claim_lost` before another caller can get the lock or permit. Reading the signal compares the clock
   * with the deadline, so it is correct after a pause even if no timer has run. A release does not abort the signal.
   */
  get signal(): AbortSignal {
    this.#hasWork ??= true;
    this.#loseIfExpired();
    if (this.#controller === null) {
      this.#controller = new AbortController();
      checkOnRead(this.#controller.signal, () => this.#loseIfExpired());
      if (this.#reason !== null) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  /** Marks one of Hedgerow's own claims. A stop does not interrupt it, and releases it after the program's work. */
  withoutWork(): this {
    this.#hasWork = false;
    return this;
  }

  /** Aborts the signal, while the renewals continue. Resolves when the claim has no work any more. */
  async interrupt(why: string): Promise<void> {
    if (this.#hasWork === false || !this.held) return;
    this.#abort(why);
    if (!this.hasWork) return;
    this.#workEnd ??= Promise.withResolvers();
    await this.#workEnd.promise;
  }

  /** Marks the claim as lost, whatever the leader or the database says. */
  lose(why: string): void {
    if (this.#releasing !== null || this.#isLost) return;
    this.#isLost = true;
    this.#abort(why);
    this.#workEnd?.resolve();
    this.onLost();
  }

  /** Ends the renewals of a claim whose work may still run. The claim ends with its lease: no release follows. */
  leaveToExpire(why: string): void {
    this.lose(why);
    this.#releasing ??= Promise.resolve();
  }

  /** Releases the claim. The next waiter can get it when this resolves. Idempotent, never throws. */
  release(): Promise<void> {
    this.#releasing ??= this.onRelease();
    this.#workEnd?.resolve();
    return this.#releasing;
  }

  /** A getter, because `await using` reads it at the start of its block, which marks the claim as having work. */
  get [Symbol.asyncDispose](): () => Promise<void> {
    this.#hasWork ??= true;
    return this.release;
  }

  /** Called once, when the claim is lost. */
  protected onLost(): void {}

  /** Loses the claim because its deadline has passed. */
  protected expire(): void {
    this.lose("not renewed in time");
  }

  #loseIfExpired(): void {
    if (!this.held) this.expire();
  }

  #abort(why: string): void {
    this.#reason ??= claimLostError(this.what, why);
    this.#controller?.abort(this.#reason);
  }
}

/**
 * Acquires a lock or permit within `waitMs`. Throws `not_acquired` if the wait timed out before the call did, since
 * `timeout` would leave open whether the claim was acquired.
 */
export async function acquireWithin<Held>(
  waitMs: number | undefined,
  { timeoutMs }: CallOptions,
  acquire: (timeoutMs: number | undefined) => Promise<Held>,
): Promise<Held> {
  const waits = waitMs !== undefined && waitMs < (timeoutMs ?? Infinity);
  try {
    return await acquire(waits ? waitMs : timeoutMs);
  } catch (error) {
    if (!waits || !HedgerowError.is(error, "timeout")) throw error;
    const { message, reason, facts } = error;
    throw new HedgerowError("not_acquired", message, { cause: error, reason, facts });
  }
}

/** Adds to a timeout why the lock or permit was not acquired. */
export function explainIfTimeout(error: unknown, why: string, cause: unknown = error): unknown {
  if (!HedgerowError.is(error, "timeout")) return error;
  return explainedTimeoutError(error, why, cause);
}
