import type { AttachReport } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import { ownerlessKeysProblem, summarizeProcesses } from "../commands/attach-report.ts";

const NO_PROCESS_FIX =
  "start the service beside that node, and check its log and the address that it attaches to";

/** Checks that each node with `--attach` has a process, and that keys have owners. `members` reports silent nodes. */
export function checkProcesses(report: AttachReport | undefined): Finding[] {
  if (report === undefined) return [];
  const responding = report.nodes.filter(({ error }) => error === "");
  const findings = responding.map(({ address, processes }) =>
    processes.length === 0
      ? failed("processes", `${address} runs with --attach, but has no process`, NO_PROCESS_FIX)
      : passed("processes", `${address}: ${summarizeProcesses(processes)}`),
  );
  const ownerless = ownerlessKeysProblem(report);
  return ownerless === null ? findings : [...findings, failed("owners", ...ownerless)];
}
