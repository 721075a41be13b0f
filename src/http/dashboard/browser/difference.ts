import { compareLists, type DiffRun } from "./compare-lists.ts";
import { counted, element, multiline } from "./dom.ts";
import { block, formatValue } from "./values.ts";

const CONTEXT_LINES = 2;
/** A change with a longer line is shown by its changed pieces. */
const LONG_LINE_CHARACTERS = 500;
const CONTEXT_CHARACTERS = 40;
/** Maximum characters that are shown of one removed or added line. */
const MAX_LINE_CHARACTERS = 100_000;
/** A piece of a long line. Its end depends on the content, so an insertion does not move the ends of all later pieces. */
const PIECE = /[^\s,;:&/0]{0,31}./gsu;
const CUT_SURROGATE = /\p{Surrogate}/gu;
/** The browser lays out only the chunks in sight. style.ts has this number too. */
const CHUNK_LINES = 200;
const MAX_CHUNKS = 500;

/** One line of the display. */
interface Row {
  readonly sign: DiffRun["sign"] | "gap";
  /** The text before the mark, the marked text, and the text after it. */
  readonly parts: readonly string[];
}

/** The changed lines with their context. null: the key was absent. */
export function differenceBlock(before: string | null, after: string): HTMLElement {
  if (before === after) return element("p", { class: "note" }, "The value is the same.");
  const [old, text] = [before === null ? null : formatValue(before), formatValue(after)];
  if (old === text) return element("p", { class: "note" }, "Only the spacing of the JSON differs.");
  const rows = differenceRows(old?.split("\n") ?? [], text.split("\n"));
  const chunks: HTMLElement[] = [];
  for (let i = 0; i < rows.length && chunks.length < MAX_CHUNKS; i += CHUNK_LINES)
    chunks.push(chunkOf(rows.slice(i, i + CHUNK_LINES)));
  const rest = rows.length - MAX_CHUNKS * CHUNK_LINES;
  if (rest > 0)
    chunks.push(chunkOf([{ sign: "gap", parts: [`and ${counted(rest, "more line")}`] }]));
  const shown = block(...chunks);
  shown.className = "difference";
  return shown;
}

export function differenceRows(before: readonly string[], after: readonly string[]): Row[] {
  const runs = compareLists(before, after);
  return runs.flatMap(({ sign, items }, i) => {
    if (sign === " ") return contextRows(items, i > 0, i < runs.length - 1);
    const other = runs[sign === "-" ? i + 1 : i - 1];
    const isLong = (line: string) => line.length > LONG_LINE_CHARACTERS;
    if (
      other === undefined ||
      other.sign === " " ||
      ![items, other.items].every((lines) => lines.some(isLong))
    )
      return items.map((line) => ({ sign, parts: [shortened(line, MAX_LINE_CHARACTERS)] }));
    return sign === "-" ? pieceRows(items.join("\n"), other.items.join("\n")) : [];
  });
}

function contextRows(
  lines: readonly string[],
  followsChange: boolean,
  precedesChange: boolean,
): Row[] {
  const [first, last] = [followsChange ? CONTEXT_LINES : 0, precedesChange ? CONTEXT_LINES : 0];
  const rowOf = (line: string): Row => ({
    sign: " ",
    parts: [shortened(line, LONG_LINE_CHARACTERS)],
  });
  if (lines.length <= first + last) return lines.map(rowOf);
  const gap: Row[] = precedesChange ? [{ sign: "gap", parts: ["⋯"] }] : [];
  return [
    ...lines.slice(0, first).map(rowOf),
    ...gap,
    ...lines.slice(lines.length - last).map(rowOf),
  ];
}

/** Shows each change within long lines as a removed and an added row, with the characters around it. */
function pieceRows(before: string, after: string): Row[] {
  const runs = compareLists(before.match(PIECE) ?? [], after.match(PIECE) ?? []);
  const rows: Row[] = [];
  /** Positions in `before` and `after`. */
  let [x, y] = [0, 0];
  for (const [i, { sign, items }] of runs.entries()) {
    const text = items.join("");
    if (sign === "+" && runs[i - 1]?.sign === "-") continue;
    const next = runs[i + 1];
    const removed = sign === "+" ? "" : text;
    const added = sign !== "-" ? text : next?.sign === "+" ? next.items.join("") : "";
    if (sign !== " ") {
      const [head, tail] = commonEnds(removed, added);
      rows.push(
        { sign: "gap", parts: [`⋯ at character ${(x + head + 1).toLocaleString("en")}`] },
        { sign: "-", parts: excerpt(before, x + head, x + removed.length - tail) },
        { sign: "+", parts: excerpt(after, y + head, y + added.length - tail) },
      );
    }
    x += removed.length;
    y += added.length;
  }
  return rows;
}

/** The lengths of the common start and end of two texts, without half of a surrogate pair. */
function commonEnds(a: string, b: string): [number, number] {
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head++;
  if (!a.slice(0, head).isWellFormed()) head--;
  while (tail < shorter - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  if (!a.slice(a.length - tail).isWellFormed()) tail--;
  return [Math.max(0, head), Math.max(0, tail)];
}

function excerpt(text: string, from: number, to: number): string[] {
  const [start, end] = [Math.max(0, from - CONTEXT_CHARACTERS), to + CONTEXT_CHARACTERS];
  return [
    `${start > 0 ? "…" : ""}${text.slice(start, from)}`,
    shortened(text.slice(from, to), MAX_LINE_CHARACTERS),
    `${text.slice(to, end)}${end < text.length ? "…" : ""}`,
  ];
}

/** Leaves out the middle of a longer text. */
function shortened(text: string, max: number): string {
  if (text.length <= max) return text;
  const omitted = counted(text.length - max, "character");
  return `${text.slice(0, max / 2)} ⋯ ${omitted} ⋯ ${text.slice(-max / 2)}`;
}

function chunkOf(rows: readonly Row[]): HTMLElement {
  return element("div", {}, ...rows.map(rowElement));
}

function rowElement({ sign, parts }: Row): HTMLElement {
  const [start = "", marked = "", end = ""] = parts.map((part) => part.replace(CUT_SURROGATE, ""));
  if (sign === "gap") return element("div", { class: "note" }, `  ${start}`);
  const tag = sign === "+" ? "ins" : sign === "-" ? "del" : "div";
  const mark = marked === "" ? null : element("mark", {}, multiline(marked));
  return element(tag, {}, multiline(`${sign} ${start}`), mark, end === "" ? null : multiline(end));
}
