import { CALL_BOUNDS, CallLimiter } from "../../concurrency/call-limiter.ts";
import { RenewalMeter } from "../../portable/claims/renewal-meter.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { SharedRenewals } from "../lease/claim-lease.ts";
import { runRenewals } from "./run-renewals.ts";
import { SharedWaits, type SharedWaitsOptions } from "./shared-waits.ts";

/** Maximum concurrent calls of `start`, and also of `finish`. */
const MAX_RUN_CALLS = 32;
/** Milliseconds between two starts of jobs while the renewals of running jobs' locks are slow. */
const SLOW_START_MS = 250;

/**
 * The requests and limits that all schedules of a client share. Without the limits, thousands of due schedules would open a
 * connection each. A running job counts towards no limit, so a long job delays no other.
 */
export class SharedRuns {
  readonly waits: SharedWaits;
  readonly renewals: SharedRenewals;
  readonly #meter: RenewalMeter;
  readonly #starts: CallLimiter;
  readonly #finishes: CallLimiter;
  #nextSlowStartAt = -Infinity;

  constructor(private readonly options: SharedWaitsOptions) {
    const { clock, calls } = options;
    this.waits = new SharedWaits(options);
    this.#meter = new RenewalMeter(clock);
    this.renewals = runRenewals(calls, this.#meter);
    const { signal: never } = new AbortController();
    const bounds = { ...CALL_BOUNDS, running: MAX_RUN_CALLS, waiting: Infinity };
    this.#starts = new CallLimiter(clock, never, bounds);
    this.#finishes = new CallLimiter(clock, never, bounds);
  }

  /**
   * Calls `acquire`, which asks a node for a due run and its lock, once fewer than `MAX_RUN_CALLS` such calls are in
   * progress. Throws if the signal aborts first.
   */
  async start<T>(signal: AbortSignal, acquire: () => Promise<T>): Promise<T> {
    const { clock } = this.options;
    using operation = new Operation(clock, "schedule", { signal }, Infinity);
    return await this.#starts.run(operation, 0, async () => {
      if (this.#meter.isSlow) {
        this.#nextSlowStartAt = Math.max(this.#nextSlowStartAt, clock.now()) + SLOW_START_MS;
        await sleep(clock, this.#nextSlowStartAt - clock.now(), signal);
      }
      return await acquire();
    });
  }

  /** Calls `report`, which sends a job's outcome to a node, once fewer than `MAX_RUN_CALLS` reports are in progress. */
  async finish<T>(report: () => Promise<T>): Promise<T> {
    using operation = new Operation(this.options.clock, "schedule", {}, Infinity);
    return await this.#finishes.run(operation, 0, report);
  }
}
