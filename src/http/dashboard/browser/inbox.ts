import { call, type QueuedCountsJson, reasonOf } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { byId, type Child, counted, element, facts, keyText, show } from "./dom.ts";
import { Poller } from "./poller.ts";
import { callItem, callLabel, MAX_LISTED, phaseLabel } from "./queued-calls.ts";
import { currentView, link } from "./route.ts";
import { duration } from "./time.ts";

const EVERY_MS = 3_000;
/** Counting a backlog reads tens of thousands of rows, just when the database is busy. */
const BACKLOG_EVERY_MS = 10_000;
/** A database without an inbox seldom gets one. */
const UNUSED_EVERY_MS = 60_000;
/** As in `actors/inbox/admin/listed-call.ts`. The page can load only modules of this folder. */
const LATE_SECONDS = 10;

/** Shows the counts of queued calls and their concerns, and in the view of actors the first calls with an error. */
export const inboxPoller = new Poller(async () => {
  const title = element("h2", {}, "Queued calls");
  try {
    const { hasInbox, prefixes = [], unserved } = await call("CountQueuedCalls");
    const counts = unserved?.waiting ? [...prefixes, unserved] : prefixes;
    showConcerns("actors", counts.flatMap(concernsOf), "inbox");
    const troubled = hasInbox && currentView() === "actors" ? await readTroubled() : [];
    const used = counts.filter(({ waiting, rejected }) => waiting || rejected);
    const none = used.length === 0 ? element("p", { class: "note" }, "No call waits.") : null;
    show("inbox", title, none, ...used.flatMap(countFacts), ...troubled);
    byId("inbox").hidden = !hasInbox;
    if (counts.some(({ estimated }) => estimated)) return BACKLOG_EVERY_MS;
    return hasInbox ? EVERY_MS : UNUSED_EVERY_MS;
  } catch (error) {
    show("inbox", title, element("p", { class: "reason bad" }, reasonOf(error)));
    byId("inbox").hidden = false;
    return EVERY_MS;
  }
});

async function readTroubled(): Promise<Child[]> {
  const { calls = [], next } = await call("ListQueuedCalls", { troubled: true, limit: MAX_LISTED });
  if (calls.length === 0) return [];
  const items = calls.map((queued) =>
    callItem(queued, link("keys", { key: queued.key }, keyText(queued.key)), callLabel(queued)),
  );
  return [
    element("h3", {}, "Calls with an error"),
    element("ul", { class: "alarms" }, ...items),
    next ? element("p", { class: "note" }, 'There are more: "hedgerow inbox" lists all.') : null,
  ];
}

function countFacts(counts: QueuedCountsJson): Child[] {
  const {
    prefix,
    waiting = 0,
    failed = 0,
    stopped = 0,
    rejected = 0,
    oldestSeconds = 0,
    oldestKey: key,
  } = counts;
  const number = (count: number) => element("span", { class: "big" }, count.toLocaleString("en"));
  return [
    element("h3", {}, prefix || "Served by no cluster", counts.estimated ? " (estimated)" : null),
    facts({
      Waiting: number(waiting),
      Failed: number(failed),
      Stopped: number(stopped),
      Rejected: number(rejected),
      Oldest: key
        ? element(
            "span",
            {},
            `${duration(oldestSeconds)} for `,
            link("keys", { key }, keyText(key)),
          )
        : null,
    }),
    ...concernsOf(counts).map(({ state, text }) => element("p", {}, state, ` ${text}`)),
  ];
}

function concernsOf(counts: QueuedCountsJson): Concern[] {
  const { prefix, waiting = 0, stopped = 0, rejected = 0, oldestSeconds = 0, oldestKey } = counts;
  const concern = (phase: string, count: number, text: string): Concern[] => {
    const name = prefix || oldestKey;
    const state = phaseLabel(phase, counted(count, `${phase} call`));
    return count === 0 ? [] : [{ id: `${phase} calls ${name}`, name, selection: {}, state, text }];
  };
  if (!prefix) return concern("unserved", waiting, "No cluster has a state prefix for this key.");
  const isLate = oldestSeconds > LATE_SECONDS && waiting > stopped;
  return [
    ...concern(
      "failed",
      counts.failed ?? 0,
      "A failed call has had ten attempts, and is still retried.",
    ),
    ...concern("stopped", stopped, "A stopped call holds up its actor's later queued calls."),
    ...concern(
      "queued",
      isLate ? waiting : 0,
      `The oldest has waited for ${duration(oldestSeconds)}.`,
    ),
    ...concern("rejected", rejected, "No caller learns of a queued call's rejection."),
  ];
}
