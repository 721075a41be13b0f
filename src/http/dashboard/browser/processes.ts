import { call, type NodeProcesses, reasonOf } from "./api.ts";
import { nodeName } from "./cluster.ts";
import { addressLabel, byId, counted, element, row, show, showText } from "./dom.ts";
import { showHandlerProblems } from "./message-failures.ts";
import { Poller } from "./poller.ts";
import { now } from "./time.ts";
import { showWorkers } from "./workers.ts";

/** Pauses in milliseconds. Each read makes the node ask all members. */
const EVERY_MS = 2_000;
const WITHOUT_ATTACH_MS = 60_000;
const LEADERSHIP = "leadership";

/** The nodes with `--attach` at the last read. */
let last: readonly NodeProcesses[] = [];
let lastReadAt = 0;

/** Lists the processes of the members with `--attach`, or hides the section if there is no such member. */
export const processesPoller = new Poller(async () => {
  try {
    const status = await call("Status", { askProcesses: true });
    const { attach, workers, leader = "", handlerGaps = [] } = status;
    const { nodes = [], shardsWithoutOwner = 0 } = attach ?? {};
    [last, lastReadAt] = [nodes, now()];
    showLeadingProcess(leader);
    showHandlerProblems(nodes, handlerGaps);
    showWorkers(status);
    const sidecars = nodes.filter((node) => node.workers === undefined);
    byId("attached").hidden = sidecars.every(({ error }) => error);
    if (attach === undefined)
      return workers || handlerGaps.length > 0 ? EVERY_MS : WITHOUT_ATTACH_MS;
    const ownerless = `${counted(shardsWithoutOwner, "shard")} without an owner: attach a process for keys`;
    showText("processes-note", shardsWithoutOwner === 0 ? "" : ownerless);
    show("processes", ...sidecars.flatMap((node) => processRows(node, node.address === leader)));
  } catch (error) {
    showText("processes-note", reasonOf(error));
  }
  return EVERY_MS;
});

/** Name of the node's active process for a role; null if it has none; undefined without `--attach` or a response, and with `--workers`. */
export function activeProcess(address: string, role: string): string | null | undefined {
  const node = last.find((each) => each.address === address);
  if (node === undefined || node.error || node.workers) return undefined;
  const process = node.processes?.find(({ active }) => active?.includes(role));
  return process === undefined ? null : process.name || "unnamed";
}

/** The last error of an attached process's handler, if that was a call of this actor; else null. */
export function lastFailedCall(key: string): { time: number; error: string } | null {
  for (const { lastHandlerFailure: failure } of last) {
    if (failure?.key !== key || failure.alarm !== undefined) continue;
    const time = lastReadAt - Number.parseFloat(failure.age ?? "0s") * 1e3;
    return { time, error: failure.error ?? "" };
  }
  return null;
}

/** Names the process that leads in the place of this node. */
export function showLeadingProcess(leader: string): void {
  const process = activeProcess(leader, LEADERSHIP);
  byId("leading").hidden = process === undefined;
  showText("leading-process", process ?? "none");
}

/** Only the leader's process is active for the leadership. Those of other nodes stand by. */
function processRows(node: NodeProcesses, isLeader: boolean): HTMLTableRowElement[] {
  const { address, processes = [], error } = node;
  const label = () => addressLabel(nodeName(address));
  if (processes.length === 0) {
    const problem = error ? "node does not respond" : "no process";
    return [row(label(), element("span", { class: "state bad" }, problem), "–", "–")];
  }
  return processes.map(({ name, active = [], standby = [] }) => {
    const waiting: readonly string[] = isLeader ? [] : active.filter((role) => role === LEADERSHIP);
    const working = active.filter((role) => !waiting.includes(role));
    return row(label(), name || "unnamed", listed(working), listed([...waiting, ...standby]));
  });
}

function listed(roles: readonly string[]): string {
  return roles.join(", ") || "–";
}
