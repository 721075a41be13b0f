import { isReservedKey } from "../../store/limits.ts";
import type { Entry, ListedKey, Trim } from "../../store/ports.ts";
import type { Retention } from "../options.ts";
import { CompactionQueue } from "./compaction-queue.ts";
import { REST } from "./delayed-reader.ts";
import { Job } from "./job.ts";
import { KeySweep } from "./key-sweep.ts";
import { RetentionRule } from "./retention-rule.ts";
import { type Term, TRIM_KEYS } from "./term.ts";
import { MIN_KEEP_MS } from "./timeline.ts";

/** Maximum keys in the queue. The next sweep finds the others. */
const MAX_QUEUED_KEYS = 10_000;
/** Pauses between steps, in milliseconds: with work left, and without. */
const PAUSE_MS = { busy: 20, idle: 10_000 } as const;

/**
 * Applies `keepVersions` and `keepAge` to a table without one order, where no cursor can follow the writes. Keys from
 * this node's commits and from a sweep wait in a queue for a minute.
 */
export class UnorderedCompactor {
  readonly #rule: RetentionRule;
  readonly #sweep: KeySweep;
  readonly #queue = new CompactionQueue(MIN_KEEP_MS, MAX_QUEUED_KEYS);
  /** Keys that have left the queue. */
  #batch: Trim[] = [];

  /** `startTime` is the log's time now. Ages count from it by the monotonic clock, so a jump ages no version. */
  constructor(
    private readonly term: Term,
    startTime: number,
    retention: Retention,
  ) {
    const now = term.clock.now();
    this.#rule = new RetentionRule(term, retention, (ageMs, time) => {
      const sinceStart = startTime + (term.clock.now() - now) * 1e3;
      return Math.max(0, Math.floor(Math.min(time, sinceStart) - ageMs * 1e3));
    });
    this.#sweep = new KeySweep(term, retention, (keys) => this.#visit(keys), now);
    const step = () => this.#trimBatch();
    new Job(term, { what: "delete old versions", step, rest: () => REST.usual }).runBy(now);
  }

  committed(rows: readonly Entry[], timestamps: readonly number[]): void {
    // With an age limit the versions are deleted much later. The sweep finds them.
    if (this.#rule.retention.keepAgeMs !== null) return;
    for (const [i, { key }] of rows.entries()) this.#enqueue(key, timestamps[i] as number);
  }

  #enqueue(key: string, timestamp: number): void {
    const now = this.term.clock.now();
    if (isReservedKey(key) || this.#queue.note(key, timestamp, now)) return;
    this.#sweep.sweepBy(now + MIN_KEEP_MS);
  }

  async #visit(keys: readonly ListedKey[]): Promise<boolean> {
    if (this.#queue.room < keys.length) return false;
    if (keys.every(({ oldest, newest }) => oldest === newest)) return true;
    const time = await this.term.store.time();
    for (const each of keys) {
      if (this.#rule.mayHaveOldVersions(each, time, MIN_KEEP_MS))
        this.#enqueue(each.key, each.newest);
    }
    return true;
  }

  async #trimBatch(): Promise<number> {
    const { clock } = this.term;
    if (this.#batch.length === 0) this.#batch = this.#queue.take(clock.now(), TRIM_KEYS);
    if (this.#batch.length === 0 || !(await this.#rule.mayDelete())) {
      return clock.now() + PAUSE_MS.idle;
    }
    const time = await this.term.store.time();
    const isSettled = ({ before }: Trim) => before <= time - MIN_KEEP_MS * 1e3;
    await this.#rule.trim(this.#batch.filter(isSettled), time);
    for (const key of this.#batch.splice(0))
      if (!isSettled(key)) this.#enqueue(key.key, key.before);
    return clock.now() + PAUSE_MS.busy;
  }
}
