// The results of `bench client` as one table for all languages, in the form of docs/internals/benchmarks.md.

/** Hedgerow's result in one case. */
export interface ClientFigure {
  readonly language: string;
  /** The kind of call, such as `put` or `watch, 1 watcher`. */
  readonly work: string;
  readonly callers: number;
  readonly perSecond: number;
  /** The rate divided by etcd's. Null if etcd was not measured in this case. */
  readonly ofEtcd: number | null;
}

/** The figures of all languages for the same work and number of callers. */
export interface FigureGroup<Figure extends ClientFigure> {
  readonly work: string;
  readonly callers: number;
  readonly figures: readonly Figure[];
}

/** Groups figures by work and callers. The groups with the most callers come first. */
export function groupByLoad<Figure extends ClientFigure>(
  figures: readonly Figure[],
): FigureGroup<Figure>[] {
  const groups = new Map<string, FigureGroup<Figure>>();
  for (const figure of figures) {
    const { work, callers } = figure;
    const key = `${work}, ${callers}`;
    groups.set(key, { work, callers, figures: [...(groups.get(key)?.figures ?? []), figure] });
  }
  return [...groups.values()].sort((a, b) => b.callers - a.callers);
}

export function languagesOf(figures: readonly ClientFigure[]): string[] {
  return [...new Set(figures.map(({ language }) => language))];
}

/** Formats a Markdown table. Each language has a column for its rates, and one for its ratios to etcd if it has any. */
export function figuresTable(figures: readonly ClientFigure[]): string {
  const groups = groupByLoad(figures);
  const columns = [
    ["case", ...groups.map(({ work }) => work)],
    ["callers", ...groups.map(({ callers }) => `${callers}`)],
  ];
  for (const language of languagesOf(figures)) {
    const own = groups.map((group) => group.figures.find((each) => each.language === language));
    const rates = own.map((figure) => (figure ? wholeNumber(figure.perSecond) : ""));
    const ratios = own.map((figure) => figure?.ofEtcd?.toFixed(2) ?? "");
    columns.push([language, ...rates]);
    if (ratios.some((ratio) => ratio !== "")) columns.push(["of etcd", ...ratios]);
  }
  return markdownTable(columns);
}

function wholeNumber(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

/** The first cell of each column is its title. */
export function markdownTable(columns: readonly (readonly string[])[]): string {
  const padded = columns.map(([title = "", ...cells]) => {
    const width = Math.max(title.length, ...cells.map((cell) => cell.length));
    return [title, "-".repeat(width), ...cells].map((cell) => cell.padEnd(width));
  });
  const [first = []] = padded;
  return first.map((_, row) => `| ${padded.map((column) => column[row]).join(" | ")} |`).join("\n");
}
