// Turns the editor's text into the value to store, so an edit changes only what the user has edited.

import { compareLists } from "./compare-lists.ts";
import { fieldsOf, VERSION_FIELD } from "./state-warnings.ts";
import { compactJson } from "./values.ts";

const LINE_END = /\r\n?|\n/g;

/** Gives each line the end that it had in `stored`, since a textarea turns all line ends into `\n`. */
export function withLineEnds(text: string, stored: string): string {
  if (!stored.includes("\r")) return text;
  const ends = stored.match(LINE_END) ?? [];
  const lines = text.split("\n");
  const runs = compareLists(stored.split(LINE_END), lines);
  const newEnds: string[] = [];
  /** Positions in `stored`: of its next line, and of the line that an added line replaces or precedes. */
  let [next, replaced] = [0, 0];
  for (const sign of runs.flatMap((run) => run.items.map(() => run.sign))) {
    if (sign === " ") replaced = next;
    if (sign !== "-") newEnds.push(ends[Math.min(replaced++, next, ends.length - 1)] ?? "\n");
    if (sign !== "+") next++;
  }
  return lines.map((line, i) => (i < lines.length - 1 ? line + newEnds[i] : line)).join("");
}

/** An edited state, without the spacing that would count against its limit, and with the version of `stored`. */
export function editedState(text: string, stored: string): string {
  return withVersion(compactJson(text), fieldsOf(stored)?.[VERSION_FIELD]);
}

/** An earlier state that replaces `stored`. The node refuses to drop a version unless the new state names version 1. */
export function revertedState(earlier: string, stored: string): string {
  return fieldsOf(stored)?.[VERSION_FIELD] === undefined ? earlier : withVersion(earlier, 1);
}

/** Adds the version to a JSON object that names none. */
function withVersion(state: string, version: unknown): string {
  const fields = fieldsOf(state);
  if (typeof version !== "number" || fields === null || VERSION_FIELD in fields) return state;
  const comma = Object.keys(fields).length === 0 ? "" : ",";
  return state.replace("{", `{"${VERSION_FIELD}":${version}${comma}`);
}
