import type { WaitIds } from "../../lease/wait-ids.ts";
import { HeldClaim } from "../../portable/claims/held-claim.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Identifies an acquisition in all messages about it. */
export interface PermitClaim {
  readonly semaphore: string;
  readonly owner: string;
  /** Unique id of this acquisition. */
  readonly grant: string;
}

/** A request for a permit. */
export interface PermitRequest extends PermitClaim, WaitIds {
  readonly limit: number;
  /** Whether the work continues when this process ends. */
  readonly detached: boolean;
  /** Whether to queue if no permit is free. */
  readonly waits: boolean;
  /** Milliseconds that the caller has already waited. Default 0. */
  readonly waitedMs?: number | undefined;
}

export interface HeldPermitOptions {
  readonly clock: Clock;
  /** Called once, when the permit is lost. */
  readonly onLost: () => void;
  /** Reports the release to the leader. */
  readonly onRelease: () => Promise<void>;
}

/** A permit that this node holds. If no leader can be reached within 10 s at its release, it expires with its lease. */
export class HeldPermit extends HeldClaim {
  #deadline: number;
  #timer: Timer | null = null;

  /** `deadline`: by this node's clock. */
  constructor(
    readonly claim: PermitClaim,
    deadline: number,
    private readonly options: HeldPermitOptions,
  ) {
    super(`permit of ${claim.semaphore}`, options.onRelease);
    this.#deadline = deadline;
    this.#watch();
  }

  get semaphore(): string {
    return this.claim.semaphore;
  }

  get owner(): string {
    return this.claim.owner;
  }

  protected override get remainingMs(): number {
    return this.#deadline - this.options.clock.now();
  }

  /** Extends the permit to `deadline` after a renewal, unless the permit has expired already. */
  extend(deadline: number): void {
    if (this.held) this.#deadline = Math.max(this.#deadline, deadline);
  }

  override release(): Promise<void> {
    this.#timer?.cancel();
    return super.release();
  }

  protected override onLost(): void {
    this.#timer?.cancel();
    this.options.onLost();
  }

  #watch(): void {
    if (this.#deadline === Number.POSITIVE_INFINITY) return;
    this.#timer = this.options.clock.schedule(this.remainingMs, () => {
      if (this.held) this.#watch();
      else this.lose("not renewed in time");
    });
  }
}
