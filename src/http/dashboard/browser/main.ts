import { showAccess } from "./actions.ts";
import { activitiesPoller } from "./activities.ts";
import { hasStatePrefix } from "./alarm-counts.ts";
import { alarmCountsPoller, alarmListPoller, openActors } from "./alarms.ts";
import {
  askForToken,
  call,
  forgetPage,
  metrics,
  readAccess,
  reasonOf,
  type Status,
} from "./api.ts";
import { claimsPoller, openClaims, showLease } from "./claims.ts";
import { addEvent, showStatus } from "./cluster.ts";
import { byId, keyText, row, show, showText } from "./dom.ts";
import { inboxPoller } from "./inbox.ts";
import { keyPoller, openKey } from "./key-details.ts";
import { keyOwnerPoller, openKeyOwner } from "./key-owner.ts";
import { openKeyTree } from "./key-tree.ts";
import { showFailedMessages } from "./message-failures.ts";
import { showNewKeyButton } from "./new-key.ts";
import { ownersPoller } from "./owners.ts";
import { Poller } from "./poller.ts";
import { processesPoller, showLeadingProcess } from "./processes.ts";
import { showRates } from "./rates.ts";
import { currentView, parameter, VIEWS, type ViewName } from "./route.ts";
import { stepsPoller } from "./running-steps.ts";
import { openSchedules, runsPoller, schedulesPoller } from "./schedules.ts";
import { sleep } from "./time.ts";

const TICK_MS = 250;
const STATUS_EVERY_MS = 1_000;
const MIB = 1024 * 1024;

/** How each view shows the URL's selection. */
const OPENERS: Readonly<Record<ViewName, readonly (() => void)[]>> = {
  cluster: [openKeyOwner],
  schedules: [openSchedules],
  actors: [openActors, () => inboxPoller.refresh(), () => activitiesPoller.refresh()],
  keys: [openKeyTree, openKey],
  locks: [openClaims],
};

let settings: Status["settings"];
let isResponding = true;
/** Whether the page has had a token without a scope, and so may show what a scope must not see. */
let hasSeenAll = false;

/** Reads the state in the node's memory, and its readiness. */
const statusPoller = new Poller(async () => {
  let failure: string | null = null;
  let status: Status | undefined;
  try {
    status = await call("Status", { askReadiness: true });
    if (status.scope && hasSeenAll) forgetPage(); // the nodes' tokens have changed
    hasSeenAll ||= !status.scope;
    showAccess(await readAccess());
    showNewKeyButton();
    showStatus(status);
    showLeadingProcess(status.leader ?? "");
    // Without settings the page reads nothing else, and a scope may read little of it.
    settings = status.scope ? undefined : status.settings;
    byId("locks-tab").hidden = settings?.lease === undefined;
    byId("keys-tab").hidden = byId("schedules-tab").hidden = !hasLog();
    if (!status.scope) {
      const measured = await metrics();
      showRates(measured);
      showFailedMessages(measured);
      await showSpillStores();
    }
  } catch (error) {
    failure = reasonOf(error);
  }
  if (isResponding !== (failure === null))
    addEvent(isResponding ? "this node does not respond" : "this node responds again");
  isResponding = failure === null;
  showHealth(failure, status);
  return STATUS_EVERY_MS;
});

/** Shows the state in the header, and above each view the problem that `/readyz` reports. */
function showHealth(failure: string | null, status: Status | undefined): void {
  const { problem = "", goLeader = "", scope = "", restoreHold } = status ?? {};
  showText("live", failure ?? (problem === "" ? "live" : "not ready"));
  byId("live").className = failure === null && problem === "" ? "state good" : "state bad";
  const goProblem = `the leader ${goLeader} is a node of Go's hedge or spindle: see docs/operate/from-hedge.md`;
  const scopeProblem = `the scope ${scope} sees only the leader, the members and its workers here: for the rest, change to an rw or ro token`;
  const holdProblem = restoreHold
    ? 'the database is a restored backup or a copy: alarms, activities, queued calls and cron jobs wait for "hedgerow restore release"'
    : "";
  const reason = problem || holdProblem || (goLeader && goProblem) || (scope && scopeProblem);
  showText("problem", reason);
  byId("problem").hidden = reason === "";
}

function hasLog(): boolean {
  return settings?.lease !== undefined && Boolean(settings.logTable);
}

/** Shows the node's spill stores, or hides the section if there are none. */
async function showSpillStores(): Promise<void> {
  const { stores = [] } = await call("SpillStats");
  byId("spill").hidden = stores.length === 0;
  const rows = stores.map(({ name, records = "0", bytes = "0", lost = "0" }) =>
    row(name, records, `${(Number(bytes) / MIB).toFixed(1)} MiB`, lost),
  );
  show("spill-stores", ...rows);
}

/** Reads what the open view shows, and less often what the navigation counts. */
function tick(): void {
  statusPoller.tick();
  const view = currentView();
  const showsActor = view === "keys" && hasStatePrefix(parameter("key"));
  processesPoller.tick(view === "cluster" || showsActor);
  if (settings?.lease === undefined) return;
  ownersPoller.tick();
  if (view === "cluster") keyOwnerPoller.tick();
  claimsPoller.tick(view === "cluster" || view === "locks");
  showLease(settings.lease);
  if (!hasLog()) return;
  schedulesPoller.tick(view === "cluster" || view === "schedules");
  if (view === "schedules") runsPoller.tick();
  alarmCountsPoller.tick();
  stepsPoller.tick();
  inboxPoller.tick(view === "cluster" || view === "actors");
  activitiesPoller.tick(view === "cluster" || view === "actors");
  if (view === "actors") alarmListPoller.tick();
  if (view === "keys") keyPoller.tick();
}

function openView(): void {
  const current = currentView();
  for (const view of VIEWS) {
    byId(`${view}-view`).hidden = view !== current;
    byId(`${view}-tab`).ariaCurrent = view === current ? "page" : null;
  }
  byId<HTMLDialogElement>("confirm").close();
  const selection = parameter("key") || parameter("name");
  document.title = `${keyText(selection) || current} · Hedgerow`;
  for (const open of OPENERS[current]) open();
}

addEventListener("hashchange", () => {
  openView();
  // The details follow a list of many links, or replace the list.
  byId(`${currentView()}-view`).querySelector<HTMLElement>(".details h2")?.focus();
});
byId("change-token").onclick = async () => {
  await askForToken("change");
  statusPoller.refresh();
};

openView();
for (;;) {
  if (!document.hidden) tick();
  await sleep(TICK_MS);
}
