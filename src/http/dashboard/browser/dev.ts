import { byId, element } from "./dom.ts";
import { clockTime, now, sleep, timeLimit } from "./time.ts";

// The buttons that break nodes. Only pages of nodes that `hedgerow dev` started have this script.

const EVERY_MS = 500;
const TIMEOUT_MS = 3_000;

interface DevNode {
  readonly number: number;
  /** Port of the node's page. */
  readonly port: number;
  /** Address of the node's peer listener. */
  readonly address: string;
  readonly role: string;
  readonly state: string;
  readonly isRunning: boolean;
  readonly isPaused: boolean;
  readonly isCutOff: boolean;
}

interface DevCluster {
  readonly nodes: readonly DevNode[];
  readonly events: readonly { readonly at: number; readonly text: string }[];
}

/** Labels of a node's buttons. */
function labelsOf({ isRunning, isPaused, isCutOff }: DevNode): readonly string[] {
  return [
    "Kill",
    isPaused ? "Resume" : "Pause",
    isCutOff ? "Connect" : "Cut off",
    isRunning ? "Restart" : "Start",
  ];
}

/** Buttons after which a node cannot serve its page. */
const ENDS_PAGE = ["Kill", "Pause", "Restart"];

let nodes: readonly DevNode[] = [];

/** Sends a command, and returns the cluster's state. Returns null if this node or `hedgerow dev` does not respond. */
async function ask(command: Record<string, string> = {}): Promise<DevCluster | null> {
  try {
    const response = await fetch("dashboard/control", {
      method: "POST",
      headers: { "x-hedgerow-control": "1" },
      body: new URLSearchParams(command),
      signal: timeLimit(TIMEOUT_MS),
    });
    return response.ok ? ((await response.json()) as DevCluster) : null;
  } catch {
    return null; // the page's header shows that the node does not respond
  }
}

async function press(node: DevNode, label: string): Promise<void> {
  const action = label === "Start" ? "restart" : label.toLowerCase();
  if ((await ask({ node: `${node.number}`, action })) === null) {
    const text = `${label} of node ${node.number} got no response, and may have taken effect: look at its state`;
    byId("dev-events").prepend(eventItem({ at: now(), text }));
  }
  if (!ENDS_PAGE.includes(label) || !isOwn(node)) return;
  const other = nodes.find((each) => isReady(each) && !isOwn(each));
  if (other !== undefined) location.assign(urlOf(other));
}

function eventItem({ at, text }: DevCluster["events"][number]): HTMLLIElement {
  return element("li", {}, element("time", {}, clockTime(at)), text);
}

function isOwn({ port }: DevNode): boolean {
  return `${port}` === location.port;
}

function isReady({ state }: DevNode): boolean {
  return state === "ready";
}

function urlOf({ port }: DevNode): string {
  return `${location.protocol}//${location.hostname}:${port}/`;
}

/** A node with its buttons. The buttons are never replaced, since a new button would lose the keyboard's focus. */
class NodeItem {
  readonly element: HTMLLIElement;
  readonly #role = element("span", { class: "badge" }, "leader");
  readonly #state = element("span", { class: "state" });
  readonly #buttons: readonly HTMLButtonElement[];

  constructor(node: DevNode) {
    const { number, address } = node;
    const link = element("a", { href: urlOf(node) }, `Node ${number}`);
    if (isOwn(node)) link.setAttribute("aria-current", "page");
    this.#buttons = labelsOf(node).map(() => {
      const button = element("button", { type: "button" });
      button.onclick = () => {
        const isDisabled = button.getAttribute("aria-disabled") === "true";
        if (!isDisabled) void press(node, button.textContent);
      };
      return button;
    });
    this.element = element(
      "li",
      {},
      element("span", { class: "name" }, link, element("small", {}, ` ${address} `), this.#role),
      this.#state,
      element("span", { class: "buttons" }, ...this.#buttons),
    );
    this.show(node);
  }

  show(node: DevNode): void {
    this.#role.hidden = node.role !== "leader";
    this.#state.textContent = node.state;
    this.#state.className = `state ${isReady(node) ? "good" : "bad"}`;
    for (const [index, label] of labelsOf(node).entries()) {
      const button = this.#buttons[index] as HTMLButtonElement;
      if (button.textContent === label) continue;
      button.textContent = label;
      button.setAttribute("aria-label", `${label} node ${node.number}`);
    }
    // The attribute `disabled` would remove the focus.
    for (const button of this.#buttons.slice(0, -1))
      button.setAttribute("aria-disabled", `${!node.isRunning}`);
  }
}

const items = new Map<number, NodeItem>();
const MAX_EVENTS = 5;
/** Time of the newest event that is shown. */
let shownUntil = 0;

function show({ nodes: found, events }: DevCluster): void {
  nodes = found;
  for (const node of nodes) {
    const item = items.get(node.number) ?? new NodeItem(node);
    if (!items.has(node.number)) byId("dev-nodes").append(item.element);
    items.set(node.number, item);
    item.show(node);
  }
  // Adds only new events, since screen readers announce each change.
  const fresh = events.filter(({ at }) => at > shownUntil);
  shownUntil = events[0]?.at ?? 0;
  const list = byId("dev-events");
  list.prepend(...fresh.map(eventItem));
  while (list.children.length > MAX_EVENTS) list.lastElementChild?.remove();
}

for (;;) {
  const cluster = document.hidden ? null : await ask();
  if (cluster !== null) show(cluster);
  await sleep(EVERY_MS);
}
