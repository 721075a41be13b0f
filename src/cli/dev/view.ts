import { oneLine, terminalText } from "../../observe/format.ts";
import { exclusiveRoles, summarizeProcesses } from "../commands/attach-report.ts";
import type { Output } from "../context.ts";
import type { Environment } from "../flag.ts";
import { columnWidths, table } from "../output.ts";
import { DEV_HOST, type PlannedNode } from "./plan.ts";
import { httpUrl, type NodeRow, type NodeState } from "./node-row.ts";

/** Shows the nodes. Each call passes all rows, and only changes are shown. */
export interface DevView {
  /** Whether the view redraws a table. Otherwise it prints a line for each changed row. */
  readonly isLive: boolean;
  /** Updates the rows. Text output omits a note that equals `reported`, which an error message already shows. */
  update(rows: readonly NodeRow[], reported?: string): void;
  /** Prints text above the table. JSON output omits the text. */
  say(text: string): void;
  /** Sets the line below the table; empty: none. */
  setFooter(text: string): void;
}

export function devView(output: Output, json: boolean, environment: Environment): DevView {
  return !json && output.isTerminal && environment.TERM !== "dumb"
    ? new LiveView(output, !environment.NO_COLOR) // no-color.org: set and not empty
    : new LineView(output, json);
}

/** Prints changed rows as lines of text or JSON. */
class LineView implements DevView {
  readonly isLive = false;
  readonly #shown = new Map<number, string>();

  constructor(
    private readonly output: Output,
    private readonly json: boolean,
  ) {}

  update(rows: readonly NodeRow[], reported = ""): void {
    for (const row of rows) {
      const text = JSON.stringify(row);
      if (this.#shown.get(row.node) === text) continue;
      this.#shown.set(row.node, text);
      this.output.write(this.json ? `${text}\n` : plainLine(row, reported));
    }
  }

  say(text: string): void {
    if (!this.json) this.output.write(text);
  }

  setFooter(): void {}
}

function plainLine(row: NodeRow, reported: string): string {
  const { node, state, note, role, http, peer, members, token, pid, processes, workers } = row;
  const known = role === "" ? "" : `  ${role}, members ${members}, token ${token}`;
  const why = note === "" || note === reported ? "" : ` (${oneLine(note)})`;
  const attached = processes ? `  attached: ${oneLine(summarizeProcesses(processes))}` : "";
  const working = workers === undefined ? "" : `  workers ${workers}`;
  return `node ${node} ${state}${why}${known}  ${http}  peer ${peer}  pid ${pid}${attached}${working}\n`;
}

/** Columns by importance. A narrow terminal omits the last ones. */
const HEADING = ["NODE", "ADDRESS", "ROLE", "HEALTH", "PID", "MEMBERS"];
/** Index of the column that `--attach` adds. */
const ATTACHED_COLUMN = 4;

/** Spaces between two columns. */
const GAP = 2;

/** Parameters of ECMA-48's "select graphic rendition". */
const STYLES = { dim: 2, red: 31, green: 32, yellow: 33 } as const;
type Style = keyof typeof STYLES;

const STATE_STYLES: Readonly<Partial<Record<NodeState, Style>>> = {
  paused: "yellow",
  "cut off": "yellow",
  silent: "yellow",
  dead: "red",
};

/** A table that is redrawn in place. */
class LiveView implements DevView {
  readonly isLive = true;
  #rows: readonly NodeRow[] = [];
  #footer = "";
  #drawn: readonly string[] = [];

  constructor(
    private readonly output: Output,
    private readonly hasColor: boolean,
  ) {}

  update(rows: readonly NodeRow[]): void {
    this.#rows = rows;
    this.#draw();
  }

  say(text: string): void {
    this.#draw(terminalText(text));
  }

  setFooter(text: string): void {
    this.#footer = oneLine(text);
    this.#draw();
  }

  #draw(above = ""): void {
    const lines = this.#lines();
    if (above === "" && lines.join("\n") === this.#drawn.join("\n")) return;
    // Moves to the start of the line, since the terminal prints ^C at the cursor.
    const erase = this.#drawn.length === 0 ? "" : `\r\u001b[${this.#drawn.length}A\u001b[0J`;
    this.#drawn = lines;
    this.output.draw(`${erase}${above}${lines.map((line) => `${line}\n`).join("")}`);
  }

