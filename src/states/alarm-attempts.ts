import { errorFields, HedgerowError } from "../errors.ts";
import { MAX_ERROR_CHARACTERS } from "../messaging/service-bounds.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import type { OwnTurn } from "../owners/key-messages.ts";
import {
  AlarmCalls,
  type AlarmCallsOptions,
  type StoredAttempt,
  type AttemptEnd,
} from "./alarm-calls.ts";
import type { AlarmSlots } from "./alarm-slots.ts";
import type { DecidingAttempts } from "./deciding-attempts.ts";
import { directWriteError, keyMovedError, unendedMessageOf } from "./step-errors.ts";
import type { StepMetrics } from "./step-metrics.ts";
import { FIRST_PAUSE_MS, type StoredAlarm } from "./stored-alarm.ts";
import type { KeyChange, StoredKey, StoredKeys } from "./stored-keys.ts";

/** Attempts after which an alarm has failed. With the pauses they take 9 to 13 minutes. */
const MAX_ATTEMPTS = 10;
/** Attempts in a row without a result after which an alarm has failed. Each may have killed a process. */
const MAX_UNENDED = 3;

/** What a notice of an alarm has caused. */
export type RingResult =
  /** An attempt has run, and its step is committed. */
  | { readonly kind: "ran" }
  /** An attempt has failed, or the alarm was marked as failed. */
  | { readonly kind: "failed"; readonly error: string }
  /** The key has no alarm, or a failed one. */
  | { readonly kind: "no_alarm" }
  | { readonly kind: "not_due"; readonly dueInMs: number }
  /** The attempt must run alone, and another one does. The alarm stays due, and no attempt has counted. */
  | { readonly kind: "deferred" }
  /** No slot or thread has become free. The alarm stays due, and no attempt has counted. */
  | { readonly kind: "busy" }
  /** No handler has got the alarm. It stays due, and no attempt has counted. */
  | { readonly kind: "no_handler"; readonly error: string };

/** The reason to check a key's alarm. */
export interface AlarmCue {
  readonly prefix: string;
  /** Timestamp of a version of the alarm's row. An older cached version does not count. */
  readonly knownTimestamp: number;
  /** Whether the alarm rings before its time. */
  readonly force: boolean;
}

export interface AlarmAttemptsOptions extends AlarmCallsOptions {
  readonly keys: StoredKeys;
  readonly slots: AlarmSlots;
  readonly deciding: DecidingAttempts;
  readonly metrics: StepMetrics;
}

interface BegunAttempt extends StoredAttempt {
  /** The key with the stored attempt, once a running call of `#storeShared` has ended. */
  current: Promise<StoredKey> | StoredKey;
  hasEnded?: true;
  /** Disposed at the attempt's end. It has the right to run beside other attempts, or alone. */
  readonly held: Disposable;
}

/** The result of an attempt, and the key as the attempt has left it; null if another writer has replaced the alarm. */
type Recorded = readonly [RingResult, StoredKey | null];

