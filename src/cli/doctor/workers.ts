import type { PrefixWorkers, StatusResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, type Finding, passed } from "../../observe/finding.ts";
import { addressList, cutLinkProblems, noWorkerProblem } from "../commands/worker-report.ts";

const CHECK = "workers";

type Status = Pick<StatusResponse, "workers" | "attach" | "members">;

/** Checks that each state prefix has a worker, and that the owners reach all workers. Without `--workers` it has no findings. */
export function checkWorkers(
  status: Status | null,
  silentNodes: readonly string[] = [],
): Finding[] {
  if (status?.workers === undefined) return [];
  const { prefixes, cutLinks } = status.workers;
  return [
    ...cutLinkProblems(cutLinks).map((problem) => failed(CHECK, ...problem)),
    ...checkFlag(status),
    ...prefixes.map((prefix) => checkPrefix(prefix, status, silentNodes)),
    ...(prefixes.length === 0 ? [passed(CHECK, "none, and no state prefix needs any")] : []),
  ];
}

/** Only a warning, since the nodes start before their services. The checks of alarms and the inbox fail once work is late. */
function checkPrefix(
  workers: PrefixWorkers,
  { attach }: Status,
  silentNodes: readonly string[],
): Finding {
  const { prefix, versions, hasSidecars } = workers;
  const problem = noWorkerProblem(workers, attach, silentNodes);
  if (problem !== null) return passed(CHECK, `warning: ${problem.join(": ")}`);
  const counts = versions.map(({ version, count }) => `${count} of version ${version}`);
  const sidecars = hasSidecars ? ["processes with a node of their own"] : [];
  return passed(CHECK, `${prefix} has ${[...counts, ...sidecars].join(", ")}`);
}

/** Warns of nodes that lack `--workers`, unless they serve a process as its sidecar. */
function checkFlag({ attach, members }: Status): Finding[] {
  const nodes = new Map(attach?.nodes.map((node) => [node.address, node]));
  const lacking = members.flatMap(({ address, passive }) => {
    const { workers, error = "", processes = [] } = nodes.get(address) ?? {};
    return passive || workers !== undefined || error !== "" || processes.length > 0 ? [] : address;
  });
  if (lacking.length === 0) return [];
  const problem = `--workers is not set at ${addressList(lacking)}, but at other nodes`;
  return [passed(CHECK, `warning: ${problem}: finish the rollout`)];
}
