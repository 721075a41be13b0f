import { HedgerowError } from "../errors.ts";

/** The error of work that a worker cannot do. */
export function needsSidecarError(what: string): HedgerowError {
  const problem = `${what} needs a sidecar, but the nodes have --workers`;
  const fix = "use actors, whileLocked or topics, or attach to a node beside this process";
  return new HedgerowError("not_supported", `${problem}: ${fix}`);
}
