// Take the client's public names only from its entry, which stays outside this file's bundle. Its step code is not public.
import type { EndedActivity, StepOutcome } from "../api/step-runner.ts";
import { HedgerowError } from "../client/node.ts";
import { errorFields, isRejected, messageOf } from "../errors.ts";
import { checkBytes, MAX_MESSAGE_BYTES } from "../limits.ts";
import { stderrLogger } from "../observe/format.ts";
import type { CallId } from "../portable/actors/call-id.ts";
import type { CheckedKeyState } from "../portable/actors/checked-key-state.ts";
import { parseJsonObject } from "../portable/values/faithful-json.ts";
import { KeyStateRunner } from "../portable/actors/run-step.ts";
import { versionOfFields } from "../portable/actors/state-version.ts";
import { webRandom } from "../runtime/web.ts";
import { AttemptBudget } from "./attempt-budget.ts";
import { type AttemptBody, MemoryActivities } from "./memory-activities.ts";
import { type MemoryAlarm, MemoryAlarms, PLAIN } from "./memory-alarms.ts";
import { MAX_RECORDED_REPLY_BYTES, MemoryCalls } from "./memory-calls.ts";
import type { OfflineClock } from "./offline-clock.ts";

export interface MemoryKeyOptions {
  readonly prefix: string;
  readonly key: string;
  readonly keyState: CheckedKeyState;
  readonly stored: string | null;
  readonly clock: OfflineClock;
  /** The value of `step.node`; undefined: each use fails the step. */
  readonly node: unknown;
}

const RANDOM = webRandom();

interface DueWork {
  readonly kind: "alarm" | "activity";
  readonly name: string;
  readonly at: number;
  run(): Promise<void>;
}

type Order = "due alarm first" | "ignore alarm";

/** Does the owner's part of each step, for `offlineKey` and `offlineActor`. */
export class MemoryKey {
  stored: string | null;
  readonly activities: MemoryActivities;
  readonly #alarms: MemoryAlarms;
  readonly #calls: MemoryCalls;
  readonly #runner: KeyStateRunner;
  /** The ids that steps have canceled, and whose `failed` has had no attempt. */
  readonly #canceled = new Set<string>();
  #lastStep: Promise<unknown> = Promise.resolve();

