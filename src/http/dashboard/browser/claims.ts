import { actionButton, type PageAction } from "./actions.ts";
import { call, change, type Claimant, type ClaimStatus, reasonOf } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { nodeName } from "./cluster.ts";
import { byId, element, keyed, show, showText } from "./dom.ts";
import { Poller } from "./poller.ts";
import { currentView, hrefOf, parameter } from "./route.ts";
import { age, clockTime, duration, now } from "./time.ts";

const EVERY_MS = 1_000;
/** Short, since the page must show the next leader soon if the current one hangs. */
const TIMEOUT_MS = 1_500;
/** Seconds of waiting after which a lock or semaphore needs attention. */
const LONG_WAIT_S = 10;

/** End of the leader's lease by the browser's clock, unless the leader renews the lease; null: unknown. */
let leaseEndsAt: number | null = null;
let listed: { locks: readonly ClaimStatus[]; semaphores: readonly ClaimStatus[] } | null = null;
let leftOut = 0;

/** Shows locks and semaphores with holders and waiters. Keeps the previous lists while no leader responds. */
export const claimsPoller = new Poller(async () => {
  try {
    const all = await call("Claims", {}, TIMEOUT_MS);
    const { locks = [], semaphores = [], leaseLeft = "0s" } = all;
    leaseEndsAt = now() + Number.parseFloat(leaseLeft) * 1e3;
    leftOut = all.leftOut ?? 0;
    const name = leftOut > 0 && currentView() === "locks" ? parameter("name") : "";
    const named = name === "" ? null : await call("Claims", { name }, TIMEOUT_MS);
    listed = {
      locks: merged(named?.locks, locks),
      semaphores: merged(named?.semaphores, semaphores),
    };
    showConcerns("locks", [...locks, ...semaphores].flatMap(concernsOf));
    const more = `At least ${leftOut} more are not listed: type the whole name to find one.`;
    showText("claims-note", leftOut === 0 ? "" : more);
    showClaims();
  } catch (error) {
    showText("claims-note", `The lists may be outdated: ${reasonOf(error)}`);
  }
  return EVERY_MS;
});

export function openClaims(): void {
  const filter = byId<HTMLInputElement>("claim-filter");
  filter.value = parameter("name");
  filter.oninput = () => {
    history.replaceState(null, "", hrefOf("locks", { name: filter.value }));
    showClaims();
  };
  showClaims();
}

/** Shows the remaining time of the lease. If the leader does not respond, another node takes over at the end. */
export function showLease(lease: string): void {
  const lengthMs = Number.parseFloat(lease) * 1e3;
  const leftMs = leaseEndsAt === null ? null : Math.max(0, leaseEndsAt - now());
  const left = leftMs === null ? "" : `${(leftMs / 1e3).toFixed(1)} s left of `;
  showText("lease", `${left}${lengthMs / 1e3} s`);
  const bar = byId<HTMLProgressElement>("lease-bar");
  bar.hidden = leftMs === null;
  bar.max = lengthMs;
  bar.value = leftMs ?? 0;
}

function merged(first: readonly ClaimStatus[] = [], rest: readonly ClaimStatus[] = []) {
  return [...first, ...rest.filter(({ name }) => !first.some((each) => each.name === name))];
}

function concernsOf({ name, waiters = [], waiting = 0 }: ClaimStatus): Concern[] {
  const longest = Number.parseFloat(waiters[0]?.waited ?? "0s");
  if (longest < LONG_WAIT_S) return [];
  const state = element("span", { class: "state warn" }, `${waiting} waiting`);
  return [{ name, selection: { name }, state, text: `The first has waited ${duration(longest)}.` }];
}

function showClaims(): void {
  if (listed === null) return;
  const filter = byId<HTMLInputElement>("claim-filter").value;
  const matches = ({ name }: ClaimStatus) => name.includes(filter);
  const locks = listed.locks.filter(matches);
  const semaphores = listed.semaphores.filter(matches);
  show("locks", ...locks.map(lockItem));
  show("semaphores", ...semaphores.map(semaphoreItem));
  const named = filter === "" ? "" : " with this name";
  showText("locks-note", locks.length === 0 ? `No lock${named} is held.` : "");
  showText("semaphores-note", semaphores.length === 0 ? `No permit${named} is held.` : "");
}

function lockItem(lock: ClaimStatus): HTMLLIElement {
  const { name, token = "", leaseLeft } = lock;
  const left = leaseLeft === undefined ? "" : ` · ${duration(Number.parseFloat(leaseLeft))} left`;
  return claimItem(lock, token === "" ? "free" : `token ${token}${left}`, (holder) =>
    actionButton("Revoke", `Revoke lock ${name}`, () =>
      revokeAction(`the lock ${name}`, holder, () => change("RevokeLock", { name, token })),
    ),
  );
}

function semaphoreItem(semaphore: ClaimStatus): HTMLLIElement {
  const { name, held = 0, limit = 0 } = semaphore;
  return claimItem(semaphore, `${held} of ${limit} taken`, (holder) => {
    const { owner, permitId } = holder;
    return actionButton("Revoke", `Revoke permit of ${owner} in ${name}`, () =>
      revokeAction(`a permit of ${name}`, holder, () =>
        change("RevokePermit", { name, owner, permitId }),
      ),
    );
  });
}

function claimItem(
  { name, holders = [], held = 0, waiters = [], waiting = 0 }: ClaimStatus,
  note: string,
  revokeButton: (holder: Claimant) => HTMLElement | null,
): HTMLLIElement {
  const holderRows = holders.map((holder) => {
    const since = holder.since === undefined ? null : Date.parse(holder.since);
    const time =
      since === null
        ? null
        : element("small", { class: "since" }, `for ${age(since)}, since ${clockTime(since)}`);
    const line = element(
      "div",
      { class: "holder" },
      element("span", {}, element("small", {}, "Held by "), nameOf(holder), time),
      holder.revoked ? element("span", { class: "state warn" }, "revoked") : revokeButton(holder),
    );
    return keyed(`${holder.node} ${holder.owner}`, line);
  });
  const queue = waiters.map(
    (each) => `${nameOf(each)} for ${duration(Number.parseFloat(each.waited ?? "0s"))}`,
  );
  if (waiting > queue.length) queue.push(`${waiting - queue.length} more`);
  const waitingLabel = element("span", { class: "state warn" }, `${waiting} waiting:`);
  const item = element(
    "li",
    {},
    element("div", { class: "title" }, element("h3", {}, name), element("small", {}, note)),
    ...holderRows,
    held > holders.length ? element("p", {}, `and ${held - holders.length} more holders`) : null,
    waiting === 0 ? null : element("p", {}, waitingLabel, ` ${queue.join(", ")}`),
  );
  return keyed(name, item);
}

function nameOf({ node, owner, label }: Claimant): string {
  const name = label || owner || node;
  return name === node ? nodeName(node) : `${name} on ${nodeName(node)}`;
}

function revokeAction(
  claim: string,
  holder: Claimant,
  revoke: () => Promise<{ readonly freeIn?: string | undefined }>,
): PageAction {
  return {
    question: `Revoke ${claim}?`,
    details: [
      element("p", {}, "The next renewal of ", element("strong", {}, nameOf(holder)), " fails."),
      element(
        "p",
        {},
        "The next holder begins when the lease has run out, so the two never overlap.",
      ),
    ],
    verb: "Revoke",
    isDestructive: true,
    async perform() {
      const { freeIn = "0s" } = await revoke();
      claimsPoller.refresh();
      return `Revoked ${claim}. The next holder can begin in ${duration(Number.parseFloat(freeIn))}.`;
    },
  };
}
