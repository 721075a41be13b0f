import { HedgerowError, isOutcomeUnknown } from "../../errors.ts";
import { AdaptiveBatchSize } from "../../concurrency/adaptive-batch-size.ts";
import { Deadlines, type Expiring } from "../../concurrency/deadlines.ts";
import { notLeaderError } from "../../leader/call-leader.ts";
import type { HeldLease, Leadership } from "../../lease/lease.ts";
import { currentParents, type Parents, withParents } from "../../observe/trace-context.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import { MAX_BATCH_ENTRIES } from "../../limits.ts";
import {
  type Commit,
  type CommitOutcome,
  type Entry,
  type FoundVersions,
  type LogStore,
  NO_APPEND_ID,
} from "../../store/ports.ts";
import type { PurgeDue } from "../expiry/purge-due.ts";
import { dueRows } from "../expiry/due-rows.ts";
import { withMark } from "../marks.ts";
import type { LogFormat } from "../log-format.ts";
import {
  type Change,
  callOf,
  isRepeatable,
  unconfirmedError,
  type Write,
  writeBytes,
} from "../write.ts";
import { droppedAlarms } from "./dropped-alarms.ts";
import { FailedConditions } from "./failed-conditions.ts";
import { type Candidate, judge, type Plan, BatchSnapshot } from "./judge.ts";
import type { LogClock } from "./log-clock.ts";

/** Limits of one batch. Rows and conditions count as items. A larger write goes alone. */
const BATCH = { items: MAX_BATCH_ENTRIES, bytes: 4 * 1024 * 1024 } as const;
/** A write up to this size may overtake larger ones of other keys. */
const SMALL_WRITE_BYTES = 16 * 1024;
/** After small writes have overtaken large ones, the next `count` batches have at most `bytes`. So further small writes wait less. */
const SHORT_BATCHES = { bytes: 1024 * 1024, count: 16 } as const;
/** Maximum writes of one key in a batch if the store commits them one by one. So a hot key does not delay the others. */
const WRITES_PER_KEY = 16;
/** Target rate of background writes. With a distant replica each commit takes more of them, unless rows are slow. */
const BACKGROUND_ROWS_PER_MS = 8;
/** Batches whose shortest duration counts as the store's speed. So a short stall enlarges no commit. */
const TIMED_BATCHES = 8;

/** Pause after a commit with an unknown outcome, and between many refused commits, in milliseconds. */
const PAUSE_MS = 50;
/** Refused commits of a batch that are repeated without a pause. */
const QUICK_REPEATS = 8;

/** Timeout of a small commit in milliseconds. Its outcome is then unknown. */
const COMMIT_TIMEOUT_MS = 2_000;
/** Bandwidth of a slow network. A batch that cannot be sent within its timeout would be repeated for ever. */
const SLOW_BYTES_PER_MS = 250;

const EMPTY_COMMIT: Commit = { rows: [], expected: [], fences: [], validUntil: Infinity };

/** Placeholder for the leadership in a committer whose commits have no fence. */
const NO_LEASE = { token: null, fence: null } as const;
type Authority = HeldLease | typeof NO_LEASE;

type FailedCommit = Extract<CommitOutcome, { kind: "failed" }>;

/** A write of the leader's own. `awaited`: a call waits for it. `unawaited`: none does. */
export type BackgroundKind = "awaited" | "unawaited";

/** Time limits of a write. */
export interface WriteLimits {
  /** Time by this node's clock after which no caller waits, and no commit starts. */
  readonly deadline: number;
  /** Last time at which the write may take effect, by the database's clock. */
  readonly validUntil: number;
}

/**
 * Called after each commit, before its callers. `token` is that of the leader's fence, or null. `timestamps` has one for
 * each row; null if the outcome is unknown.
 */
export type CommitListener = (
  token: number | null,
  rows: readonly Entry[],
  timestamps: readonly number[] | null,
) => void;

