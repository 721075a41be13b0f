import type { CallOptions } from "../runtime/runtime.ts";

/** One actor as an operator sees it. */
export interface ActorInfo {
  readonly key: string;
  /** The stored JSON; null if the key has no state. */
  readonly state: string | null;
  /** Address of the node that owns the key; null if it has no owner. */
  readonly owner: string | null;
  /** The alarm without a name first. */
  readonly alarms: readonly AlarmInfo[];
  /** The unfinished activities, oldest first. */
  readonly activities: readonly ActivityInfo[];
  /** Up to 100 calls: those that wait in their order, and then the rejected ones. */
  readonly queuedCalls: readonly QueuedCallInfo[];
  readonly hasMoreQueuedCalls: boolean;
  /** Oldest first. There are several only if a handler has outlasted its step. */
  readonly running: readonly StepInfo[];
  /** Addresses of the nodes that have not said which steps they run. `running` may lack those. */
  readonly unreportedNodes: readonly string[];
}

export interface AlarmInfo {
  /** Empty for the alarm without a name. */
  readonly name: string;
  /** `retrying` after two failures. `failed` after ten, or once the alarm has stopped. `late` if it has been due for 10 s. */
  readonly phase: "pending" | "running" | "late" | "retrying" | "failed";
  /** Time of the next attempt; null if the alarm has stopped. */
  readonly time: Date | null;
  /** Number of attempts that have begun. */
  readonly attempts: number;
  /** The error of the last failed attempt, or null. */
  readonly error: string | null;
}

export interface ActivityInfo {
  readonly id: string;
  readonly name: string;
  /**
   * `waiting` for its first attempt, `running`, `retrying`, `ending` until its `done` or `failed` is stored, or `failed`. Later
   * releases may add phases.
   */
  readonly phase: string;
  /** Time of the step that has started it. */
  readonly startedAt: Date;
  /** While it runs, the start of the attempt. Otherwise the time of the next attempt or step; null if there is none. */
  readonly time: Date | null;
  /** Number of attempts that have begun. */
  readonly attempts: number;
  /** The error of the last failed attempt, or of its `done` or `failed`; null if there is none. */
  readonly error: string | null;
  /** Whether its cancellation was requested. */
  readonly isCanceled: boolean;
  /** Name of the process that runs the attempt; null if none runs, and for a scope that may not write the key. */
  readonly worker: string | null;
}

export interface QueuedCallInfo {
  readonly id: string;
  /** The JSON with the method and its arguments. */
  readonly message: string;
  /** `waiting`, `running`, `late` after 10 s, `retrying` after a failure, `failed` after ten, `stopped` after crashes, or `rejected`. */
  readonly phase: string;
  readonly queuedAt: Date;
  /** Number of failed attempts. */
  readonly attempts: number;
  /** The last error or the rejection, or null. */
  readonly error: string | null;
}

/** A step that has begun, and has not ended. */
export interface StepInfo {
  /** `call`, `alarm`, `queued_call` or `activity_end`. Later releases may add kinds. */
  readonly kind: string;
  /** The method, or the alarm's name. Empty if it has none, or if that is not known yet. */
  readonly name: string;
  /** `handler` while it runs. Otherwise it waits for a `worker`, a `slot`, `memory` or the `database`. */
  readonly stage: string;
  /** Name of the process; null while none has the step, and for a scope that may not write the key. */
  readonly worker: string | null;
  readonly ageMs: number;
  /** Number of direct calls that wait for the step's end. */
  readonly waitingCalls: number;
  /** Whether the handler goes on although its signal has aborted. */
  readonly isAbandoned: boolean;
}

/** The calls for an admin page, which each client and the library's node have. They take an actor's whole key. */
export interface ActorInspector {
  /**
   * Returns an actor's state, alarms, activities, queued calls and running steps. It calls no handler, and waits for none. A token
   * with a scope needs `ro` for the key. Throws `invalid_argument` for a key that is no actor.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * const { alarms, queuedCalls, running } = await client.inspectActor("games/7");
   */
  inspectActor(key: string, options?: CallOptions): Promise<ActorInfo>;

  /**
   * Ends the pause of an alarm that awaits a retry, and gives a failed alarm new attempts. Resolves to false if the alarm
   * has not failed, and so keeps its time. `name` is empty for the alarm without a name. The call waits for the actor's
   * running handler, so that handler must not await it. A scope needs `rw` for the key. Throws `not_found` without such an
   * alarm.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * for (const { name, error } of (await client.inspectActor("games/7")).alarms) {
   *   if (error !== null) await client.retryAlarm("games/7", name);
   * }
   */
  retryAlarm(key: string, name?: string, options?: CallOptions): Promise<boolean>;

  /**
   * Ends the pause of an activity that awaits a retry, and gives a failed activity new attempts. If its result is stored, only
   * `done` is retried. Resolves to false if that changes nothing, as while it runs. A scope needs `rw` for the key. Throws
   * `not_found` without such an activity.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * for (const { id, phase } of (await client.inspectActor("games/7")).activities) {
   *   if (phase === "failed") await client.retryActivity("games/7", id);
   * }
   */
  retryActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;

  /**
   * Cancels an activity as `step.cancel` does, so its `done` or `failed` follows. Resolves to false if it was canceled before, or
   * has a result. A scope needs `rw` for the key. Throws `not_found` without such an activity.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * for (const { id } of (await client.inspectActor("games/7")).activities) {
   *   await client.cancelActivity("games/7", id);
   * }
   */
  cancelActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;

  /**
   * Gives a queued call that has an error new attempts at once. A rejected call is queued again, with a new id. Resolves to
   * false if the key has no such call with an error. A scope needs `rw` for the key.
   *
   * @example
   * await using client = connect("http://127.0.0.1:9090");
   * for (const { id, phase } of (await client.inspectActor("games/7")).queuedCalls) {
   *   if (phase === "stopped") await client.retryQueuedCall("games/7", id);
   * }
   */
  retryQueuedCall(key: string, id: string, options?: CallOptions): Promise<boolean>;
}
