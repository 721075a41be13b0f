import type { OwnedKey } from "../../api/owners.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import type { RunQueuedCallRequest } from "../../gen/hedgerow/v1/inbox_pb.ts";
import { MAX_QUEUED_MESSAGE_BYTES } from "../../limits.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { ActorMemory } from "../../owners/actor-memory.ts";
import type { OwnTurn } from "../../owners/key-messages.ts";
import { isRecordedRejection } from "../../portable/actors/call-id.ts";
import type { CallProgress, InboxStore } from "../../store/inbox-ports.ts";
import type { AlarmAttemptsOptions } from "../alarms/attempts/alarm-attempts.ts";
import { maxCrashPauseMs } from "../alarms/attempts/alarm-retries.ts";
import { queuedShareOf } from "../alarms/attempts/alarm-slots.ts";
import {
  type AttemptEnd,
  AttemptRunner,
  type EndedAttempt,
} from "../alarms/attempts/attempt-runner.ts";
import type { DueAlarms } from "../alarms/attempts/due-alarms.ts";
import { namedAlarmTimesOf } from "../alarms/key-alarms.ts";
import { stateForStep, stepChangeOf } from "../steps/key-change.ts";
import {
  directWriteError,
  keyMovedError,
  noStateHandlerError,
  unendedMessageOf,
} from "../../owners/step-errors.ts";
import { type KeyChange, LAST_COMMITS_MS, type StoredKey } from "../steps/stored-keys.ts";
import { CallRow } from "./call-row.ts";
import {
  againIn,
  begunProgress,
  CALL_TIMEOUT_MS,
  type CallResult,
  DONE,
  failedProgress,
  hasCrashedTooOften,
  isDeciding,
  postponedProgress,
  rejectedProgress,
  restingProgress,
  WAIT_MS,
  waitMsOf,
} from "./call-rules.ts";
import { causeOf, PROBE_EVERY_MS, type Refuser, RestingCalls } from "./resting-calls.ts";

/** A call's message is held as it was read, and as bytes for its handler. */
const MESSAGE_COPIES = 2;
/** Maximum keys of a prefix in progress, while many of its attempts wait for memory. */
const BACKED_UP_KEYS = 32;

interface QueuedAttemptsOptions extends AlarmAttemptsOptions {
  readonly memory: ActorMemory;
  readonly inbox: InboxStore;
  readonly dueAlarms: DueAlarms;
}

export type CallRequest = Pick<RunQueuedCallRequest, "key" | "id" | "previousId">;

interface Attempt {
  readonly turn: OwnTurn;
  readonly prefix: string;
  readonly row: CallRow;
  readonly stored: StoredKey;
  /**
   * When `run` began, by the node's monotonic clock. If `stored.checkedAt` is earlier, `stored` has come from the
   * cache, and may be stale.
   */
  readonly since: number;
}

/**
 * Runs queued calls on their key's owner. Each attempt is recorded in the call's row before the handler starts, so it
 * counts even if the handler crashes this process.
 */
export class QueuedAttempts {
  readonly resting: RestingCalls;
  readonly #runner: AttemptRunner;
  readonly #warner: RateLimitedWarner;
  readonly #runs = new CallGate();

