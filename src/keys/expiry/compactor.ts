import type { ListedKey } from "../../store/ports.ts";
import { markOf } from "../marks.ts";
import type { Retention } from "../options.ts";
import type { BackgroundLoop } from "./background-loop.ts";
import { DelayedReader } from "./delayed-reader.ts";
import { DUE_KINDS } from "./due-rows.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { KeySweep } from "./key-sweep.ts";
import { RetentionRule } from "./retention-rule.ts";
import { MIN_KEEP_MS, type Timeline } from "./timeline.ts";

// The `Timeline` gives the age of each timestamp, and its `position` is the greatest timestamp that the leader knows.

/**
 * Milliseconds by which the erasure of a tombstone is postponed. An erasure needs a sweep through all keys, so many
 * tombstones should share one.
 */
const COLLECT_TOMBSTONES_MS = 600_000;

interface Version {
  readonly key: string;
  readonly timestamp: number;
  readonly isDeletion: boolean;
}

/**
 * Deletes the old versions that the options `keepVersions` and `keepAge` do not keep, on a table that can be read in
 * the order of its commits. A cursor reads each write, and deletes the key's old versions a minute later. A periodic
 * sweep lists all keys, and finds the work that no new write reveals: versions from before this term, versions that
 * have reached `keepAge`, and the tombstones to erase.
 */
export class Compactor {
  readonly #rule: RetentionRule;
  readonly #cursor: DelayedReader<Version>;
  readonly #sweep: KeySweep;
  /**
   * The timestamp up to which the cursor was told to read. Rows from over a minute before the term are left to the
   * sweep.
   */
  #position: number;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    retention: Retention,
  ) {
    const { at, time } = timeline.start;
    this.#rule = new RetentionRule(term, retention, (ageMs, time) =>
      timeline.agedUpTo(ageMs, term.clock.now(), time),
    );
    this.#cursor = new DelayedReader<Version>(term, timeline, {
      what: "delete old versions",
      prefix: "",
      ageMs: MIN_KEEP_MS,
      itemOf: ({ key, timestamp, leader }) => ({ key, timestamp, isDeletion: isDeletion(leader) }),
      handle: (versions, time) => this.#trimBefore(versions, time),
    });
    this.#sweep = new KeySweep(term, retention, (keys) => this.#visit(keys), at + MIN_KEEP_MS);
    // The cursor also reads the minute before the term, since the first sweep may skip these versions as too young.
    this.#position = Math.min(timeline.position, Math.max(0, time - MIN_KEEP_MS * 1e3));
    this.advance();
  }

  get loop(): BackgroundLoop {
    return this.#cursor.loop;
  }

  /**
   * Extends the cursor's range to the greatest timestamp that the leader knows. Called whenever that may have risen.
   */
  advance(): void {
    this.#cursor.include(this.#position, this.timeline.position);
    this.#position = this.timeline.position;
  }

  async #trimBefore(versions: readonly Version[], time: number): Promise<boolean> {
    if (!(await this.#rule.mayDelete())) return false;
    const lastOfKey = new Map(versions.map(({ key, timestamp }) => [key, timestamp]));
    await this.#rule.trim(
      Array.from(lastOfKey, ([key, before]) => ({ key, before })),
      time,
    );
    for (const { timestamp, isDeletion } of versions) if (isDeletion) this.#eraseLater(timestamp);
    return true;
  }

  async #visit(keys: readonly ListedKey[]): Promise<boolean> {
    const { term, timeline } = this;
    const deleted = keys.filter(({ leader = "" }) => isDeletion(leader));
    if (deleted.length === 0 && keys.every(({ oldest, newest }) => oldest === newest)) return true;
    const time = await term.store.time();
    const agedUpTo = (ageMs: number) => timeline.agedUpTo(ageMs, term.clock.now(), time);
    const [settled, erasable] = [agedUpTo(MIN_KEEP_MS), agedUpTo(term.tombstoneKeepMs)];
    // A key that was written in the last minute is skipped here. The cursor deletes its old versions when it reaches
    // that write.
    const toTrim = keys
      .filter((key) => key.newest <= settled && this.#rule.mayHaveOldVersions(key, time))
      .map(({ key, newest }) => ({ key, before: newest }));
    const toErase = deleted.filter(({ newest }) => newest <= erasable);
    for (const { newest } of deleted) if (newest > erasable) this.#eraseLater(newest);
    if (toTrim.length + toErase.length === 0) return true;
    if (!(await this.#rule.mayDelete())) return false;
    await this.#rule.trim(toTrim, time);
    const tombstones = await this.#rule.withoutKeptStates(
      toErase.map(({ key, newest }) => ({ key, timestamp: newest })),
    );
    await term.eraseKeys(tombstones);
    await term.deleteDueRows(DUE_KINDS, tombstones);
    return true;
  }

  #eraseLater(timestamp: number): void {
    const erasableAt = this.timeline.agedAt(timestamp, this.term.tombstoneKeepMs);
    this.#sweep.sweepBy(Math.max(erasableAt, this.term.clock.now()) + COLLECT_TOMBSTONES_MS);
  }
}

function isDeletion(leader: string): boolean {
  return markOf(leader) === "deleted";
}
