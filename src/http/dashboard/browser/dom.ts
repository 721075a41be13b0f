export type Child = Node | string | null;

/** Attributes that users read or hear. */
const TEXT_ATTRIBUTES: ReadonlySet<string> = new Set(["title", "aria-label"]);
/** The characters that `observe/format.ts` escapes for terminals. The page can load only modules of this folder. */
const CONTROL = /[\p{Cc}\u00ad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\t": "\\t", "\r": "\\r" };
const OUTER_SPACE = /(?<=^|[/:])\s+|(?<!\s)\s+(?=[/:]|$)/g;

/** Replaces control and invisible characters by escapes. */
export function oneLine(text: string): string {
  return text.replace(CONTROL, escapeCharacter);
}

/** Like `oneLine`, but also escapes the white space at a key's ends and beside its separators. */
export function keyText(key: string): string {
  return oneLine(key.replace(OUTER_SPACE, (space) => space.replace(/\s/g, escapeCharacter)));
}

function escapeCharacter(found: string): string {
  return SHORT_ESCAPES[found] ?? `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/**
 * Creates an element with these attributes. Text is never parsed as HTML, since keys and values may contain anything.
 * Control and invisible characters are shown as escapes, since they can make one key look like another.
 */
export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes))
    made.setAttribute(name, TEXT_ATTRIBUTES.has(name) ? oneLine(value) : value);
  for (const child of children)
    if (child !== null) made.append(typeof child === "string" ? oneLine(child) : child);
  return made;
}

/** Text that keeps its line feeds and tabs. Other control and invisible characters are shown as escapes. */
export function multiline(text: string): Text {
  return new Text(text.replace(/[^\n\t]+/g, oneLine));
}

/** A node's name or address. An IPv4 address never breaks, and a longer host never inside its port. */
export function addressLabel(text: string): HTMLSpanElement {
  const [, host, port] = /^(.+)(:\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || port === undefined) return element("span", {}, text);
  if (/^(\d{1,3}\.){3}\d{1,3}$/.test(host)) return element("span", { class: "unbroken" }, text);
  return element("span", {}, host, element("span", { class: "unbroken" }, port));
}

/** A sentence whose addresses break as `addressLabel` allows. */
export function withAddresses(text: string): HTMLSpanElement {
  const parts = text.split(/((?:[\d.]{7,15}|\[[\da-f:.]+\]):\d{1,5}\b)/);
  return element("span", {}, ...parts.map((part, i) => (i % 2 === 0 ? part : addressLabel(part))));
}

export function button(
  text: string,
  onClick: () => void,
  attributes: Readonly<Record<string, string>> = {},
): HTMLButtonElement {
  const made = element("button", { type: "button", ...attributes }, text);
  made.onclick = onClick;
  return made;
}

export function row(...cells: readonly Child[]): HTMLTableRowElement {
  return element("tr", {}, ...cells.map((cell) => element("td", {}, cell)));
}

/** Marks an element of a list, so `patch` finds the element again after the list has changed. */
export function keyed<T extends HTMLElement>(key: string, item: T): T {
  item.dataset.key = key;
  return item;
}

/** A `dl` of the pairs that have a value. */
export function facts(pairs: Readonly<Record<string, Child>>): HTMLDListElement {
  const items = Object.entries(pairs)
    .filter(([, value]) => value !== null && value !== "")
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value)));
  return element("dl", { class: "facts" }, ...items);
}

/** A number with its noun, such as "2 shards". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/** The page's element with this id. */
export function byId<T extends HTMLElement = HTMLElement>(id: string): T {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no #${id}`);
  return found as T;
}

/** Changes the element only if the text differs, since screen readers announce each change. */
export function showText(id: string, text: string): void {
  const shown = byId(id);
  const escaped = oneLine(text);
  if (shown.textContent !== escaped) shown.textContent = escaped;
}

/** Gives the element these children. Changes only the differences, so focus, selection and scrolling stay. */
export function show(id: string, ...children: readonly Child[]): void {
  patch(byId(id), element("div", {}, ...children));
}

function patch(shown: Element, wanted: Element): void {
  const children = [...wanted.childNodes];
  const keys = new Set(children.map(keyOf));
  for (const old of [...shown.children]) if (keyOf(old) && !keys.has(keyOf(old))) old.remove();
  const byKey = new Map([...shown.children].map((old) => [keyOf(old), old]));
  for (const [index, child] of children.entries()) {
    const present = shown.childNodes[index] ?? null;
    const old = keyOf(child) ? byKey.get(keyOf(child)) : present;
    const fits = old?.nodeName === child.nodeName && keyOf(old) === keyOf(child);
    if (fits) update(old, child);
    const placed = fits ? old : child;
    if (placed !== present) shown.insertBefore(placed, present);
  }
  while (shown.childNodes.length > children.length) shown.lastChild?.remove();
}

function update(old: Node, wanted: Node): void {
  if (!(old instanceof Element && wanted instanceof Element)) {
    if (old.nodeValue !== wanted.nodeValue) old.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of old.getAttributeNames())
    if (!wanted.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of wanted.attributes)
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  if (old instanceof HTMLElement && wanted instanceof HTMLElement) old.onclick = wanted.onclick;
  patch(old, wanted);
}

function keyOf(node: Node): string {
  return node instanceof HTMLElement ? (node.dataset.key ?? "") : "";
}
