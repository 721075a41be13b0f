// A call with an id stores its result in a record, and a retry with the same id gets that result without a step.
import type { StepOutcome, StepRunner } from "../../api/step-runner.ts";
import { BulkTurnstile } from "../../concurrency/bulk-turnstile.ts";
import { HedgerowError, isRejected, rejectedError } from "../../errors.ts";
import { checkBytes } from "../../limits.ts";
import { handlerFailedError } from "../../messaging/handler-runner.ts";
import type { StepMessage } from "../../owners/key-messages.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { SMALL_VALUE_BYTES } from "../../store/small-values.ts";
import { storedLengthOf } from "../activities/owner/activity-change.ts";
import { RecordedCall, type Verdict } from "./call-records.ts";
import type { DecidingAttempts } from "../alarms/attempts/deciding-attempts.ts";
import type { DueAlarms } from "../alarms/attempts/due-alarms.ts";
import { alarmOf, namedAlarmTimesOf, PLAIN_ALARM } from "../alarms/key-alarms.ts";
import { stateForStep, stepChangeOf } from "./key-change.ts";
import type { StateVersions } from "./state-versions.ts";
import {
  directWriteError,
  isRelayed,
  keyMovedError,
  noResultError,
} from "../../owners/step-errors.ts";
import type { StepEnd, StepMetrics } from "./step-metrics.ts";
import type { HandlerCalls } from "./handler-calls.ts";
import type { StoredAlarm } from "../alarms/stored-alarm.ts";
import type { KeyChange, StoredKey, StoredKeys } from "./stored-keys.ts";

/**
 * Maximum runs of one message's handler. It runs again if another writer has changed the key meanwhile, so a handler
 * that puts its own key would otherwise run for ever.
 */
const MAX_RUNS = 3;
/**
 * Bytes of message and state above which only a few steps may start in each tick of the event loop. Many such steps
 * at once would delay all other calls.
 */
const BULK_STEP_BYTES = 16 * 1024;
const IGNORED_REPLY = new Uint8Array();

export interface MessageStepsOptions {
  readonly runner: StepRunner;
  readonly handlerCalls: HandlerCalls;
  readonly clock: Clock;
  readonly keys: StoredKeys;
  readonly versions: StateVersions;
  readonly dueAlarms: DueAlarms;
  readonly deciding: DecidingAttempts;
  readonly metrics: StepMetrics;
}

/** Runs the step of a message: loads the key, calls the handler, commits, and only then replies. */
export class MessageSteps {
  readonly #turnstile: BulkTurnstile;

  constructor(private readonly options: MessageStepsOptions) {
    this.#turnstile = new BulkTurnstile(options.clock);
  }

  /** Returns the reply. Throws the error for the sender. The caller has the key's turn. */
  async handle(prefix: string, message: StepMessage): Promise<Uint8Array> {
    const { keys, metrics } = this.options;
    const { context, sender, arrivedAt, callId, data, memory } = message;
    let verdict: Verdict | null = null;
    try {
      const call = callId && new RecordedCall(context.key, callId, data);
      // The message is encoded again for its handler. A call's record may be as large as a state.
      const waiting = memory.reserve(prefix, data.length + (call ? SMALL_VALUE_BYTES : 0));
      if (waiting !== undefined) await this.#awaitMemory(message, waiting);
      for (let runs = 0; verdict === null && runs < MAX_RUNS; runs++) {
        const cached = runs === 0 ? keys.cached(context, memory) : null;
        if (cached === null) message.enterStage("read");
        const stored = cached ?? (await keys.load(context, memory));
        // Read the call's record after the state. An import of exported keys writes the records first, so a step that
        // sees an imported state also sees its records, and does not run a recorded call again.
        if (call !== undefined) verdict = await this.#recordedVerdictOf(message, call);
        const since = cached === null ? -Infinity : arrivedAt;
        verdict ??= await this.#step(prefix, message, call, stored, since);
      }
    } catch (error) {
      keys.forget(context.key);
      metrics.messages[endOf(error, sender)]++;
      throw error;
    }
    if (verdict instanceof Uint8Array) return verdict;
    throw verdict ?? directWriteError(context.key, "conflict");
  }

