// An attempt is interrupted if it ends without a result, as in a crash.
import type { StepRunner } from "../../../api/step-runner.ts";
import { HedgerowError, messageOf } from "../../../errors.ts";
import type { OwnTurn, StepMessage } from "../../../owners/key-messages.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import { type RestoreHold, restoreHoldError } from "../../../store/restore-hold.ts";
import type { AlarmAttempts } from "./alarm-attempts.ts";
import { pendingAlarmsOf } from "../key-alarms.ts";
import { FIRST_PAUSE_MS, type StoredAlarm } from "../stored-alarm.ts";
import type { StoredKey } from "../../steps/stored-keys.ts";

/**
 * If an alarm's first attempt was interrupted, messages are held back for its retry only if that is due within this
 * many milliseconds. The usual pause before that retry is shorter, so a later time means that a clock has jumped, and
 * messages must not wait for it.
 */
const MAX_RETRY_WAIT_MS = 2 * FIRST_PAUSE_MS;
const NOT_CALLED = "other handlers take all slots or threads";

export interface DueAlarmsOptions {
  readonly clock: Clock;
  readonly runner: StepRunner;
  readonly attempts: Pick<AlarmAttempts, "ring">;
  readonly restoreHold: RestoreHold;
}

/**
 * Runs one attempt of each due alarm before a message that arrived later, without waiting for the leader to report
 * the alarm as due.
 */
export class DueAlarms {
  constructor(private readonly options: DueAlarmsOptions) {}

  /**
   * Lets the alarms that were due when the message arrived run first, and returns whether there are any. Throws
   * `unavailable` while an alarm awaits the retry of a first attempt that had no result. That attempt may never have
   * reached the handler, so the message must not overtake the alarm. Throws `no_handler` if a due alarm is held.
   */
  runBefore(message: StepMessage, prefix: string, stored: StoredKey): boolean {
    const { giveWay, call, context } = message;
    if (giveWay === null) return false;
    const due = this.#dueNames(context.key, stored, call.arrivedAt);
    if (due.length > 0) giveWay((turn) => this.#attemptEach(prefix, turn, due));
    return due.length > 0;
  }

  /** Whether a message that arrives now would have to wait for one of the key's alarms. */
  precedesNewMessage(stored: StoredKey): boolean {
    const now = this.options.clock.wallMicros() / 1e3;
    return pendingAlarmsOf(stored).some(
      ({ at, alarm }) => at - now <= (isInterrupted(alarm) ? MAX_RETRY_WAIT_MS : 0),
    );
  }

  /**
   * Runs the due alarms before a queued call, within that call's turn, and returns whether there were any. Throws
   * `unavailable` if an alarm could not run, so the call must wait.
   */
  async runInTurn(turn: OwnTurn, prefix: string, stored: StoredKey): Promise<boolean> {
    const due = this.#dueNames(turn.owned.key, stored, this.options.clock.now());
    for (const name of due) {
      const refusal = await this.#attempt(prefix, turn, name);
      if (refusal !== null) throw refusal;
    }
    return due.length > 0;
  }

  #dueNames(key: string, stored: StoredKey, arrivedAt: number): string[] {
    const { clock, restoreHold } = this.options;
    const due: string[] = [];
    for (const { name, at, alarm } of pendingAlarmsOf(stored)) {
      const dueInMs = at - clock.wallMicros() / 1e3;
      if (dueInMs > (isInterrupted(alarm) ? MAX_RETRY_WAIT_MS : arrivedAt - clock.now())) continue;
      if (restoreHold.isHeld)
        throw restoreHoldError(
          `sendToOwner: not started, the due alarm of ${JSON.stringify(key)} must run first, but waits`,
        );
      if (dueInMs > 0) throw alarmFirstError(key, "its first attempt was interrupted");
      due.push(name);
    }
    return due;
  }

  /**
   * Runs one attempt of each alarm in `names`. Alarms that become due meanwhile are not added, or two alarms that set
   * each other would block the message for ever.
   */
  async #attemptEach(
    prefix: string,
    turn: OwnTurn,
    names: readonly string[],
  ): Promise<HedgerowError | null> {
    let refusal: HedgerowError | null = null;
    for (const name of names) refusal ??= await this.#attempt(prefix, turn, name);
    turn.release();
    return refusal;
  }

  /**
   * Returns null if the message may follow: the attempt has counted, or the user's program has no handler for the
   * alarm.
   */
  async #attempt(prefix: string, turn: OwnTurn, name: string): Promise<HedgerowError | null> {
    const { attempts, runner } = this.options;
    const { key } = turn.owned;
    let isTakenBack = false;
    let cause: string | null = null;
    try {
      const cue = { prefix, name, knownTimestamp: 0, force: false };
      const result = await attempts.ring(turn, cue, () => (isTakenBack = true));
      if (result.kind === "busy") cause = result.error ?? NOT_CALLED;
      else if (result.kind === "deferred") cause = "it must run alone after two crashes";
      else if (result.kind === "no_handler" && (isTakenBack || runner.awaitsProcess?.(prefix)))
        cause = result.error;
    } catch (error) {
      // The message has reached no handler, so its sender may retry it even if the alarm's outcome is unknown.
      cause = messageOf(error);
    }
    // The alarm's handler may still run after its timeout, and the message must wait for its end.
    turn.enterStage("handler");
    await turn.ended();
    if (isTakenBack) cause ??= NOT_CALLED;
    return cause === null ? null : alarmFirstError(key, cause);
  }
}

function isInterrupted({ attempts, unended }: StoredAlarm): boolean {
  return attempts === 1 && unended === 1;
}

/**
 * The error for a message that must wait for a due alarm. After `unavailable`, the sender's node retries until its
 * timeout.
 */
function alarmFirstError(key: string, cause: string): HedgerowError {
  const problem = `not started, the due alarm of ${JSON.stringify(key)} must run first (${cause})`;
  return new HedgerowError("unavailable", `sendToOwner: ${problem}: try again`);
}
