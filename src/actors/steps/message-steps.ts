// A chain is the call that has the key's turn, and the waiting calls that follow it in the same delivery and commit. A
// lone call is a chain of one. A call with an id stores its result in a record, and a retry gets that without a step.
import type { OwnedKey } from "../../api/owners.ts";
import type { StepOutcome, StepRunner } from "../../api/step-runner.ts";
import { BulkTurnstile } from "../../concurrency/bulk-turnstile.ts";
import { HedgerowError } from "../../errors.ts";
import type { StepMessage } from "../../owners/key-messages.ts";
import {
  directWriteError,
  isRelayed,
  keyMovedError,
  noResultError,
} from "../../owners/step-errors.ts";
import type { ArrivedCall, JoinableCall } from "../../owners/waiting-calls.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { SMALL_VALUE_BYTES } from "../../store/small-values.ts";
import { storedLengthOf } from "../activities/owner/activity-change.ts";
import type { DecidingAttempts } from "../alarms/attempts/deciding-attempts.ts";
import type { DueAlarms } from "../alarms/attempts/due-alarms.ts";
import { alarmOf, namedAlarmTimesOf, PLAIN_ALARM } from "../alarms/key-alarms.ts";
import type { StoredAlarm } from "../alarms/stored-alarm.ts";
import { MAX_CALLED_KEY_BYTES, type Verdict } from "./call-records.ts";
import { chainChangeOf } from "./chain-change.ts";
import { ChainPlanner } from "./chain-planner.ts";
import {
  type ChainLink,
  endOfStep,
  followerOf,
  linkOf,
  type RanLink,
  ranLinkOf,
  thrownVerdictOf,
} from "./chained-calls.ts";
import type { HandlerCalls } from "./handler-calls.ts";
import { stateForStep } from "./key-change.ts";
import type { StateVersions } from "./state-versions.ts";
import type { StepEnd, StepMetrics } from "./step-metrics.ts";
import type { KeyChange, StoredKey, StoredKeys } from "./stored-keys.ts";
import { exceeds } from "../../limits.ts";

/**
 * Maximum runs of one message's handler after conflicts. It runs again if another writer has changed the key meanwhile, so
 * a handler that puts its own key would otherwise run for ever.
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

/** One run of a chain. */
interface ChainRun {
  readonly prefix: string;
  readonly message: StepMessage;
  readonly stored: StoredKey;
  /** The time after which `stored` must have been current for the first call's reply. */
  readonly since: number;
}

/** The first call's verdict, or why it must run again: another writer has replaced the rows, or its chain has failed as a whole. */
type RunEnd = Verdict | "conflict" | "alone";

/** Runs the chain of a message: loads the key, calls the handlers, commits, and only then replies. */
export class MessageSteps {
  readonly #turnstile: BulkTurnstile;
  readonly #planner = new ChainPlanner();

  constructor(private readonly options: MessageStepsOptions) {
    this.#turnstile = new BulkTurnstile(options.clock);
  }

  /** Returns the reply. Throws the error for the sender. The caller has the key's turn. */
  async handle(prefix: string, message: StepMessage): Promise<Uint8Array> {
    const { keys, metrics } = this.options;
    const { context, sender, call, memory } = message;
    let end: RunEnd = "alone";
    try {
      const head = linkOf(context.key, call);
      // The message is encoded again for its handler. A call's record may be as large as a state.
      const waiting = memory.reserve(
        prefix,
        call.data.length + (call.callId ? SMALL_VALUE_BYTES : 0),
      );
      if (waiting !== undefined) await this.#awaitMemory(message, waiting);
      for (let conflicts = 0; typeof end === "string" && conflicts < MAX_RUNS;) {
        const cached = conflicts === 0 ? keys.cached(context, memory) : null;
        if (cached === null) message.enterStage("read");
        const stored = cached ?? (await keys.load(context, memory));
        const since = cached === null ? -Infinity : call.arrivedAt;
        end = await this.#runChain({ prefix, message, stored, since }, head);
        if (end === "conflict") conflicts++;
      }
    } catch (error) {
      keys.forget(context.key);
      metrics.messages[endOf(error, sender)]++;
      throw error;
    }
    if (end instanceof Uint8Array) return end;
    throw typeof end === "string" ? directWriteError(context.key, "conflict") : end;
  }

  /** See `KeyMessages.readRecordedReply`. */
  async readRecordedReply(owned: OwnedKey, call: ArrivedCall): Promise<Uint8Array | null> {
    const { keys, metrics } = this.options;
    const { recorded } = linkOf(owned.key, call);
    const record = recorded && (await keys.peekCall(owned, recorded.row));
    if (recorded === undefined || typeof record !== "string") return null;
    const verdict = recorded.verdictIn(record);
    metrics.repeatedCalls++;
    if (verdict instanceof Uint8Array) return verdict;
    throw verdict;
  }

