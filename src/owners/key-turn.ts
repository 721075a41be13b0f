import type { LostWorkerCheck } from "../api/step-runner.ts";
import type { HedgerowError } from "../errors.ts";
import type { HandlerGuard } from "../messaging/handler-runner.ts";
import type { JoinableCall } from "./waiting-calls.ts";

/** The work of a turn. Only the steps of a key with a state wait for memory or the database, and only alarms and queued calls for a slot. */
export type TurnStage = "handler" | "read" | "commit" | "slot" | "memory";

/** What a turn does for an actor, as operators see it. */
export interface TurnWork {
  /** The message; null for an alarm, and undefined while it is unread. */
  readonly data?: Uint8Array | string | null;
  readonly alarmName?: string;
  readonly isQueued?: boolean;
  /** Present for an activity's `done` or `failed`. */
  readonly endedActivity?: { readonly name: string };
  /** The id of a queued call, or of that activity. */
  readonly id?: string;
}

/** A message's exclusive right to its key's handler. While the handler is stuck, the key's other messages fail. */
export interface KeyTurn extends HandlerGuard {
  readonly enterStage: (stage: TurnStage) => void;
  /** Lists a turn without a message in `busyKeys`. */
  readonly setWork: (work: TurnWork) => void;
  /** See `StepRequest.setLostWorkerCheck`. Each call replaces the previous check. */
  readonly setLostWorkerCheck: (check: LostWorkerCheck) => void;
  /** The calls of an actor at the front of the queue, up to the first other waiter. */
  readonly waitingCalls: () => Iterable<JoinableCall>;
  /** Whether a call with this id waits for the turn. */
  readonly hasWaitingId: (id: string) => boolean;
  /** Number of messages that wait for this turn's end. */
  readonly waitingMessages: () => number;
  /** The most handlers that led to one of these messages. */
  readonly waitingDepth: () => number;
  /** The most alarm handlers that led to one of these messages. */
  readonly waitingAlarmDepth: () => number;
  /** Returns the message's timeout with its cause. `timeoutMs` was left when the turn began. `goesOn`: see `AwaitedId`. */
  explainTimeout(timeout: HedgerowError, timeoutMs: number, goesOn?: boolean): HedgerowError;
}