  constructor(private readonly options: MemoryKeyOptions) {
    const { prefix, key, keyState, stored, clock, node = missingNode() } = options;
    this.stored = stored;
    this.#alarms = new MemoryAlarms(clock, keyState.namedAlarms);
    this.#calls = new MemoryCalls(key, clock);
    this.#runner = new KeyStateRunner(new Map([[prefix, keyState]]), {
      node: () => node,
      clock: { wallMicros: () => clock.nowMs() * 1e3, now: () => clock.nowMs() },
      random: RANDOM,
      logger: stderrLogger,
    });
    this.activities = new MemoryActivities(key, this.#runner.offeredActivities(), node, clock);
  }

  alarmOf(name = PLAIN): MemoryAlarm | null {
    return this.#alarms.get(name);
  }

  /** Throws `TypeError` for an undeclared name, which a test would otherwise take for a missing alarm. */
  alarmTimeOf(name: string): Date | null {
    if (this.options.keyState.namedAlarms?.has(name) !== true)
      throw new TypeError(`alarmTimeOf: no alarm has the name ${JSON.stringify(name)}: correct it`);
    const alarm = this.alarmOf(name);
    return alarm && new Date(alarm.at);
  }

  /** A copy of the stored state, or of the initial state. */
  decode(): object {
    return this.options.keyState.json.decode(this.options.key, this.stored);
  }

  /**
   * With "due alarm first", one attempt of each due alarm precedes the message, which never gets their errors. The retry of
   * a call with an id fires no alarm.
   */
  async send(data: Uint8Array, order: Order, callId?: CallId): Promise<Uint8Array> {
    checkBytes("message", data, MAX_MESSAGE_BYTES);
    const run = async () => {
      if (order === "due alarm first") await this.#ringDueAlarms();
      return await this.#step(data, null, callId && MAX_RECORDED_REPLY_BYTES);
    };
    return await this.#inTurn(callId ? () => this.#calls.runOnce(callId, data, run) : run);
  }

  /** Fires the alarm with this name, or else the first. */
  ringAlarm(name?: string): Promise<void> {
    return this.#inTurn(async () => {
      const alarm = name === undefined ? this.#alarms.inOrder()[0] : this.alarmOf(name);
      if (alarm) return await this.#ring(alarm);
      const named = name === undefined ? "" : ` ${JSON.stringify(name)}`;
      const problem = `the key ${JSON.stringify(this.options.key)} has no alarm${named}`;
      throw new HedgerowError("not_found", `${problem}: send a message that sets one`);
    });
  }

  /** Fires each alarm at its own time, with its retries, and so runs the activities if asked. Logs each different failure once. */
  passTime(ms: number, runsActivities = false): Promise<void> {
    const { key, clock } = this.options;
    const pass = async () => {
      const endMs = clock.timeAfter("passTime", ms);
      clock.advance(0); // the time stands still from now on
      const budget = new AttemptBudget();
      const logged = new Set<string>();
      for (
        let due = this.#nextDue(endMs, runsActivities);
        due;
        due = this.#nextDue(endMs, runsActivities)
      ) {
        const { kind, name, at } = due;
        const named = name === PLAIN ? "" : ` ${JSON.stringify(name)}`;
        budget.spend(`the ${kind}${named} of ${JSON.stringify(key)}`, Math.max(at, clock.nowMs()));
        await due.run().catch((error: unknown) => {
          const failure = `${kind} ${name} ${messageOf(error)}`;
          if (!logged.has(failure)) this.#logFailure(name, error, kind);
          logged.add(failure);
        });
      }
      clock.reach(endMs);
    };
    // An activity may call its own actor, so it must hold no turn.
    return runsActivities ? this.#lastStep.then(pass) : this.#inTurn(pass);
  }

  /**
   * Makes one attempt of an activity beside the steps, with `body` in place of its `run`. Then runs its `done` or `failed` if
   * that is due. Returns the error of an attempt that has failed.
   */
  async attemptActivity(
    which: string | undefined,
    body?: AttemptBody,
  ): Promise<{ readonly error: unknown } | null> {
    // The attempt begins in its turn, and runs outside of it.
    const { id, attempt } = await this.#inTurn(async () => {
      const id = this.activities.find(which);
      return {
        id,
        attempt: this.activities.hasOutcome(id) ? null : this.activities.attempt(id, body),
      };
    });
    const failure = await attempt;
    await this.#inTurn(() => this.#endActivity(id).then(() => this.#endCanceled()));
    return failure;
  }

  async #endActivity(id: string): Promise<void> {
    const ended = this.activities.endOf(id);
    if (ended === null) return;
    try {
      this.#commit(await this.#callHandler(new Uint8Array(), null, ended), id);
    } catch (error) {
      this.activities.countFailedEnd(id, error);
      throw error;
    }
  }

  /** Runs `failed` for the canceled activities. The step that has canceled them never gets its errors. */
  async #endCanceled(): Promise<void> {
    for (const id of [...this.#canceled]) {
      this.#canceled.delete(id);
      await this.#endActivity(id).catch((error: unknown) => {
        const fields = { key: this.options.key, id, ...errorFields(error) };
        stderrLogger.warn("the step of a canceled activity has failed", fields);
      });
    }
  }

  #nextDue(endMs: number, runsActivities: boolean): DueWork | undefined {
    this.#alarms.applyPauses();
    const alarm = this.#alarms.inOrder().find(({ at }) => at <= endMs);
    const activity = runsActivities ? this.activities.firstDue() : undefined;
    if (activity !== undefined && activity.at <= (alarm?.at ?? endMs)) {
      this.options.clock.reach(activity.at);
      return {
        ...activity,
        kind: "activity",
        run: () => this.attemptActivity(activity.id).then(throwFailure),
      };
    }
    if (alarm === undefined) return undefined;
    const ring = () => this.#ring(alarm);
    return { ...alarm, kind: "alarm", run: runsActivities ? () => this.#inTurn(ring) : ring };
  }

  async #ringDueAlarms(): Promise<void> {
    const { clock } = this.options;
    const dueBy = clock.nowMs();
    for (const { name } of this.#alarms.inOrder().filter(({ at }) => at <= dueBy)) {
      const alarm = this.alarmOf(name); // an earlier alarm may have changed it
      if (alarm === null || alarm.at > clock.nowMs()) continue;
      await this.#ring(alarm).catch((error: unknown) => this.#logFailure(name, error));
    }
  }

  #logFailure(name: string, error: unknown, kind: DueWork["kind"] = "alarm"): void {
    const fields = { key: this.options.key, ...(name !== PLAIN && { name }) };
    stderrLogger.warn(`a due ${kind} has failed`, { ...fields, ...errorFields(error) });
  }

  async #ring(alarm: MemoryAlarm): Promise<void> {
    this.options.clock.reach(alarm.at);
    try {
      await this.#step(null, alarm);
    } catch (error) {
      this.#alarms.countFailure(alarm);
      throw error;
    }
  }

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => {}); // the step's caller gets its error
    return result;
  }

  async #step(
    data: Uint8Array | null,
    firing: MemoryAlarm | null,
    maxRecordedBytes = Infinity,
  ): Promise<Uint8Array> {
    const outcome = await this.#callHandler(data, firing);
    if (outcome.reply.length > maxRecordedBytes) {
      const problem = `the reply of a call with an id has over ${maxRecordedBytes} bytes`;
      throw new HedgerowError("too_large", `${problem}: return less`);
    }
    this.#commit(outcome, undefined, firing);
    if (this.#canceled.size > 0) await this.#endCanceled();
    return outcome.reply;
  }

  /** Throws the error that a sender would get. */
  async #callHandler(
    data: Uint8Array | null,
    firing: MemoryAlarm | null,
    endedActivity?: EndedActivity,
  ): Promise<StepOutcome> {
    const { prefix, key, clock } = this.options;
    const named = this.#alarms
      .inOrder()
      .filter((alarm) => alarm.name !== PLAIN && alarm !== firing);
    const request = {
      prefix,
      state: this.stored,
      data,
      endedActivity,
      alarmName: firing?.name || undefined,
      alarmAt: this.alarmOf()?.shownAt ?? null,
      namedAlarmTimes: new Map(named.map(({ name, shownAt }) => [name, shownAt])),
      timeMs: clock.nowMs(),
    };
    const attempt = (firing?.attempts ?? 0) + 1;
    const { signal } = new AbortController();
    try {
      const outcome = await this.#runner.run(request, { key, attempt, signal });
      checkBytes("reply", outcome.reply, MAX_MESSAGE_BYTES);
      return outcome;
    } catch (cause) {
      if (isRejected(cause)) {
        const { message, code, text } = cause;
        throw new HedgerowError("rejected", message, { rejection: { code, text } });
      }
      // A node refuses a newer state before the step begins.
      if (HedgerowError.is(cause, "no_handler") && this.#hasNewerState()) throw cause;
      throw new HedgerowError("handler_failed", messageOf(cause), { cause });
    }
  }

  #hasNewerState(): boolean {
    const stored = this.stored === null ? null : parseJsonObject(this.stored);
    return versionOfFields(stored) > this.options.keyState.json.version;
  }

  #commit(outcome: StepOutcome, endedId?: string, firing?: MemoryAlarm | null): void {
    this.activities.commit(outcome, endedId);
    for (const id of outcome.canceledActivities ?? []) this.#canceled.add(id);
    if (firing) this.#alarms.remove(firing.name);
    this.stored = outcome.delete ? null : (outcome.state ?? this.stored);
    if (outcome.delete) this.#alarms.clear();
    const now = this.options.clock.nowMs(); // read once, or equal delays could give different times
    this.#alarms.change(PLAIN, outcome, now);
    for (const change of outcome.namedAlarms ?? []) this.#alarms.change(change.name, change, now);
  }
}

function missingNode(): object {
  const get = (_: object, name: string | symbol): undefined => {
    if (typeof name === "symbol") return undefined; // printing asks for these
    throw new TypeError(
      `step.node.${name}: an offline key has no node: give the option node, or use startNode`,
    );
  };
  return new Proxy({}, { get });
}

/** Throws the result of `attemptActivity` as a caller's error. */
export function throwFailure(failure: { readonly error: unknown } | null): void {
  if (failure === null) return;
  throw new HedgerowError("handler_failed", messageOf(failure.error), { cause: failure.error });
}
