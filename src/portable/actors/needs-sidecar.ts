import { HedgerowError } from "../../errors.ts";

/** The error of `owned` in a worker. "No fence" in src/actors/workers/DESIGN.md has the reason. */
export function noFenceError(): HedgerowError {
  const problem = "owned: a worker owns no key, so its step has no fence";
  const fix = "keep the value in the actor's state, or take a lock and fence the write with that";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}

/** The error of work that a worker cannot do. */
export function needsSidecarError(what: string): HedgerowError {
  const problem = `${what} needs a sidecar, but the nodes have --workers`;
  const fix = "use actors, whileLocked or topics, or attach to a node beside this process";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}
