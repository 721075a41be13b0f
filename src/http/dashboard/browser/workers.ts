import type { Status } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { nodeName } from "./cluster.ts";
import { byId, element, row, show } from "./dom.ts";

type Report = NonNullable<Status["workers"]>;
type PrefixWorkers = Report["prefixes"][number];

/** Lists each prefix's workers by version, or hides the section if no node has `--workers`. */
export function showWorkers(report: Report | undefined): void {
  const { prefixes = [], cutLinks = [] } = report ?? {};
  byId("workers").hidden = report === undefined;
  show("prefix-workers", ...prefixes.flatMap(prefixRows));
  const concerns = [
    ...cutLinkConcerns(cutLinks),
    ...prefixes.filter(isUnserved).map(noWorkerConcern),
  ];
  showConcerns("cluster", concerns, "workers");
}

function isUnserved({ versions = [], hasSidecars }: PrefixWorkers): boolean {
  return versions.length === 0 && !hasSidecars;
}

function prefixRows(workers: PrefixWorkers): HTMLTableRowElement[] {
  const { prefix, versions = [] } = workers;
  if (versions.length === 0)
    return [row(prefix, "–", isUnserved(workers) ? badState("none") : "only sidecars", "–")];
  return versions.map(({ version, count, names = [] }) => {
    const named = names.map((name) => name || "unnamed").join(", ");
    const rest = count > names.length ? ` and ${count - names.length} more` : "";
    return row(prefix, `${version}`, `${count}`, named === "" ? "–" : named + rest);
  });
}

function noWorkerConcern({ prefix }: PrefixWorkers): Concern {
  const text = "Its calls fail, and its alarms and queued calls wait. Start its service.";
  return { name: prefix, state: badState("no worker"), text };
}

function cutLinkConcerns(links: Report["cutLinks"]): Concern[] {
  return [...Map.groupBy(links, ({ home }) => home)].map(([home, cut]) => {
    const others = cut.length > 1 ? ` and ${cut.length - 1} more` : "";
    const problem = `No steps reach them from ${nodeName(cut[0]?.owner ?? "")}${others}`;
    const text = `${problem}. Check that their node runs, and that its peer port is open.`;
    return { name: `Workers of ${nodeName(home)}`, state: badState("out of reach"), text };
  });
}

function badState(text: string): HTMLElement {
  return element("span", { class: "state bad" }, text);
}
