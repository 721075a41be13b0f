import { HedgerowError } from "../../errors.ts";

/** Marks the options of a key's watch whose caller can continue at another node. A lasting outage ends such a watch. */
export const IS_MOVABLE = Symbol("isMovable");

export interface MovableWatch {
  readonly [IS_MOVABLE]?: boolean;
}

/** Milliseconds of failed reads that end a movable watch. Its client gets a heartbeat first, and so keeps retrying. */
export const LASTING_OUTAGE_MS = 9_000;

const lastingOutages = new WeakSet<HedgerowError>();

export function lastingOutageError(cause: HedgerowError): HedgerowError {
  const message = `watch: this node cannot read its database (${cause.message}): continue at another node`;
  const error = new HedgerowError("unavailable", message, { cause });
  lastingOutages.add(error);
  return error;
}

export function isLastingOutage(error: unknown): error is HedgerowError {
  return HedgerowError.is(error) && lastingOutages.has(error);
}
