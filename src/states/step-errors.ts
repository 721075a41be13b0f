import { type ErrorCode, HedgerowError, isError } from "../errors.ts";
import { RelayError } from "../messaging/relay-error.ts";

/** The error for a step that has stored nothing because its key has left this node. The sender's node tries again. */
export function keyMovedError(key: string): HedgerowError {
  const problem = `this node no longer owns ${JSON.stringify(key)}, and has stored nothing`;
  return new HedgerowError("moved", `${problem}: ask its owner`);
}

/** The error for a step on a freshly loaded key that another writer has changed. After `moved` the sender's node tries again. */
export function directWriteError(key: string, code: "moved" | "conflict" = "moved"): HedgerowError {
  const problem = `${JSON.stringify(key)} was written directly during its step, which has stored nothing`;
  return new HedgerowError(code, `${problem}: change a state only through its handler`);
}

/** The error for a handler whose process has ended, or whose connection broke. */
export function noResultError(key: string): HedgerowError {
  const problem = `the step of ${JSON.stringify(key)} ended without a result, and nothing was stored`;
  return new HedgerowError("handler_failed", `${problem}: see the log of the service`);
}

/** The error of the node at `address`, which owns a key and lacks the handler of its prefix. */
export function noStateHandlerError(address: string, prefix: string): HedgerowError {
  const problem = `${address} has no handler for the state prefix ${JSON.stringify(prefix)}`;
  const fix = "give each node that owns keys its keyStates, --attach or --on-key";
  return new HedgerowError("no_handler", `sendToOwner: ${problem}: ${fix}`);
}

/** Whether a `StepRunner` has thrown a `RelayError` with one of the codes. A handler cannot throw such an error. */
export function isRelayed(thrown: unknown, ...codes: ErrorCode[]): thrown is RelayError {
  return isError(thrown) && thrown instanceof RelayError && codes.includes(thrown.error.code);
}
