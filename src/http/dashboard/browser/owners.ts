import { call, hasCode, NOT_SUPPORTED, reasonOf, type ShardsJson } from "./api.ts";
import { addEvent, nodeName } from "./cluster.ts";
import { addressLabel, byId, counted, element, keyed, show, showText } from "./dom.ts";
import { Poller } from "./poller.ts";

const EVERY_MS = 1_000;
const WITHOUT_SHARDS_MS = 60_000;
const NO_OWNER = "no owner";
const SVG = "http://www.w3.org/2000/svg";
/** With more shards, the gaps between their cells would be under a pixel. */
const MAX_SEPARATE_CELLS = 300;

/** Owner of each shard at the previous read. */
let last: readonly string[] = [];

/** Draws the shards of each node, and adds events for their moves. */
export const ownersPoller = new Poller(async () => {
  try {
    const owners = ownerOfEachShard(await call("Shards"));
    // The nodes of `dev` have shards whether or not a service will own keys.
    const isDev = document.getElementById("dev-nodes") !== null;
    if (!isDev || owners.some((owner) => owner !== NO_OWNER)) byId("owners").hidden = false;
    showText("owners-note", `${counted(owners.length, "shard")}, from left to right`);
    const byOwner = Map.groupBy(owners.keys(), (shard) => owners[shard] ?? NO_OWNER);
    const rows = [...byOwner].toSorted(([a], [b]) => a.localeCompare(b));
    show("shards", ...rows.map(([owner, shards]) => ownerRow(owner, shards, owners.length)));
    if (last.length === owners.length) for (const move of moves(last, owners)) addEvent(move);
    last = owners;
    return Math.max(EVERY_MS, owners.length / 4); // large tables are large responses
  } catch (error) {
    showText("owners-note", reasonOf(error));
    return hasCode(error, NOT_SUPPORTED) ? WITHOUT_SHARDS_MS : EVERY_MS;
  }
});

function ownerOfEachShard({ shards: count = 0, owners = [] }: ShardsJson): string[] {
  const all = new Array<string>(count).fill(NO_OWNER);
  for (const { address, shards = [] } of owners) for (const shard of shards) all[shard] = address;
  return all;
}

function ownerRow(owner: string, shards: readonly number[], count: number): HTMLLIElement {
  const width = count > MAX_SEPARATE_CELLS ? 1 : 0.8;
  const cells = document.createElementNS(SVG, "path");
  cells.setAttribute("d", shards.map((shard) => `M${shard} 0h${width}v1h-${width}z`).join(""));
  const picture = document.createElementNS(SVG, "svg");
  picture.setAttribute("viewBox", `0 0 ${count} 1`);
  picture.setAttribute("preserveAspectRatio", "none");
  picture.setAttribute("aria-hidden", "true");
  picture.append(cells);
  const item = element(
    "li",
    owner === NO_OWNER ? { class: "bad" } : {},
    addressLabel(nodeName(owner)),
    picture,
    element("small", {}, counted(shards.length, "shard")),
  );
  return keyed(owner, item);
}

/** One event for each node that has received shards. */
function moves(before: readonly string[], after: readonly string[]): string[] {
  const moved = [...after.keys()].filter((shard) => before[shard] !== after[shard]);
  return [...Map.groupBy(moved, (shard) => after[shard])].map(([owner, shards]) => {
    const sources = [...new Set(shards.map((shard) => before[shard]))];
    const from = sources.length > 2 ? counted(sources.length, "node") : sources.join(" and ");
    return `${counted(shards.length, "shard")} moved from ${from} to ${owner}`;
  });
}
