// The errors of messages that wait for their key's turn, or whose time ends in it.
import { type ErrorCode, HedgerowError } from "../errors.ts";
import { REPLY_MARGIN } from "../messaging/handler-runner.ts";
import {
  describeStepHandler,
  type StepCause,
  stepKindOf,
  stepNameOf,
} from "../portable/actors/step-names.ts";
import { CALLER_MARGIN_MS } from "../runtime/operation.ts";
import { printedCommand } from "../runtime/printed-command.ts";
import type { Caller } from "./callers.ts";
import { storeUnavailableError } from "./store-errors.ts";

/** The work that has a key's turn. */
export interface BusyHandler {
  readonly key: string;
  /** The id of its message. */
  readonly id: string;
  /** null unless the key is an actor. */
  readonly step: StepCause | null;
  readonly busyMs: number;
}

/** A message that has spent its time behind others, of which none was slow by itself. */
export interface LongQueue {
  readonly key: string;
  /** Number of the key's messages that were running or waiting when this one arrived. */
  readonly ahead: number;
  readonly waitedMs: number;
}

/** The error of a message behind a handler that goes on long after its signal has aborted. */
export function stuckHandlerError(handler: BusyHandler): HedgerowError {
  const problem = `${describeHandler(handler)}, although its sender has left`;
  const fix = `${restartFix(handler)}, and change the handler to end when its signal aborts`;
  return notStartedError("handler_failed", `${problem}: ${fix}`);
}

/** Says why a message is late, with the fix. */
export function explainDelay(cause: BusyHandler | LongQueue): string {
  if ("busyMs" in cause) {
    const fix = `make it faster or give a longer timeout; if it never ends, ${restartFix(cause)}`;
    return `${describeHandler(cause)}: ${fix}`;
  }
  const { key, ahead, waitedMs } = cause;
  const others = ahead === 1 ? "another message" : `${ahead} others`;
  const problem = `key ${JSON.stringify(key)} handles one message at a time, and this one has waited behind ${others} for ${waitedMs} ms`;
  return `${problem}: send fewer at once, spread them over more keys, or make the handler faster`;
}

/** The error of an actor's call that has spent its time in the queue. The delay keeps its senders from another attempt. */
export function lateTurnError(cause: LongQueue, restMs: number): HedgerowError {
  return notStartedError("overloaded", explainDelay(cause), Math.ceil(restMs) + CALLER_MARGIN_MS);
}

/** Replaces a refusal, which says that nothing was done, while another call with the id waits or runs. */
export function runningIdError(key: string, id: string, refusal: HedgerowError): HedgerowError {
  const problem = `another call of ${JSON.stringify(key)} with the id ${JSON.stringify(id)} still waits or runs, and may be stored`;
  // The whole message begins with "not started", which would tell the reader that nothing was done.
  const cause = refusal.facts?.why ?? refusal.message;
  return notDoneError(`${problem}: call again with the same id (${cause})`);
}

/** The error of a refused call with an id, if its time has ended before its record was read. */
export function unreadRecordError(key: string): HedgerowError {
  const problem = `${JSON.stringify(key)} is overloaded, and has not found out whether an earlier call with this id is stored`;
  return notDoneError(`${problem}: call again with the same id`);
}

/** Says that a message is late since its step, or the one before it, is at a node that does not respond. */
export function explainSilentHome(key: string, home: string): string {
  const problem = `${home}, the node of the worker that runs the step of ${JSON.stringify(key)}, is silent`;
  return `${problem}: see \`hedgerow doctor\`, and allow for a lease, after which another worker runs the step`;
}

/** The error of a message whose time has ended in its handler. */
export function notDoneError(why: string): HedgerowError {
  const extras = { reason: "deadline", facts: { why } } as const;
  return new HedgerowError("timeout", `sendToOwner: not done in time, ${why}`, extras);
}

/** The error of a message that has not got its turn. An operator's call puts `why` into an error of its own. */
export function notStartedError(
  code: ErrorCode,
  why: string,
  retryDelayMs?: number,
): HedgerowError {
  const message = `sendToOwner: not started${code === "timeout" ? " in time" : ""}, ${why}`;
  return new HedgerowError(code, message, { retryDelayMs, facts: { why } });
}

/** The error of a message behind a turn that waits for the database. */
export function behindStoreError(problem: string, restMs: number): HedgerowError {
  const why = storeUnavailableError(problem).message;
  return notStartedError("unavailable", why, finalDelayMs(restMs));
}

/** `restMs`: the rest of the message's timeout. */
export function slotError(
  key: string,
  restMs: number,
  fullWorkers: string | null = null,
): HedgerowError {
  const delayMs = finalDelayMs(restMs);
  if (fullWorkers !== null) {
    const why = `an alarm or an earlier call of ${JSON.stringify(key)} must run first, and ${fullWorkers}`;
    return notStartedError("unavailable", why, delayMs);
  }
  const problem = `the due alarm of ${JSON.stringify(key)} must run first, or its queued call, and other alarms or queued calls take all slots`;
  const fix = "see in `hedgerow status` what runs, and end those handlers or make them faster";
  return notStartedError("unavailable", `${problem}: ${fix}`, delayMs);
}

/** `restMs`: the rest of the timeout, if the work is a message. The delay keeps its sender from another attempt, which would have too little time. */
export function shortOfMemoryError(key: string, restMs?: number): HedgerowError {
  const problem = `the running steps of the service of ${JSON.stringify(key)} take its share of the owner's memory`;
  const fix =
    "make its handlers faster or its states smaller, raise the nodes' memory limit, or add nodes";
  if (restMs === undefined) return new HedgerowError("overloaded", `${problem}: ${fix}`);
  return notStartedError("overloaded", `${problem}: ${fix}`, Math.ceil(restMs) + CALLER_MARGIN_MS);
}

export function cycleError(cycle: readonly Caller[]): HedgerowError {
  const keys = cycle.map(({ key }) => JSON.stringify(key));
  const problem = `the handlers of keys wait in a cycle, ${[...keys, keys[0]].join(" -> ")}`;
  return new HedgerowError("conflict", `sendToOwner: ${problem}: do not await this message`);
}

/** A retry delay that keeps the sender from another attempt. Beyond `restMs` it still has its margin for the response. */
function finalDelayMs(restMs: number): number {
  return Math.ceil(restMs) + REPLY_MARGIN.maxMs;
}

function describeHandler({ key, id, step, busyMs }: BusyHandler): string {
  const [kind, name] = [stepKindOf(step ?? {}), stepNameOf(step ?? {})];
  const work =
    kind === "call" && name === "" ? `message ${id}` : describeStepHandler({ kind, name });
  return `the handler of key ${JSON.stringify(key)} has been busy with ${work} for ${busyMs} ms`;
}

function restartFix({ key, step }: BusyHandler): string {
  return step !== null
    ? `restart the process that \`${printedCommand("actor show", [key])}\` names`
    : `restart the service at the node that \`${printedCommand("owner", [key])}\` names`;
}