export interface CommitterOptions {
  readonly store: Pick<LogStore, "commit" | "lookUp">;
  readonly format: Pick<LogFormat, "versionsPerKey" | "backgroundRowsPerCommit">;
  /** null: the committer writes without the leader's fence. */
  readonly leadership: Leadership | null;
  readonly clock: Clock;
  readonly random: Pick<Random, "id">;
  readonly logClock: LogClock;
  /** This node's address. */
  readonly self: string;
  readonly onCommit: CommitListener;
  readonly purgeDue: PurgeDue;
  /** See StatePrefixes.alarmRootsOf. Default: no key has alarms. */
  readonly alarmRootsOf?: (key: string) => readonly string[];
  /** Called when the store cannot write a key. */
  readonly onKeyFailure: (error: HedgerowError) => void;
  /** Aborts when the node stops. Queued writes then fail, and are never written. */
  readonly shutdown: AbortSignal;
}

/**
 * Writes to the store in batches. One commit is in flight at a time, and the next one takes the writes that arrived
 * meanwhile. `judge` turns a batch into a commit, and is asked again with a snapshot if the store refuses that commit.
 * Versions of a key are committed in their order of arrival, except those of background writes.
 */
export class Committer {
  #queue: QueuedWrite[] = [];
  #inFlight: readonly QueuedWrite[] = [];
  #isFlushing = false;
  /** Whether the last batch has reached its limit of bytes. */
  #wasFull = false;
  #shortBatchesLeft = 0;
  /** Durations of the last batches, newest first. */
  readonly #lastBatchesMs: number[] = [0];
  readonly #deadlines: Deadlines<QueuedWrite>;
  /** Limits the rows of each kind of background write in a commit. */
  readonly #backgroundSize: AdaptiveBatchSize;
  readonly #failedConditions = new FailedConditions();

  constructor(private readonly options: CommitterOptions) {
    this.#deadlines = new Deadlines(options.clock);
    this.#backgroundSize = new AdaptiveBatchSize(options.clock, BATCH.items);
    options.shutdown.addEventListener("abort", () => this.#stop(), { once: true });
  }

  /** Number of writes that wait for their commit. */
  get waiting(): number {
    return this.#queue.length;
  }

  /**
   * Commits a write. Resolves to the timestamp of its last version, in microseconds. Throws `not_leader`, `stopped` and
   * `expired` (by `validUntil`) if nothing was written; `timeout` and `outcome_unknown` if something may be; `conflict`,
   * `fenced` (by the write's own fence), and the store's errors.
   */
  write(write: Write, limits: WriteLimits = this.#defaultLimits()): Promise<number> {
    return this.#submit(write, limits, null);
  }

  /**
   * Like `write`, for the leader's own work. It gets only a share of each commit, and later writes may
   * overtake it, so it needs a condition on each of its keys.
   */
  writeInBackground(write: Write, kind: BackgroundKind = "unawaited"): Promise<number> {
    return this.#submit(write, this.#defaultLimits(), kind);
  }

  #submit(write: Write, limits: WriteLimits, background: BackgroundKind | null): Promise<number> {
    if (this.#authority() === null) return Promise.reject(this.#inactiveError(write));
    return new Promise((resolve, reject) => {
      const queued = new QueuedWrite(write, rowsOf(write, this.options), limits, resolve, reject);
      queued.background = background;
      this.#deadlines.add(queued);
      this.#enqueue(queued);
    });
  }

  #enqueue(queued: QueuedWrite): void {
    this.#queue.push(queued);
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    // The first batch includes all calls that the event loop has ready.
    this.options.clock.schedule(0, () => void this.#flush());
  }

  /**
   * Called when another node leads. The callers repeat their writes there. A `-` row in flight waits for its outcome,
   * since its write cannot be repeated.
   */
  leaderChanged(): void {
    this.#rejectInactive(this.#queue.splice(0));
    this.#rejectUnconfirmed(this.#inFlight.filter(({ write }) => isRepeatable(write)));
  }

  #stop(): void {
    this.#rejectInactive(this.#queue.splice(0));
    this.#rejectUnconfirmed(this.#inFlight);
  }

