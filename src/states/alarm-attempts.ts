import type { StepRunner } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { handlerFailedError } from "../messaging/handler-runner.ts";
import { MAX_ERROR_CHARACTERS } from "../messaging/service-bounds.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import type { OwnTurn } from "../owners/key-messages.ts";
import {
  AbandonedHandlers,
  type AbandonedHandlersOptions,
} from "../portable/abandoned-handlers.ts";
import { anySignal, onAbort } from "../runtime/abort.ts";
import { Operation } from "../runtime/operation.ts";
import { DecidingAttempts } from "./deciding-attempts.ts";
import { keyChangeOf, stateForStep } from "./key-change.ts";
import type { StateVersions } from "./state-versions.ts";
import { directWriteError, isRelayed, keyMovedError, noResultError } from "./step-errors.ts";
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

export interface AlarmAttemptsOptions extends AbandonedHandlersOptions {
  /** This node's address. */
  readonly self: string;
  readonly keys: StoredKeys;
  readonly runner: StepRunner;
  readonly versions: StateVersions;
  readonly metrics: StepMetrics;
}

/** How the handler of an attempt has ended. */
type HandlerEnd =
  | { readonly kind: "returned"; readonly change: KeyChange }
  /** `failed`: with an error, or at its timeout. `unended`: without a result. */
  | { readonly kind: "failed" | "unended"; readonly error: string }
  /** No handler has got the attempt, or a planned move has ended it. */
  | { readonly kind: "uncounted"; readonly error: HedgerowError };

/** An attempt that is stored, and may run. */
interface Attempt {
  readonly turn: OwnTurn;
  readonly prefix: string;
  /** From 1. */
  readonly number: number;
  readonly timeoutMs: number;
  /** The alarm before the attempt. */
  readonly before: StoredAlarm;
  /** The key with the stored attempt. */
  readonly stored: StoredKey;
  /** Disposed at the attempt's end. It has a deciding attempt's right to run. */
  readonly held: Disposable;
}

