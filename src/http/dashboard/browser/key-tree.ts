import { call, reasonOf } from "./api.ts";
import { button, byId, element, keyed, keyText, show } from "./dom.ts";
import { KeyLevel, type TreeRow } from "./key-level.ts";
import { hrefOf, link, parameter } from "./route.ts";
import { relativeTime, sleep } from "./time.ts";

const TYPING_PAUSE_MS = 150;
/** The folders of actors' alarms, activities and ids. The tree lists them only for a typed prefix, since an actor's view changes them safely. */
const INTERNAL_FOLDERS = ["__activities/", "__alarms/", "__calls/", "__inputs/", "__timers/"];

interface Branch {
  readonly level: KeyLevel;
  isReading: boolean;
  problem: string;
}

/** The top of the tree and its open folders, by prefix. The tree is read on demand, and never polled. */
let branches = new Map<string, Branch>();
let top: string | null = null;
/** Folders that the user has opened or closed. Other folders are open if they contain the selected key. */
const choices = new Map<string, boolean>();

export function openKeyTree(): void {
  const input = byId<HTMLInputElement>("prefix");
  input.value = parameter("prefix");
  input.oninput = async () => {
    const prefix = input.value;
    history.replaceState(null, "", hrefOf("keys", { prefix, key: parameter("key") }));
    await sleep(TYPING_PAUSE_MS);
    if (prefix === input.value) showTree(prefix);
  };
  byId("search").onsubmit = (event) => {
    event.preventDefault();
    location.hash = hrefOf("keys", { prefix: input.value, key: input.value });
  };
  byId("reload-keys").onclick = reloadKeyTree;
  showTree(input.value);
}

export function reloadKeyTree(): void {
  branches = new Map();
  draw();
}

function showTree(prefix: string): void {
  if (prefix !== top) branches = new Map();
  top = prefix;
  draw();
}

function draw(): void {
  if (top !== null) show("keys", ...branchItems(top));
}

async function readPage(branch: Branch): Promise<void> {
  if (branch.isReading) return;
  branch.isReading = true;
  try {
    await branch.level.readPage();
    branch.problem = "";
  } catch (error) {
    branch.problem = reasonOf(error);
  }
  branch.isReading = false;
  draw();
}

function branchOf(prefix: string): Branch {
  const known = branches.get(prefix);
  if (known !== undefined) return known;
  const level = new KeyLevel(prefix, (request) => call("Keys", request));
  const branch = { level, isReading: false, problem: "" };
  branches.set(prefix, branch);
  void readPage(branch);
  return branch;
}

function branchItems(prefix: string): HTMLLIElement[] {
  const branch = branchOf(prefix);
  const { level, isReading, problem } = branch;
  const nameStart = prefix === top ? 0 : prefix.length;
  const rows = level.rows.filter(({ path }) => prefix !== "" || !INTERNAL_FOLDERS.includes(path));
  const items = rows.map((row) => keyed(row.path, rowItem(row, row.path.slice(nameStart))));
  const none = prefix === "" ? "There are no keys." : "No key has this prefix.";
  const note = isReading ? "Loading…" : problem || (items.length > 0 || level.hasMore ? "" : none);
  if (note !== "") items.push(element("li", { class: "note" }, note));
  if (level.hasMore && !isReading) {
    const more = button(problem ? "Try again" : "More keys", () => void readPage(branch));
    items.push(keyed(`more ${prefix}`, element("li", { class: "more" }, more)));
  }
  return items;
}

function rowItem({ path, newest }: TreeRow, name: string): HTMLLIElement {
  const selected = parameter("key");
  if (newest !== null) {
    const changed = element("small", {}, relativeTime(Date.parse(newest)));
    const selection = { prefix: top ?? "", key: path };
    const item = link("keys", selection, element("span", {}, keyText(name || path)), changed);
    if (path === selected) item.ariaCurrent = "true";
    return element("li", {}, item);
  }
  if (selected.startsWith(path) && !choices.has(path)) choices.set(path, true);
  const isOpen = choices.get(path) ?? false;
  const toggle = () => {
    choices.set(path, !isOpen);
    branches.delete(path);
    draw();
  };
  const folder = button(keyText(name), toggle, { class: "folder", "aria-expanded": `${isOpen}` });
  return element("li", {}, folder, isOpen ? element("ul", {}, ...branchItems(path)) : null);
}