  async #flush(): Promise<void> {
    const { clock } = this.options;
    while (this.#queue.length > 0) {
      const startedAt = clock.now();
      const batch = this.#takeBatch();
      // The commit is part of the trace of each write. Otherwise only the first write's context would apply.
      const parents = batch.flatMap((queued) => queued.parents ?? []);
      await withParents(parents, () => this.#settle(batch));
      if (this.#lastBatchesMs.unshift(clock.now() - startedAt) > TIMED_BATCHES)
        this.#lastBatchesMs.pop();
    }
    this.#isFlushing = false;
  }

  /** After a full batch, small writes get their own batch. A backlog of large values then delays them by one commit. */
  #takeBatch(): QueuedWrite[] {
    const small = this.#wasFull ? this.#takeWrites(BATCH.bytes, largeWriteFilter()) : [];
    if (small.length > 0) {
      if (this.#queue.some(isLarge)) this.#shortBatchesLeft = SHORT_BATCHES.count;
      return small;
    }
    if (this.#shortBatchesLeft === 0) return this.#takeWrites(BATCH.bytes, null);
    this.#shortBatchesLeft--;
    return this.#takeWrites(SHORT_BATCHES.bytes, null);
  }

  #takeWrites(
    maxBytes: number,
    mustWait: ((queued: QueuedWrite) => boolean) | null,
  ): QueuedWrite[] {
    const takenOfKey =
      this.options.format.versionsPerKey === "any" ? null : new Map<string, number>();
    const batch: QueuedWrite[] = [];
    const skipped: QueuedWrite[] = [];
    const rowsLeft = { awaited: this.#backgroundSize.rows, unawaited: this.#backgroundShare() };
    let items = 0;
    let bytes = 0;
    for (const queued of this.#queue) {
      const key = queued.rows[0]?.key ?? "";
      const taken = takenOfKey?.get(key) ?? 0;
      if (
        mustWait?.(queued) ||
        taken === WRITES_PER_KEY ||
        (queued.background !== null && rowsLeft[queued.background] <= 0)
      ) {
        skipped.push(queued);
        continue;
      }
      if (queued.background !== null) rowsLeft[queued.background] -= queued.rows.length;
      items += queued.rows.length + queued.write.conditions.length;
      bytes += queued.bytes;
      if (batch.length > 0 && (items > BATCH.items || bytes > maxBytes)) break;
      takenOfKey?.set(key, taken + 1);
      batch.push(queued);
    }
    this.#queue = skipped.concat(this.#queue.slice(batch.length + skipped.length));
    this.#wasFull = mustWait === null && bytes > maxBytes;
    return batch;
  }

  /** Rows of unawaited writes for the next commit. On a fast database they exceed the other rows, so expiry outpaces the puts. */
  #backgroundShare(): number {
    const forRate = BACKGROUND_ROWS_PER_MS * Math.min(...this.#lastBatchesMs);
    let rows = Math.max(this.options.format.backgroundRowsPerCommit, forRate);
    for (const queued of this.#queue) if (queued.background === null) rows += queued.rows.length;
    return Math.min(rows, this.#backgroundSize.rows);
  }

  /** Ends each write of the batch, or returns it to the queue. */
  async #settle(batch: readonly QueuedWrite[]): Promise<void> {
    const { format, clock } = this.options;
    let needsSnapshot = batch.some((queued) => queued.needsSnapshot);
    let found: FoundVersions | undefined;
    let open = this.#openOf(batch);
    try {
      for (let round = 0; open.length > 0; round++) {
        if (round > QUICK_REPEATS) await sleep(clock, PAUSE_MS);
        const snapshot = needsSnapshot ? await this.#lookUp(open, found) : null;
        open = this.#openOf(open);
        const plan = judge(open, snapshot, format.versionsPerKey);
        // A refusal for a version that a promotion could still lose waits for the commit.
        const isFinal = snapshot === null || this.#failedConditions.isDurable(snapshot);
        if (isFinal) open = this.#refuseAll(open, plan, snapshot);
        const outcome = await this.#commit(plan, open);
        if (outcome !== null) this.#failedConditions.onOutcome(outcome, snapshot);
        if (outcome?.kind === "committed") {
          if (!isFinal) open = this.#refuseAll(open, plan, snapshot);
          return this.#requeue(outcome.found ? this.#endOmitted(open, outcome.found) : open);
        }
        found = outcome?.kind === "refused" ? outcome.found : undefined;
        needsSnapshot = true;
        open = this.#shed(this.#openOf(open));
      }
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      for (const queued of open) this.#fail(queued, error);
    }
  }

  /** Ends the writes that a plan refuses. Returns the others. */
  #refuseAll(
    writes: QueuedWrite[],
    { refused }: Plan<QueuedWrite>,
    snapshot: BatchSnapshot | null,
  ): QueuedWrite[] {
    if (refused.size === 0) return writes;
    for (const [queued, error] of refused)
      if (!queued.isOver) this.#refuse(queued, error, snapshot);
    return writes.filter((queued) => !refused.has(queued));
  }

  /**
   * Ends the writes that a commit has left, as far as its lookup decides them. Returns the others. The committed writes
   * are judged, too, since later writes of their keys must not be judged on that older snapshot.
   */
  #endOmitted(judged: QueuedWrite[], { lookup, result }: FoundVersions): QueuedWrite[] {
    const snapshot = new BatchSnapshot(lookup, result);
    const plan = judge(judged, snapshot, this.options.format.versionsPerKey);
    for (const [queued, timestamp] of plan.repeated) this.#resolve(queued, timestamp);
    return this.#refuseAll(judged, plan, snapshot);
  }

  /** Returns the background writes of an unconfirmed commit to the queue, since they may have made it too slow. */
  #shed(writes: readonly QueuedWrite[]): QueuedWrite[] {
    const isShed = (queued: QueuedWrite): boolean =>
      queued.background !== null && queued.hadUnknownOutcome;
    this.#requeue(writes.filter(isShed));
    return writes.filter((queued) => !isShed(queued));
  }

