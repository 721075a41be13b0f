// The errors of an operator's changes that may or may not have taken effect. Nodes and the command line both use them.
import { HedgerowError, isOutcomeUnknown } from "../../errors.ts";

export function mayHaveWritten(error: unknown): error is HedgerowError {
  return isOutcomeUnknown(error) || HedgerowError.is(error, "stopped");
}

export function maybeChangedError(key: string, cause: HedgerowError): HedgerowError {
  const problem = `the alarm of ${JSON.stringify(key)} may have been changed`;
  return advisingError(
    problem,
    cause,
    "check with `hedgerow actor show` before you repeat the change",
  );
}

export function maybeChangedActivityError(key: string, cause: HedgerowError): HedgerowError {
  const problem = `the activity of ${JSON.stringify(key)} may have been changed`;
  return advisingError(problem, cause, "check with `hedgerow actor show`");
}

export function partlyErasedError(key: string, cause: HedgerowError): HedgerowError {
  return advisingError(`${JSON.stringify(key)} may be only partly erased`, cause, "erase it again");
}

export function maybeChangedCallsError(key: string, cause: HedgerowError): HedgerowError {
  const problem = `the queued calls of ${JSON.stringify(key)} may have been changed`;
  return advisingError(
    problem,
    cause,
    "check with `hedgerow inbox calls` before you repeat the change",
  );
}

/** Wraps `cause` in an `outcome_unknown` with advice for the operator, unless a node has already done so. */
function advisingError(problem: string, cause: HedgerowError, fix: string): HedgerowError {
  if (cause.reason === "maybe_changed") return cause;
  const message = `${problem} (${cause.message}): ${fix}`;
  return new HedgerowError("outcome_unknown", message, { cause, reason: "maybe_changed" });
}