/** Runs the attempts of alarms. Each is stored before it runs, so it counts even if it ends this process. */
export class AlarmAttempts {
  readonly #abandoned: AbandonedHandlers;
  readonly #deciding: DecidingAttempts;
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: AlarmAttemptsOptions) {
    this.#abandoned = new AbandonedHandlers(options);
    this.#deciding = new DecidingAttempts(options.runtime.clock, options.shutdown);
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /**
   * Decides by the stored alarm, and runs at most one attempt. Calls `onTakenBack` if it has stored an attempt that does
   * not count. Throws `moved`, and as `StoredKeys.commit`.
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
    const end = await this.#callHandler(begun);
    turn.enterStage("commit");
    if (end.kind === "unended") this.#deciding.onCrash();
    if (end.kind === "uncounted") {
      onTakenBack();
      return await this.#takeBack(begun, end.error);
    }
    if (begun.number === 1 && !cue.force) this.options.metrics.alarmDelays.observe(delayMs / 1e3);
    return await (end.kind === "returned"
      ? this.#commit(begun, end.change)
      : this.#fail(begun, end));
  }

  /** Stores the next attempt, or returns why none runs. Returns null if another writer has replaced `stored`. */
  async #begin(
    turn: OwnTurn,
    { prefix, force }: AlarmCue,
    stored: StoredKey,
  ): Promise<Attempt | RingResult | null> {
    const { keys, runner, versions, self } = this.options;
    const { owned } = turn;
    const before = stored.alarm.value;
    if (before?.at === undefined) return { kind: "no_alarm" };
    const dueInMs = before.at - this.#wallMs();
    if (dueInMs > 0 && !force) return { kind: "not_due", dueInMs: Math.ceil(dueInMs) };
    const { attempts = 0, unended = 0 } = before;
    if (attempts >= MAX_ATTEMPTS || unended >= MAX_UNENDED) {
      const error = unended > 0 ? noResultError(owned.key).message : (before.error ?? "");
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
    using held = new DisposableStack();
    const isDeciding = unended === MAX_UNENDED - 1 && !force;
    turn.enterStage("handler"); // it may wait for the attempts of other keys
    if (isDeciding && held.use(await this.#deciding.tryAcquire()) === null)
      return { kind: "deferred" };
    const number = attempts + 1;
    const alarm = {
      ...before,
      at: this.#retryAt(before, number),
      attempts: number,
      unended: unended + 1,
    };
    turn.enterStage("commit");
    const begun = await keys.commit(owned, stored, { alarm });
    return begun && { turn, prefix, number, timeoutMs, before, stored: begun, held: held.move() };
  }

  /** Returns at the timeout and at a planned move, even if the handler goes on. The handler keeps the key's turn. */
  async #callHandler({
    turn,
    prefix,
    number,
    timeoutMs,
    before,
    stored,
  }: Attempt): Promise<HandlerEnd> {
    const { runtime, shutdown, runner, versions, self } = this.options;
    const { owned } = turn;
    const { key } = owned;
    if (owned.heldForMs === 0) return { kind: "uncounted", error: keyMovedError(key) };
    using operation = new Operation(runtime.clock, "onAlarm", {}, timeoutMs, shutdown);
    const { signal, leave } = anySignal(operation.signal, owned.signal);
    // After any other loss only the handler's end shows whether its process has survived.
    const unfollow = onAbort(owned.signal, () => {
      if (turn.isHandedOver()) operation.cancel(keyMovedError(key));
    });
    const work = turn.run({ signal, timeoutMs, attempt: number, from: self }, async (context) => {
      // A handler finds its deadline reached, also if the clock was set back or a test forces the alarm.
      const timeMs = Math.floor(Math.max(this.#wallMs(), before.at ?? 0));
      const request = {
        prefix,
        state: stateForStep(key, stored),
        data: null,
        alarmAt: null,
        timeMs,
      };
      return await runner.run(request, context);
    });
    try {
      const outcome = await operation.race(work);
      operation.check();
      signal.throwIfAborted();
      const fired = { ...stored, alarm: { ...stored.alarm, value: null } };
      const change = keyChangeOf(key, fired, outcome, this.#wallMs());
      versions.checkNewState(prefix, key, outcome.state);
      return { kind: "returned", change: { ...change, alarm: change?.alarm ?? null } };
    } catch (thrown) {
      if (operation.signal.aborted)
        turn.holdUntil(this.#abandoned.track(work, { handler: "onAlarm", key }, turn.markStuck));
      return handlerEndOf(thrown, turn, operation);
    } finally {
      unfollow();
      leave();
    }
  }

  async #commit(attempt: Attempt, change: KeyChange): Promise<RingResult> {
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
      return await this.#fail(attempt, {
        kind: "failed",
        error: directWriteError(owned.key).message,
      });
    metrics.alarms.stored++;
    return { kind: "ran" };
  }

  /** Stores the attempt's error, unless the alarm was replaced. A write of the state does not prevent that. */
  async #fail(
    { turn: { owned }, number: attempts, before, stored }: Attempt,
    end: Extract<HandlerEnd, { kind: "failed" | "unended" }>,
  ): Promise<RingResult> {
    const { keys, metrics } = this.options;
    const error = end.error.slice(0, MAX_ERROR_CHARACTERS).toWellFormed();
    const unended = end.kind === "unended" ? (before.unended ?? 0) + 1 : 0;
    const alarm: StoredAlarm =
      attempts >= MAX_ATTEMPTS || unended >= MAX_UNENDED
        ? { attempts, error }
        : { at: this.#retryAt(before, attempts), attempts, ...(unended > 0 && { unended }), error };
    metrics.alarms.failed++;
    this.#warn(owned.key, alarm);
    await keys.commit(owned, stored, { alarm }, "alarm");
    return { kind: "failed", error };
  }

  /** Restores the alarm with its time, so it is still due, and shows as late. */
  async #takeBack({ turn, before, stored }: Attempt, error: HedgerowError): Promise<RingResult> {
    const { keys, metrics } = this.options;
    const hasMoved = error.code === "moved";
    if (hasMoved) metrics.alarms.discarded++;
    await keys.commit(turn.owned, stored, { alarm: before }, "alarm");
    if (hasMoved) throw error;
    return { kind: "no_handler", error: error.message };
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

function handlerEndOf(thrown: unknown, turn: OwnTurn, operation: Operation): HandlerEnd {
  const { key, heldForMs } = turn.owned;
  if (isRelayed(thrown, "outcome_unknown"))
    return { kind: "unended", error: noResultError(key).message };
  if (isRelayed(thrown, "moved", "unavailable", "overloaded", "no_handler", "stopped"))
    return { kind: "uncounted", error: thrown.error };
  if (turn.isHandedOver()) return { kind: "uncounted", error: keyMovedError(key) };
  if (heldForMs === 0) {
    const problem = "the owner lost the key during the attempt";
    return { kind: "failed", error: `${problem}: see the log of its node` };
  }
  if (operation.ended?.code !== "timeout")
    return { kind: "failed", error: handlerFailedError(thrown).message };
  const problem = `the alarm's handler has not ended within ${operation.timeoutMs} ms, and its key waits until it has`;
  return {
    kind: "failed",
    error: `${problem}: end it at its signal or restart its process, or give slow work a longer timeout`,
  };
}
