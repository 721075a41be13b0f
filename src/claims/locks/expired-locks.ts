import { errorFields } from "../../errors.ts";
import {
  contendFrom,
  type Contending,
  decideTakeover,
  type TakeoverAttempt,
} from "../../lease/lease-state.ts";
import { holderOf } from "../../lease/lock-holder.ts";
import { leaseTiming } from "../../lease/timing.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { isUnanswered } from "../../store/outage-logger.ts";
import type { Fence, ListedLock, UnreleasedPage } from "../../store/ports.ts";
import { type LeadsAfter, type SweeperOptions, termPauses } from "./term-pauses.ts";

/** Milliseconds between sweeps on a store whose heartbeats usually have an age. */
const RARE_SWEEP_MS = 300_000;
/** Milliseconds for which an expired lock with a known age is left to its contenders, and to a late renewal. */
const LEFT_MS = 300_000;
/** Minimum milliseconds before a sweep. */
const MIN_GAP_MS = 1_000;
/** Maximum share of the time in which the leader lists locks, unless the store has been slow for a moment. */
const READ_SHARE = 1 / 20;
/** Maximum rows per call to the store. */
const PAGE = 2_000;
/** Maximum concurrent takeovers. Renewals use the same connections. */
const GROUP = 8;
/** Milliseconds between two pages or groups. */
const PAUSE_MS = 10;
/** Maximum locks to watch. Further locks are left to their contenders. */
const MAX_WATCHED = 200_000;

export interface ExpiredLocksOptions extends SweeperOptions {
  readonly self: string;
  /** The cluster's lease in milliseconds, which is the time between sweeps. */
  readonly leaseMs: number;
  /** Called with the expired holder's fence, and the token of the released row. */
  readonly onFreed: (expired: Fence, token: number) => void;
}

interface ExpiredLock extends ListedLock {
  readonly leaseMs: number;
  readonly attempt: TakeoverAttempt;
}

/**
 * Frees the locks of crashed holders while this node leads, as a contender that releases the lock at once. A caller would
 * have to watch a heartbeat without an age for a lease, and `ReleasedLocks` deletes only the rows of released locks.
 */
export class ExpiredLocks {
  /** The heartbeats without an age, by row name. They outlast a term, which may be shorter than a lock's lease. */
  #watched = new Map<string, Contending>();
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: ExpiredLocksOptions) {
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /** Called once for each term, when the directory learns that this node leads. Never rejects. */
  async sweepDuringTerm(): Promise<void> {
    const leadsAfter = termPauses(this.options);
    if (leadsAfter === null) return;
    let pauseMs = MIN_GAP_MS;
    while (await leadsAfter(pauseMs)) {
      try {
        pauseMs = await this.#sweep(leadsAfter);
      } catch (error) {
        this.#report(error);
        pauseMs = this.options.leaseMs;
      }
    }
  }

  /** Lists the locks, and frees those that have expired. Returns the milliseconds until the next sweep. */
  async #sweep(leadsAfter: LeadsAfter): Promise<number> {
    const { store, runtime, leaseMs } = this.options;
    const { clock } = runtime;
    const watched = new Map<string, Contending>();
    let pages = 0;
    let fastestMs = Infinity;
    let after: string | null = null;
    do {
      const sentAt = clock.now();
      const page: UnreleasedPage = await store.listUnreleased(after, PAGE);
      if (page.next !== null) {
        pages++;
        fastestMs = Math.min(fastestMs, clock.now() - sentAt);
      }
      const expired = this.#watch(page.locks, watched);
      while (expired.length > 0) {
        if (!(await leadsAfter(PAUSE_MS))) return 0;
        await Promise.all(expired.splice(0, GROUP).map((lock) => this.#free(lock, watched)));
      }
      after = page.next;
      if (after !== null && !(await leadsAfter(PAUSE_MS))) return 0;
    } while (after !== null);
    this.#watched = watched;
    // Only the fastest full page counts, or an outage of seconds would delay the next sweep by minutes.
    const restMs = pages < 2 ? 0 : (pages * fastestMs) / READ_SHARE;
    const usualMs = store.lacksAges === true ? leaseMs : RARE_SWEEP_MS;
    const dueAt = watched.values().reduce((at, { attemptAt }) => Math.min(at, attemptAt), Infinity);
    return Math.max(MIN_GAP_MS, restMs, Math.min(usualMs, dueAt - clock.now()));
  }

  /** Adds the locks without an age to `watched`. Returns those whose heartbeats have not changed for their leases and the grace. */
  #watch(locks: readonly ListedLock[], watched: Map<string, Contending>): ExpiredLock[] {
    const now = this.options.runtime.clock.now();
    const expired: ExpiredLock[] = [];
    for (const { name, row } of locks) {
      const { ageMs, leaseMs } = row;
      if (leaseMs === null) continue; // only the lock's users know it
      if (ageMs !== null) {
        const minAgeMs = leaseTiming(leaseMs).takeoverAgeMs + LEFT_MS;
        const attempt = { expectedToken: row.token, minAgeMs };
        if (ageMs >= minAgeMs) expired.push({ name, row, leaseMs, attempt });
        continue;
      }
      if (watched.size >= MAX_WATCHED) continue;
      const last = this.#watched.get(name) ?? contendFrom(now);
      const { state, attempt } = decideTakeover(last, row, now, leaseTiming(leaseMs));
      watched.set(name, state);
      if (attempt !== null) expired.push({ name, row, leaseMs, attempt });
    }
    return expired;
  }

  /** A lock stays in `watched` after a failure, so the next sweep tries again. */
  async #free(lock: ExpiredLock, watched: Map<string, Contending>): Promise<void> {
    const { store, self, logger, onFreed } = this.options;
    const { name, row, leaseMs, attempt } = lock;
    try {
      const takeover = { name, writer: self, leaseMs, ...attempt, releases: true };
      const result = await store.acquire(takeover);
      watched.delete(name);
      if (result.kind === "refused") return;
      logger.debug("freed an expired lock", { lock: name, holder: row.writer });
      onFreed({ name, token: holderOf(row).token }, result.token);
    } catch (error) {
      this.#report(error);
    }
  }

  #report(error: unknown): void {
    const { logger, shutdown } = this.options;
    const fields = errorFields(error);
    const message = "cannot free the locks of crashed holders: the next sweep tries again";
    if (shutdown.aborted || isUnanswered(fields.code)) logger.debug(message, fields);
    else this.#warner.warn(fields.code, message, fields);
  }
}