  /** Ends a refused write, unless a condition has met a due key. The write is then judged again after the purge. */
  #refuse(queued: QueuedWrite, error: HedgerowError, snapshot: BatchSnapshot | null): void {
    const { purgeDue, clock } = this.options;
    const conditions = error.current ? queued.write.conditions : [];
    const seen = conditions.flatMap(({ key }) => snapshot?.newest(key) ?? []);
    const purging = purgeDue(seen, queued.deadline - clock.now());
    if (purging === null) this.#reject(queued, error);
    void purging?.then((purged) => {
      if (purged.size === 0) this.#reject(queued, error);
      else this.#enqueue(queued);
    });
  }

  /** The writes whose callers still wait. */
  #openOf(writes: readonly QueuedWrite[]): QueuedWrite[] {
    const now = this.options.clock.now();
    for (const queued of writes) {
      if (queued.deadline <= now && !queued.isOver) this.#reject(queued, queued.timeoutError());
    }
    return writes.filter((queued) => !queued.isOver);
  }

  /** Reads the snapshot, unless the refused commit has `found` it. */
  async #lookUp(batch: readonly QueuedWrite[], found?: FoundVersions): Promise<BatchSnapshot> {
    const { store, logClock } = this.options;
    const lookup = found?.lookup ?? BatchSnapshot.lookupFor(batch);
    const result = found?.result ?? (await store.lookUp(lookup, { timeoutMs: timeoutFor(batch) }));
    logClock.update(result.time);
    return new BatchSnapshot(lookup, result);
  }

  /**
   * Executes a plan for its writes that are still `open`. Returns null if nothing was sent, or if the outcome is
   * unknown. The writes that remain after any outcome but `committed` must be judged again.
   */
  async #commit(
    plan: Plan<QueuedWrite>,
    open: readonly QueuedWrite[],
  ): Promise<CommitOutcome | null> {
    const { store, logClock, onCommit } = this.options;
    const { commit, accepted, repeated, refused } = plan;
    const writes = [...accepted, ...repeated.keys(), ...open.filter((each) => refused.has(each))];
    const authority = this.#authority();
    if (authority === null) this.#rejectInactive(open);
    if (authority === null || writes.length === 0) return null;
    const readingBefore = Math.max(logClock.reading, authority.token ?? 0);
    this.#inFlight = writes;
    try {
      const options = {
        timeoutMs: this.#commitTimeoutMs(accepted),
        isRetried: writes.every(({ write }) => isRetriedWithoutLoss(write, authority)),
        shortcuts: this.#failedConditions.shortcutsFor(plan, open),
      };
      const outcome = await this.#measure(accepted, () =>
        store.commit(commit, authority.fence, options),
      );
      if (outcome.kind === "failed") this.#rejectFailed(accepted, outcome);
      if (outcome.kind === "refused") markMissingCalls(accepted, outcome.missingCalls);
      if (outcome.kind !== "committed") return outcome;
      const { time, timestamps, omitted } = outcome;
      const written = omitted ? accepted.filter((_, i) => !omitted.has(i)) : accepted;
      logClock.update(time);
      onCommit(
        authority.token,
        omitted ? written.flatMap(({ rows }) => rows) : commit.rows,
        timestamps,
      );
      this.#resolveAll(written, timestamps);
      for (const [queued, timestamp] of repeated) this.#resolve(queued, timestamp);
      return outcome;
    } catch (thrown) {
      if (!isOutcomeUnknown(thrown)) throw this.#refusalOf(thrown, authority);
      for (const queued of accepted) queued.markUnknownOutcome(readingBefore);
      const isOver = await this.#endAttempt(authority);
      onCommit(authority.token, commit.rows, null);
      if (!isOver) this.#rejectUnconfirmed(writes);
      return null;
    } finally {
      this.#inFlight = [];
    }
  }

  /** Runs a commit, and adapts the share of background writes. The users' rows count as part of the latency. */
  #measure(
    writes: readonly QueuedWrite[],
    commit: () => Promise<CommitOutcome>,
  ): Promise<CommitOutcome> {
    let rows = 0;
    for (const queued of writes) if (queued.background !== null) rows += queued.rows.length;
    if (rows === 0) return commit();
    return this.#backgroundSize.measure(rows, commit, ({ kind }) =>
      kind === "committed" ? rows : null,
    );
  }

  /**
   * Ends an attempt with an unknown outcome, and returns whether it did. The store lets no fenced commit take effect
   * after a later one. So after an empty commit a snapshot shows what the attempt has written.
   */
  async #endAttempt(authority: Authority): Promise<boolean> {
    const { store, clock } = this.options;
    if (authority.token === null) return false;
    for (;;) {
      await sleep(clock, PAUSE_MS);
      // No batch is taken meanwhile, so writes whose callers have left would fill the memory.
      this.#queue = this.#queue.filter((queued) => !queued.isOver);
      if (this.#authority()?.token !== authority.token) return false;
      try {
        await store.commit(EMPTY_COMMIT, authority.fence, { timeoutMs: COMMIT_TIMEOUT_MS });
        return true;
      } catch (thrown) {
        if (isOutcomeUnknown(thrown)) continue;
        if (this.#refusalOf(thrown, authority).code !== "unavailable") return false;
      }
    }
  }

  /** The error for the callers of a commit that did nothing. If the store rejected the leader's token, the term ends. */
  #refusalOf(thrown: unknown, { token }: Authority): HedgerowError {
    if (!HedgerowError.is(thrown, "fenced") || token === null) return HedgerowError.from(thrown);
    this.options.leadership?.invalidate(token);
    return notLeaderError("put: this node does not lead");
  }

  /** A `-` row without a fence has one attempt, which may take as long as its caller waits. */
  #commitTimeoutMs(writes: readonly QueuedWrite[]): number {
    const { leadership, clock } = this.options;
    const single = leadership === null ? writes.filter(({ write }) => !isRepeatable(write)) : [];
    return Math.max(timeoutFor(writes), ...single.map(({ deadline }) => deadline - clock.now()));
  }

  #requeue(deferred: readonly QueuedWrite[]): void {
    const open = deferred.filter((queued) => !queued.isOver);
    for (const queued of open) queued.needsSnapshot ||= queued.write.conditions.length > 0;
    if (open.length > 0) this.#queue = open.concat(this.#queue);
  }

  /** null while this committer must not write. */
  #authority(): Authority | null {
    const { leadership, shutdown } = this.options;
    if (shutdown.aborted) return null;
    return leadership === null ? NO_LEASE : leadership.heldLease();
  }

  #defaultLimits(): WriteLimits {
    const { clock, logClock } = this.options;
    return { deadline: clock.now() + 5 * COMMIT_TIMEOUT_MS, validUntil: logClock.validUntil() };
  }

  #resolveAll(writes: readonly QueuedWrite[], timestamps: readonly number[]): void {
    let first = 0;
    for (const queued of writes) {
      this.#resolve(queued, timestamps[first + queued.write.changes.length - 1] as number); // one per row
      first += queued.rows.length;
    }
  }

  #rejectFailed(writes: readonly QueuedWrite[], { errors, fenceErrors }: FailedCommit): void {
    for (const error of [...errors.values(), ...(fenceErrors?.values() ?? [])]) {
      this.options.onKeyFailure(error);
    }
    for (const queued of writes) {
      const { fence } = queued.write;
      const fenceError = fence === null ? undefined : fenceErrors?.get(fence.name);
      if (fenceError !== undefined) {
        this.#reject(queued, fenceError);
        continue;
      }
      const failed = [...queued.rows, ...queued.write.conditions].find(({ key }) =>
        errors.has(key),
      );
      if (failed === undefined) continue;
      const { code, message } = errors.get(failed.key) as HedgerowError;
      this.#reject(queued, new HedgerowError(code, message, { key: failed.key }));
    }
  }

  #rejectInactive(writes: readonly QueuedWrite[]): void {
    for (const queued of writes) this.#fail(queued, this.#inactiveError(queued.write));
  }

  #inactiveError(write: Write): HedgerowError {
    if (!this.options.shutdown.aborted)
      return notLeaderError(`${callOf(write)}: this node does not lead`);
    return new HedgerowError("stopped", `${callOf(write)}: the node is stopping`);
  }

  #rejectUnconfirmed(writes: readonly QueuedWrite[]): void {
    for (const queued of writes) this.#reject(queued, unconfirmedError(queued.write));
  }

  /** Ends a write without a verdict. An earlier attempt may have stored it. */
  #fail(queued: QueuedWrite, error: HedgerowError): void {
    this.#reject(queued, queued.hadUnknownOutcome ? unconfirmedError(queued.write, error) : error);
  }

  #resolve(queued: QueuedWrite, timestamp: number): void {
    this.#deadlines.delete(queued);
    queued.isOver = true;
    queued.resolve(timestamp);
  }

  #reject(queued: QueuedWrite, error: HedgerowError): void {
    this.#deadlines.delete(queued);
    queued.isOver = true;
    queued.reject(error);
  }
}