  constructor(private readonly options: QueuedAttemptsOptions) {
    this.resting = new RestingCalls(options.runtime);
    this.#runner = new AttemptRunner(options, "queued call");
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /**
   * Reads the call's row, and makes one attempt if the call is due and the key's preceding call has ended. Throws
   * `moved` if this node has lost the key, and the store's errors.
   */
  run(turn: OwnTurn, prefix: string, request: CallRequest): Promise<CallResult> {
    return this.#runs.run(() => this.#run(turn, prefix, request));
  }

  /**
   * Resolves when no `run` is in progress, or after 2 s. A stopping node waits for this, since each attempt that it has
   * interrupted must be undone in its row. It would otherwise count as a crash.
   */
  runsEnded(): Promise<void> {
    return this.#runs.drained(this.options.runtime.clock, LAST_COMMITS_MS);
  }

  /** Maximum handlers of the prefix's queued calls that can run at once on this node. */
  capacityOf(prefix: string): number {
    const { slots, runner } = this.options;
    return Math.min(slots.capacityOf(prefix), runner.maxThreads?.(prefix) ?? Infinity);
  }

  /** Maximum keys of the prefix in progress now. It grows as their attempts get slots and memory. */
  windowOf(prefix: string): number {
    const { slots, memory } = this.options;
    const window = slots.windowOf(queuedShareOf(prefix));
    return memory.isBackedUp(prefix) ? Math.min(window, BACKED_UP_KEYS) : window;
  }

  /** Whether no process takes the prefix's steps, so its calls can only rest. */
  isDown(prefix: string): boolean {
    return this.options.runner.processCount?.(prefix) === 0;
  }

  async #run(
    turn: OwnTurn,
    prefix: string,
    { key, id, previousId }: CallRequest,
  ): Promise<CallResult> {
    const { runtime, inbox, keys, dueAlarms, outages } = this.options;
    const { owned, memory } = turn;
    turn.setWork({ isQueued: true, id });
    const waiting = memory.reserve(prefix, MESSAGE_COPIES * MAX_QUEUED_MESSAGE_BYTES);
    if (waiting !== undefined) await waiting;
    const since = runtime.clock.now();
    const load = () => keys.cached(owned, memory) ?? keys.load(owned, memory);
    turn.enterStage("read");
    const loading = load();
    // Check that the key's preceding call is gone. If the database has failed over to a replica that lacks its commit,
    // that call is queued again and must run first. The read is skipped if the cache shows that this node has deleted
    // that call: after such a failover the key gets a new fencing token, which invalidates the cache.
    const mayWait = previousId !== "" && keys.cached(owned, memory)?.deletedCall !== previousId;
    const reading = Promise.all([inbox.read(id), mayWait ? inbox.read(previousId) : null]);
    // Wait for both even if one fails. Loading may delete alarms, which must not happen after the turn has ended.
    await Promise.allSettled([loading, reading]);
    const [loaded, [read, previous]] = [await loading, await reading];
    if (read?.key !== key || read.stopped || previous !== null) return againIn(0);
    memory.countOther(MESSAGE_COPIES * read.message.length);
    if (read.dueInMs > 0) return againIn(Math.min(read.dueInMs, WAIT_MS.max));

    // A row that rests or has no pause has already got back its counts from before its last attempt.
    const isExcused =
      read.unended > 0 &&
      read.overdueMs > 0 &&
      read.restsFor === null &&
      outages.haveInterrupted(key, read.overdueMs + maxCrashPauseMs(read.attempts));
    const call = isExcused ? { ...read, unended: read.unended - 1 } : read;
    const row = new CallRow(inbox, call);
    if (hasCrashedTooOften(call))
      return await this.#fail(row, call, unendedMessageOf(key, call.error ?? ""));
    const refusal = this.#refusalOf(prefix, key, loaded);
    if (refusal !== null) return await this.#rest(prefix, row, refusal, "node");
    try {
      const stored = (await dueAlarms.runInTurn(turn, prefix, loaded)) ? await load() : loaded;
      return await this.#attempt({ turn, prefix, row, stored, since });
    } catch (error) {
      return await this.#postpone(row, HedgerowError.from(error));
    }
  }

  /**
   * Stores a step's changes and deletes its call's row in one transaction. Returns false, and writes nothing, if the
   * call no longer waits, or if another writer has changed the key since `stored` and `change` is not null.
   */
  async commitStep(
    owned: OwnedKey,
    stored: StoredKey,
    change: KeyChange | null,
    id: string,
  ): Promise<boolean> {
    const { inbox, keys } = this.options;
    if (change === null) return await inbox.remove(id);
    return (await keys.commit(owned, stored, { ...change, queuedCall: id })) !== null;
  }

