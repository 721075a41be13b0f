import { call, reasonOf } from "./api.ts";
import { nodeName } from "./cluster.ts";
import { addressLabel, byId, type Child, element, show } from "./dom.ts";
import { Poller } from "./poller.ts";
import { activeProcess } from "./processes.ts";

const EVERY_MS = 1_000;

/** Follows the owner of the typed key. The node responds from its memory. */
export const keyOwnerPoller = new Poller(async () => {
  const input = byId<HTMLInputElement>("owner-key");
  const key = input.value;
  const description = key === "" ? [] : await describeOwner(key);
  if (key === input.value) show("key-owner", ...description);
  return EVERY_MS;
});

export function openKeyOwner(): void {
  byId("owner-key").oninput = () => keyOwnerPoller.refresh();
}

async function describeOwner(key: string): Promise<Child[]> {
  try {
    const { owner = "", shard = 0 } = await call("Owner", { key });
    const note = element("span", { class: "note" }, `, shard ${shard}`);
    if (owner === "") return [element("span", { class: "state bad" }, "no owner"), note];
    const node = addressLabel(nodeName(owner));
    const process = activeProcess(owner, "keys");
    if (!process) return [element("strong", {}, node), note];
    return [element("strong", {}, process), " on ", node, note];
  } catch (error) {
    return [element("span", { class: "state bad" }, reasonOf(error))];
  }
}
