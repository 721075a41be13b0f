import type { ListRunningStepsResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import { missingStepsNote, problemText } from "../actor/running-steps.ts";

/** Lists the problems of running steps. `checkCluster` lists those of silent nodes. */
export function checkSteps(view: ListRunningStepsResponse | null): Finding[] {
  if (view === null) return [];
  const findings = view.problems
    .filter(({ node }) => node === "")
    .map((each) =>
      each.isWarning
        ? passed("steps", `warning: ${problemText(each)}`)
        : failed("steps", each.problem, each.fix),
    );
  if (view.count === 0 || findings.length > 0) return findings;
  const note = missingStepsNote(view);
  const says = `${view.count} running or waiting, none for too long`;
  return [passed("steps", note === null ? says : `${says}; ${note}`)];
}
