import { counted, element, multiline } from "./dom.ts";

// Shows users' values and their differences. JSON is formatted by its tokens, since parsing would round large numbers.

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Longer values are shown as they are, and longer lines of a difference are cut. */
const MAX_FORMATTED_CHARACTERS = 100_000;
const MAX_INDENT = 40;
/** Maximum removed and added lines for which a search looks. Its time and memory grow with the square of this number. */
const MAX_EDITS = 4_000;
const CONTEXT_LINES = 2;
const MAX_DIFFERENCE_LINES = 400;

export interface DiffLine {
  readonly sign: " " | "-" | "+";
  readonly text: string;
}

/** The positions of one line in two lists. */
type Match = readonly [number, number];

/** Whether the text is a JSON object or array. */
export function isJson(text: string): boolean {
  if (!/^\s*[{[]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false; // any text is a valid value
  }
}

/** Indents JSON. Returns other text as it is. */
export function formatValue(value: string): string {
  if (value.length > MAX_FORMATTED_CHARACTERS || !isJson(value)) return value;
  let depth = 0;
  const newLine = (step: number) => {
    depth += step;
    return `\n${"  ".repeat(Math.min(depth, MAX_INDENT))}`;
  };
  const parts = (value.match(JSON_TOKEN) ?? []).map((token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    if (token === ",") return token + newLine(0);
    return token === ":" ? ": " : token;
  });
  return parts.join("");
}

/** Removes the spacing of JSON. Returns other text as it is. */
export function compactJson(value: string): string {
  return isJson(value) ? (value.match(JSON_TOKEN) ?? []).join("") : value;
}

export function valueBlock(value: string): HTMLElement {
  if (value === "") return element("p", { class: "note" }, "The value is empty.");
  const text = formatValue(value);
  if (text.length > MAX_FORMATTED_CHARACTERS || !isJson(text)) return block(text);
  // The odd parts are strings. A string before a colon is a name.
  const parts = text.split(/("[^"\\]*(?:\\.[^"\\]*)*")/);
  const kindOf = (i: number) => (parts[i + 1]?.startsWith(":") ? "json-name" : "json-text");
  return block(
    ...parts.map((part, i) => (i % 2 ? element("span", { class: kindOf(i) }, part) : part)),
  );
}

/** The changed lines with their context. null: the key was absent. */
export function differenceBlock(before: string | null, after: string): HTMLElement {
  if (before === after) return element("p", { class: "note" }, "The value is the same.");
  const isSpacing = before !== null && formatValue(before) === formatValue(after);
  if (isSpacing) return element("p", { class: "note" }, "Only the spacing of the JSON differs.");
  const linesOf = (value: string | null) => (value === null ? [] : formatValue(value).split("\n"));
  const lines = diffLines(linesOf(before), linesOf(after));
  if (lines === null) {
    const note = "Too many lines have changed for a comparison. This is the whole new value:";
    return element("div", {}, element("p", { class: "note" }, note), valueBlock(after));
  }
  const isNearChange = (i: number) =>
    lines
      .slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1)
      .some(({ sign }) => sign !== " ");
  const kept = [...lines.entries()].filter(([i]) => isNearChange(i));
  const rows = kept.slice(0, MAX_DIFFERENCE_LINES).flatMap(([i, { sign, text }], position) => {
    const cut =
      text.length > MAX_FORMATTED_CHARACTERS ? `${text.slice(0, MAX_FORMATTED_CHARACTERS)}…` : text;
    const line = element(
      sign === "+" ? "ins" : sign === "-" ? "del" : "div",
      {},
      multiline(`${sign} ${cut}`),
    );
    const followsGap = i - 1 > (kept[position - 1]?.[0] ?? -1);
    return followsGap ? [element("div", { class: "note" }, "  ⋯"), line] : [line];
  });
  const rest = kept.length - MAX_DIFFERENCE_LINES;
  if (rest > 0) rows.push(element("div", { class: "note" }, `  and ${counted(rest, "more line")}`));
  const shown = block(...rows);
  shown.className = "difference";
  return shown;
}

/** Turns `before` into `after` with the fewest removed and added lines. Returns null if the search gives up. */
export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] | null {
  const common = commonLines(before, after);
  if (common === null) return null;
  const parts: DiffLine[][] = [];
  let [i, j] = [0, 0];
  for (const [x, y] of [...common, [before.length, after.length] as const]) {
    parts.push(marked("-", before.slice(i, x)), marked("+", after.slice(j, y)));
    parts.push(marked(" ", before.slice(x, x + 1)));
    [i, j] = [x + 1, y + 1];
  }
  return parts.flat();
}

/** The positions of a longest common subsequence, in both lists. */
function commonLines(before: readonly string[], after: readonly string[]): Match[] | null {
  let head = 0;
  while (head < before.length && before[head] === after[head]) head++;
  const shorter = Math.min(before.length, after.length);
  let tail = 0;
  while (tail < shorter - head && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  // A line that only one side has is changed in any case, and must not use up the search's edits.
  const candidates = (lines: readonly string[], others: readonly string[]) => {
    const known = new Set(others.slice(head, others.length - tail));
    return [...lines.entries()]
      .slice(head, lines.length - tail)
      .filter(([, text]) => known.has(text));
  };
  const [a, b] = [candidates(before, after), candidates(after, before)];
  const matches = searchMatches(
    a.map(([, text]) => text),
    b.map(([, text]) => text),
  );
  if (matches === null) return null;
  const run = (x: number, y: number, length: number) =>
    Array.from({ length }, (_, i): Match => [x + i, y + i]);
  return [
    ...run(0, 0, head),
    ...matches.map(([x, y]): Match => [a[x]?.[0] ?? 0, b[y]?.[0] ?? 0]),
    ...run(before.length - tail, after.length - tail, tail),
  ];
}

/**
 * Myers' algorithm, whose cost depends on the size of the change. `rounds[edits][removed]` is the furthest position in `a`
 * after that many edits, of which that many remove a line.
 */
function searchMatches(a: readonly string[], b: readonly string[]): Match[] | null {
  const rounds: Int32Array[] = [];
  const afterAdding = (edits: number, removed: number) => rounds[edits - 1]?.[removed] ?? -1;
  const afterRemoving = (edits: number, removed: number) =>
    (rounds[edits - 1]?.[removed - 1] ?? -1) + 1;
  const startOf = (edits: number, removed: number) =>
    Math.max(afterAdding(edits, removed), afterRemoving(edits, removed));
  const traceBack = (lastRemoved: number): Match[] => {
    const matches: Match[] = [];
    for (let [edits, removed] = [rounds.length - 1, lastRemoved]; edits >= 0; edits--) {
      const start = startOf(edits, removed);
      for (let x = (rounds[edits]?.[removed] ?? 0) - 1; x >= start; x--)
        matches.push([x, x + edits - 2 * removed]);
      if (start !== afterAdding(edits, removed)) removed--;
    }
    return matches.reverse();
  };
  for (let edits = 0; edits <= MAX_EDITS; edits++) {
    const round = new Int32Array(edits + 1);
    rounds.push(round);
    for (let removed = 0; removed <= edits; removed++) {
      const shift = edits - 2 * removed;
      let x = startOf(edits, removed);
      while (x < a.length && a[x] === b[x + shift]) x++;
      round[removed] = x;
      if (x >= a.length && x + shift >= b.length) return traceBack(removed);
    }
  }
  return null;
}

function marked(sign: DiffLine["sign"], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ sign, text }));
}

/** Focusable, since the keyboard must be able to scroll a long value. */
function block(...children: readonly (Node | string)[]): HTMLElement {
  const shown = element("pre", { tabindex: "0" });
  for (const child of children) shown.append(typeof child === "string" ? multiline(child) : child);
  return shown;
}
