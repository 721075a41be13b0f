import { actionButton, type PageAction } from "./actions.ts";
import {
  activityCount,
  activityItem,
  activityLabel,
  activityPhaseLabel,
} from "./activity-items.ts";
import { type ActivityCountsJson, type ActivityJson, call, change, reasonOf } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { byId, type Child, element, facts, keyed, keyText, show } from "./dom.ts";
import { Poller } from "./poller.ts";
import { currentView, link } from "./route.ts";
import { now } from "./time.ts";

const EVERY_MS = 3_000;
/** A cluster whose services declare no activities seldom gets its first. */
const UNUSED_EVERY_MS = 15_000;
/** A search may read many stored activities. A pause of this multiple of its time bounds the load of an open view. */
const PAUSE_PER_SEARCH_TIME = 20;
const MAX_PAUSE_MS = 60_000;
/** Retrying, late and failed activities that the view lists for one name. */
const MAX_LISTED = 10;
/** Calls for one name, since a few failed activities may hide among many others. */
const MAX_CALLS = 10;

/** Shows the leader's counts of activities and their concerns, and in the view of actors the first ones in trouble. */
export const activitiesPoller = new Poller(async () => {
  const title = element("h2", {}, "Activities");
  try {
    const { names = [], partial } = await call("CountActivities");
    showConcerns("actors", names.flatMap(concernsOf), "activities");
    const startedAt = now();
    const sections: HTMLElement[] = [];
    for (const counts of names) sections.push(nameSection(counts, await findTroubled(counts)));
    const tooLow = "The counts are too low: the leader has not read all activities.";
    show(
      "activities",
      title,
      partial ? element("p", { class: "reason warn" }, tooLow) : null,
      ...sections,
    );
    byId("activities").hidden = names.length === 0;
    if (names.length === 0) return UNUSED_EVERY_MS;
    return Math.min(MAX_PAUSE_MS, Math.max(EVERY_MS, (now() - startedAt) * PAUSE_PER_SEARCH_TIME));
  } catch (error) {
    // The section stays hidden if it was. The alarms' note already says why the leader has no counts.
    show("activities", title, element("p", { class: "reason bad" }, reasonOf(error)));
    return EVERY_MS;
  }
});

function troubledCount({
  retrying = 0,
  failed = 0,
  late = 0,
  lateEnding = 0,
}: ActivityCountsJson): number {
  return retrying + failed + late + lateEnding;
}

/** Reads the database, so only for the open view, and only for a name that has something to list. */
async function findTroubled(
  counts: ActivityCountsJson,
): Promise<{ found: ActivityJson[]; hasMore: boolean }> {
  const found: ActivityJson[] = [];
  if (currentView() !== "actors" || troubledCount(counts) === 0) return { found, hasMore: false };
  const query = {
    prefix: counts.prefix,
    name: counts.name,
    phases: ["retrying", "late", "failed"],
  };
  let after = "";
  let calls = 0;
  do {
    const page = await call("ListActivities", {
      ...query,
      after,
      limit: MAX_LISTED - found.length,
    });
    found.push(...(page.activities ?? []));
    after = page.next ?? "";
  } while (
    ++calls < MAX_CALLS &&
    after !== "" &&
    found.length < Math.min(MAX_LISTED, troubledCount(counts))
  );
  return { found, hasMore: after !== "" && found.length < troubledCount(counts) };
}

function nameSection(
  counts: ActivityCountsJson,
  { found, hasMore }: Awaited<ReturnType<typeof findTroubled>>,
): HTMLElement {
  const { prefix, name, retrying = 0, failed = 0, late = 0, lateEnding = 0 } = counts;
  const subject = `${name} of ${prefix}`;
  const number = (count = 0) => element("span", { class: "big" }, count.toLocaleString("en"));
  const retry =
    retrying + failed > 0
      ? actionButton("Retry activities", `Retry activities: ${subject}`, () => retryAction(counts))
      : null;
  const items = found.map((each) =>
    activityItem(each, link("keys", { key: each.key }, keyText(each.key)), activityLabel(each)),
  );
  const more = 'There are more: "hedgerow activities" lists all.';
  const children: Child[] = [
    element("div", { class: "title" }, element("h3", {}, subject), retry),
    facts({
      Waiting: number(counts.waiting),
      Running: number(counts.running),
      Retrying: number(retrying),
      Ending: number(counts.ending),
      Failed: number(failed),
      Late: number(late + lateEnding),
      Workers: number(counts.workers),
    }),
    ...[counts.lateCause, counts.lateEndingCause].map((cause) =>
      cause ? element("p", { class: "reason warn" }, `Activities are late, since ${cause}.`) : null,
    ),
    element("ul", { class: "alarms" }, ...items),
    hasMore ? element("p", { class: "note" }, more) : null,
  ];
  return keyed(JSON.stringify([prefix, name]), element("div", {}, ...children));
}

function concernsOf(counts: ActivityCountsJson): Concern[] {
  const name = `${counts.name} of ${counts.prefix}`;
  const concern = (
    id: string,
    phase: string,
    count: number | undefined,
    text: string,
  ): Concern[] => {
    if (!count) return [];
    const state = activityPhaseLabel(phase, activityCount(count, phase));
    return [{ id: `${id} activities ${name}`, name, selection: {}, state, text }];
  };
  // A first failed attempt is too common for the first page.
  return [
    ...concern(
      "failed",
      "failed",
      counts.failed,
      "A failed activity has stopped, or has had ten attempts.",
    ),
    ...concern("late", "late", counts.late, `Due for over 10 s, since ${counts.lateCause}.`),
    ...concern(
      "ending",
      "late",
      counts.lateEnding,
      `Ended over 10 s ago, and late since ${counts.lateEndingCause}.`,
    ),
  ];
}

function retryAction({ prefix, name }: ActivityCountsJson): PageAction {
  const effect =
    "Failed and retrying activities are due at once, the failed ones with new attempts. A stored result is kept. Repair the cause first.";
  return {
    question: `Retry the failed and retrying activities ${name} of ${prefix}?`,
    details: [element("p", {}, effect)],
    verb: "Retry",
    async perform() {
      let retried = 0;
      let after = "";
      do {
        const page = await change("RetryActivities", { prefix, name, after });
        retried += page.retried ?? 0;
        after = page.next ?? "";
      } while (after !== "");
      activitiesPoller.refresh();
      return `${activityCount(retried)} of ${prefix} ${retried === 1 ? "is" : "are"} due again.`;
    },
  };
}
