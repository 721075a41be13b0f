import { AdaptiveBatchSize } from "../../concurrency/adaptive-batch-size.ts";
import { errorFields } from "../../errors.ts";
import type { Fence } from "../../store/ports.ts";
import { type LeadsAfter, type SweeperOptions, termPauses } from "./term-pauses.ts";

/** Milliseconds between sweeps, unless many locks are released. */
export const SWEEP_EVERY_MS = 300_000;
/** Reported releases that start a sweep early. */
const MANY_RELEASES = 100;
/** Milliseconds between checks whether a sweep is due. A check needs no I/O. */
const CHECK_EVERY_MS = 10_000;
/** Minimum milliseconds from a takeover to the deletion of its row. */
const MIN_AGE_MS = 300_000;
/** Minimum milliseconds by the monotonic clock from listing a released lock to deleting it. */
const WAIT_MS = 60_000;
/** Maximum locks per call to the store. */
const PAGE = 1_000;
/** Milliseconds between calls to the store. */
const PAUSE_MS = 20;
/** Locks at which a sweep stops listing. The next sweep finds the others. */
const MAX_FOUND = 200_000;

/** Released locks that may be deleted from `dueAt` on, by the clock's `now`. */
interface Batch {
  readonly locks: readonly Fence[];
  readonly dueAt: number;
}

/** Deletes the rows of released locks while this node leads, since programs may use a new lock name for each job. */
export class ReleasedLocks {
  /** Releases that were reported to this node since its last sweep began, in any term. */
  #releases = 0;
  readonly #removalSize: AdaptiveBatchSize;

  constructor(private readonly options: SweeperOptions) {
    this.#removalSize = new AdaptiveBatchSize(options.runtime.clock, PAGE);
  }

  /** Called on the leader when a holder reports a release. */
  countRelease(): void {
    this.#releases++;
  }

  /** Called once for each term, when the directory learns that this node leads. Never rejects. */
  async sweepDuringTerm(): Promise<void> {
    const { runtime, logger } = this.options;
    const { clock } = runtime;
    const leadsAfter = termPauses(this.options);
    if (leadsAfter === null) return;
    let sweepAt = clock.now() + SWEEP_EVERY_MS;
    let earliest = clock.now();
    while (await leadsAfter(CHECK_EVERY_MS)) {
      if (clock.now() < (this.#releases >= MANY_RELEASES ? earliest : sweepAt)) continue;
      this.#releases = 0;
      earliest = clock.now() + WAIT_MS;
      sweepAt = clock.now() + SWEEP_EVERY_MS;
      try {
        if ((await this.#sweep(leadsAfter)) >= MAX_FOUND) sweepAt = earliest;
      } catch (thrown) {
        const message = "cannot delete the rows of released locks: the next sweep tries again";
        logger.warn(message, errorFields(thrown));
      }
    }
  }

  /** Lists released locks, waits, and deletes those that nobody has taken since. Returns how many it found. */
  async #sweep(leadsAfter: LeadsAfter): Promise<number> {
    const { store, runtime } = this.options;
    const { clock } = runtime;
    const batches: Batch[] = [];
    let found = 0;
    const add = (locks: readonly Fence[], waitMs: number) => {
      if (locks.length > 0) batches.push({ locks, dueAt: clock.now() + waitMs });
      found += locks.length;
    };
    let page: Fence[] = [];
    do {
      page = await store.listReleased(page.at(-1)?.name ?? null, PAGE);
      // A token is the time of its takeover, so its age outlasts a term.
      const wallMicros = clock.wallMicros();
      const ageMs = ({ token }: Fence) => (wallMicros - token) / 1e3;
      const old = page.filter((lock) => ageMs(lock) >= MIN_AGE_MS);
      add(old, WAIT_MS);
      // After a clock was set back, tokens may stay in the future for years. The monotonic clock gives them their age.
      const ahead = page.filter((lock) => ageMs(lock) <= -MIN_AGE_MS);
      add(ahead, MIN_AGE_MS);
    } while (page.length === PAGE && found < MAX_FOUND && (await leadsAfter(PAUSE_MS)));
    for (const { locks, dueAt } of batches.sort((a, b) => a.dueAt - b.dueAt)) {
      do {
        // Short waits, so the batches of a term that has ended are soon freed.
        const waitMs = Math.min(CHECK_EVERY_MS, Math.max(PAUSE_MS, dueAt - clock.now()));
        if (!(await leadsAfter(waitMs))) return found;
      } while (clock.now() < dueAt);
      await this.#remove([...locks], leadsAfter);
    }
    return found;
  }

  /** Deletes the rows in at most half of the time, until the term ends. */
  async #remove(locks: Fence[], leadsAfter: LeadsAfter): Promise<void> {
    const { store, runtime } = this.options;
    while (locks.length > 0) {
      const startedAt = runtime.clock.now();
      const batch = locks.splice(0, this.#removalSize.rows);
      await this.#removalSize.measure(
        batch.length,
        () => store.remove(batch),
        () => batch.length,
      );
      if (!(await leadsAfter(runtime.clock.now() - startedAt))) return;
    }
  }
}