  /** Takes the wait off the time that the handler is given. */
  async #awaitMemory({ context }: StepMessage, waiting: Promise<void>): Promise<void> {
    const { clock } = this.options;
    const deadline = clock.now() + context.timeoutMs;
    await waiting;
    Object.assign(context, { timeoutMs: deadline - clock.now() });
  }

  /** The result of an earlier call with the same id; null if there is none. */
  async #recordedVerdictOf(message: StepMessage, call: RecordedCall): Promise<Verdict | null> {
    const { keys, metrics } = this.options;
    message.enterStage("read");
    const record = await keys.readCall(message.context, call.row, message.memory);
    message.memory.countOther(message.data.length);
    if (record === null) return null;
    const verdict = call.verdictIn(record);
    metrics.repeatedCalls++;
    return verdict;
  }

  /**
   * Runs the handler once, and commits its changes. Returns null if another writer has replaced `stored`. A step that
   * commits nothing checks instead that `stored` was still current after the time `since`, so no reply rests on a
   * stale cache.
   */
  async #step(
    prefix: string,
    message: StepMessage,
    call: RecordedCall | undefined,
    stored: StoredKey,
    since: number,
  ): Promise<Verdict | null> {
    const { clock, keys, runner, versions, dueAlarms, metrics } = this.options;
    const { context, maxReplyBytes, enterStage } = message;
    const bytes = message.data.length + (stored.state.value?.length ?? 0);
    if (bytes > BULK_STEP_BYTES) await this.#turnstile.pass(bytes);
    checkWanted(message);
    if (dueAlarms.runBefore(message, prefix, stored)) return IGNORED_REPLY;
    enterStage("handler");
    const outcome =
      versions.refusalOf(prefix, context.key, stored.state.value) ??
      (await this.#callHandler(prefix, message, stored));
    const verdict = outcome instanceof HedgerowError ? outcome : outcome.reply;
    const record = call?.recordOf(verdict);
    let end: StepEnd;
    if (outcome instanceof HedgerowError && record !== undefined) {
      enterStage("commit");
      end = (await keys.commit(context, stored, { call: record })) ? "rejected" : "discarded";
    } else if (outcome instanceof HedgerowError) {
      enterStage("read");
      const isCurrent = await keys.isCurrentAfter(context, stored, since);
      if (isCurrent && outcome.code !== "rejected") throw outcome;
      end = isCurrent ? "rejected" : "discarded";
    } else {
      checkBytes("reply", outcome.reply, maxReplyBytes);
      const refusal = message.memory.countResult(outcome.reply.length, storedLengthOf(outcome));
      if (refusal !== null) throw refusal;
      const now = clock.wallMicros() / 1e3;
      const own = stepChangeOf(runner, { prefix, key: context.key, stored }, outcome, now);
      const change = record === undefined ? own : { ...own, call: record };
      versions.checkNewState(prefix, context.key, outcome);
      enterStage(change === null ? "read" : "commit");
      if (change !== null) end = await this.#commit(message, stored, change);
      else end = (await keys.isCurrentAfter(context, stored, since)) ? "unchanged" : "discarded";
    }
    metrics.messages[end]++;
    return end === "discarded" ? null : verdict;
  }

  async #commit({ context }: StepMessage, stored: StoredKey, change: KeyChange): Promise<StepEnd> {
    if (!(await this.options.keys.commit(context, stored, change))) return "discarded";
    if (change.alarm) this.#countIfRestarted(alarmOf(stored, PLAIN_ALARM), change.alarm);
    if (change.named)
      for (const [name, alarm] of change.named)
        this.#countIfRestarted(alarmOf(stored, name), alarm);
    return "stored";
  }

  #countIfRestarted(before: StoredAlarm | null, { at = Infinity }: StoredAlarm): void {
    const { clock, metrics } = this.options;
    const hadFailed = before !== null && before.at === undefined;
    if (hadFailed && at <= Math.ceil(clock.wallMicros() / 1e3)) metrics.restartedAlarms++;
  }

  /**
   * Returns the handler's outcome, or the error of its rejection or failure. Throws if the handler was not reached or
   * gave no result, the key has moved, or the sender has stopped waiting.
   */
  async #callHandler(
    prefix: string,
    message: StepMessage,
    stored: StoredKey,
  ): Promise<StepOutcome | HedgerowError> {
    const { deciding } = this.options;
    const { data, context } = message;
    // The gate blocks messages while an alarm or queued call that is suspected of crashing its process runs alone. A
    // message from the handler of any alarm or queued call skips the gate, since the suspect itself may be waiting
    // for the reply.
    const entered = message.isFromAlarm ? null : deciding.messages.enter();
    using _ = entered instanceof Promise ? await entered : entered;
    if (entered instanceof Promise) checkWanted(message);
    const state = stateForStep(context.key, stored);
    const timeMs = Math.floor(this.options.clock.wallMicros() / 1e3);
    const alarmAt = stored.alarm.value?.at ?? null;
    const request = {
      prefix,
      state,
      data,
      alarmAt,
      namedAlarmTimes: namedAlarmTimesOf(stored),
      timeMs,
      setLostWorkerCheck: message.setLostWorkerCheck,
    };
    let outcome: StepOutcome | HedgerowError;
    try {
      outcome = await this.options.handlerCalls.run(request, context);
    } catch (thrown) {
      // Throw before `checkWanted`, which would report `moved` for a dead process. The sender would then retry at the
      // next owner, and a message that has killed this process would kill that one too.
      if (isRelayed(thrown, "outcome_unknown")) {
        deciding.onUnended();
        throw noResultError(context.key, thrown.error);
      }
      outcome = isRejected(thrown) ? rejectedError(thrown) : handlerFailedError(thrown);
    }
    checkWanted(message);
    if (!(outcome instanceof HedgerowError)) return outcome;
    if (outcome.code === "rejected" || outcome.code === "handler_failed") return outcome;
    throw outcome;
  }
}

/** Throws if the key has moved to another node, or the sender has stopped waiting. */
function checkWanted({ context, sender }: StepMessage): void {
  if (context.heldForMs === 0) throw keyMovedError(context.key);
  sender.throwIfAborted();
}

function endOf(error: unknown, sender: AbortSignal): StepEnd {
  if (HedgerowError.is(error, "outcome_unknown")) return "unknown";
  const isAbort = sender.aborted && error === sender.reason;
  return isAbort || HedgerowError.is(error, "moved") ? "discarded" : "failed";
}
