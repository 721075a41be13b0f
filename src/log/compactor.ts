import { errorFields } from "../errors.ts";
import type { HeldLease } from "../lease/lease.ts";
import { sleep } from "../runtime/operation.ts";
import { isReservedKey } from "../store/limits.ts";
import type { Entry, Trim } from "../store/ports.ts";
import type { Retention, StoredLogOptions } from "./options.ts";

/**
 * Minimum milliseconds that a node must know a newer version before it deletes older ones. Within this time a put
 * with a lost reply is repeated, and watchers read the version.
 */
export const MIN_KEEP_MS = 60_000;

/** Limits of one round: keys to check, and versions to delete. */
const ROUND = { keys: 64, versions: 250 } as const;
/** Maximum keys in the queue. The next sweep finds the others. */
const MAX_DUE_KEYS = 10_000;
/** Pauses between rounds, in milliseconds: with work left, without work, and after a failure. */
const PAUSE_MS = { busy: 20, idle: 10_000, failed: 5_000 } as const;
/** Minimum pause after a round, as a multiple of its duration. So rounds take at most a tenth of the time. */
const REST = 9;
/** Milliseconds between the starts of two sweeps through all keys. */
const SWEEP_MS = { least: 60_000, most: 3_600_000 } as const;

/**
 * Deletes old versions while this node leads, in rounds of limited work. Recently written keys come first, all others
 * in a periodic sweep through the table.
 */
export class Compactor {
  readonly #due = new CompactionQueue(MIN_KEEP_MS, MAX_DUE_KEYS);
  /** Keys to compact next. */
  #now: Trim[] = [];
  /** Last key that the sweep has checked; null: the sweep starts with the first key. */
  #sweptTo: string | null = null;
  #sweepAt = 0;
  /** Whether a key did not fit into the queue. The next sweep then starts soon. */
  #overflowed = false;
  readonly #sweepEveryMs: number;
  #token: number | null = null;
  /** Start of this node's term, by its own clock. */
  #since = 0;
  /** The other cluster that was already logged. */
  #toldOther: string | undefined;

  constructor(
    private readonly options: StoredLogOptions,
    private readonly retention: Retention,
  ) {
    const ageMs = retention.keepAgeMs ?? Number.POSITIVE_INFINITY;
    this.#sweepEveryMs = Math.max(SWEEP_MS.least, Math.min(SWEEP_MS.most, ageMs / 4));
  }

  /** Starts to delete old versions with this token, while this node leads. */
  lead(token: number): void {
    if (this.#token === token) return;
    this.#token = token;
    this.#since = this.options.runtime.clock.now();
    this.#due.clear();
    this.#now = [];
    this.#sweptTo = null;
    this.#sweepAt = 0;
    void this.#run(token);
  }

  /** Called when entries were written while this node leads. */
  written(entries: readonly Entry[], timestamps: readonly number[]): void {
    // With an age limit, the entries expire much later. The sweep finds them.
    if (this.retention.keepAgeMs !== null) return;
    const now = this.options.runtime.clock.now();
    for (const [i, { key }] of entries.entries()) this.#note(key, timestamps[i] as number, now);
  }

  async #run(token: number): Promise<void> {
    const { runtime, leadership, shutdown } = this.options;
    const { clock } = runtime;
    while (this.#token === token && !shutdown.aborted) {
      const claim = leadership.heldLease();
      if (claim?.token !== token) break;
      const startedAt = clock.now();
      const result = await this.#round(claim, startedAt);
      const tookMs = clock.now() - startedAt;
      const pauseMs = Math.max(PAUSE_MS[result], result === "busy" ? REST * tookMs : 0);
      await sleep(clock, pauseMs, shutdown).catch(() => {}); // the loop checks the signal
    }
    if (this.#token === token) this.#token = null;
  }

  async #round(claim: HeldLease, now: number): Promise<keyof typeof PAUSE_MS> {
    try {
      const swept = await this.#sweep(now);
      const removed = await this.#trim(claim, now);
      return swept || removed ? "busy" : "idle";
    } catch (thrown) {
      const fields = errorFields(thrown);
      if (fields.code === "fenced") this.options.leadership.invalidate(claim.token);
      else this.options.logger.warn("cannot delete old versions: retrying later", fields);
      return "failed";
    }
  }