/** Runs the attempts of alarms. Each is stored before it runs, so it counts even if it ends this process. */
export class AlarmAttempts {
  readonly #calls: AlarmCalls;
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: AlarmAttemptsOptions) {
    this.#calls = new AlarmCalls(options);
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /**
   * Decides by the stored alarm, and runs at most one attempt. Calls `onTakenBack` if it has stored an attempt that does
   * not count, which may be as late as the end of the turn. Throws `moved`, and as `StoredKeys.commit`.
   */
  async ring(turn: OwnTurn, cue: AlarmCue, onTakenBack: () => void): Promise<RingResult> {
    const { keys } = this.options;
    const cached = cue.force ? null : keys.cached(turn.owned);
    const isKnown = cached !== null && cached.alarm.timestamp >= cue.knownTimestamp;
    turn.enterStage("read");
    const begun =
      (isKnown ? await this.#begin(turn, cue, cached) : null) ??
      (await this.#begin(turn, cue, await keys.load(turn.owned)));
    if (begun === null) throw directWriteError(turn.owned.key);
    if ("kind" in begun) return begun;
    using _ = begun.held;
    const delayMs = this.#wallMs() - (begun.before.at ?? 0);
    turn.enterStage("handler");
    const { end, wasRefused } = await this.#calls.call(begun);
    turn.enterStage("commit");
    if (end.kind === "uncounted") onTakenBack();
    else if (begun.number === 1 && !cue.force)
      this.options.metrics.alarmDelays.observe(delayMs / 1e3);
    begun.hasEnded = true;
    const attempt = { ...begun, stored: await begun.current };
    const recorded = this.#record(attempt, end);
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
    { prefix, force }: AlarmCue,
    stored: StoredKey,
  ): Promise<BegunAttempt | RingResult | null> {
    const { keys, runner, versions, slots, deciding, self } = this.options;
    const { owned } = turn;
    const before = stored.alarm.value;
    if (before?.at === undefined) return { kind: "no_alarm" };
    const dueInMs = before.at - this.#wallMs();
    if (dueInMs > 0 && !force) return { kind: "not_due", dueInMs: Math.ceil(dueInMs) };
    const { attempts = 0, unended = 0 } = before;
    if (attempts >= MAX_ATTEMPTS || unended >= MAX_UNENDED) {
      const error = unended > 0 ? unendedMessageOf(owned.key, before.error) : (before.error ?? "");
      if (!(await keys.commit(owned, stored, { alarm: { attempts, error } }))) return null;
      this.#warn(owned.key, { attempts, error });
      return { kind: "failed", error };
    }
    const timeoutMs = runner.alarmTimeoutMs(prefix, owned.key);
    if (timeoutMs === null) {
      const problem = `no handler on ${self} takes the alarms of ${JSON.stringify(prefix)}`;
      return { kind: "no_handler", error: `${problem}: run a service that has an alarm handler` };
    }
    const refusal = versions.refusalOf(prefix, owned.key, stored.state.value);
    if (refusal !== null) return { kind: "no_handler", error: refusal.message };
    using unused = new DisposableStack();
    const slot = unused.use(slots.tryTake(prefix) ?? (await this.#awaitSlot(turn, prefix)));
    if (slot === null) return { kind: "busy" };
    using held = new DisposableStack();
    const isDeciding = unended === MAX_UNENDED - 1 && !force;
    turn.enterStage("handler"); // it may wait for the attempts of other keys
    if (isDeciding) {
      if (held.use(await deciding.tryAcquire()) === null) return { kind: "deferred" };
    } else if (turn.waitingAlarmDepth() === 0) {
      held.use(await deciding.alarms.enter()); // else the deciding attempt may be waiting for this one
    }
    const isShared = isDeciding && !deciding.isolate();
    if (owned.heldForMs === 0) throw keyMovedError(owned.key);
    const number = attempts + 1;
    const alarm = {
      ...before,
      at: this.#retryAt(before, number),
      attempts: number,
      unended: isShared ? unended : unended + 1,
    };
    turn.enterStage("commit");
    const begun = await keys.commit(owned, stored, { alarm });
    if (begun === null) return null;
    unused.move();
    const attempt = { turn, prefix, number, timeoutMs, before, stored: begun, slot };
    const running: BegunAttempt = { ...attempt, current: begun, held: held.move() };
    if (isDeciding && !isShared) {
      deciding.shareAfterWindows(async () => {
        // Without a process no other step starts. The attempt may have crashed it already.
        if (running.hasEnded || owned.heldForMs === 0 || runner.awaitsProcess) return;
        running.current = this.#storeShared(attempt);
        await running.current;
      });
    }
    return running;
  }

  /** Stores that a crash no longer decides against this attempt, since other steps will run beside it. Never rejects. */
  async #storeShared({ turn: { owned }, stored }: StoredAttempt): Promise<StoredKey> {
    const alarm = { ...stored.alarm.value, unended: MAX_UNENDED - 1 };
    try {
      return (await this.options.keys.commit(owned, stored, { alarm }, "alarm")) ?? stored;
    } catch (error) {
      this.#warnOfUnstored(owned.key, error);
      return stored;
    }
  }

  #awaitSlot(turn: OwnTurn, prefix: string): Promise<Disposable | null> {
    turn.enterStage("slot");
    return this.options.slots.wait(prefix, turn);
  }

  async #record(attempt: StoredAttempt, end: AttemptEnd): Promise<Recorded> {
    if (end.kind === "returned") return await this.#commit(attempt, end.change);
    if (end.kind === "uncounted") return await this.#takeBack(attempt, end.error);
    if (end.kind === "failed") return await this.#fail(attempt, end.error, 0);
    const { unended = 0 } = attempt.stored.alarm.value ?? {};
    // Another handler may have blocked the process, so the next attempts run alone. But the loss is no crash.
    if (end.kind === "lost")
      return await this.#fail(attempt, end.error, Math.min(unended, MAX_UNENDED - 1));
    this.options.deciding.onUnended();
    return await this.#fail(attempt, end.error, unended);
  }

  async #commit(attempt: StoredAttempt, change: KeyChange): Promise<Recorded> {
    const { keys, metrics } = this.options;
    const { owned } = attempt.turn;
    let committed: StoredKey | null;
    try {
      committed = await keys.commit(owned, attempt.stored, change);
    } catch (error) {
      metrics.alarms[HedgerowError.is(error, "outcome_unknown") ? "unknown" : "discarded"]++;
      throw error;
    }
    if (committed === null)
      return await this.#fail(attempt, directWriteError(owned.key).message, 0);
    metrics.alarms.stored++;
    return [{ kind: "ran" }, committed];
  }

  /** Stores the attempt's error, unless the alarm was replaced. A write of the state does not prevent that. */
  async #fail(
    { turn: { owned }, number: attempts, before, stored }: StoredAttempt,
    message: string,
    unended: number,
  ): Promise<Recorded> {
    const { keys, metrics } = this.options;
    const error = message.slice(0, MAX_ERROR_CHARACTERS).toWellFormed();
    const alarm: StoredAlarm =
      attempts >= MAX_ATTEMPTS || unended >= MAX_UNENDED
        ? { attempts, error }
        : { at: this.#retryAt(before, attempts), attempts, ...(unended > 0 && { unended }), error };
    metrics.alarms.failed++;
    this.#warn(owned.key, alarm);
    return [{ kind: "failed", error }, await keys.commit(owned, stored, { alarm }, "alarm")];
  }

  /** Restores the alarm with its time, so it is still due, and shows as late. */
  async #takeBack(
    { turn, before, stored }: StoredAttempt,
    error: HedgerowError,
  ): Promise<Recorded> {
    const { keys, metrics } = this.options;
    const hasMoved = error.code === "moved";
    if (hasMoved) metrics.alarms.discarded++;
    const restored = await keys.commit(turn.owned, stored, { alarm: before }, "alarm");
    if (hasMoved) throw error;
    if (error.code === "overloaded") return [{ kind: "busy" }, restored];
    return [{ kind: "no_handler", error: error.message }, restored];
  }

  /** Takes back an attempt that has timed out in a queue of its process. Never rejects. */
  async #takeBackLate(
    { turn, before, stored }: StoredAttempt,
    recorded: Promise<Recorded>,
  ): Promise<void> {
    const { key } = turn.owned;
    try {
      // The caller of `ring` gets the error.
      const [, current] = await recorded.catch(() => [null, stored] as const);
      turn.enterStage("commit");
      if (current !== null)
        await this.options.keys.commit(turn.owned, current, { alarm: before }, "alarm");
    } catch (error) {
      this.#warnOfUnstored(key, error);
    }
  }

  #warnOfUnstored(key: string, error: unknown): void {
    const problem = "cannot store that an alarm's attempt does not count, so it may count";
    this.#warner.warn("unstored", problem, { key, ...errorFields(error) });
  }

  #warn(key: string, { at, attempts = 0, error = "" }: StoredAlarm): void {
    const fields = { key, attempts, error };
    if (at !== undefined) this.#warner.warn("attempt", "an alarm's attempt has failed", fields);
    else this.#warner.warn("alarm", "an alarm has failed: see `hedgerow alarms --failed`", fields);
  }

  /** Time of the attempt after this one, in milliseconds since the epoch. It is not early if the clock was set back. */
  #retryAt({ at = 0 }: StoredAlarm, attempt: number): number {
    const jitter = 1 + this.options.runtime.random.next() / 2;
    return Math.max(at, Math.ceil(this.#wallMs() + FIRST_PAUSE_MS * 2 ** (attempt - 1) * jitter));
  }

  #wallMs(): number {
    return this.options.runtime.clock.wallMicros() / 1e3;
  }
}
