import type {
  AttachReport,
  ProcessStatus,
  StatusResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";

const LEADERSHIP = "leadership";

/** The report as people read it: only the leader's process is active for the leadership. Those of other nodes stand by. */
export function withOneLeader(report: AttachReport, leader: string): AttachReport {
  const onStandby = (process: ProcessStatus): ProcessStatus => {
    if (!process.active.includes(LEADERSHIP)) return process;
    const active = process.active.filter((role) => role !== LEADERSHIP);
    return { ...process, active, standby: [LEADERSHIP, ...process.standby] };
  };
  const nodes = report.nodes.map((node) =>
    node.address === leader ? node : { ...node, processes: node.processes.map(onStandby) },
  );
  return { ...report, nodes };
}

/** The heading, and a row per process. A node without processes has a row, too. */
export function attachReportRows({ nodes }: AttachReport): string[][] {
  const listed = (roles: readonly string[]) => roles.join(", ") || "-";
  const rows = nodes.flatMap(({ address, processes, error }) => {
    if (error !== "") return [[address, `unknown (${error})`, "-", "-"]];
    if (processes.length === 0) return [[address, "none", "-", "-"]];
    return processes.map(({ name, active, standby }) => [
      address,
      name || "unnamed",
      listed(active),
      listed(standby),
    ]);
  });
  return [["NODE", "PROCESS", "ACTIVE FOR", "STANDBY FOR"], ...rows];
}

export function attachReportJson({ nodes, shardsWithoutOwner }: AttachReport) {
  return {
    nodes: nodes.map(({ address, processes, error }) =>
      error === "" ? { address, processes: processes.map(processJson) } : { address, error },
    ),
    shardsWithoutOwner,
  };
}

export type ProcessJson = Pick<ProcessStatus, "name" | "active" | "standby">;

export function processJson({ name, active, standby }: ProcessStatus): ProcessJson {
  return { name, active, standby };
}

/** The active roles that no other process of the node has. */
export function exclusiveRoles({ active }: ProcessJson): string[] {
  return active.filter((role) => role !== "broadcasts");
}

/** A node's processes in one line, such as `web-1/7 (leadership, keys), 2 more`. */
export function summarizeProcesses(processes: readonly ProcessJson[]): string {
  const holders = processes.flatMap((process) => {
    const roles = exclusiveRoles(process);
    return roles.length === 0 ? [] : [`${process.name} (${roles.join(", ")})`];
  });
  const rest = processes.length - holders.length;
  if (holders.length === 0) return rest === 0 ? "none" : `${rest} without leadership or keys`;
  return [...holders, ...(rest === 0 ? [] : [`${rest} more`])].join(", ");
}

/** The problem and its fix; null if all keys have an owner, or if nodes with `--workers` wait for the first worker. */
export function ownerlessKeysProblem({
  attach,
  workers,
}: Pick<StatusResponse, "attach" | "workers">): [problem: string, fix: string] | null {
  const count = attach?.shardsWithoutOwner ?? 0;
  if (count === 0) return null;
  const problem = `the keys of ${count} shard${count === 1 ? "" : "s"} have no owner`;
  if (workers !== undefined) {
    const hasWorker = workers.prefixes.some(({ versions }) => versions.length > 0);
    return hasWorker ? [problem, "try again in a few seconds, then read the nodes' logs"] : null;
  }
  if (attach?.hasStatePrefixes) return [problem, "start a service with actors, and attach it"];
  return [
    problem,
    "attach a process with a handler, task or observer for keys, or remove --shards",
  ];
}