  /** Queues the next keys of the sweep that have old versions. Returns whether the sweep continues. */
  async #sweep(now: number): Promise<boolean> {
    if (now < this.#sweepAt || this.#due.room < ROUND.keys) return false;
    if (this.#sweptTo === null) this.#overflowed = false;
    const { store, runtime } = this.options;
    const page = await store.keys(this.#sweptTo, ROUND.keys);
    const knownAt = runtime.clock.now();
    const bound = this.#ageBound() + MIN_KEEP_MS * 1e3;
    for (const { key, oldest, newest } of page) {
      if (oldest < newest && oldest < bound) this.#note(key, newest, knownAt);
    }
    this.#sweptTo = page.at(-1)?.key ?? null;
    if (page.length === ROUND.keys) return true;
    this.#sweptTo = null;
    this.#sweepAt = now + (this.#overflowed ? MIN_KEEP_MS : this.#sweepEveryMs);
    return false;
  }

  /** Deletes old versions of the keys that are due. Returns whether there were any. */
  async #trim(claim: HeldLease, now: number): Promise<boolean> {
    if (this.#now.length === 0) this.#now = this.#due.take(now, ROUND.keys);
    if (this.#now.length === 0 || (await this.#isShared())) return false;
    const { store, logger } = this.options;
    const bound = this.#ageBound();
    const keys = this.#now.map(({ key, before }) => ({ key, before: Math.min(before, bound) }));
    const { keepVersions } = this.retention;
    const removed = await store.trim(keys, keepVersions, ROUND.versions, claim.fence);
    if (removed > 0) logger.debug("old versions deleted", { versions: removed });
    if (removed < ROUND.versions) this.#now = [];
    return true;
  }

  /** Whether another cluster uses the log table. That cluster may need versions that this one would delete. */
  async #isShared(): Promise<boolean> {
    const [other] = await this.options.otherLocks();
    if (other !== undefined && other !== this.#toldOther) {
      const message = "no version is deleted, since another cluster uses the same log table";
      this.options.logger.warn(message, { lock: other });
    }
    this.#toldOther = other;
    return other !== undefined;
  }

  /**
   * Versions before this time exceed the age limit; microseconds since the epoch. The token is the database's time at
   * the start of the term. The node adds the time that has passed by its own clock, so a jump of the wall clock ages
   * no version.
   */
  #ageBound(): number {
    const { keepAgeMs } = this.retention;
    if (keepAgeMs === null) return Number.MAX_SAFE_INTEGER;
    const { clock } = this.options.runtime;
    const sinceToken = (this.#token ?? 0) + (clock.now() - this.#since) * 1e3;
    const now = Math.min(clock.wallMicros(), sinceToken);
    return Math.max(0, Math.floor(now - keepAgeMs * 1e3));
  }

  #note(key: string, timestamp: number, now: number): void {
    if (isReservedKey(key) || this.#due.note(key, timestamp, now)) return;
    this.#overflowed = true;
    this.#sweepAt = Math.min(this.#sweepAt, now + MIN_KEEP_MS);
  }
}

interface Known {
  /** When this node learned of the newest version, by its own clock in milliseconds. */
  readonly since: number;
  /** Timestamp of that version, microseconds since the epoch. */
  readonly newest: number;
  /** Timestamp of the newest version since then. */
  latest: number;
}

/**
 * Keys whose old versions can be deleted after a delay. The delay counts from when this node learned of the newest
 * version, by its own clock. So older versions have at least that age, whatever wall clocks say.
 */
export class CompactionQueue {
  /** In order of `since`. */
  readonly #known = new Map<string, Known>();

  constructor(
    private readonly delayMs: number,
    private readonly maxKeys: number,
  ) {}

  get room(): number {
    return this.maxKeys - this.#known.size;
  }

  /** Records a new version of a key. Returns false if the queue is full. */
  note(key: string, timestamp: number, now: number): boolean {
    const known = this.#known.get(key);
    if (known !== undefined) {
      known.latest = Math.max(known.latest, timestamp);
      return true;
    }
    if (this.room <= 0) return false;
    this.#known.set(key, { since: now, newest: timestamp, latest: timestamp });
    return true;
  }

  /** Takes at most `count` keys whose delay is over. A key that was written since then stays queued. */
  take(now: number, count: number): Trim[] {
    const taken: Trim[] = [];
    for (const [key, { since, newest, latest }] of this.#known) {
      if (taken.length === count || now - since < this.delayMs) break;
      taken.push({ key, before: newest });
      this.#known.delete(key);
      if (latest > newest) this.note(key, latest, now);
    }
    return taken;
  }

  clear(): void {
    this.#known.clear();
  }
}
