import { call, reasonOf, type Status } from "./api.ts";
import { nodeName } from "./cluster.ts";
import { byId, counted, element, row, show, showText } from "./dom.ts";
import { Poller } from "./poller.ts";

/** Pauses in milliseconds. Each read makes the node ask all members. */
const EVERY_MS = 2_000;
const WITHOUT_ATTACH_MS = 60_000;

type NodeProcesses = NonNullable<Status["attach"]>["nodes"][number];

/** Lists the processes of the members with `--attach`, or hides the section if there is no such member. */
export const processesPoller = new Poller(async () => {
  try {
    const { attach } = await call("Status", { askProcesses: true });
    byId("attached").hidden = attach === undefined;
    if (attach === undefined) return WITHOUT_ATTACH_MS;
    const { nodes = [], shardsWithoutOwner = 0 } = attach;
    const ownerless = `${counted(shardsWithoutOwner, "shard")} without an owner: attach a process for keys`;
    showText("processes-note", shardsWithoutOwner === 0 ? "" : ownerless);
    show("processes", ...nodes.flatMap(processRows));
  } catch (error) {
    showText("processes-note", reasonOf(error));
  }
  return EVERY_MS;
});

function processRows({ address, processes = [], error }: NodeProcesses): HTMLTableRowElement[] {
  const node = nodeName(address);
  if (processes.length === 0) {
    const problem = error ? "node does not respond" : "no process";
    return [row(node, element("span", { class: "state bad" }, problem), "–", "–")];
  }
  return processes.map(({ name, active = [], standby = [] }) =>
    row(node, name || "unnamed", active.join(", ") || "–", standby.join(", ") || "–"),
  );
}
