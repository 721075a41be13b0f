import type { HandlerGap } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";

/**
 * Fails for owners of keys that differ, unless a rollout explains it. Other gaps are warnings. `ofNodes` has the findings
 * of `checkCluster`, which compares `onSend` too, but sees no standby.
 */
export function checkHandlerGaps(
  gaps: readonly HandlerGap[],
  ofNodes: readonly Finding[],
): Finding[] {
  const namesOnSend = ofNodes.some(({ says }) => says.includes("may lead without onSend"));
  return gaps
    .filter(({ role }) => role !== "leadership" || !namesOnSend)
    .map(({ role, cause, problem, fix }) =>
      role === "keys" && cause !== "rollout"
        ? failed("handlers", problem, fix)
        : passed("handlers", `warning: ${problem}: ${fix}`),
    );
}
