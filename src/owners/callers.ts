// A handler that awaits a message to its own key waits for itself. To find such cycles, each message carries the
// handlers that led to it. DESIGN.md has the rules.

import { usageError } from "../errors.ts";
import { isAwaitedBy } from "../portable/work/stack-tag.ts";
import { AsyncContext } from "../runtime/async-context.ts";
import { truncate } from "../runtime/truncate.ts";

/** The header in which a service gets the callers of a message, and passes them on to `SendToOwner`. */
export const CALLERS_HEADER = "hedgerow-callers";
/** Maximum callers of a message. Older ones are dropped, since handlers may send to each other for ever. */
const MAX_CALLERS = 16;
/** Maximum characters of a caller's key, which only errors show. */
const MAX_KEY_CHARACTERS = 32;
const HIDDEN_KEY = "...";
/** The beginning of the id of an alarm's attempt, which marks it among the callers on any node. */
export const ALARM_ID = "alarm-";

/** A key's handler that has sent a message. */
export interface Caller {
  readonly key: string;
  /** Id of the message that the handler handles. */
  readonly id: string;
  /** Whether the handler certainly waits for the reply. */
  readonly awaits: boolean;
}

/** A message for a key, with the handlers that led to it, oldest first. */
export interface CalledMessage {
  readonly key: string;
  readonly id: string;
  readonly callers: readonly Caller[];
  /** Absent for an alarm, a queued call and an operator's call. */
  readonly data?: Uint8Array;
  /** The id that the caller of an actor has given, if any. */
  readonly callId?: { readonly id: string } | undefined;
}

/** The handler to which the running code belongs. */
interface RunningHandler {
  readonly message: CalledMessage;
  /** Aborts when the message's sender no longer waits. */
  readonly sender: AbortSignal;
}

const running = new AsyncContext<RunningHandler | { readonly passedOn: readonly Caller[] }>();

/** Runs a key's handler, which becomes a caller of the messages that it sends. */
export async function runAsCaller<T>(handler: RunningHandler, run: () => T): Promise<Awaited<T>> {
  return await running.run(handler, run);
}

/** Whether a message of the running code has callers. */
export function hasCallers(): boolean {
  return running.current !== undefined;
}

/** The callers of a message that the running code sends. */
export async function currentCallers(): Promise<readonly Caller[]> {
  const { current } = running;
  if (current === undefined) return [];
  if ("passedOn" in current) return current.passedOn;
  return callersWith(current, await isAwaitedBy(runAsCaller.name));
}

/** Number of the handlers that led to the running handler's message; 0 outside of handlers. */
export function currentDepth(): number {
  const { current } = running;
  return current === undefined || "passedOn" in current ? 0 : current.message.callers.length;
}

/** The value of CALLERS_HEADER for the service that does the running handler's work; undefined outside of handlers. */
export function currentCallersHeader(): string | undefined {
  const { current } = running;
  if (current === undefined || "passedOn" in current) return undefined;
  const callers = callersWith(current, true);
  const awaiting = callers.slice(callers.findLastIndex(({ awaits }) => !awaits) + 1);
  return callersText(awaiting);
}

/** `Delivery.callers` for the attached process that does the running handler's work; empty outside of handlers. */
export function currentCallersField(): string {
  const { current } = running;
  if (current === undefined || "passedOn" in current) return "";
  return callersText(callersWith(current, false));
}

/** The callers that a client has passed on, as text; empty if its call does not come from a key's handler. */
export function passedCallers(field: string | undefined, headers: Headers | undefined): string {
  return field || (headers?.get(CALLERS_HEADER) ?? "");
}

/**
 * Runs a client's call with the callers that the client has passed on, in the request's field or in CALLERS_HEADER.
 * Only those in the header certainly wait. Throws `invalid_argument`.
 */
export function withPassedCallers<T>(
  field: string | undefined,
  headers: Headers | undefined,
  run: () => T,
): T {
  const text = passedCallers(field, headers);
  if (text === "") return run();
  const passedOn = [...new URLSearchParams(text)].map(([id, key]) => ({ key, id, awaits: !field }));
  if (passedOn.length > MAX_CALLERS || passedOn.some(({ key }) => key === "")) {
    throw usageError(
      field
        ? "callers is malformed: pass on the value of the delivery"
        : `${CALLERS_HEADER} is malformed: pass on the value that --on-key has sent`,
    );
  }
  return running.run({ passedOn }, run);
}

/** Throws `invalid_argument` if a message has more callers than any node sends. */
export function checkCallers(
  { callers }: Pick<CalledMessage, "callers">,
  what = "sendToOwner",
): void {
  if (callers.length <= MAX_CALLERS) return;
  throw usageError(`${what}: ${callers.length} callers: maximum ${MAX_CALLERS}`);
}

/** The callers from the handler of message `id` on; empty if that handler did not lead to `message`. */
export function cycleOf({ callers }: CalledMessage, id: string): readonly Caller[] {
  const first = callers.findIndex((caller) => caller.id === id);
  return first === -1 ? [] : callers.slice(first);
}

/** Number of alarm handlers that led to the message. */
export function alarmDepthOf({ callers }: CalledMessage): number {
  return callers.reduce((depth, { id }) => depth + (id.startsWith(ALARM_ID) ? 1 : 0), 0);
}

/** Number of the handlers that wait for a delivery. The last of its `callers` is the delivery's own handler. */
export function depthIn(callers: string): number {
  return Math.min(MAX_CALLERS, callers.split("&").length - 1);
}

/** Like `alarmDepthOf`, for the text of `Delivery.callers`. */
export function alarmDepthIn(callers: string): number {
  return callers.split("&").filter((caller) => caller.startsWith(ALARM_ID)).length;
}

/** Hides the keys in `Delivery.callers` that are under none of these prefixes. Cycles are still found, by the ids. */
export function withOnlyKeysOf(prefixes: readonly string[], field: string): string {
  const callers = Array.from(new URLSearchParams(field), ([id, key]) => {
    const isShown = prefixes.some((prefix) => key.startsWith(prefix));
    return { id, key: isShown ? key : HIDDEN_KEY };
  });
  return callersText(callers);
}

function callersWith({ message, sender }: RunningHandler, awaits: boolean): Caller[] {
  const earlier = sender.aborted ? [] : message.callers.slice(1 - MAX_CALLERS);
  return [...earlier, { key: shortKey(message.key), id: message.id, awaits }];
}

function callersText(callers: readonly Omit<Caller, "awaits">[]): string {
  return callers.map(({ key, id }) => new URLSearchParams([[id, key]])).join("&");
}

function shortKey(key: string): string {
  if (key.length <= MAX_KEY_CHARACTERS) return key;
  return `${truncate(key, MAX_KEY_CHARACTERS)}...`;
}
