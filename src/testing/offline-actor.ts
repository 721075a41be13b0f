import type { ActorCalls, CallableActor, QueuedCall } from "../api/actor-handles.ts";
import { checkOwnerCall } from "../api/checks/arguments.ts";
import type { SendToOwnerOptions } from "../api/messages.ts";
import type { ClusterMember } from "../client/node.ts";
import { usageError } from "../errors.ts";
import { stderrLogger } from "../observe/format.ts";
import { actorCalls, actorKey, sendCall, warningsOf } from "../portable/actors/actor-handle.ts";
import { type CallId, callIdOf } from "../portable/actors/call-id.ts";
import { checkedActor } from "../portable/actors/checked-actor.ts";
import { checkOptionNames } from "../portable/actors/option-names.ts";
import { faithfulJson } from "../portable/values/faithful-json.ts";
import { checkedStateJson, withVersion } from "../portable/values/state-json.ts";
import type { OfflineActivity } from "./memory-activities.ts";
import { MemoryKey, throwFailure } from "./memory-key.ts";
import { OfflineClock } from "./offline-clock.ts";
import type { PassingTime } from "./offline-key.ts";

export interface OfflineActorOptions<State> {
  /** `step.key` is the actor's prefix and this id. Default "offline". */
  readonly id?: string | undefined;
  /** The state at the start, in the current version. Fields that it lacks get their initial values. */
  readonly state?: Partial<State> | undefined;
  /**
   * In place of `state`, the key's stored value, as JSON or as an object. It has version 1 unless its field
   * `__hedgerow_version` names another, so it tests `migrate`.
   */
  readonly stored?: string | object | undefined;
  /** The time at the start. Default: now. */
  readonly time?: Date | undefined;
  /** The value of `step.node` and `activity.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
  readonly node?: Partial<ClusterMember> | undefined;
}

/** An actor whose state, alarm and time are in memory. Its steps run one at a time, and their signals never abort. */
export interface OfflineActor<State, Methods> extends PassingTime {
  /** The actor's methods, with a caller's results and errors. As on a node, a call first fires the due alarms. */
  readonly call: ActorCalls<Methods>;
  /** A copy of the state; the initial state if none is stored. */
  readonly state: State;
  /** The stored JSON; null if there is none. */
  readonly stored: string | null;
  /** Time of the pending alarm; null if there is none. */
  readonly alarmTime: Date | null;
  /** The value of `step.time`. It stands still, except when you set it, and in `advance`, `ringAlarm` and `passTime`. */
  time: Date;
  /**
   * Moves the time forward, as in an outage. An alarm that becomes due fires at the next call, or by `ringAlarm`.
   *
   * @example
   * auction.advance(60_000);
   */
  advance(ms: number): void;
  /**
   * Fires the first alarm, or that of `name`, and moves the time forward to it. Throws `not_found` without an alarm. After
   * `handler_failed` the alarm stays, unless that was its last attempt.
   *
   * @example
   * await auction.ringAlarm();
   */
  ringAlarm(name?: string): Promise<void>;
  /**
   * Time of a pending named alarm; null if there is none.
   *
   * @example
   * console.log(auction.alarmTimeOf("remind"));
   */
  alarmTimeOf(name: string): Date | null;
  /**
   * Returns the actor's methods with the id of one call, as a handle's `with` does. The id expires by the actor's `time`.
   * A timeout and a signal have no effect.
   *
   * @example
   * await auction.with({ id: "event-1" }).bid("ann", 10);
   */
  with(options: SendToOwnerOptions): ActorCalls<Methods>;
  /**
   * The unfinished activities, oldest first. None begins unless the test runs it, and none times out. If a step cancels one that does not run,
   * its `failed` follows at once.
   */
  readonly activities: readonly OfflineActivity[];
  /**
   * Lets time pass, and fires each alarm at its own time, with its retries. A failed attempt is only logged. With
   * `runActivities` each activity runs too, with its retries, and takes no time.
   *
   * @example
   * await auction.passTime(3_600_000, { runActivities: true });
   */
  passTime(ms: number, options?: { readonly runActivities?: boolean | undefined }): Promise<void>;
  /**
   * Makes one attempt with the activity's `run`, and then runs `done` or `failed` if that is due. If one of those has thrown
   * before, only that step is retried. `which` is an id or a name, and the default is the oldest activity. Calls go on meanwhile,
   * so one can cancel the attempt. Throws `not_found`, and `handler_failed` if the attempt or the step has failed.
   *
   * @example
   * await auction.runActivity("charge");
   */
  runActivity(which?: string): Promise<void>;
  /**
   * Like `runActivity`, as if `run` had returned this result.
   *
   * @example
   * await auction.finishActivity("charge", { receipt: "r-1" });
   */
  finishActivity(which: string, result?: unknown): Promise<void>;
  /**
   * Like `runActivity`, as if `run` had thrown this error, which the call does not throw. `failed` follows after a `Rejected`, and
   * after the last attempt.
   *
   * @example
   * await auction.failActivity("charge", new Rejected("declined"));
   */
  failActivity(which: string, error: unknown): Promise<void>;
}

/** Lets `runQueuedCall` reach an offline actor. */
const receivers = new WeakMap<
  object,
  { key: string; send(message: string): Promise<Uint8Array> }
>();

/**
 * Returns an actor for unit tests, which needs no node. Its calls, results and state pass through JSON, as on a node.
 * Throws `invalid_argument` for an invalid declaration or state.
 *
 * @example
 * const auction = offlineActor(Auction);
 * await auction.call.open(60);
 * await auction.ringAlarm();
 * console.log(auction.state.status);
 */
export function offlineActor<State extends object, Methods>(
  declaration: CallableActor<State, Methods>,
  options: OfflineActorOptions<NoInfer<State>> = {},
): OfflineActor<State, Methods> {
  const keyState = checkedActor("offlineActor", declaration);
  checkOptionNames("offlineActor", options, ["id", "state", "stored", "time", "node"]);
  const clock = new OfflineClock();
  const { id = "offline", time = new Date(clock.nowMs()), node } = options;
  clock.set("offlineActor: time", time);
  const key = actorKey("offlineActor", keyState, id);
  const stored = storedOf(options, keyState.json.version);
  const memory = new MemoryKey({ prefix: keyState.prefix, key, keyState, stored, clock, node });
  const site = { key, warnings: warningsOf(stderrLogger, keyState) };
  const send = (message: string, callId?: CallId) =>
    memory.send(new TextEncoder().encode(message), "due alarm first", callId);
  const callsWith = (idOf: () => CallId | undefined) =>
    actorCalls<Methods>(keyState, site, (message) => send(message, idOf()));
  const offline: OfflineActor<State, Methods> = {
    call: callsWith(() => undefined),
    with(callOptions) {
      checkOwnerCall("with", {}, callOptions);
      return callsWith(() => callIdOf(callOptions)); // as with a handle, the call fails for an invalid id
    },
    get state() {
      return memory.decode() as State;
    },
    get stored() {
      return memory.stored;
    },
    get alarmTime() {
      const alarm = memory.alarmOf();
      return alarm && new Date(alarm.at);
    },
    get time() {
      return new Date(clock.nowMs());
    },
    set time(given) {
      clock.set("time", given);
    },
    advance: (ms) => clock.advance(ms),
    passTime: (ms, passing) => memory.passTime(ms, passing?.runActivities),
    ringAlarm: (name) => memory.ringAlarm(name),
    alarmTimeOf: (name) => memory.alarmTimeOf(name),
    get activities() {
      return memory.activities.list();
    },
    runActivity: (which) => memory.attemptActivity(which).then(throwFailure),
    finishActivity: (which, result) =>
      memory.attemptActivity(which, () => result).then(throwFailure),
    failActivity: async (which, error) =>
      void (await memory.attemptActivity(which, () => Promise.reject(error))),
  };
  receivers.set(offline, { key, send });
  return offline;
}

/**
 * Runs a result of `queuedCall` on an offline actor, so a test needs no database. It makes one attempt, and throws the
 * errors of a direct call, which a node would show to an operator. Throws `invalid_argument` for another actor's call.
 *
 * @example
 * await runQueuedCall(offlineActor(Auction, { id: "7" }), queuedCall(Auction, "7").open(60));
 */
export async function runQueuedCall<State, Methods>(
  actor: OfflineActor<State, Methods>,
  call: Readonly<QueuedCall>,
): Promise<void> {
  const receiver = receivers.get(actor);
  if (receiver === undefined)
    throw usageError("runQueuedCall: the actor is not offline: give the result of offlineActor");
  if (!Array.isArray(call) || typeof call[1] !== "string")
    throw usageError(
      "runQueuedCall: the call has no message: give queuedCall(Actor, id).method(…)",
    );
  const [key, message] = call;
  if (key !== receiver.key) {
    const problem = `the call is for ${JSON.stringify(key)}, not for ${JSON.stringify(receiver.key)}`;
    throw usageError(`runQueuedCall: ${problem}: give offlineActor the same actor and id`);
  }
  await sendCall(key, message, receiver.send);
}

function storedOf({ state, stored }: OfflineActorOptions<object>, version: number): string | null {
  if (state !== undefined && stored !== undefined)
    throw new TypeError("offlineActor: state and stored exclude each other: remove one");
  if (state !== undefined)
    return withVersion(checkedStateJson("offlineActor: state", state, version), version);
  if (stored === undefined || typeof stored === "string") return stored ?? null;
  return faithfulJson(stored, (problem) => new TypeError(`offlineActor: stored ${problem}`));
}
