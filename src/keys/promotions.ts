import { errorFields, HedgerowError, isOutcomeUnknown } from "../errors.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { timeLeft } from "../store/calls.ts";
import {
  type Commit,
  type CommitOutcome,
  type Fence,
  INITIAL_TIMELINE,
  type LogStore,
  type StoredEntry,
} from "../store/ports.ts";
import { LogClock } from "./commit/log-clock.ts";
import { cursorExpiredError } from "./read/cursor.ts";

/** Key of the records of promotions and restores. The positions between a record's value and its timestamp are lost. */
const PROMOTIONS_KEY = "__hedgerow/promotions";
/** Maximum records that are read, newest first. */
const MAX_RECORDS = 1_000;

/** Positions that only a former primary had: above `after`, and below `before`. */
export interface LostRange {
  readonly after: number;
  readonly before: number;
}

/** Throws `expired` if the position is in one of the ranges. `what` is the call. */
export function checkNotLost(
  what: "list" | "watch",
  position: number,
  ranges: readonly LostRange[],
): void {
  if (ranges.some(({ after, before }) => position > after && position < before))
    throw cursorExpiredError(
      what,
      "a failover or restore of the database has lost writes before the cursor",
    );
}

/**
 * Keeps positions unique when a replica is promoted that lacks the last commits, and whose clock may be behind. The first
 * commit on a new timeline is a record, whose timestamp is beyond the former primary's positions. DESIGN.md has the rules.
 */
export class Promotions {
  /** The log that the node's parts use. It notes the positions that they see, and commits only after the record. */
  readonly store: LogStore;
  /** The greatest position that this node has read or written. */
  #seen = 0;
  readonly #logClock: LogClock;
  /** `#seen` and the log's time when this node left the former primary. */
  #former = { seen: 0, time: 0 };
  /** The last timeline that needs no further record from this node. */
  #recorded = INITIAL_TIMELINE;
  #isRestored = false;

  constructor(
    private readonly log: LogStore,
    private readonly options: Pick<LeaderAccess, "runtime" | "logger" | "self" | "shutdown">,
  ) {
    this.#logClock = new LogClock(options.runtime.clock, () => 0);
    this.store = log.timeline === undefined ? log : this.#wrapLog();
    log.timeline?.onChange(() => this.#onPromotion());
  }

  /** Changes with each promotion. */
  get timeline(): number {
    return this.log.timeline?.current ?? INITIAL_TIMELINE;
  }

  /** Whether the database has ever been restored. Positions may then be lost even on the first timeline. */
  get isRestored(): boolean {
    return this.#isRestored;
  }

  /**
   * Records the restore with this id, unless a node has done so. Each node calls this before it serves, so the table still
   * ends where the backup does. Throws the store's errors.
   */
  async recordRestore(restoreId: string): Promise<void> {
    const { log, store } = this;
    this.#isRestored = true;
    const id = `restore.${restoreId}`;
    const end = await log.end();
    if ((await log.read(PROMOTIONS_KEY, MAX_RECORDS)).some((record) => record.id === id)) return;
    // Of several nodes that start at once, the store refuses all but one.
    const rows = [{ key: PROMOTIONS_KEY, id, value: String(end), leader: this.options.self }];
    const outcome = await store.commit(
      { rows, expected: [], fences: [], validUntil: Infinity },
      null,
    );
    if (outcome.kind === "failed") throw notRecordedError(outcome.errors.get(PROMOTIONS_KEY));
  }

  /** Reads the ranges of all promotions and restores. Call it after the read whose position is in doubt. */
  async readLostRanges(call: CallOptions): Promise<LostRange[]> {
    if (this.timeline === INITIAL_TIMELINE && !this.#isRestored) return [];
    const rest = timeLeft(this.options.runtime.clock, call);
    await this.#record("if-lost", rest);
    const records = await this.log.read(PROMOTIONS_KEY, MAX_RECORDS, rest());
    return records.map(({ value, timestamp }) => ({ after: Number(value), before: timestamp }));
  }

  #onPromotion(): void {
    const { runtime, logger, shutdown } = this.options;
    this.#former = { seen: this.#seen, time: this.#logClock.reached() };
    const message =
      "a replica of the database was promoted: all leases end, and watches are checked";
    logger.warn(message, { timeline: this.timeline });
    // This node's clients may resume their cursors at other nodes.
    this.#record("if-lost", timeLeft(runtime.clock, { signal: shutdown })).catch((error: unknown) =>
      logger.debug("cannot record the promotion: the next call tries again", errorFields(error)),
    );
  }

