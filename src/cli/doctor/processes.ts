import type { StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import {
  ownerlessKeysProblem,
  summarizeProcesses,
  withOneLeader,
} from "../commands/attach-report.ts";

const NO_PROCESS_FIX =
  "start the service beside that node, and check its log and the address that it attaches to";

/** Checks that each node with `--attach` has a process, and that keys have owners. `members` reports silent nodes. */
export function checkProcesses(status: StatusResponse | null): Finding[] {
  if (status?.attach === undefined) return [];
  const report = withOneLeader(status.attach, status.leader);
  // Beside nodes with `--workers`, a node without a process may be one that a rollout has not replaced yet.
  // `checkWorkers` names it.
  const hasWorkerNodes = status.workers !== undefined;
  const responding = report.nodes.filter(
    ({ error, workers, processes }) =>
      error === "" && workers === undefined && (processes.length > 0 || !hasWorkerNodes),
  );
  const findings = responding.map(({ address, processes }) =>
    processes.length === 0
      ? failed(
          "processes",
          `${address} works for a service beside it, but has no process`,
          NO_PROCESS_FIX,
        )
      : passed("processes", `${address}: ${summarizeProcesses(processes)}`),
  );
  const ownerless = ownerlessKeysProblem(status);
  if (ownerless === null) return findings;
  // Nodes with `--workers` take free shards by themselves.
  const warning = passed("owners", `warning: ${ownerless.join(": ")}`);
  return [...findings, hasWorkerNodes ? warning : failed("owners", ...ownerless)];
}
