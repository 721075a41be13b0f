import { BackgroundLoop, RETRY_MS } from "./background-loop.ts";
import { DueScan } from "./due-reader.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";
import { TtlSchedule, type TtlVersion } from "./ttl-schedule.ts";

/** Memory for the schedule: about 110,000 short keys. */
const SCHEDULE_BYTES = 32 * 1024 * 1024;
/**
 * Maximum keys of a batch, and batches in flight. The committer divides a batch among its commits. The next batch is
 * looked up and queued meanwhile, so the database does not wait for the leader.
 */
const BATCH = { keys: 300, inFlight: 2 } as const;
/** Maximum due keys that one step sorts and expires. A commit of neighbouring keys writes few pages of the index. */
const STEP_KEYS = 25_000;
/** Minimum milliseconds between steps with less than a full batch. */
const COLLECT_MS = 50;
/** Milliseconds before the schedule's horizon at which the forgotten versions are read again. */
const REFILL_AHEAD_MS = 30_000;
/** After this multiple of a ttl the monotonic clock decides alone. That clock may be 5 % fast. */
const CERTAIN_TTLS = 1.06;

type Unscheduled = Omit<TtlVersion, "checkAt">;
type TtlStart = Pick<TtlVersion, "timestamp" | "ttlMs">;

/** Purges keys whose ttl has passed by both the monotonic clock and the log's time, or certainly by the first. */
export class TtlExpirer {
  readonly loop: BackgroundLoop;
  readonly #schedule = new TtlSchedule(SCHEDULE_BYTES);
  /** Versions that have left the schedule, sorted by key, and when the first of them was due. */
  #due: { readonly versions: TtlVersion[]; readonly since: number } | null = null;
  /** Fills the schedule: at the start of the term, and before its horizon. */
  #scan: DueScan<"ttl"> | null;
  /** While purges fail: when the first of them was due, and when the last is repeated. */
  #failing: { readonly since: number; readonly retryAt: number } | null = null;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
  ) {
    this.#scan = new DueScan(term.store, "ttl", timeline.position);
    this.loop = new BackgroundLoop(term, {
      what: "expire keys",
      step: () => this.#step(),
      dueSince: () =>
        Math.max(timeline.start.at, Math.min(this.#failing?.since ?? Infinity, this.#nextDueAt)),
    });
    this.loop.runBy(term.clock.now());
  }

  add(version: Unscheduled): void {
    this.#schedule.add(version, this.#endOf(version));
    this.loop.runBy(this.#nextStepAt(COLLECT_MS));
  }

  /** Whether the ttl has passed. `time` is the log's time; with Infinity only the monotonic clock decides. */
  isDue(version: TtlStart, time: number): boolean {
    const now = this.term.clock.now();
    return this.#endOf(version) <= now && this.#dueAt(version, now, time) <= now;
  }

  async #step(): Promise<number> {
    await this.#refill();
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
    return this.#scan === null ? this.#nextStepAt(pauseMs) : 0;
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

  #nextStepAt(minPauseMs: number): number {
    const at = Math.min(this.#nextDueAt, this.#refillAt);
    return Math.max(at, this.term.clock.now() + minPauseMs);
  }

  get #refillAt(): number {
    const { horizon, isLow } = this.#schedule;
    return isLow ? horizon - REFILL_AHEAD_MS : Infinity;
  }

  async #refill(): Promise<void> {
    if (this.#scan === null) {
      if (this.term.clock.now() < this.#refillAt) return;
      this.#schedule.horizon = Infinity;
      this.#scan = new DueScan(this.term.store, "ttl", this.timeline.position);
    }
    for (const row of await this.#scan.nextPage()) this.#schedule.add(row, this.#endOf(row));
    if (this.#scan.isComplete) this.#scan = null;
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

  /** For a version whose ttl has ended by the monotonic clock: when the log's time agrees, or no longer counts. */
  #dueAt(version: TtlStart, now: number, time: number): number {
    const { timestamp, ttlMs } = version;
    const knownAt = this.timeline.knownAt(timestamp);
    const certainAt = knownAt + CERTAIN_TTLS * Math.max(0, this.#endOf(version) - knownAt);
    return Math.min(certainAt, now + (timestamp - time) / 1e3 + ttlMs);
  }
}
