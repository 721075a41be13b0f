import { WaitingList } from "../concurrency/waiting-list.ts";
import { HedgerowError } from "../errors.ts";
import { RenewalMeter } from "../portable/claims/renewal-meter.ts";
import { onAbort } from "../runtime/abort.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions, Clock, Timer } from "../runtime/runtime.ts";

/**
 * Maximum attempts that are being started at once. `slow` applies while renewing the locks of running attempts is slow,
 * since each further attempt would add renewals.
 */
export const MAX_STARTS = { usual: 32, slow: 1 };
/**
 * Milliseconds after which a slot that `keepFor` holds is freed, even if no renewal has arrived here. The client may
 * have sent its renewal to another node.
 */
const CONFIRM_WITHIN_MS = 2_000;

/** A slot of the `StartWindow`. Disposing of it frees the slot, unless `keepFor` was called. */
export interface Start extends Disposable {
  /** Keeps the slot until the client has renewed or finished the attempt of this schedule. */
  keepFor(name: string): void;
}

/**
 * Limits how many attempts a node starts for clients at once. Starting an attempt takes the schedule's lock, whose
 * lease begins at once. Without a limit, thousands of attempts that are due together could lose their leases before
 * their clients first renew them. So each start needs one of a few slots, and further calls wait for a slot without a
 * lock, in FIFO order. A running job needs no slot, so a long job delays no other.
 */
export class StartWindow {
  #starts = 0;
  readonly #renewals: RenewalMeter;
  readonly #waiting = new WaitingList();
  /** The timers that free the slots of `keepFor`, by the schedule's name. */
  readonly #kept = new Map<string, Timer>();

  constructor(
    private readonly clock: Clock,
    stopping: AbortSignal,
  ) {
    this.#renewals = new RenewalMeter(clock);
    onAbort(stopping, () => {
      for (const timer of this.#kept.values()) timer.cancel();
    });
  }

  /** Waits for a free slot. Returns null if the call's timeout passes first, and throws if its signal aborts. */
  async enter(call: CallOptions): Promise<Start | null> {
    if (this.#waiting.size === 0 && this.#hasCapacity) this.#starts++;
    else if (!(await this.#wait(call))) return null;
    let isKept = false;
    return {
      keepFor: (name) => {
        this.#confirm(name); // frees the slot of an earlier attempt whose client has crashed
        isKept = true;
        this.#kept.set(
          name,
          this.clock.schedule(CONFIRM_WITHIN_MS, () => this.#confirm(name)),
        );
      },
      [Symbol.dispose]: () => void (isKept || this.#leave()),
    };
  }

  /**
   * Awaits `work`, the database call for a client's renewal or for its report of an outcome. If that call is slow, the
   * limit drops to `MAX_STARTS.slow`. The call also proves that the client has received the attempts of the schedules
   * in `names`, so the slots that `keepFor` holds for them are freed.
   */
  async measure<T>(names: readonly string[], work: Promise<T>): Promise<T> {
    try {
      return await this.#renewals.measure(work);
    } finally {
      for (const name of names) this.#confirm(name);
    }
  }

  get #hasCapacity(): boolean {
    return this.#starts < MAX_STARTS[this.#renewals.isSlow ? "slow" : "usual"];
  }

  async #wait(call: CallOptions): Promise<boolean> {
    using operation = new Operation(this.clock, "schedule", call, Infinity);
    try {
      await this.#waiting.wait(operation, undefined, () => this.#leave());
      return true;
    } catch (error) {
      if (HedgerowError.is(error, "timeout")) return false;
      throw error;
    }
  }

  #confirm(name: string): void {
    this.#kept.get(name)?.cancel();
    if (this.#kept.delete(name)) this.#leave();
  }

  #leave(): void {
    this.#starts--;
    while (this.#hasCapacity && this.#waiting.admitFirst()) this.#starts++;
  }
}