  /** Returns null if this node's service is connected, and has a handler that accepts the version of the key's state. */
  #refusalOf(prefix: string, key: string, { state }: StoredKey): HedgerowError | null {
    const { runner, versions, self } = this.options;
    if (runner.awaitsProcess?.(prefix))
      return new HedgerowError(
        "unavailable",
        runner.isolatesAttempts
          ? `no worker takes the steps of ${JSON.stringify(prefix)}: start its service`
          : `no process is attached to ${self}: start its service`,
      );
    if (runner.versionOf?.(prefix) === null)
      return noStateHandlerError(self, prefix, runner.prefixes);
    return versions.refusalOf(prefix, key, state.value);
  }

  /**
   * Waits until the attempt may run, records it in the call's row, and runs it. Throws if the attempt must not count,
   * as when no handler got it. `run` then postpones the call.
   */
  async #attempt(attempt: Attempt): Promise<CallResult> {
    const { deciding, runner, outages, names } = this.options;
    const { turn, prefix, row } = attempt;
    turn.setWork({ isQueued: true, id: row.call.id, data: row.call.message });
    using unused = new DisposableStack();
    const slotName = names.ofQueuedCall(prefix, row.call.key, row.call.message);
    const slot = unused.use(await this.#takeSlot(attempt, slotName));
    if (slot === null) return againIn(WAIT_MS.min);
    // `admit` may wait for the handlers of other keys, so timeout errors must name "handler" as the stage of the turn.
    turn.enterStage("handler");
    using admission = await deciding.admit(turn, isDeciding(row.call));
    if (admission === null) return againIn(WAIT_MS.min);
    // The key may have moved during the waits above. Record no attempt that would have to be undone at once.
    if (turn.owned.heldForMs === 0) throw keyMovedError(row.call.key);
    const isAlone = isDeciding(row.call) && deciding.isolate();

    turn.enterStage("commit");
    const begun = begunProgress(row.call, isAlone);
    // An attempt that the service will probably refuse again is stored only if it does not.
    const isProbe = !isDeciding(row.call) && this.resting.isRefused(prefix, causeOf(row.call));
    if (!isProbe && !(await row.write(begun))) return againIn(0);
    let hasEnded = false;
    if (isAlone)
      deciding.shareAfterWindows(async () => {
        // Other steps are about to start beside this slow attempt, so record that it no longer runs alone. Skip that if
        // the service's process is gone: this attempt may have crashed it while running alone, which must count.
        if (hasEnded || turn.owned.heldForMs === 0 || runner.awaitsProcess?.(prefix)) return;
        await this.#writeOrWarn(row, begunProgress(row.call, false));
      });

    unused.move();
    turn.enterStage("handler");
    const { end, wasRefused } = await this.#callHandler(attempt, slot, slotName);
    hasEnded = true;
    turn.enterStage("commit");
    const refusal = lastingRefusalOf(end);
    if (refusal !== null)
      return await this.#rest(prefix, row, refusal, end.kind === "failed" ? "actor" : "service");
    if (end.kind !== "uncounted") this.resting.onAccepted(prefix, causeOf(row.call));
    const recorded = this.#record(attempt, end, isProbe ? begun : row.progress).catch(
      (error: unknown) => {
        // These errors mean that the database refuses the handler's result, and would do so again. Count the attempt as
        // failed, or the handler would repeat its work for ever.
        if (
          !HedgerowError.is(
            error,
            "handler_failed",
            "invalid_argument",
            "too_large",
            "store_failed",
          )
        )
          throw error;
        return this.#useAttempt(row, error.message);
      },
    );
    recorded.catch((error: unknown) => outages.onUnstored(row.call.key, end, error));
    if (wasRefused !== undefined)
      turn.holdUntil(this.#takeBackIfRefused(row, wasRefused, recorded));
    return await recorded;
  }

  /**
   * Takes a permit of the node's limit on concurrent handlers of alarms and queued calls; null if none became free in
   * time. A key prefix's queued calls have a share of their own, apart from its alarms, unless the user's limit
   * covers both.
   */
  async #takeSlot(
    { turn, prefix, row, stored }: Attempt,
    name?: string,
  ): Promise<Disposable | null> {
    const { slots } = this.options;
    const [share, isRetry] = [queuedShareOf(prefix), row.call.attempts > 0];
    const bytes = row.call.message.length + (stored.state.value?.length ?? 0);
    const slot = slots.tryTake(share, isRetry, bytes, name);
    if (slot !== null) return slot;
    turn.enterStage("slot");
    return await slots.wait(share, turn, isRetry, bytes, name);
  }

  #callHandler(
    { turn, prefix, row, stored }: Attempt,
    slot: Disposable,
    slotName: string | undefined,
  ): Promise<EndedAttempt<KeyChange | null>> {
    const { id, key, message, attempts, unended } = row.call;
    const number = attempts + unended + 1;
    return this.#runner.run(
      {
        turn,
        prefix,
        slot,
        slotName,
        id,
        number,
        timeoutMs: CALL_TIMEOUT_MS,
        isDeciding: isDeciding(row.call),
      },
      (now) => ({
        prefix,
        state: stateForStep(key, stored),
        data: new TextEncoder().encode(message),
        isQueued: true,
        alarmAt: stored.alarm.value?.at ?? null,
        namedAlarmTimes: namedAlarmTimesOf(stored),
        timeMs: Math.floor(now),
      }),
      (outcome, now) => stepChangeOf(this.options.runner, { prefix, key, stored }, outcome, now),
    );
  }

  /** `begun` has the counts with this attempt as a crash. */
  async #record(
    attempt: Attempt,
    end: AttemptEnd<KeyChange | null>,
    begun: CallProgress,
  ): Promise<CallResult> {
    const { row } = attempt;
    // Wait for this node's own updates of the call's row. The commit does not wait for a locked row, and would fail.
    await row.settled();
    switch (end.kind) {
      case "returned":
        return await this.#commit(attempt, end.change);
      case "uncounted":
        throw end.error;
      case "unended":
        this.options.deciding.onUnended();
        return await this.#fail(
          row,
          end.wasAlone ? begunProgress(row.call, true) : begun,
          end.error,
        );
      case "lost":
        // This node lost the key during the attempt, perhaps because another handler blocked the process. So count the
        // attempt as if it had not run alone, which keeps it from stopping the call as its third crash.
        return await this.#fail(row, begunProgress(row.call, false), end.error);
      case "failed":
        if (end.rejection !== undefined) return await this.#reject(attempt, end.rejection);
        return await this.#useAttempt(row, end.error);
    }
  }

  async #commit(attempt: Attempt, change: KeyChange | null): Promise<CallResult> {
    const { turn, stored, row } = attempt;
    const mayCommit = change !== null || (await this.#isCurrent(attempt));
    if (!mayCommit || !(await this.commitStep(turn.owned, stored, change, row.call.id)))
      return await this.#dropStep(attempt);
    this.options.metrics.queuedCalls.delivered++;
    return DONE;
  }

  async #reject(attempt: Attempt, rejection: HedgerowError): Promise<CallResult> {
    const { row } = attempt;
    if (!(await this.#isCurrent(attempt))) return await this.#dropStep(attempt);
    if (!(await row.write(rejectedProgress(row.call, rejection.message)))) return againIn(0);
    this.options.metrics.queuedCalls.rejected++;
    return DONE;
  }

  /**
   * Whether the state that the handler saw was current during this turn. A commit checks that by itself. A step that
   * leaves the key unchanged needs this check, or it could end the call on the basis of a stale cached state.
   */
  async #isCurrent({ turn, stored, since }: Attempt): Promise<boolean> {
    return (
      stored.checkedAt >= since ||
      (await this.options.keys.isCurrentAfter(turn.owned, stored, since))
    );
  }

  /**
   * Discards a step whose key or call another writer has changed. If the state came from the cache, the attempt does
   * not count, and the call runs again at once. If it was freshly read, the attempt counts as failed: the handler may
   * be writing its own key directly, and would then run for ever.
   */
  async #dropStep({ row, stored, since }: Attempt): Promise<CallResult> {
    if (stored.checkedAt >= since)
      return await this.#useAttempt(row, directWriteError(row.call.key).message);
    await row.write(row.call);
    return againIn(0);
  }

  #useAttempt(row: CallRow, error: string): Promise<CallResult> {
    return this.#fail(row, { attempts: row.call.attempts + 1, unended: 0 }, error);
  }

  async #fail(
    row: CallRow,
    counts: Pick<CallProgress, "attempts" | "unended">,
    error: string,
  ): Promise<CallResult> {
    const { runtime, keys, metrics } = this.options;
    const { key, id } = row.call;
    const progress = failedProgress(counts, error, runtime.random.next());
    keys.forget(key);
    if (!(await row.write(progress))) return againIn(0);
    metrics.queuedCalls[counts.unended > 0 ? "crashed" : "failed"]++;
    const fields = { key, id, attempts: counts.attempts, error: progress.error };
    if (progress.end === "stopped") {
      metrics.queuedCalls.stopped++;
      const problem = "a queued call has stopped, and its key's later calls wait";
      this.#warner.warn("stopped", `${problem}: retry or discard it`, fields);
    } else this.#warner.warn("attempt", "an attempt of a queued call has failed", fields);
    return againIn(progress.dueInMs);
  }

  /** Restores the call's counts from before the attempt. Writes nothing if the row already rests for this reason. */
  async #rest(
    prefix: string,
    row: CallRow,
    refusal: HedgerowError,
    by: Refuser,
  ): Promise<CallResult> {
    const { call } = row;
    const progress = restingProgress(call, refusal.message);
    const [before, cause] = [causeOf(call), causeOf({ key: call.key, restsFor: progress.error })];
    this.options.metrics.queuedCalls.postponed++;
    this.#warnOfWait(call.key, refusal);
    if ((row.progress !== call || cause !== before) && !(await row.write(progress)))
      return againIn(0);
    if (cause !== before) this.resting.onOutdated(prefix, before, by);
    if (this.resting.onRefused(prefix, cause, call.key, by))
      return againIn(Math.min(waitMsOf(call), PROBE_EVERY_MS));
    return { ...againIn(waitMsOf(call)), isResting: true };
  }

  #warnOfWait(key: string, cause: HedgerowError): void {
    const problem =
      "a queued call waits: it stays queued, and holds up its actor's later queued calls";
    this.#warner.warn("postponed", problem, { key, ...errorFields(cause) });
  }

  /**
   * Restores the call's counts from before the attempt, and stores `cause` as the reason why the call waits. If the key
   * has moved or the node is stopping, the cause is neither stored nor logged, since operators need not act on it.
   */
  async #postpone(row: CallRow, cause: HedgerowError): Promise<CallResult> {
    const { call } = row;
    const hasMoved = cause.code === "moved" || cause.code === "stopped";
    const progress = hasMoved ? call : postponedProgress(call, cause.message);
    this.options.metrics.queuedCalls.postponed++;
    if (!hasMoved) this.#warnOfWait(call.key, cause);
    if (row.progress !== call || progress.error !== call.error) await row.write(progress);
    return againIn(Math.max(WAIT_MS.min, progress.dueInMs));
  }

  /**
   * Undoes an attempt that has timed out, if the service later reports that it never called the handler, as when the
   * call was still waiting for a thread. Resolves only when the handler has ended or that report has come.
   */
  async #takeBackIfRefused(
    row: CallRow,
    wasRefused: Promise<boolean>,
    recorded: Promise<CallResult>,
  ): Promise<void> {
    await Promise.allSettled([recorded]);
    if ((await wasRefused) && row.progress.attempts > row.call.attempts)
      await this.#runs.run(() => this.#writeOrWarn(row, row.call));
  }

  async #writeOrWarn(row: CallRow, progress: CallProgress): Promise<void> {
    try {
      await row.write(progress);
    } catch (error) {
      const problem = "cannot store that a queued call's attempt does not count, so it may count";
      this.#warner.warn("unstored", problem, { key: row.call.key, ...errorFields(error) });
    }
  }
}

/**
 * Returns the error of an attempt that only a change of the service lets through: it is down, or lacks the handler or
 * the method, or refuses the arguments. A rejection by the user's handler is no such error, and ends the call.
 */
function lastingRefusalOf(end: AttemptEnd<unknown>): HedgerowError | null {
  if (end.kind === "uncounted")
    return HedgerowError.is(end.error, "no_handler", "unavailable") ? end.error : null;
  if (end.kind !== "failed" || end.rejection === undefined) return null;
  return isRecordedRejection(end.rejection) ? null : end.rejection;
}
