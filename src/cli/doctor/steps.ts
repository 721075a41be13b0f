import type { ListRunningStepsResponse, NodeReport } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import { missingStepsNote, problemText } from "../actor/running-steps.ts";

/**
 * Lists the problems of running steps. `checked` are the members that `checkCluster` has judged, which waits longer for
 * them, and tells a silent node from a cut link.
 */
export function checkSteps(
  view: ListRunningStepsResponse | null,
  checked: readonly NodeReport[],
): Finding[] {
  if (view === null) return [];
  const addresses = new Set(checked.map(({ address }) => address));
  const findings = view.problems
    .filter(({ node }) => !addresses.has(node))
    .map((each) => {
      const check = each.node === "" ? "steps" : "members";
      return each.isWarning
        ? passed(check, `warning: ${problemText(each)}`)
        : failed(check, each.problem, each.fix);
    });
  if (view.count === 0 || findings.some(({ check }) => check === "steps")) return findings;
  const note = missingStepsNote(view);
  const says = `${view.count} running, none for too long${note === null ? "" : `; ${note}`}`;
  return [...findings, passed("steps", says)];
}
