import { actionButton, type PageAction } from "./actions.ts";
import { change, type Member, type Status } from "./api.ts";
import { addressLabel, byId, element, row, show, showText, withAddresses } from "./dom.ts";
import { age, clockTime, now } from "./time.ts";

const MAX_EVENTS = 50;
const STEP_DOWN_TIMEOUT_MS = 30_000;

let last: Status | null = null;

/** Shows leader and members, and adds events for changes since the previous status. */
export function showStatus(status: Status): void {
  const { leader = "", token = "", members = [], settings } = status;
  show("node", addressLabel(status.node));
  showText("cluster", settings?.lockName ? `cluster ${settings.lockName},` : "");
  byId("leadership").hidden = settings !== undefined && settings.lease === undefined;
  show("leader", addressLabel(leader || "no leader is known"));
  const since = Number(token) / 1e3; // a token is the time of the takeover, in microseconds
  const hasTerm = leader !== "" && token !== ""; // a scope gets no token
  showText("term", hasTerm ? `for ${age(since)}, since ${clockTime(since)}` : "");
  showText("fence", hasTerm ? token : "–");
  const releases = new Set(members.map(({ release = "" }) => release));
  const mixed = releases.size > 1 ? ` · ${releases.size} releases` : "";
  showText("count", `${members.length} known to this node${mixed}`);
  show("members", ...members.map((member) => memberRow(member, leader)));
  const stepDown = actionButton("Step down", `Step down ${leader}`, () => stepDownAction(status));
  show("leader-actions", leader === "" ? null : stepDown);
  if (last === null) for (const { at, text } of past(status)) addEvent(text, at);
  else for (const event of changes(last, status)) addEvent(event);
  last = status;
}

export function addEvent(text: string, at = now()): void {
  const events = byId("events");
  if (events.firstElementChild?.className === "empty") events.replaceChildren();
  events.prepend(element("li", {}, element("time", {}, clockTime(at)), " ", withAddresses(text)));
  while (events.children.length > MAX_EVENTS) events.lastElementChild?.remove();
}

function stepDownAction({ leader, token, members = [] }: Status): PageAction {
  const candidates = members
    .filter(({ address, passive }) => address !== leader && !passive)
    .filter(isHealthy)
    .filter(runsHedgerow)
    .map(({ address, name }) => element("option", { value: address }, name || address));
  const anyMember = element("option", { value: "" }, "Any other member");
  const successor = element("select", { id: "successor" }, anyMember, ...candidates);
  return {
    question: `Make ${leader} step down?`,
    details: [
      element("p", {}, "The node keeps its locks, permits and keys. Its leader tasks stop."),
      element("label", { for: "successor" }, "Preferred next leader"),
      successor,
    ],
    verb: "Step down",
    async perform() {
      const request = { to: successor.value, token };
      return `${(await change("StepDown", request, STEP_DOWN_TIMEOUT_MS)).leader} leads now.`;
    },
  };
}

/** The name of the member at this address, or the address. */
export function nodeName(address: string): string {
  return last?.members?.find((member) => member.address === address)?.name || address;
}

function isHealthy({ state }: Member): boolean {
  return state === "participant" || state === "viewer";
}

/** Whether the member runs Hedgerow. A node of Go's hedge has no incarnation. */
function runsHedgerow({ incarnation }: Member): boolean {
  return Number(incarnation) > 0;
}

function memberRow(member: Member, leader: string) {
  const { address, name, state, incarnation, release, passive } = member;
  const health = isHealthy(member) ? "good" : "bad";
  return row(
    element(
      "span",
      {},
      addressLabel(name || address),
      " ",
      address === leader ? element("span", { class: "badge" }, "leader") : null,
      name && name !== address
        ? element("small", { class: "address" }, addressLabel(address))
        : null,
    ),
    element("span", { class: `state ${health}` }, passive && health === "good" ? "passive" : state),
    release || "unknown",
    runsHedgerow(member) ? age(Number(incarnation)) : "unknown",
  );
}

/** Events before the page was opened, as far as the status has them. */
function past({ leader, token, members = [] }: Status) {
  const events = members.filter(runsHedgerow).map(({ address, incarnation }) => ({
    at: Number(incarnation),
    text: `${address} started`,
  }));
  if (leader && token) events.push({ at: Number(token) / 1e3, text: `${leader} leads` });
  return events.toSorted((a, b) => a.at - b.at);
}

function changes(before: Status, after: Status): string[] {
  const events: string[] = [];
  const old = new Map(before.members?.map((member) => [member.address, member]));
  for (const { address, state, incarnation } of after.members ?? []) {
    const known = old.get(address);
    old.delete(address);
    if (known === undefined) events.push(`${address} joined`);
    else if (known.incarnation !== incarnation) events.push(`${address} started again`);
    else if (known.state !== state) events.push(`${address} is ${state}`);
  }
  for (const address of old.keys()) events.push(`${address} left`);
  const { leader = "", token } = after;
  if (leader === "" && before.leader) events.push("no leader is known");
  else if (leader !== "" && (token !== before.token || leader !== before.leader))
    events.push(`${leader} leads`);
  return events;
}