  /** Takes the wait off the time that the handler is given. */
  async #awaitMemory({ context }: StepMessage, waiting: Promise<void>): Promise<void> {
    const { clock } = this.options;
    const deadline = clock.now() + context.timeoutMs;
    await waiting;
    Object.assign(context, { timeoutMs: deadline - clock.now() });
  }

  /** The followers that get no verdict here wait again, at the front of the queue. */
  async #runChain(run: ChainRun, head: ChainLink): Promise<RunEnd> {
    const { prefix, message, stored } = run;
    const followers = this.#followersOf(run);
    try {
      let links = [head, ...followers.map((each) => linkOf(message.context.key, each.call, each))];
      // Read the records after the state. An import of exported keys writes the records first, so a step that
      // sees an imported state also sees its records, and does not run a recorded call again.
      if (links.some(({ recorded }) => recorded !== undefined)) {
        const verdicts = await this.#readVerdicts(message, links);
        for (const [i, verdict] of verdicts.entries())
          if (verdict) links[i]?.waiting?.settle(verdict);
        if (verdicts[0]) return verdicts[0];
        links = links.filter((_, i) => verdicts[i] === null);
      }
      const messageBytes = links.reduce((sum, { call }) => sum + call.data.length, 0);
      message.memory.countOther(messageBytes);
      const bytes = messageBytes + (stored.state.value?.length ?? 0);
      if (bytes > BULK_STEP_BYTES) await this.#turnstile.pass(bytes);
      checkWanted(message);
      if (this.options.dueAlarms.runBefore(message, prefix, stored)) return IGNORED_REPLY;
      const ends = await this.#callHandlers(run, links);
      return ends === "alone" ? ends : await this.#storeChain(run, links, ends);
    } finally {
      for (const follower of followers) follower.leave();
    }
  }

  #followersOf({ prefix, message, stored }: ChainRun): readonly JoinableCall[] {
    const followers = this.#planner.followersOf(prefix, message);
    if (followers.length === 0) return followers;
    // A call with an id would fail for such a key, and each call gives way to the alarms that were due at its arrival.
    const isLong = exceeds(message.context.key, MAX_CALLED_KEY_BYTES);
    return isLong || this.options.dueAlarms.precedesNewMessage(stored) ? [] : followers;
  }

  /** For each call, the result of an earlier call with its id, or the error if that had other data; else null. */
  #readVerdicts(message: StepMessage, links: readonly ChainLink[]): Promise<(Verdict | null)[]> {
    const { keys, metrics } = this.options;
    message.enterStage("read");
    const read = async ({ recorded, waiting }: ChainLink) => {
      const record =
        recorded && (await keys.readCall(message.context, recorded.row, message.memory));
      if (recorded === undefined || typeof record !== "string") return null;
      try {
        const verdict = recorded.verdictIn(record);
        metrics.repeatedCalls++;
        return verdict;
      } catch (error) {
        if (waiting === undefined) throw error;
        metrics.messages.failed++;
        return HedgerowError.from(error);
      }
    };
    return Promise.all(links.map(read));
  }

  /**
   * Returns the outcome or the error of each call that has run. Throws if no handler was reached, a lone one gave no
   * result, the key has moved, or the first call's sender has stopped waiting. Removes the followers from `links` if the step
   * must wait for a process.
   */
  async #callHandlers(
    { prefix, message, stored }: ChainRun,
    links: ChainLink[],
  ): Promise<(StepOutcome | HedgerowError)[] | "alone"> {
    const { clock, versions, deciding, handlerCalls } = this.options;
    const { call, context } = message;
    message.enterStage("handler");
    const refusal = versions.refusalOf(prefix, context.key, stored.state.value);
    if (refusal !== null) return [refusal];
    // The gate blocks messages while an alarm or queued call that is suspected of crashing its process runs alone. A
    // message from the handler of any alarm or queued call skips the gate, since the suspect itself may be waiting
    // for the reply.
    const entered = message.isFromAlarm ? null : deciding.messages.enter();
    using _ = entered instanceof Promise ? await entered : entered;
    if (entered instanceof Promise) checkWanted(message);
    for (const { waiting } of links) waiting?.join();
    const isChain = () => links.length > 1;
    const request = {
      prefix,
      state: stateForStep(context.key, stored),
      data: call.data,
      followers: isChain()
        ? links.flatMap(({ waiting }) => (waiting ? followerOf(waiting, isChain) : []))
        : undefined,
      dropFollowers() {
        for (const { waiting } of links.splice(1)) waiting?.leave();
      },
      alarmAt: stored.alarm.value?.at ?? null,
      namedAlarmTimes: namedAlarmTimesOf(stored),
      timeMs: Math.floor(clock.wallMicros() / 1e3),
      setLostWorkerCheck: message.setLostWorkerCheck,
      extraMs: message.extraMs,
    };
    const sentAt = clock.now();
    let end: StepOutcome | HedgerowError;
    try {
      end = await handlerCalls.run(request, context);
    } catch (thrown) {
      // Leave before `checkWanted`, which would report `moved` for a dead process. The sender would then retry at the
      // next owner, and a message that has killed this process would kill that one too.
      if (isRelayed(thrown, "outcome_unknown")) {
        deciding.onUnended();
        const crash = noResultError(context.key, thrown.error);
        if (links.length === 1) throw crash;
        for (const link of links) Object.assign(link.call, { runsAlone: true, crash });
        return "alone";
      }
      end = thrownVerdictOf(thrown);
    }
    const { chain, traceparent } = end instanceof HedgerowError ? {} : end;
    const messages = links.map((link) => link.call.data);
    if (chain === undefined) this.#planner.onTrip(prefix, messages, clock.now() - sentAt);
    else this.#planner.onChain(prefix, context.key, messages, chain);
    checkWanted(message);
    if (end instanceof HedgerowError && end.code !== "rejected" && end.code !== "handler_failed")
      throw end;
    if (chain === undefined) {
      if (links.length > 1) this.#planner.onIgnoredFollowers(context.key);
      return [end];
    }
    return chain.map((step, i) => endOfStep(step, links[i] as ChainLink, traceparent));
  }

  /** Commits the changes of the calls that have run, and gives the followers among them their verdicts. */
  async #storeChain(
    run: ChainRun,
    links: readonly ChainLink[],
    ends: readonly (StepOutcome | HedgerowError)[],
  ): Promise<RunEnd> {
    const { metrics } = this.options;
    const used = links.slice(0, ends.length);
    let ran: RanLink[];
    let stepEnd: StepEnd;
    try {
      ran = used.map((link, i) => ranLinkOf(link, ends[i] as StepOutcome | HedgerowError));
      stepEnd = await this.#commit(run, ran);
    } catch (error) {
      if (HedgerowError.is(error, "outcome_unknown")) {
        for (const { waiting } of used) waiting?.settle(error);
        metrics.messages.unknown += used.length - 1;
      } else if (
        used.length > 1 &&
        HedgerowError.is(error, "handler_failed", "too_large", "invalid_argument")
      ) {
        // One step is invalid, and the later ones have built on it.
        for (const { call } of used) call.runsAlone = true;
        metrics.messages.discarded += used.length;
        return "alone";
      }
      throw error;
    }
    if (stepEnd === "discarded") {
      metrics.messages.discarded += ran.length;
      return "conflict";
    }
    for (const { waiting, verdict } of ran) {
      waiting?.settle(verdict);
      if (verdict instanceof Uint8Array) metrics.messages[stepEnd]++;
      else if (verdict.code === "rejected") metrics.messages.rejected++;
      else if (waiting !== undefined) metrics.messages.failed++;
    }
    const { verdict } = ran[0] as RanLink;
    if (verdict instanceof HedgerowError && verdict.code !== "rejected") throw verdict;
    return verdict;
  }

  /**
   * Returns "discarded" if another writer has replaced `stored`. A chain that commits nothing checks instead that `stored`
   * was still current after its last call had arrived, so no verdict rests on a stale cache.
   */
  async #commit(
    { prefix, message, stored, since }: ChainRun,
    ran: readonly RanLink[],
  ): Promise<StepEnd> {
    const { clock, keys, runner, versions } = this.options;
    const { context, memory, enterStage } = message;
    const outcomes = ran.flatMap(({ outcome }) => outcome ?? []);
    if (outcomes.length > 0) {
      const replyBytes = outcomes.reduce((sum, { reply }) => sum + reply.length, 0);
      const storedBytes = outcomes.reduce((sum, outcome) => sum + storedLengthOf(outcome), 0);
      const refusal = memory.countResult(replyBytes, storedBytes);
      if (refusal !== null) throw refusal;
    }
    const step = { prefix, key: context.key, stored };
    const own = chainChangeOf(runner, step, outcomes, clock.wallMicros() / 1e3);
    for (const outcome of outcomes) versions.checkNewState(prefix, context.key, outcome);
    const calls = ran.flatMap(({ record }) => record ?? []);
    const change: KeyChange | null = calls.length === 0 ? own : { ...own, calls };
    enterStage(change === null ? "read" : "commit");
    if (change === null) {
      const lastArrival = ran.reduce(
        (at, { call, waiting }) => (waiting ? Math.max(at, call.arrivedAt) : at),
        since,
      );
      return (await keys.isCurrentAfter(context, stored, lastArrival)) ? "unchanged" : "discarded";
    }
    if (!(await keys.commit(context, stored, change))) return "discarded";
    if (change.alarm) this.#countIfRestarted(alarmOf(stored, PLAIN_ALARM), change.alarm);
    for (const [name, alarm] of change.named ?? [])
      this.#countIfRestarted(alarmOf(stored, name), alarm);
    return "stored";
  }

  #countIfRestarted(before: StoredAlarm | null, { at = Infinity }: StoredAlarm): void {
    const { clock, metrics } = this.options;
    const hadFailed = before !== null && before.at === undefined;
    if (hadFailed && at <= Math.ceil(clock.wallMicros() / 1e3)) metrics.restartedAlarms++;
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