  #lines(): string[] {
    if (this.#rows.length === 0) return [];
    // Cuts long lines, since a wrapped line would take two rows and shift the next redraw.
    const width = this.output.columns() - 1;
    const [heading = "", ...rows] = fittingTable(tableCells(this.#rows), width);
    return [
      this.#styled("dim", heading),
      ...rows.map((line, index) => this.#styled(styleOf(this.#rows[index]), line)),
      ...(this.#footer === "" ? [] : [this.#styled("dim", this.#footer.slice(0, width))]),
    ];
  }

  #styled(style: Style | undefined, text: string): string {
    if (!this.hasColor || style === undefined) return text;
    return `\u001b[${STYLES[style]}m${text}\u001b[0m`;
  }
}

function styleOf(row: NodeRow | undefined): Style | undefined {
  if (row === undefined) return undefined;
  return STATE_STYLES[row.state] ?? (row.role === "leader" ? "green" : undefined);
}

/** The lines without the last columns if they do not fit. */
function fittingTable(rows: readonly string[][], width: number): string[] {
  const widths = columnWidths(rows);
  const widthOf = (count: number) =>
    widths.slice(0, count).reduce((sum, column) => sum + column + GAP, -GAP);
  const count = widths.findLastIndex((_, i) => widthOf(i + 1) <= width) + 1;
  const lines = table(rows.map((row) => row.slice(0, count))).split("\n");
  return lines.slice(0, -1).map((line) => line.slice(0, width));
}

/** The heading, and the cells of each row. */
function tableCells(rows: readonly NodeRow[]): string[][] {
  const all = [HEADING, ...rows.map(cells)];
  const hasWorkers = rows.some(({ workers }) => workers !== undefined);
  if (!hasWorkers && rows.every(({ processes }) => processes === undefined)) return all;
  const column = [hasWorkers ? "WORKERS" : "ATTACHED", ...rows.map(attachedCell)];
  return all.map((row, index) => row.toSpliced(ATTACHED_COLUMN, 0, column[index] ?? ""));
}

/** Omits the names of the processes, which would not fit in 80 columns. */
function attachedCell({ processes, workers }: NodeRow): string {
  if (processes === undefined) return `${workers ?? ""}`;
  if (processes.length === 0) return "none";
  const roles = processes.flatMap(exclusiveRoles).join(", ");
  return roles === "" ? `${processes.length}` : `${processes.length}: ${roles}`;
}

/** Pads the texts that change, so columns keep their places. */
function cells({ node, role, pid, state, members, http }: NodeRow): string[] {
  const padded = (text: string) => text.padEnd("follower".length);
  return [`${node}`, http, padded(role), padded(state), `${pid}`, `${members ?? ""}`];
}

/** Text for the user when all nodes are ready. */
export function introduction(
  nodes: readonly PlannedNode[],
  cluster: { readonly leaderless: boolean; readonly attach: boolean; readonly workers?: boolean },
): string {
  const { leaderless, attach, workers = false } = cluster;
  const grpc = nodes.flatMap(({ grpcPort }) => grpcPort ?? []);
  const http = nodes.map(({ httpPort }) => httpPort);
  return [
    `${nodes.length} ${nodes.length === 1 ? "node is" : "nodes are"} up: ${nodes.map(httpUrl).join(" ")}`,
    ...(grpc.length === 0 ? [] : [`gRPC: ${grpc.map((port) => `${DEV_HOST}:${port}`).join(" ")}`]),
    ...(workers ? workerAdvice(nodes) : attach ? attachAdvice(nodes) : []),
    attach || workers ? "Then try, in another terminal:" : "Try, in another terminal:",
    ...(workers ? workerExamples(nodes) : examples(http, leaderless)).map((line) => `  ${line}`),
    "Ctrl-C stops all.",
    "",
  ].join("\n");
}

function attachAdvice(nodes: readonly PlannedNode[]): string[] {
  return [
    "Start your service once for each node, and attach it to that node's address:",
    ...nodes.map((node) => `  attach("${httpUrl(node)}")`),
  ];
}

function workerAdvice(nodes: readonly PlannedNode[]): string[] {
  return [
    "Start any number of processes with actors, and attach each to any node:",
    ...nodes.slice(0, 1).map((node) => `  attach("${httpUrl(node)}")`),
  ];
}

/** The usual examples would fail, since workers get no messages to the leader. */
function workerExamples(nodes: readonly PlannedNode[]): string[] {
  return nodes.slice(0, 1).map((node) => `hedgerow status --server ${httpUrl(node)}`);
}

/** Requests of the examples. Only the last one works without a leader. */
const REQUESTS = [
  'put -d "samplekey some value"',
  'get -d "samplekey"',
  'send -d "hello-world"',
  'broadcast -d "hello-all"',
];

/** Example requests, each to another node. The README has the same. */
export function examples(httpPorts: readonly number[], leaderless = false): string[] {
  return REQUESTS.slice(leaderless ? -1 : 0).map(
    (request, index) => `curl localhost:${httpPorts[index % httpPorts.length]}/${request}`,
  );
}
