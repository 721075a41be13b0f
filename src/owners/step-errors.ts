// The errors of steps.
import { type ErrorCode, HedgerowError, isError } from "../errors.ts";
import { RelayError } from "../messaging/relay-error.ts";
import { SECOND_SERVICE_FIX } from "../messaging/second-service.ts";

/** The error for a step that has stored nothing because its key has left this node. The sender's node tries again. */
export function keyMovedError(key: string): HedgerowError {
  const problem = `this node no longer owns ${JSON.stringify(key)}, and has stored nothing`;
  return new HedgerowError("moved", `${problem}: ask its owner`);
}

/**
 * The error for a step whose commit failed because another writer changed the key, although the step had just read it
 * from the store. With the code `moved` the sender's node tries again, and with `conflict` it does not.
 */
export function directWriteError(key: string, code: "moved" | "conflict" = "moved"): HedgerowError {
  const problem = `${JSON.stringify(key)} was written directly during its step, which has stored nothing`;
  return new HedgerowError(code, `${problem}: change a state only through its handler`);
}

/** The error for a step whose outcome breaks a rule. `problem` begins with a verb, and ends with the fix. */
export function invalidStepError(key: string, problem: string): HedgerowError {
  const message = `the step of ${JSON.stringify(key)} has stored nothing, since it ${problem}`;
  return new HedgerowError("handler_failed", message);
}

/** The error for a handler whose process has ended or is silent, or whose connection broke. `cause` is the runner's error. */
export function noResultError(key: string, cause?: HedgerowError): HedgerowError {
  const worker = cause instanceof WorkerCrashError ? cause.worker : "";
  const where = worker && ` in the worker ${worker}`;
  const problem = `the step of ${JSON.stringify(key)} ended without a result${where}, and nothing was stored`;
  const fix =
    "see in the service's log and restarts whether it crashed, was killed, is frozen or lost its node";
  // A caller's scope may lack the right to see the names of workers.
  const facts = where === "" ? undefined : { foreignParts: [where] };
  return new HedgerowError("handler_failed", `${problem}: ${fix}`, { facts });
}

/** A `StepRunner` throws it if a step's worker has died or stayed silent. `worker` is its name, or empty if that is unknown. */
export class WorkerCrashError extends HedgerowError {
  constructor(
    message: string,
    readonly worker: string,
  ) {
    super("outcome_unknown", message);
  }
}

const CRASH_PROBLEMS = {
  alarm: "the alarm's handler has exited, or has failed as its process ended",
  "queued call": "the queued call's handler has exited, or has failed as its process ended",
  "activity's end":
    "the activity's `done` or `failed` has exited, or has failed as its process ended",
} as const;

/** The kind of an attempt in errors. */
export function attemptKindOf(
  isAlarm: boolean,
  endsActivity: boolean,
): keyof typeof CRASH_PROBLEMS {
  if (isAlarm) return "alarm";
  return endsActivity ? "activity's end" : "queued call";
}

/**
 * The error that a `StepRunner` throws if a dying process still reports its handler's `failure`. The attempt counts
 * as crashed.
 */
export function crashError(failure: string, kind: keyof typeof CRASH_PROBLEMS): HedgerowError {
  return new HedgerowError("outcome_unknown", `${CRASH_PROBLEMS[kind]}: ${failure}`);
}

/** A `StepRunner` throws it if a deciding attempt was the only step of its process when that died. */
export class LoneCrashError extends HedgerowError {
  constructor(message: string) {
    super("outcome_unknown", message);
  }
}

/**
 * Returns the error text to store for a crashed attempt: `known` if it is from `crashError`, which names the cause,
 * and else a general text.
 */
export function unendedMessageOf(key: string, known = ""): string {
  const isReported = Object.values(CRASH_PROBLEMS).some((problem) => known.startsWith(problem));
  return isReported ? known : noResultError(key).message;
}

/**
 * The error of `owner`, a node or process that owns a key and has no handler for the keys under `prefix`. `others`
 * are the key prefixes for which it has handlers.
 */
export function noStateHandlerError(
  owner: string,
  prefix: string,
  others: readonly string[] = [],
): HedgerowError {
  const [other] = others;
  const more = others.length > 1 ? ` and ${others.length - 1} more` : "";
  const instead = other === undefined ? "" : `, only for ${JSON.stringify(other)}${more}`;
  const problem = `${owner} has no handler for the state prefix ${JSON.stringify(prefix)}${instead}`;
  const fix = `roll out the handler (keyStates, actors or --on-key) to all owners before the senders, or ${SECOND_SERVICE_FIX}`;
  const facts = other === undefined ? undefined : { foreignParts: [instead] };
  return new HedgerowError("no_handler", `sendToOwner: ${problem}: ${fix}`, { facts });
}

/**
 * Whether a `StepRunner` has thrown a `RelayError` with one of the codes. Only Hedgerow's own code throws that class,
 * never the user's handler.
 */
export function isRelayed(thrown: unknown, ...codes: ErrorCode[]): thrown is RelayError {
  return isError(thrown) && thrown instanceof RelayError && codes.includes(thrown.error.code);
}
