import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import { BlockMeter } from "../../portable/block-meter.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Minimum milliseconds between two renewals, and minimum timeout of one. A lease near 0 must not cause a busy loop. */
const MIN_INTERVAL_MS = 10;
/** Maximum milliseconds between renewals before the claim is confirmed, since the work waits for that. */
const MAX_UNCONFIRMED_INTERVAL_MS = 500;
/** Maximum renewals in flight before that. With a long lease a silent node would otherwise get hundreds. */
const MAX_UNCONFIRMED_RENEWALS = 8;
/** Maximum milliseconds between two comparisons of the clock with the deadline. Timers do not count a suspend. */
const CHECK_EVERY_MS = 1_000;

export interface LeaseRenewerOptions {
  readonly clock: Clock;
  /** Renews the claim. Returns its duration, counted from when the call was sent. */
  readonly renew: (timeoutMs: number) => Promise<Duration | undefined>;
  /** Duration of the claim in milliseconds when it was granted. */
  readonly forMs: number;
  /** Time at which the request for the claim was sent. Default: unknown, so only a renewal confirms the claim. */
  readonly sentAt?: number | undefined;
  /** Share of the lease between renewals while none succeeds. Default 1/32. */
  readonly retryShare?: number | undefined;
  /** Aborts when the claim is released or lost, and ends the renewals. */
  readonly signal: AbortSignal;
  /** Whether the client has so many claims that their renewals must not overlap. Default: never. */
  readonly isOneOfMany?: (() => boolean) | undefined;
}

/** A successful renewal, with times by this process's clock. */
interface Renewal {
  readonly sentAt: number;
  readonly deadline: number;
}

/**
 * Renews the lease of a client's claim, and tracks its deadline. Each duration from the node counts from when the
 * request was sent. So a delay before the response is sent or read cannot make the claim seem too long
 * (src/lock/DESIGN.md).
 */
export class LeaseRenewer {
  #deadline = Number.NEGATIVE_INFINITY;
  /** Time at which the request was sent that has set the deadline. */
  #renewedAt = Number.NEGATIVE_INFINITY;
  /** Time of the next renewal. A success postpones it. */
  #renewAt = Number.POSITIVE_INFINITY;
  #forMs: number;
  #inFlight = 0;
  readonly #blocks: BlockMeter;

  constructor(private readonly options: LeaseRenewerOptions) {
    this.#forMs = options.forMs;
    this.#blocks = new BlockMeter(options.clock);
  }

  /** Milliseconds until the claim may have ended; 0 or less afterwards. */
  get remainingMs(): number {
    return this.#deadline - this.options.clock.now();
  }

  /** Milliseconds for which this process was blocked, if the claim has just expired for that reason; else 0. */
  get blockedMs(): number {
    if (this.remainingMs > 0 || this.options.signal.aborted) return 0;
    return this.#blocks.blockedMsOfLease(this.#renewedAt, this.#deadline);
  }

  /**
   * Waits until a node confirms the claim. Returns false if the claim ends first. This is necessary unless the grant
   * came at once, since the time of a wait or a delay is missing from its lease.
   */
  async confirmed(): Promise<boolean> {
    const { clock, signal, forMs, sentAt = Number.NEGATIVE_INFINITY } = this.options;
    if (forMs > 0 && clock.now() < sentAt + this.#intervalMs) {
      this.#extendTo({ sentAt, deadline: sentAt + forMs });
      this.#renewAt = sentAt + this.#intervalMs;
      return true;
    }
    const giveUpAt = clock.now() + forMs;
    const confirmation = new AbortController();
    const { signal: ended, leave } = anySignal(signal, confirmation.signal);
    const renew = async () => {
      const renewal = await this.#renew();
      if (renewal === null || clock.now() >= renewal.deadline || ended.aborted) return;
      this.#extendTo(renewal);
      confirmation.abort("confirmed");
    };
    while (!ended.aborted && clock.now() < giveUpAt) {
      if (this.#inFlight < MAX_UNCONFIRMED_RENEWALS && this.#mayRenew) void renew(); // beside the slow ones
      const pauseMs = Math.min(this.#retryMs, MAX_UNCONFIRMED_INTERVAL_MS, giveUpAt - clock.now());
      await sleep(clock, pauseMs, ended).catch(() => {}); // the loop checks the signal
    }
    leave();
    return confirmation.signal.aborted;
  }

  /**
   * Sends a renewal when one is due, and repeats it until one succeeds. Renewals overlap, since a proxy may send
   * several in a row to dead nodes. Resolves when the claim may have ended, or the signal aborts.
   */
  async untilOver(): Promise<void> {
    const { clock, signal } = this.options;
    for (let now = clock.now(); now < this.#deadline && !signal.aborted; now = clock.now()) {
      if (now >= this.#renewAt) {
        this.#renewAt = now + this.#retryMs;
        if (this.#mayRenew) void this.#extend();
      }
      await this.#pause(Math.min(this.#renewAt - now, this.#deadline - now, CHECK_EVERY_MS));
    }
  }

  async #extend(): Promise<void> {
    const renewal = await this.#renew();
    // An expired claim stays expired, even if no timer has run yet.
    if (renewal !== null && this.remainingMs > 0) this.#extendTo(renewal);
  }

  #extendTo({ sentAt, deadline }: Renewal): void {
    if (deadline > this.#deadline) [this.#renewedAt, this.#deadline] = [sentAt, deadline];
    this.#renewAt = this.options.clock.now() + this.#intervalMs;
  }

  get #mayRenew(): boolean {
    return this.#inFlight === 0 || this.options.isOneOfMany?.() !== true;
  }

  /** Renews early: a permit's remaining lease must cover a leader's failover and a proxy's health checks after it. */
  get #intervalMs(): number {
    return Math.max(MIN_INTERVAL_MS, this.#forMs / 8);
  }

  /** The default leaves time for more than twenty further renewals within the lease. */
  get #retryMs(): number {
    return Math.max(MIN_INTERVAL_MS, this.#forMs * (this.options.retryShare ?? 1 / 32));
  }

  /** Bounds the renewals in flight to eight, and the time for which a release waits for them. */
  get #timeoutMs(): number {
    return Math.max(MIN_INTERVAL_MS, this.#forMs / 4);
  }

  /** Returns null after a failure. */
  async #renew(): Promise<Renewal | null> {
    const sentAt = this.options.clock.now();
    this.#inFlight++;
    const lease = await this.options.renew(this.#timeoutMs).catch(() => undefined);
    this.#inFlight--;
    if (lease === undefined) return null;
    this.#forMs = durationMs(lease);
    return { sentAt, deadline: sentAt + this.#forMs };
  }

  #pause(ms: number): Promise<void> {
    this.#blocks.expectTimer(ms);
    // The callers check the signal.
    return sleep(this.options.clock, ms, this.options.signal).catch(() => {});
  }
}
