import type { Status } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { nodeName } from "./cluster.ts";
import { byId, element, row, show } from "./dom.ts";
import { hasSilentNode } from "./running-steps.ts";

type Report = NonNullable<Status["workers"]>;
type PrefixWorkers = Report["prefixes"][number];

/** Lists each prefix's workers by version, or hides the section if no node has `--workers`. */
export function showWorkers({ workers: report, attach }: Status): void {
  const { prefixes = [], cutLinks = [] } = report ?? {};
  const isUncertain = hasSilentNode() || attach?.nodes?.some(({ error }) => error);
  byId("workers").hidden = report === undefined;
  show("prefix-workers", ...prefixes.flatMap(prefixRows));
  const concerns = [
    ...cutLinkConcerns(cutLinks),
    ...prefixes.filter(isUnserved).map(isUncertain ? unknownWorkersConcern : noWorkerConcern),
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

function unknownWorkersConcern({ prefix }: PrefixWorkers): Concern {
  const text =
    "A node did not respond, and the others have no worker for it. Check that node and the service.";
  return { name: prefix, state: badState("no known worker"), text };
}

function cutLinkConcerns(links: Report["cutLinks"]): Concern[] {
  return [...Map.groupBy(links, ({ home }) => home)].map(([home, cut]) => {
    const others = cut.length > 1 ? ` and ${cut.length - 1} more` : "";
    const problem = `No steps reach them from ${nodeName(cut[0]?.owner ?? "")}${others}`;
    const text = `${problem}. Unless their node is silent, open its peer port.`;
    return { name: `Workers of ${nodeName(home)}`, state: badState("out of reach"), text };
  });
}

function badState(text: string): HTMLElement {
  return element("span", { class: "state bad" }, text);
}
