import { BackgroundLoop, RETRY_MS } from "./background-loop.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";
import { TtlReader, type TtlReaderOptions } from "./ttl-reader.ts";
import { type TtlRow, TtlSchedule, type TtlVersion } from "./ttl-schedule.ts";

/**
 * Maximum bytes of a `TtlSchedule`, which holds the keys that are due next in memory. `keys` is enough for about
 * 110,000 short keys of users. `ids` is enough for 25,000 of the keys that record the ids of actors' calls. On Spanner
 * both get the larger size, since reading back the keys that did not fit costs a scan of all of them there.
 */
const SCHEDULE_BYTES = { keys: 32 * 1024 * 1024, ids: 8 * 1024 * 1024 } as const;
/**
 * Maximum keys that are purged as one batch, and maximum batches in flight. While one batch is being committed, the
 * leader already looks up and queues the next, so the database is never idle between batches.
 */
const BATCH = { keys: 300, inFlight: 2 } as const;
/**
 * Maximum due keys that one step expires. The step sorts them by key, since a commit of neighboring keys writes few
 * pages of the database's index.
 */
const STEP_KEYS = 25_000;
/**
 * Minimum pause in milliseconds after a step that had less than a full batch of keys, so more keys share the next
 * commit. There is no pause while the `TtlReader` has due rows to read from the database.
 */
const COLLECT_MS = 50;
/**
 * Once this multiple of its ttl has passed on the monotonic clock, a key expires even if the database's clock lags.
 * The margin allows for a monotonic clock that is 5 % fast.
 */
const CERTAIN_TTLS = 1.06;

type TtlStart = Pick<TtlVersion, "timestamp" | "ttlMs">;

/**
 * Purges keys when their ttl ends. One instance handles the users' keys, and another the ids of actors' calls. The
 * leader's monotonic clock and the log's time must both show that the ttl has passed, or the monotonic clock alone must
 * show CERTAIN_TTLS times the ttl.
 */
export class TtlExpirer {
  readonly loop: BackgroundLoop;
  readonly #schedule: TtlSchedule;
  readonly #reader: TtlReader;
  /**
   * The due versions that a step has taken from the schedule to purge them, sorted by key, and when the first of them
   * was due.
   */
  #due: { readonly versions: TtlVersion[]; readonly since: number } | null = null;
  /** Set while purges fail: when the first failed purge was due, and when the last one will be retried. */
  #failing: { readonly since: number; readonly retryAt: number } | null = null;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    options: TtlReaderOptions,
  ) {
    const maxBytes =
      term.options.ttlScheduleBytes ??
      SCHEDULE_BYTES[options.scansForChanges ? "keys" : options.group];
    this.#schedule = new TtlSchedule(maxBytes, (timestamp, checkAt) =>
      this.#reader.forget(timestamp, checkAt),
    );
    this.#reader = new TtlReader(term, timeline, this.#schedule, options);
    this.loop = new BackgroundLoop(term, {
      what: "expire keys",
      step: () => this.#step(),
      dueSince: () => Math.max(timeline.start.at, this.#firstDueAt),
    });
  }

  /** Starts to read the due rows that were written before this node became the leader. */
  readInherited(): void {
    this.#reader.startScan();
    this.loop.runBy(this.term.clock.now());
  }

  /** Schedules a key's purge. Called with each due row of this instance's keys that is written during the term. */
  add(version: TtlRow): void {
    const writtenAt = this.timeline.writtenAt(version.timestamp);
    this.#reader.observe(version.timestamp, writtenAt);
    this.#schedule.add(version, writtenAt + version.ttlMs);
    this.loop.runBy(this.#nextStepAt(COLLECT_MS));
  }

  /** Whether the ttl has passed. `time` is the log's time; with Infinity only the monotonic clock decides. */
  isDue(version: TtlStart, time: number): boolean {
    const now = this.term.clock.now();
    return this.#endOf(version) <= now && this.#dueAt(version, now, time) <= now;
  }

  async #step(): Promise<number> {
    await this.#reader.read();
    const now = this.term.clock.now();
    this.#due ??= {
      since: this.#schedule.nextAt,
      versions: this.#schedule.take(now, STEP_KEYS).sort((a, b) => (a.key < b.key ? -1 : 1)),
    };
    const { versions } = this.#due;
    const pauseMs = versions.length < BATCH.keys ? COLLECT_MS : 0;
    const workers = Array.from({ length: BATCH.inFlight }, () => this.#expireBatches(versions));
    for (const worker of await Promise.allSettled(workers)) {
      if (worker.status === "rejected") throw worker.reason;
    }
    this.#due = null;
    if (this.#failing !== null && this.#failing.retryAt <= now) this.#failing = null;
    return this.#reader.nextAt <= this.term.clock.now() ? 0 : this.#nextStepAt(pauseMs);
  }

  /** Takes batches from the list until it is empty. A batch that throws returns to the list. */
  async #expireBatches(versions: TtlVersion[]): Promise<void> {
    while (versions.length > 0 && !this.term.isOver) {
      const batch = versions.splice(0, BATCH.keys);
      try {
        await this.#expire(batch);
      } catch (error) {
        versions.unshift(...batch);
        throw error;
      }
    }
  }

  get #nextDueAt(): number {
    return this.#due?.since ?? this.#schedule.nextAt;
  }

  /**
   * The moment at which the oldest unpurged key was due, also if its purge has failed or the schedule has dropped it
   * for lack of memory.
   */
  get #firstDueAt(): number {
    return Math.min(this.#failing?.since ?? Infinity, this.#nextDueAt, this.#reader.firstDueAt);
  }

  #nextStepAt(minPauseMs: number): number {
    const at = Math.min(this.#nextDueAt, this.#reader.nextAt);
    return Math.max(at, this.term.clock.now() + minPauseMs);
  }

  async #expire(versions: readonly TtlVersion[]): Promise<void> {
    const { term } = this;
    const { newest, time } = await term.lookUpNewest(versions);
    const now = term.clock.now();
    const due = versions.filter((version) => {
      const dueAt = this.#dueAt(version, now, time);
      if (dueAt > now) this.#schedule.add(version, dueAt);
      return dueAt <= now;
    });
    for (const { version, error } of await term.expireVersions("ttl", due, newest)) {
      this.loop.reportFailure(error);
      const retryAt = term.clock.now() + RETRY_MS;
      this.#failing = { since: this.#failing?.since ?? version.checkAt, retryAt };
      this.#schedule.add(version, retryAt);
    }
  }

  /** The moment at which the ttl ends by the monotonic clock. */
  #endOf({ timestamp, ttlMs }: TtlStart): number {
    return this.timeline.writtenAt(timestamp) + ttlMs;
  }

  /**
   * The moment at which to purge a version whose ttl has ended by the monotonic clock. That is when the ttl also ends
   * by the log's time, or when CERTAIN_TTLS times the ttl has passed, if that comes first. For a version from before
   * the term, CERTAIN_TTLS multiplies only the part of the ttl that was left at the term's start.
   */
  #dueAt(version: TtlStart, now: number, time: number): number {
    const { timestamp, ttlMs } = version;
    const knownAt = this.timeline.knownAt(timestamp);
    const certainAt = knownAt + CERTAIN_TTLS * Math.max(0, this.#endOf(version) - knownAt);
    return Math.min(certainAt, now + (timestamp - time) / 1e3 + ttlMs);
  }
}
