import type { EndedActivity } from "../../../api/step-runner.ts";
import { errorFields, HedgerowError } from "../../../errors.ts";
import { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import type { OwnTurn } from "../../../owners/key-messages.ts";
import { directWriteError, keyMovedError } from "../../../owners/step-errors.ts";
import { MAX_ACTIVITY_BYTES } from "../../../portable/actors/activity-limits.ts";
import { STATE_GRACE_MS } from "../../alarms/alarm-sweep.ts";
import type { AlarmAttemptsOptions } from "../../alarms/attempts/alarm-attempts.ts";
import { isExhausted, MAX_UNENDED, PLAIN_RETRIES } from "../../alarms/attempts/alarm-retries.ts";
import { queuedShareOf } from "../../alarms/attempts/alarm-slots.ts";
import {
  begunCounts,
  type CountedAttempt,
  excusedCounts,
  failedCounts,
  type FailedEnd,
  stoppedCounts,
} from "../../alarms/attempts/attempt-counts.ts";
import {
  type AttemptEnd,
  AttemptRunner,
  type EndedAttempt,
} from "../../alarms/attempts/attempt-runner.ts";
import type { DueAlarms } from "../../alarms/attempts/due-alarms.ts";
import { namedAlarmTimesOf } from "../../alarms/key-alarms.ts";
import { healthOf, type StoredAlarm } from "../../alarms/stored-alarm.ts";
import { stateForStep, stepChangeOf } from "../../steps/key-change.ts";
import type { KeyChange, StoredKey } from "../../steps/stored-keys.ts";
import { markerOf } from "../activity-marker.ts";
import {
  activityRowOf,
  failureOf,
  inputRowOf,
  isHeld,
  stoppedActivity,
} from "../stored-activity.ts";
import { ActivityRow } from "./activity-row.ts";
import { Cancellations } from "./cancellations.ts";

/** Milliseconds that `done` or `failed` may take, as for a queued call. */
const END_TIMEOUT_MS = 30_000;
const NO_MESSAGE = new Uint8Array();

/**
 * "ended": the row is gone or has a new version. "waits": it is unchanged. "taken-back": it has a new version with its
 * old value, since no handler has got the attempt.
 */
export type EndResult = "ended" | "waits" | "taken-back";

export interface EndCue {
  readonly prefix: string;
  readonly id: string;
  /** Whether the outcome has just been stored. The first attempt then runs without being stored in advance. */
  readonly isFresh: boolean;
}

interface ActivityEndsOptions extends AlarmAttemptsOptions {
  readonly dueAlarms: DueAlarms;
}

/** An activity whose attempts are over, in its key's turn. */
interface Ending extends EndCue {
  readonly turn: OwnTurn;
  readonly row: ActivityRow;
  readonly stored: StoredKey;
  /** Whether `stored` has come from the cache, and may be stale. */
  readonly isCached: boolean;
}

interface Attempt extends Ending, CountedAttempt {
  /** null if its row is gone. */
  readonly input: string | null;
}

/** "stale": another writer may have changed the key since it was cached, and nothing has counted. */
type PassResult = EndResult | "stale";

/** Runs `done` and `failed`, and deletes the rows of activities. The attempts are counted like those of an alarm. */
export class ActivityEnds {
  readonly #runner: AttemptRunner;
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: ActivityEndsOptions) {
    this.#runner = new AttemptRunner(options, "activity's end");
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /** Makes one attempt to end the activity. Throws `moved`, `overloaded`, and the errors of the store. */
  async end(turn: OwnTurn, cue: EndCue): Promise<EndResult> {
    turn.setWork({ id: cue.id, endedActivity: { name: "" } });
    const waiting = turn.memory.reserve(cue.prefix, 2 * MAX_ACTIVITY_BYTES);
    if (waiting !== undefined) await waiting;
    let result = await this.#pass(turn, cue, true);
    if (result === "stale") result = await this.#pass(turn, cue, false);
    if (result === "stale") throw directWriteError(turn.owned.key);
    return result;
  }

  async #pass(turn: OwnTurn, cue: EndCue, mayUseCache: boolean): Promise<PassResult> {
    const { keys, dueAlarms } = this.options;
    const { owned, memory } = turn;
    turn.enterStage("read");
    const row = await ActivityRow.read(keys, turn, cue.id);
    const { at, attempts } = row?.activity.ending ?? {};
    if (row?.activity.outcome === undefined || at === undefined) return "ended";
    if (isHeld(row.activity, this.#wallMs())) return "waits";
    // The first attempt is due at once, even if another node's clock is ahead.
    if (attempts !== undefined && at > this.#wallMs()) return "waits";

    const cached = mayUseCache ? keys.cached(owned, memory) : null;
    const isCached = cached?.named !== undefined;
    const stored = isCached ? cached : await keys.load(owned, memory, { withNames: true });
    const ending = { ...cue, turn, row, stored, isCached };
    const withoutStep = await this.#endWithoutStep(ending);
    if (withoutStep !== null) return withoutStep;

    try {
      if (!(await dueAlarms.runInTurn(turn, cue.prefix, stored))) return await this.#admit(ending);
    } catch (error) {
      if (HedgerowError.is(error, "unavailable", "no_handler") && !row.isChanged) return "waits";
      throw error;
    }
    // The alarm may have deleted the actor, or changed its state's version.
    const after = {
      ...ending,
      stored: await keys.load(owned, memory, { withNames: true }),
      isCached: false,
    };
    return (await this.#endWithoutStep(after)) ?? (await this.#admit(after));
  }

  /** Returns null if the activity needs its handler, and a process has that. */
  async #endWithoutStep(ending: Ending): Promise<PassResult | null> {
    const { keys, runner, versions, outages } = this.options;
    const { turn, prefix, row, stored } = ending;
    const { activity } = row;
    const { key } = turn.owned;
    if (markerOf(stored.named?.value)?.life !== activity.life)
      return await this.#purgeOrphan(ending);
    if (activity.outcome?.kind === "discarded") {
      const cancellations = new Cancellations(
        keys.accessOf(turn.owned),
        key,
        activity.life,
        this.#wallMs(),
      );
      await cancellations.writeEach(activity.cancels ?? []);
      return await this.#delete(ending);
    }

    const declared = runner.awaitsProcess?.(prefix) ? undefined : runner.activities?.(prefix);
    const handlers = declared?.get(activity.name);
    if (handlers === undefined || versions.refusalOf(prefix, key, stored.state.value) !== null)
      return "waits";
    const hasResult = activity.outcome?.kind === "result";
    if (!(hasResult ? handlers.hasDone : handlers.hasFailed)) {
      if (hasResult || activity.canceled) return await this.#delete(ending);
      await row.write(stoppedActivity(activity));
      this.#warner.warn("stopped", STOPPED, this.#fieldsOf(ending, activity));
      return "ended";
    }
    const before = excusedCounts(outages, key, activity.ending ?? {}, this.#wallMs());
    if (!isExhausted(PLAIN_RETRIES, before)) return null;
    await this.#storeFailure(ending, stoppedCounts(key, before));
    return "ended";
  }

  /** Purges an activity whose actor was deleted, by the rules of the leader's `OrphanSweeper`. */
  async #purgeOrphan({ turn, id, row, stored, isCached }: Ending): Promise<PassResult> {
    if (isCached) return "stale";
    const mayBeCopied = stored.named?.version === "";
    if (mayBeCopied && this.#wallMs() - row.timestamp / 1e3 < STATE_GRACE_MS) return "waits";
    const name = { key: turn.owned.key, id };
    turn.enterStage("commit");
    await this.options.keys.purge(turn.owned, [activityRowOf(name), inputRowOf(name)]);
    return "ended";
  }

  async #delete({ turn, row, stored }: Ending): Promise<PassResult> {
    const ended = row.asEnding() ?? undefined;
    const activities = { started: [], canceled: new Set<string>(), ended, now: this.#wallMs() };
    turn.enterStage("commit");
    return (await this.options.keys.commit(turn.owned, stored, { activities })) ? "ended" : "stale";
  }

  /** Waits until the attempt may run, stores it, and runs it. */
  async #admit(ending: Ending): Promise<PassResult> {
    const { runtime, slots, names, deciding, runner, outages } = this.options;
    const { turn, prefix, id, row, stored } = ending;
    const { name, ending: counts = {} } = row.activity;
    const before = excusedCounts(outages, turn.owned.key, counts, this.#wallMs());
    const number = (before.attempts ?? 0) + 1;
    const isDeciding = before.unended === MAX_UNENDED - 1;
    turn.setWork({ id, endedActivity: { name } });
    turn.enterStage("read");
    const input = await row.readInput();
    const attempt = { ...ending, input, before, policy: PLAIN_RETRIES, number, isDeciding };

    using unused = new DisposableStack();
    const [share, slotName] = [queuedShareOf(prefix), names.ofActivityEnd(prefix, name)];
    const bytes = (input?.length ?? 0) + (stored.state.value?.length ?? 0);
    turn.enterStage("slot");
    const slot = unused.use(
      slots.tryTake(share, number > 1, bytes, slotName) ??
        (await slots.wait(share, turn, number > 1, bytes, slotName)),
    );
    if (slot === null) return "waits";
    // `admit` may wait for the handlers of other keys, so timeout errors must name "handler" as the stage of the turn.
    turn.enterStage("handler");
    using admission = await deciding.admit(turn, isDeciding);
    if (admission === null) return "waits";
    if (turn.owned.heldForMs === 0) throw keyMovedError(turn.owned.key);
    const isAlone = isDeciding && deciding.isolate();

    let begun = begunCounts(runtime, attempt, isDeciding && !isAlone);
    turn.enterStage("commit");
    const isStored = !ending.isFresh || counts.attempts !== undefined;
    if (isStored && !(await row.writeEnding(begun))) return "ended";
    let hasEnded = false;
    if (isAlone)
      deciding.shareAfterWindows(async () => {
        // If the service's process is gone, this attempt may have crashed it while running alone, which must count.
        if (hasEnded || turn.owned.heldForMs === 0 || runner.awaitsProcess?.(prefix)) return;
        begun = { ...begun, unended: MAX_UNENDED - 1 };
        await this.#writeOrWarn(attempt, begun);
      });

    unused.move();
    turn.enterStage("handler");
    const { end, wasRefused } = await this.#callHandler(attempt, slot, slotName);
    hasEnded = true;
    turn.enterStage("commit");
    await row.settled();
    const recorded = this.#record(attempt, begun, end);
    recorded.catch((error: unknown) => outages.onUnstored(turn.owned.key, end, error));
    if (wasRefused !== undefined) {
      const takeBack = async (isRefused: boolean) => {
        await Promise.allSettled([recorded]);
        if (isRefused && end.kind !== "uncounted") await this.#writeOrWarn(attempt, before);
      };
      turn.holdUntil(wasRefused.then(takeBack));
    }
    return await recorded;
  }

  #callHandler(
    attempt: Attempt,
    slot: Disposable,
    slotName: string | undefined,
  ): Promise<EndedAttempt<KeyChange | null>> {
    const { turn, prefix, id, row, stored, number, isDeciding } = attempt;
    const { key } = turn.owned;
    return this.#runner.run(
      { turn, prefix, id, slot, slotName, number, isDeciding, timeoutMs: END_TIMEOUT_MS },
      (now) => ({
        prefix,
        state: stateForStep(key, stored),
        data: NO_MESSAGE,
        isQueued: true,
        endedActivity: endedActivityOf(attempt),
        causedBy: row.activity.setBy,
        alarmAt: stored.alarm.value?.at ?? null,
        namedAlarmTimes: namedAlarmTimesOf(stored),
        timeMs: Math.floor(now),
      }),
      (outcome, now) => {
        const ended = row.asEnding();
        return (
          ended && stepChangeOf(this.options.runner, { prefix, key, stored, ended }, outcome, now)
        );
      },
    );
  }

  async #record(
    attempt: Attempt,
    begun: StoredAlarm,
    end: AttemptEnd<KeyChange | null>,
  ): Promise<PassResult> {
    const { deciding, metrics } = this.options;
    const { row, before } = attempt;
    if (end.kind === "returned") return await this.#commit(attempt, begun, end.change);
    if (end.kind === "unended") deciding.onUnended();
    if (end.kind !== "uncounted") return await this.#fail(attempt, begun, end);
    if (end.error.code === "moved") metrics.activityEnds.discarded++;
    if (row.isChanged) await row.writeEnding(before);
    if (end.error.code === "moved") throw end.error;
    return row.isChanged ? "taken-back" : "waits";
  }

  async #commit(
    attempt: Attempt,
    begun: StoredAlarm,
    change: KeyChange | null,
  ): Promise<PassResult> {
    const { keys, metrics } = this.options;
    const { turn, row, stored, before, isCached } = attempt;
    // The row's version may have changed after the handler's end, when the attempt was stored as no longer alone.
    const ended = row.asEnding();
    if (change?.activities === undefined || ended === null) return "ended";
    try {
      const activities = { ...change.activities, ended };
      if (await keys.commit(turn.owned, stored, { ...change, activities })) {
        metrics.activityEnds.stored++;
        return "ended";
      }
    } catch (error) {
      // The database would refuse this result again. So the attempt counts, or the handler would run without a pause.
      if (
        HedgerowError.is(error, "handler_failed", "invalid_argument", "too_large", "store_failed")
      )
        return await this.#fail(attempt, begun, { kind: "failed", error: error.message });
      metrics.activityEnds[HedgerowError.is(error, "outcome_unknown") ? "unknown" : "discarded"]++;
      throw error;
    }
    // After a fresh read the attempt counts, since the handler may be writing its own key directly.
    const { message: error } = directWriteError(turn.owned.key);
    if (!isCached) return await this.#fail(attempt, begun, { kind: "failed", error });
    metrics.activityEnds.discarded++;
    if (row.isChanged) await row.writeEnding(before);
    return "stale";
  }

  async #fail(attempt: Attempt, begun: StoredAlarm, end: FailedEnd): Promise<EndResult> {
    const { runtime, keys, metrics } = this.options;
    metrics.activityEnds.failed++;
    keys.forget(attempt.turn.owned.key);
    await this.#storeFailure(attempt, failedCounts(runtime, attempt, begun, end));
    return "ended";
  }

  async #storeFailure(ending: Ending, counts: StoredAlarm): Promise<void> {
    if (!(await ending.row.writeEnding(counts))) return;
    const fields = this.#fieldsOf(ending, counts);
    if (healthOf(counts) === "failed") this.#warner.warn("failed", FAILED, fields);
    else this.#warner.warn("attempt", "an activity's `done` or `failed` has failed", fields);
  }

  async #writeOrWarn({ turn, row }: Ending, counts: StoredAlarm): Promise<void> {
    try {
      await row.writeEnding(counts);
    } catch (error) {
      const problem =
        "cannot store that an attempt to end an activity does not count, so it may count";
      this.#warner.warn("unstored", problem, { key: turn.owned.key, ...errorFields(error) });
    }
  }

  #fieldsOf({ turn, id, row }: Ending, { attempts = 0, error = "" }: StoredAlarm) {
    return { key: turn.owned.key, id, name: row.activity.name, attempts, error };
  }

  #wallMs(): number {
    return this.options.runtime.clock.wallMicros() / 1e3;
  }
}

const SEE_ACTOR = "see `hedgerow actor show`";
const STOPPED = `an activity has failed, and its actor declares no \`failed\`: ${SEE_ACTOR}`;
const FAILED = `an activity's \`done\` or \`failed\` keeps failing: ${SEE_ACTOR}`;

/** Throws `handler_failed` if the input is gone. */
function endedActivityOf({ id, row: { activity }, input }: Attempt): EndedActivity {
  if (input === null) {
    const problem = "the row of the activity's input was deleted";
    throw new HedgerowError("handler_failed", `${problem}: import it, or discard the activity`);
  }
  const { name, outcome } = activity;
  const failure = failureOf(activity);
  if (failure !== undefined) return { id, name, input, failure };
  return { id, name, input, result: outcome?.kind === "result" ? outcome.result : "null" };
}
