// The caller's side of an actor: in the library, in the client, and in `offlineActor`.
import type { ActorCalls, ActorHandle, ActorKey, CallableActor } from "../../api/actor-handles.ts";
import { checkArguments, checkOwnerCall, OPTIONS_OF } from "../../api/checks/arguments.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { checkKey } from "../../limits.ts";
import type { Cluster } from "../../api/cluster.ts";
import type { SendToOwnerOptions } from "../../api/messages.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import { type CallSite, INVALID_CALL, UNKNOWN_METHOD } from "../values/actor-arguments.ts";
import { watchState } from "./actor-watch.ts";
import { type CheckedActor, checkedActor } from "./checked-actor.ts";
import { checkIntegers, faithfulJson } from "../values/faithful-json.ts";
import { FieldWarnings } from "../values/field-warnings.ts";
import { isTooDeep, TOO_DEEP } from "../values/json-depth.ts";
import { textOf } from "../messages/message-data.ts";

type Send = (message: string) => Promise<Uint8Array>;

/**
 * Remembers which fields have had a warning, by the cluster's logger and the prefix. Otherwise each new handle would
 * warn again.
 */
const callerWarnings = new WeakMap<Logger, Map<string, FieldWarnings>>();

/** Implements `Cluster.actor`. The handle is a plain object, so awaiting or printing it calls nothing. */
export function actorHandle<State extends object, Methods>(
  cluster: Pick<Cluster, "sendToOwner" | "getEntry" | "watch">,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  declaration: CallableActor<State, Methods>,
  id: string,
): ActorHandle<State, Methods> {
  const actor = checkedActor("actor", declaration);
  const key = actorKey("actor", actor, id);
  const warnings = warningsOf(logger, actor);
  const decode = (stored: string | null) => stateDecoderOf<State>(logger, actor)(key, stored);
  const callsWith = (options?: SendToOwnerOptions) =>
    actorCalls<Methods>(actor, { key, warnings }, (message) =>
      cluster.sendToOwner(key, message, options),
    );
  const own: ActorKey<State, Methods> = {
    key,
    with(options) {
      checkOwnerCall("with", {}, options);
      return callsWith(options);
    },
    async state(options) {
      checkArguments("state", {}, options, OPTIONS_OF.call);
      return decode((await cluster.getEntry(key, options))?.value ?? null);
    },
    async findState(options) {
      checkArguments("findState", {}, options, OPTIONS_OF.call);
      const entry = await cluster.getEntry(key, options);
      return entry && decode(entry.value);
    },
    watch(options) {
      checkArguments("watch", {}, options, ["signal"]);
      return watchState({ cluster, clock, key, decode }, options?.signal);
    },
  };
  // The actor's methods come last, so one named `findState` wins over the built-in.
  return Object.assign(own, callsWith());
}

/** Returns the function that decodes a key's stored state for a caller. It gives the initial state for null. */
export function stateDecoderOf<State>(
  logger: Logger,
  actor: CheckedActor,
): (key: string, stored: string | null) => State {
  const warnings = warningsOf(logger, actor);
  return (key, stored) => actor.json.decode(key, stored, warnings, "this process's actor") as State;
}

export function warningsOf(logger: Logger, { prefix }: CheckedActor): FieldWarnings {
  const byPrefix = callerWarnings.get(logger) ?? new Map<string, FieldWarnings>();
  const warnings = byPrefix.get(prefix) ?? new FieldWarnings(prefix, logger);
  callerWarnings.set(logger, byPrefix.set(prefix, warnings));
  return warnings;
}

/** Throws `invalid_argument`, and `too_large` for a long id. */
export function actorKey(what: string, { prefix }: CheckedActor, id: unknown): string {
  if (typeof id !== "string" || id === "")
    throw usageError(`${what}: the id is ${id === "" ? "empty" : kindOf(id)}: give a string`);
  checkKey(prefix + id);
  return prefix + id;
}

/** A function for each method, which passes its call to `send`. */
export function actorCalls<Methods>(
  { results }: CheckedActor,
  site: CallSite,
  send: Send,
): ActorCalls<Methods> {
  const calls: Record<string, unknown> = {};
  for (const [method, checker] of results) {
    calls[method] = async (...args: unknown[]) => {
      const fail = (problem: string) => replyError(site.key, method, problem);
      const result = decodeReply(await sendCall(site.key, encodeCall(method, args), send), fail);
      return checker === undefined ? result : await checker.receive(result, fail, site);
    };
  }
  return calls as ActorCalls<Methods>;
}

/** Returns the message of a call. Throws `invalid_argument` for an argument that JSON would change. */
export function encodeCall(method: string, args: unknown[]): string {
  while (args.length > 0 && args.at(-1) === undefined) args.pop();
  const encoded = args.map((value, index) =>
    faithfulJson(value, (problem) => usageError(`${method}: argument ${index + 1} ${problem}`)),
  );
  return `{"method":${JSON.stringify(method)},"args":[${encoded.join()}]}`;
}

export async function sendCall(key: string, message: string, send: Send): Promise<Uint8Array> {
  try {
    return await send(message);
  } catch (error) {
    throw callerError(key, error);
  }
}

/** Turns the reserved rejections into errors, so `rejected` always comes from the user's method. */
function callerError(key: string, error: unknown): unknown {
  const rejection = HedgerowError.is(error, "rejected") ? error.rejection : undefined;
  if (rejection?.code !== INVALID_CALL && rejection?.code !== UNKNOWN_METHOD) return error;
  const code = rejection.code === INVALID_CALL ? "invalid_argument" : "no_handler";
  return new HedgerowError(code, `the actor ${JSON.stringify(key)}: ${rejection.text}`);
}

function replyError(key: string, method: string, problem: string): HedgerowError {
  const step = `the step of ${JSON.stringify(key)} was stored`;
  return new HedgerowError("outcome_unknown", `${step}, but the reply of ${method} ${problem}`);
}

function decodeReply(reply: Uint8Array, fail: (problem: string) => Error): unknown {
  const text = textOf(reply) || "null";
  if (isTooDeep(text)) throw fail(TOO_DEEP);
  let result: unknown;
  try {
    result = JSON.parse(text);
  } catch {
    throw fail("is not JSON: let an actor serve this prefix");
  }
  checkIntegers(text, result, fail);
  return result;
}
