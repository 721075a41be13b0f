import { HedgerowError } from "../../errors.ts";
import type { HeldLease } from "../../lease/lease.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { LogStore, Trim } from "../../store/ports.ts";
import type { StoredLogOptions } from "../options.ts";
import type { Write } from "../write.ts";

/** Maximum rows that one transaction deletes. */
const TRIM_LIMIT = 250;
/** Keys for one call of `trim`. Most keys lose one row, so one transaction is usually enough. */
export const TRIM_KEYS = 200;
/** Minimum pause between the transactions of one `trim`, in milliseconds. */
const TRIM_PAUSE_MS = 20;

export interface ExpiryOptions extends StoredLogOptions {
  /** Commits a write with the leader's token. Throws `conflict` if a condition does not hold. */
  readonly write: (write: Write) => Promise<number>;
}

/** Events since the node's start. */
export interface ExpiryCounts {
  readonly expiredKeys: { ttl: number; ephemeral: number };
  erasedKeys: number;
  deletedVersions: number;
}

/** One term of this node as leader, as the jobs of this folder share it. All their effects carry its token. */
export class Term {
  readonly store: LogStore;
  readonly clock: Clock;
  readonly warner: RateLimitedWarner;
  readonly #ended = new AbortController();

  constructor(
    readonly options: ExpiryOptions,
    readonly lease: HeldLease,
    readonly counts: ExpiryCounts,
  ) {
    this.store = options.store;
    this.clock = options.runtime.clock;
    this.warner = new RateLimitedWarner(this.clock, options.logger);
  }

  /** Aborts when `end` is called. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get isOver(): boolean {
    return this.signal.aborted || this.options.leadership.heldLease()?.token !== this.lease.token;
  }

  end(): void {
    this.#ended.abort(new HedgerowError("not_leader", "the term has ended"));
  }

  /** Resolves to false if a condition does not hold. */
  async writeIf(write: Omit<Write, "fence">): Promise<boolean> {
    const attempt = () => this.options.write({ ...write, fence: null });
    try {
      // `expired` only shows a stale estimate of the log's time, which that attempt has corrected.
      await attempt().catch((error: unknown) => {
        if (HedgerowError.is(error, "expired")) return attempt();
        throw error;
      });
      return true;
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) return false;
      throw error;
    }
  }

  /** Deletes versions as `LogStore.trim` does, in as many transactions as it takes. Returns their number. */
  async trim(keys: readonly Trim[], keep: number): Promise<number> {
    if (keys.length === 0) return 0;
    for (let total = 0; ;) {
      const startedAt = this.clock.now();
      const deleted = await this.store.trim(keys, keep, TRIM_LIMIT, this.lease.fence);
      total += deleted;
      if (deleted < TRIM_LIMIT) return total;
      await sleep(this.clock, Math.max(TRIM_PAUSE_MS, this.clock.now() - startedAt), this.signal);
    }
  }
}