function rowsOf(write: Write, { self, random, alarmRootsOf }: CommitterOptions): Entry[] {
  const rowOf = ({ key, value, mark }: Change, id: string): Entry => ({
    key,
    id,
    value,
    leader: withMark(self, mark),
  });
  const withDueRows = (part: Write): Entry[] => {
    const rows = part.changes.map((change) => rowOf(change, part.id));
    for (const due of dueRows(part))
      rows.push(rowOf(due, due.isAppended ? random.id() : NO_APPEND_ID));
    return rows;
  };
  const rows = withDueRows(write);
  // The tombstones get a new id: the alarm's key may already have a version with an id that the user has chosen.
  if (alarmRootsOf)
    for (const alarm of droppedAlarms(write, alarmRootsOf))
      rows.push(...withDueRows({ ...write, id: random.id(), changes: [alarm] }));
  return rows;
}

/** Returns a test for the writes of a queue, in order: whether one is large, or shares a key with an earlier match. */
function largeWriteFilter(): (queued: QueuedWrite) => boolean {
  const matchedKeys = new Set<string>();
  return (queued) => {
    const keys = [...queued.rows, ...queued.write.conditions].map(({ key }) => key);
    if (!isLarge(queued) && !keys.some((key) => matchedKeys.has(key))) return false;
    for (const key of keys) matchedKeys.add(key);
    return true;
  };
}

