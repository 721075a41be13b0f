// Compares the runs of one case of `bench growth` with the rule.
import type { Verdict } from "../../harness/harness.ts";
import { verdictLine } from "../../harness/report.ts";
import { type Costs, PARTIES, type Party, PHASES, sum } from "./measure.ts";

/** The run with the fewest items has the fixed costs, such as those of idle nodes and of a failover. */
export const SIZES = { fixed: 10, small: 1_000, large: 10_000 } as const;
export type Runs = Readonly<Record<keyof typeof SIZES, Costs>>;

/** Ten times the items may cost this many times as much. */
const MAX_RATIO = 12;
/** Maximum descriptors and threads that a client may add for each further idle item. */
const MAX_HANDLES_PER_ITEM = 0.01;

interface Figure {
  readonly title: string;
  read(costs: Costs): number;
  /**
   * Present if the rule applies. A smaller cost beyond the fixed one counts as this, since two runs of one size differ
   * by as much. A cost that does not grow would otherwise have any ratio.
   */
  readonly noise?: number;
}

const cpuMsOf = ({ cpuMs }: Costs, party: Party): number =>
  sum(PHASES.map((phase) => cpuMs[phase][party]));

const FIGURES: readonly Figure[] = [
  { title: "seconds late", read: (costs) => costs.lateMs / 1_000 },
  ...PARTIES.flatMap((party): Figure[] => [
    {
      title: `${party}: CPU ms`,
      read: (costs) => cpuMsOf(costs, party),
      noise: party === "nodes" ? 200 : 100,
    },
    ...PHASES.map((phase): Figure => ({
      title: `  ${phase}`,
      read: ({ cpuMs }) => cpuMs[phase][party],
    })),
  ]),
  { title: "statements", read: (costs) => costs.statements, noise: 100 },
  { title: "rows read", read: (costs) => costs.rowsRead, noise: 500 },
  { title: "rows written", read: (costs) => costs.rowsWritten, noise: 100 },
  { title: "rows left", read: (costs) => costs.rowsLeft, noise: 10 },
  { title: "database: MB on disk", read: (costs) => costs.databaseMb },
  ...(["nodes", "client"] as const).flatMap((party): Figure[] => [
    { title: `${party}: peak MB`, read: ({ memoryMb }) => memoryMb[party] },
    { title: `${party}: idle descriptors`, read: ({ handles }) => handles[party].descriptors },
    { title: `${party}: idle threads`, read: ({ handles }) => handles[party].threads },
  ]),
];

/** The ratio of the two sizes without the fixed cost. null if the rule does not apply to the figure. */
function ratioOf({ read, noise }: Figure, { fixed, small, large }: Runs): number | null {
  if (noise === undefined) return null;
  return Math.max(0, read(large) - read(fixed)) / Math.max(noise, read(small) - read(fixed));
}

export function verdictsOf(runs: Runs): Verdict[] {
  const atMost = (text: string, figure: number, bound: number): Verdict => ({
    text: `${text} at most ${bound}`,
    figure,
    met: figure <= bound,
  });
  const ratios = FIGURES.map((figure) => ({ ...figure, ratio: ratioOf(figure, runs) ?? 0 }));
  const worst = ratios.reduce((a, b) => (b.ratio > a.ratio ? b : a));
  const held = ({ handles: { client } }: Costs): number => client.descriptors + client.threads;
  const perItem = Math.max(0, held(runs.large) - held(runs.small)) / (SIZES.large - SIZES.small);
  return [
    atMost(`the largest ratio (${worst.title})`, worst.ratio, MAX_RATIO),
    atMost("the client's descriptors and threads for each item", perItem, MAX_HANDLES_PER_ITEM),
    atMost("lost items", sum(Object.values(runs).map(({ lost }) => lost)), 0),
  ];
}

export function tableOf(title: string, runs: Runs): string {
  const line = (name: string, cells: readonly string[]): string =>
    (name.padEnd(26) + cells.map((cell) => cell.padStart(11)).join("")).trimEnd();
  const rows = FIGURES.map((figure) => {
    const values = [runs.fixed, runs.small, runs.large].map((costs) => whole(figure.read(costs)));
    return line(figure.title, [...values, ratioOf(figure, runs)?.toFixed(1) ?? ""]);
  });
  const header = line(title, [...Object.values(SIZES).map(whole), "ratio"]);
  return [header, ...rows, ...verdictsOf(runs).map(verdictLine)].join("\n");
}

/** The columns of the overview: a figure's title, its heading, and the format of its value. */
const COLUMNS = [
  ...PARTIES.map((party) => ({
    title: `${party}: CPU ms`,
    heading: `${party}, CPU s`,
    format: (ms: number): string => (ms / 1_000).toFixed(1),
  })),
  ...["statements", "rows read"].map((title) => ({ title, heading: title, format: whole })),
];

/** A Markdown table of the costs of the large size, each with its ratio. */
export function overviewOf(
  cases: readonly { readonly title: string; readonly runs?: Runs }[],
): string {
  const cellsOf = (runs: Runs | undefined): string[] =>
    COLUMNS.map(({ title, format }) => {
      if (runs === undefined) return "failed";
      const figure = FIGURES.find((each) => each.title === title) as Figure;
      return `${format(figure.read(runs.large))} (${ratioOf(figure, runs)?.toFixed(1)})`;
    });
  const header = ["items, client", ...COLUMNS.map(({ heading }) => heading)];
  const rows = cases.map(({ title, runs }) => [title, ...cellsOf(runs)]);
  const lines = [header, header.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}
