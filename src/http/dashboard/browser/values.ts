import { element, multiline } from "./dom.ts";

// Shows users' values. JSON is formatted by its tokens, since parsing would round large numbers.

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Longer values are shown as they are. */
const MAX_FORMATTED_CHARACTERS = 100_000;
const MAX_INDENT = 40;
/** For longer values, whose indentation could otherwise have 80 times their size. */
const MAX_LONG_INDENT = 6;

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
  if (!isJson(value)) return value;
  const maxIndent = value.length > MAX_FORMATTED_CHARACTERS ? MAX_LONG_INDENT : MAX_INDENT;
  let depth = 0;
  const newLine = (step: number) => {
    depth += step;
    return `\n${"  ".repeat(Math.min(depth, maxIndent))}`;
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
  const text = value.length > MAX_FORMATTED_CHARACTERS ? value : formatValue(value);
  if (text.length > MAX_FORMATTED_CHARACTERS || !isJson(text)) return block(text);
  // The odd parts are strings. A string before a colon is a name.
  const parts = text.split(/("[^"\\]*(?:\\.[^"\\]*)*")/);
  const kindOf = (i: number) => (parts[i + 1]?.startsWith(":") ? "json-name" : "json-text");
  return block(
    ...parts.map((part, i) => (i % 2 ? element("span", { class: kindOf(i) }, part) : part)),
  );
}

/** Focusable, since the keyboard must be able to scroll a long value. */
export function block(...children: readonly (Node | string)[]): HTMLElement {
  const shown = element("pre", { tabindex: "0" });
  for (const child of children) shown.append(typeof child === "string" ? multiline(child) : child);
  return shown;
}
