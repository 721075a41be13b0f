// An attempt of an alarm needs the key's turn and a slot.
//
// A crash ends all running handlers of a process. So after two crashes in a row, the next attempt runs alone: the node
// holds back its other steps to see whether this alarm is the cause.
import { errorFields, HedgerowError } from "../../../errors.ts";
import { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import type { OwnTurn } from "../../../owners/key-messages.ts";
import { parseToken } from "../../../lease/row-name.ts";
import type { RestoreHold } from "../../../store/restore-hold.ts";
import { AlarmCalls, type StoredAttempt } from "./alarm-calls.ts";
import { MAX_UNENDED, UNHANDLED_RETRIES } from "./alarm-retries.ts";
import {
  begunCounts,
  failedCounts,
  type FailedEnd,
  retryTimeOf,
  stoppedCounts,
} from "./attempt-counts.ts";
import type { AlarmSlots } from "./alarm-slots.ts";
import type { AttemptNames } from "./attempt-names.ts";
import {
  type AlarmCue,
  type DueAlarm,
  type NoAttempt,
  planAttempt,
  type PlannedAttempt,
} from "./attempt-plan.ts";
import type { AttemptEnd, AttemptRunnerOptions } from "./attempt-runner.ts";
import type { DecidingAttempts } from "./deciding-attempts.ts";
import { alarmChangeOf, alarmOf, PLAIN_ALARM } from "../key-alarms.ts";
import { directWriteError, keyMovedError } from "../../../owners/step-errors.ts";
import type { StepMetrics } from "../../steps/step-metrics.ts";
import { healthOf, type StoredAlarm } from "../stored-alarm.ts";
import type { KeyChange, StoredKey, StoredKeys } from "../../steps/stored-keys.ts";

/** The result of `ring`, which checks a key's alarm and runs it if it is due. */
export type RingResult =
  /** An attempt has run, and its handler's changes are committed. */
  | { readonly kind: "ran" }
  /** An attempt has failed, or the alarm was marked as failed. */
  | { readonly kind: "failed"; readonly error: string }
  /**
   * After two crashes the attempt must run alone, which is not possible now. The alarm stays due, and no attempt
   * counts.
   */
  | { readonly kind: "deferred" }
  /** No slot has become free, or the user's program is overloaded. The alarm stays due, and no attempt has counted. */
  | { readonly kind: "busy"; readonly error: string | null }
  | NoAttempt;

export interface AlarmAttemptsOptions extends AttemptRunnerOptions {
  readonly keys: StoredKeys;
  readonly slots: AlarmSlots;
  readonly names: AttemptNames;
  readonly deciding: DecidingAttempts;
  readonly metrics: StepMetrics;
  readonly restoreHold: RestoreHold;
}

interface BegunAttempt extends StoredAttempt {
  /**
   * The key's state and alarms as this attempt has last stored them. It is a promise once `#storeShared` has begun to
   * write.
   */
  current: Promise<StoredKey> | StoredKey;
  hasEnded?: true;
  /** The attempt's right to run, alone or beside other attempts. Disposed at the attempt's end. */
  readonly held: Disposable;
}

/**
 * The result of an attempt, and the key's state and alarms after it. The latter are null if another writer has replaced
 * the alarm.
 */
type Recorded = readonly [RingResult, StoredKey | null];

/** Runs the attempts of alarms. Each is stored before it runs, so it counts even if it ends this process. */
export class AlarmAttempts {
  readonly #calls: AlarmCalls;
  readonly #warner: RateLimitedWarner;
  /** The fencing tokens of the attempts that are being stored, run or committed, by key. */
  readonly #runningTokens = new Map<string, number>();
  readonly #firedObservers = new Set<(key: string, name: string) => void>();

  constructor(private readonly options: AlarmAttemptsOptions) {
    this.#calls = new AlarmCalls(options);
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /**
   * Whether the key has a running attempt that can still commit. It cannot if its fencing token is older than
   * `token`, the newest one of the key's shard.
   */
  mayCommit(key: string, token: number): boolean {
    return (this.#runningTokens.get(key) ?? -Infinity) >= token;
  }

  /** Calls `observer` after the commit of each attempt whose handler has returned, until the result is disposed. */
  onFired(observer: (key: string, name: string) => void): Disposable {
    this.#firedObservers.add(observer);
    return { [Symbol.dispose]: () => void this.#firedObservers.delete(observer) };
  }

  /**
   * Reads the key's alarm, and runs one attempt if it is due. If the attempt turns out not to count, as when no
   * handler got it, the alarm is restored and `onTakenBack` is called. That may happen after this method has
   * returned, until the turn ends. Throws `moved`, and the errors of `StoredKeys.load`.
   */
  async ring(turn: OwnTurn, cue: AlarmCue, onTakenBack: () => void): Promise<RingResult> {
    const { keys } = this.options;
    turn.setWork({ data: null, alarmName: cue.name ?? PLAIN_ALARM });
    const waiting = turn.memory.reserve(cue.prefix);
    if (waiting !== undefined) await waiting;
    const cached = cue.force ? null : keys.cached(turn.owned, turn.memory);
    const isKnown =
      cached !== null &&
      Math.max(cached.alarm.timestamp, cached.named?.timestamp ?? 0) >= cue.knownTimestamp;
    turn.enterStage("read");
    const begun =
      (isKnown ? await this.#begin(turn, cue, cached) : null) ??
      (await this.#begin(turn, cue, await keys.load(turn.owned, turn.memory)));
    if (begun === null) throw directWriteError(turn.owned.key);
    if ("kind" in begun) return begun;
    using _ = begun.held;
    const delayMs = this.#wallMs() - (begun.before.at ?? 0);
    turn.enterStage("handler");
    cue.onCalled?.();
    const { end, wasRefused } = await this.#calls.call(begun);
    turn.enterStage("commit");
    if (end.kind === "uncounted") onTakenBack();
    else if (begun.number === 1 && !cue.force)
      this.options.metrics.alarmDelays.observe(delayMs / 1e3);
    begun.hasEnded = true;
    const attempt = { ...begun, stored: await begun.current };
    const recorded = this.#record(attempt, end);
    recorded.catch((error: unknown) => this.options.outages.onUnstored(turn.owned.key, end, error));
    if (wasRefused !== undefined) {
      const counts = end.kind !== "uncounted";
      const takeBack = async (isRefused: boolean) => {
        if (!isRefused || !counts) return;
        onTakenBack();
        await this.#takeBackLate(attempt, recorded);
      };
      turn.holdUntil(wasRefused.then(takeBack));
    }
    return (await recorded)[0];
  }

  /** Stores the next attempt, or returns why none runs. Returns null if another writer has replaced `stored`. */
  async #begin(
    turn: OwnTurn,
    cue: AlarmCue,
    stored: StoredKey,
  ): Promise<BegunAttempt | RingResult | null> {
    const plan = planAttempt(this.options, cue, turn.owned.key, stored, this.#wallMs());
    switch (plan.kind) {
      case "attempt":
        turn.setWork({ data: null, alarmName: plan.attempt.name });
        return await this.#admit(turn, stored, plan.attempt);
      case "undeclared":
        return await this.#postpone(turn, stored, plan.alarm);
      case "exhausted":
        return await this.#markFailed(turn, stored, plan.alarm);
      default:
        return plan;
    }
  }

  /**
   * Waits until the attempt may run, and stores it. If the attempt does not begin, releases its slot and its right to
   * run.
   */
  async #admit(
    turn: OwnTurn,
    stored: StoredKey,
    planned: PlannedAttempt,
  ): Promise<BegunAttempt | RingResult | null> {
    const { slots, names, deciding } = this.options;
    const { prefix, isDeciding } = planned;
    using unused = new DisposableStack();
    const isRetry = planned.number > 1;
    const bytes = stored.state.value?.length ?? 0;
    const slotName = names.ofAlarm(prefix, turn.owned.key, planned.name);
    let slot = slots.tryTake(prefix, isRetry, bytes, slotName);
    if (slot === null) {
      turn.enterStage("slot");
      slot = await slots.wait(prefix, turn, isRetry, bytes, slotName);
    }
    if (slot === null)
      return { kind: "busy", error: slots.explainLimit(prefix, isRetry, slotName) };
    unused.use(slot);

    using held = new DisposableStack();
    // The next line may wait for the handlers of other keys, so timeout errors must name "handler" as the stage of
    // the turn.
    turn.enterStage("handler");
    if (held.use(await deciding.admit(turn, isDeciding)) === null) return { kind: "deferred" };
    const isAlone = isDeciding && deciding.isolate();

    held.use(this.#markRunning(turn));
    const begun = await this.#storeAttempt(turn, stored, planned, isDeciding && !isAlone);
    if (begun === null) return null;

    unused.move();
    const attempt = {
      ...planned,
      turn,
      slot,
      slotName,
      stored: begun,
      current: begun,
      held: held.move(),
    };
    if (isAlone) deciding.shareAfterWindows(() => this.#endIsolation(attempt));
    return attempt;
  }

  /**
   * Records the attempt as running until the result is disposed. Throws `moved` if this node has lost the key during a wait.
   */
  #markRunning({ owned }: OwnTurn): Disposable {
    if (owned.heldForMs === 0) throw keyMovedError(owned.key);
    this.#runningTokens.set(owned.key, parseToken("token", owned.token));
    return { [Symbol.dispose]: () => void this.#runningTokens.delete(owned.key) };
  }

  /** Stores the attempt before it runs: see `begunCounts`. */
  #storeAttempt(
    turn: OwnTurn,
    stored: StoredKey,
    planned: PlannedAttempt,
    isShared: boolean,
  ): Promise<StoredKey | null> {
    const { name } = planned;
    const alarm = begunCounts(this.options.runtime, planned, isShared);
    turn.enterStage("commit");
    return this.options.keys.commit(turn.owned, stored, alarmChangeOf(stored, name, alarm));
  }

  /**
   * Stores that a slow attempt no longer runs alone. It is called before the first other step starts, and never
   * rejects.
   */
  async #endIsolation(attempt: BegunAttempt): Promise<void> {
    const { hasEnded, turn, prefix } = attempt;
    // If the process that runs the handlers is gone, this attempt may have crashed it while running alone. That crash
    // must count.
    if (hasEnded || turn.owned.heldForMs === 0 || this.options.runner.awaitsProcess?.(prefix))
      return;
    attempt.current = this.#storeShared(attempt);
    await attempt.current;
  }

  /** Marks an alarm as failed that has had its last attempt. Returns null if another writer has replaced `stored`. */
  async #markFailed(
    { owned }: OwnTurn,
    stored: StoredKey,
    { name, before }: DueAlarm,
  ): Promise<RingResult | null> {
    const failed = stoppedCounts(owned.key, before);
    if (!(await this.options.keys.commit(owned, stored, alarmChangeOf(stored, name, failed))))
      return null;
    this.#warn(owned.key, name, failed);
    return { kind: "failed", error: failed.error };
  }

  /**
   * Postpones an alarm whose name the user's program does not declare, as in a rollout. No attempt counts. Returns
   * null if another writer has replaced `stored`.
   */
  async #postpone(
    { owned }: OwnTurn,
    stored: StoredKey,
    { name, before }: DueAlarm,
  ): Promise<RingResult | null> {
    const unhandled = (before.unhandled ?? 0) + 1;
    const fix =
      "declare it again. If you have renamed it, give the old name a handler that sets the new name, since an empty handler drops its work";
    const error = `the service has no alarm of this name: ${fix}`;
    const at = retryTimeOf(this.options.runtime, before, UNHANDLED_RETRIES, unhandled);
    const alarm = { ...before, at, unhandled, error };
    if (!(await this.options.keys.commit(owned, stored, alarmChangeOf(stored, name, alarm))))
      return null;
    this.#warner.warn("unhandled", `an alarm waits, since ${error}`, { key: owned.key, name });
    return { kind: "failed", error };
  }

  /**
   * Stores `alarm` as the attempt's alarm, even if another writer has changed the key's state. Returns null if
   * another writer has changed the key's alarms.
   */
  #storeAlarm(
    { turn, name }: StoredAttempt,
    stored: StoredKey,
    alarm: StoredAlarm,
  ): Promise<StoredKey | null> {
    return this.options.keys.commit(
      turn.owned,
      stored,
      alarmChangeOf(stored, name, alarm),
      "alarm",
    );
  }

  /** Stores that a crash of this attempt will not fail the alarm, since other steps will run beside it. Never rejects. */
  async #storeShared(attempt: StoredAttempt): Promise<StoredKey> {
    const { turn, name, stored } = attempt;
    const alarm = { ...alarmOf(stored, name), unended: MAX_UNENDED - 1 };
    try {
      return (await this.#storeAlarm(attempt, stored, alarm)) ?? stored;
    } catch (error) {
      this.#warnOfUnstored(turn.owned.key, error);
      return stored;
    }
  }

  async #record(attempt: StoredAttempt, end: AttemptEnd<KeyChange>): Promise<Recorded> {
    if (end.kind === "returned") return await this.#commit(attempt, end.change);
    if (end.kind === "uncounted") return await this.#takeBack(attempt, end.error);
    if (end.kind === "unended") this.options.deciding.onUnended();
    return await this.#fail(attempt, end);
  }

  async #commit(attempt: StoredAttempt, change: KeyChange): Promise<Recorded> {
    const { keys, metrics } = this.options;
    const { owned } = attempt.turn;
    let committed: StoredKey | null;
    try {
      committed = await keys.commit(owned, attempt.stored, change);
    } catch (error) {
      if (HedgerowError.is(error, "handler_failed", "too_large"))
        return await this.#fail(attempt, { kind: "failed", error: error.message });
      metrics.alarms[HedgerowError.is(error, "outcome_unknown") ? "unknown" : "discarded"]++;
      throw error;
    }
    if (committed === null)
      return await this.#fail(attempt, {
        kind: "failed",
        error: directWriteError(owned.key).message,
      });
    metrics.alarms.stored++;
    for (const observer of this.#firedObservers) observer(owned.key, attempt.name);
    return [{ kind: "ran" }, committed];
  }

  /**
   * Stores the attempt's error, unless the alarm was replaced. It does so even if another writer has changed the
   * key's state.
   */
  async #fail(attempt: StoredAttempt, end: FailedEnd): Promise<Recorded> {
    const { turn, name, stored } = attempt;
    const alarm = failedCounts(this.options.runtime, attempt, alarmOf(stored, name) ?? {}, end);
    const { error } = alarm;
    this.options.metrics.alarms.failed++;
    this.#warn(turn.owned.key, name, alarm);
    return [{ kind: "failed", error }, await this.#storeAlarm(attempt, stored, alarm)];
  }

  /**
   * Undoes an attempt that does not count. The alarm gets back its old time and counts, so it stays due and can show
   * as late.
   */
  async #takeBack(attempt: StoredAttempt, error: HedgerowError): Promise<Recorded> {
    const hasMoved = error.code === "moved";
    if (hasMoved) this.options.metrics.alarms.discarded++;
    const why = this.options.slots.explainWait(attempt.turn.owned.key);
    const restored = await this.#storeAlarm(attempt, attempt.stored, attempt.before);
    if (hasMoved) throw error;
    if (error.code === "overloaded") return [{ kind: "busy", error: why }, restored];
    return [{ kind: "no_handler", error: error.message }, restored];
  }

  /**
   * Undoes an attempt that timed out, once the user's program has reported that it never called the handler. Never
   * rejects.
   */
  async #takeBackLate(attempt: StoredAttempt, recorded: Promise<Recorded>): Promise<void> {
    const { turn, before, stored } = attempt;
    const { key } = turn.owned;
    try {
      // An error of `recorded` is ignored here, since `ring` throws it to its caller.
      const [, current] = await recorded.catch(() => [null, stored] as const);
      turn.enterStage("commit");
      if (current !== null) await this.#storeAlarm(attempt, current, before);
    } catch (error) {
      this.#warnOfUnstored(key, error);
    }
  }

  #warnOfUnstored(key: string, error: unknown): void {
    const problem = "cannot store that an alarm's attempt does not count, so it may count";
    this.#warner.warn("unstored", problem, { key, ...errorFields(error) });
  }

  #warn(key: string, name: string, alarm: StoredAlarm): void {
    const { attempts = 0, error = "" } = alarm;
    const fields = { key, ...(name !== PLAIN_ALARM && { name }), attempts, error };
    if (healthOf(alarm) !== "failed")
      this.#warner.warn("attempt", "an alarm's attempt has failed", fields);
    else this.#warner.warn("alarm", "an alarm has failed: see `hedgerow alarms --failed`", fields);
  }

  #wallMs(): number {
    return this.options.runtime.clock.wallMicros() / 1e3;
  }
}