  #wrapLog(): LogStore {
    const { log } = this;
    const notePosition = (position: number): void => this.#notePosition(position);
    const noteTime = (time: number): void => this.#logClock.update(time);
    return {
      ...log,
      commit: (commit, fence, call = {}) => this.#commit(commit, fence, call),
      time: this.#wrapRead(log.time, noteTime),
      lookUp: this.#wrapRead(log.lookUp, ({ time }) => noteTime(time)),
      end: this.#wrapRead(log.end, notePosition),
      changes: this.#wrapRead(log.changes, ({ position }) => notePosition(position)),
      // A given position is a user's, and may be any number.
      newest: this.#wrapRead(log.newest, ({ at }, [, given]) =>
        notePosition(given === null ? at : 0),
      ),
    };
  }

  /** Retries a read that spans a promotion, since either server may have sent its result. */
  #wrapRead<Given extends unknown[], Result>(
    read: (...given: Given) => Promise<Result>,
    onResult: (result: Result, given: Given) => void,
  ): (...given: Given) => Promise<Result> {
    return async (...given) => {
      for (;;) {
        const { timeline } = this;
        const result = await read(...given);
        if (this.timeline !== timeline) continue;
        onResult(result, given);
        return result;
      }
    };
  }

  #notePosition(position: number): void {
    if (position <= this.#seen) return;
    this.#seen = position;
    if (position > this.#logClock.reached()) this.#logClock.update(position);
  }

  async #commit(commit: Commit, fence: Fence | null, call: CallOptions): Promise<CommitOutcome> {
    if (this.#recorded !== this.timeline) {
      const rest = timeLeft(this.options.runtime.clock, call);
      await this.#record("always", rest);
      return await this.#commit(commit, fence, rest());
    }
    // A fence holds only on its own timeline anyway.
    const guarded = fence === null ? { ...commit, timeline: this.#recorded } : commit;
    const outcome = await this.log.commit(guarded, fence, call);
    if (outcome.kind === "committed") this.#notePosition(outcome.timestamps.at(-1) ?? 0);
    return outcome;
  }

  /**
   * Writes a record, unless one of this timeline covers all that this node has seen. `if-lost`: only if the table lacks some
   * of that, so readers do not wait for a synchronous replica.
   */
  async #record(when: "always" | "if-lost", rest: () => CallOptions): Promise<void> {
    const { log } = this;
    while (this.#recorded !== this.timeline) {
      const { timeline } = this;
      const { seen } = this.#former;
      // The end is read first: without a record, no node had committed by then.
      const end = await log.end(rest());
      const all = await log.read(PROMOTIONS_KEY, MAX_RECORDS, rest());
      if (this.timeline !== timeline) continue;
      const records = all.filter(({ id }) => id.startsWith(`${timeline}.`));
      const [last] = records;
      if (last === undefined && when === "if-lost" && seen <= end) return;
      const kept = last === undefined ? end : Number(last.value);
      if (last === undefined || last.timestamp <= seen) {
        await this.#commitRecord(records, kept, rest());
        continue;
      }
      if (seen > kept && this.#recorded !== timeline) this.#warnOfLoss(seen - kept);
      this.#recorded = timeline;
    }
  }

  /** Nodes that have read the same records use the same id, so the store refuses all but one. */
  async #commitRecord(
    earlier: readonly StoredEntry[],
    kept: number,
    call: CallOptions,
  ): Promise<void> {
    const { timeline } = this;
    const id = `${timeline}.${earlier.length}`;
    const rows = [{ key: PROMOTIONS_KEY, id, value: String(kept), leader: this.options.self }];
    const after = Math.max(this.#former.seen, this.#former.time);
    const commit = { rows, expected: [], fences: [], validUntil: Infinity, timeline, after };
    const outcome = await this.log.commit(commit, null, call).catch((error: unknown) => {
      // The caller's own commit was not sent, so its outcome is known.
      throw isOutcomeUnknown(error) ? notRecordedError(error) : error;
    });
    if (outcome.kind === "failed") throw notRecordedError(outcome.errors.get(PROMOTIONS_KEY));
  }

  #warnOfLoss(micros: number): void {
    const message = "the promoted replica lacks the last writes: use synchronous replicas";
    this.options.logger.warn(message, { lostSeconds: Math.ceil(micros / 1e6) });
  }
}

function notRecordedError(cause: unknown): HedgerowError {
  const message =
    "the promoted or restored database has confirmed no write yet: check it and its synchronous replicas";
  return new HedgerowError("unavailable", message, { cause });
}