function markMissingCalls(
  writes: readonly QueuedWrite[],
  ids: ReadonlySet<string> | undefined,
): void {
  for (const queued of writes) queued.lacksCall = ids?.has(queued.write.queuedCall ?? "") === true;
}

function isLarge({ bytes }: QueuedWrite): boolean {
  return bytes > SMALL_WRITE_BYTES;
}

/**
 * Whether a write still gets a clear verdict after a commit with an unknown outcome. Only the leader can end such a
 * commit, so elsewhere a failed condition would prove nothing.
 */
function isRetriedWithoutLoss(write: Write, { token }: Authority): boolean {
  return isRepeatable(write) && (token !== null || write.conditions.length === 0);
}

function timeoutFor(writes: readonly QueuedWrite[]): number {
  const bytes = writes.reduce((sum, queued) => sum + queued.bytes, 0);
  return COMMIT_TIMEOUT_MS + Math.floor(bytes / SLOW_BYTES_PER_MS);
}

/** A write that waits for its commit, or whose commit is in flight. */
class QueuedWrite implements Candidate, Expiring {
  readonly bytes: number;
  readonly deadline: number;
  readonly validUntil: number;
  /** The trace that the write is part of. */
  readonly parents: Parents | undefined = currentParents();
  attemptedAfter: number | null = null;
  lacksCall = false;
  /** Whether a commit with this write had an unknown outcome. */
  hadUnknownOutcome = false;
  /** Whether the judge must not assume anything about this write. */
  needsSnapshot = false;
  /** null: a user's write. */
  background: BackgroundKind | null = null;
  isOver = false;

  constructor(
    readonly write: Write,
    readonly rows: readonly Entry[],
    { deadline, validUntil }: WriteLimits,
    readonly resolve: (timestamp: number) => void,
    readonly reject: (error: HedgerowError) => void,
  ) {
    this.bytes = writeBytes(write);
    this.deadline = deadline;
    this.validUntil = validUntil;
  }

  /** Notes a commit with an unknown outcome, which started after the database's clock showed `reading`. */
  markUnknownOutcome(reading: number): void {
    this.hadUnknownOutcome = true;
    this.needsSnapshot = true;
    if (!isRepeatable(this.write)) this.attemptedAfter = reading;
  }

  expire(): void {
    this.isOver = true;
    this.reject(this.timeoutError());
  }

  timeoutError(): HedgerowError {
    const message = `${callOf(this.write)}: the store did not confirm the commit in time: check with get`;
    return new HedgerowError("timeout", message);
  }
}
