import { HedgerowError } from "../errors.ts";
import type { CallOptions } from "../runtime/runtime.ts";

/** A lock or permit that this node holds until it is released or lost. A lost claim is never held again. */
export abstract class HeldClaim implements AsyncDisposable {
  #lost: HedgerowError | null = null;
  /** Created when the signal is first read, since a process may hold thousands of claims. */
  #controller: AbortController | null = null;
  #releasing: Promise<void> | null = null;

  /** `what` names the claim in errors. `onRelease` releases it, and never rejects. */
  constructor(
    private readonly what: string,
    private readonly onRelease: () => Promise<void>,
  ) {}

  /** Milliseconds until the deadline by this node's clock; not above 0 once it has passed. */
  protected abstract get remainingMs(): number;

  /** Milliseconds until the claim expires unless it is renewed; 0 once it is lost or released. */
  get heldForMs(): number {
    const isOver = this.#releasing !== null || this.#lost !== null;
    return isOver ? 0 : Math.max(0, this.remainingMs);
  }

  /** Whether the claim is held now. Compares the clock, so the result is correct even if timers are late. */
  get held(): boolean {
    return this.heldForMs > 0;
  }

  /**
   * Aborts with `claim_lost` before another caller can get the lock or permit. Reading the property compares the clock
   * with the deadline, so it is correct after a pause even if no timer has run. A release does not abort the signal.
   */
  get signal(): AbortSignal {
    if (!this.held) this.lose("not renewed in time");
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.#lost !== null) this.#controller.abort(this.#lost);
    }
    return this.#controller.signal;
  }

  /** Marks the claim as lost, whatever the leader or the database says. */
  lose(why: string): void {
    if (this.#releasing !== null || this.#lost !== null) return;
    this.#lost = new HedgerowError("claim_lost", `${this.what} is lost: ${why}`);
    this.#controller?.abort(this.#lost);
    this.onLost();
  }

  /** Releases the claim. The next waiter can get it when this resolves. Idempotent, never throws. */
  release(): Promise<void> {
    this.#releasing ??= this.onRelease();
    return this.#releasing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Called once, when the claim is lost. */
  protected onLost(): void {}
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
    throw new HedgerowError("not_acquired", error.message, { cause: error });
  }
}

/** Adds to a timeout why the lock or permit was not acquired. */
export function withReason(error: unknown, reason: string, cause: unknown = error): unknown {
  if (!HedgerowError.is(error, "timeout")) return error;
  return new HedgerowError(error.code, `${error.message} (${reason})`, { cause });
}
