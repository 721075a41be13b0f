import { actionButton, type PageAction } from "./actions.ts";
import { type AlarmSummary, readAlarmSummary } from "./alarm-counts.ts";
import {
  type AlarmJson,
  call,
  CallError,
  change,
  HANDLER_WAIT_MS,
  type PrefixAlarmsJson,
  reasonOf,
} from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { byId, counted, element, facts, keyed, keyText, multiline, show, showText } from "./dom.ts";
import { firstActors, readFirstActors } from "./first-actors.ts";
import { lateCauseNotes } from "./late-causes.ts";
import { Poller } from "./poller.ts";
import { currentView, link } from "./route.ts";
import { fullTime, now } from "./time.ts";

const COUNTS_EVERY_MS = 3_000;
/** A cluster without state prefixes seldom gets its first. */
const UNUSED_EVERY_MS = 15_000;
const LIST_EVERY_MS = 3_000;
/** A search may read many stored alarms. A pause of this multiple of its time bounds the load of an open view. */
const PAUSE_PER_SEARCH_TIME = 20;
/** A search that has waited for an absent database is repeated within this time. */
const MAX_PAUSE_MS = 60_000;
/** Retrying, late and failed alarms that the view lists for one prefix. */
const MAX_LISTED = 20;
/** Calls for one prefix, since a few failed alarms may hide among a million others. */
const MAX_CALLS = 20;

export const LATE = "ALARM_PHASE_LATE";
const FAILED = "ALARM_PHASE_FAILED";

let summary: AlarmSummary | null = null;
/** The first retrying, late and failed alarms, by state prefix. */
let listed: ReadonlyMap<string, readonly AlarmJson[]> = new Map();
/** Why the last search has failed; empty if it has not. */
let listProblem = "";

export const alarmCountsPoller = new Poller(async () => {
  const describe = () => JSON.stringify([summary?.prefixes, listedPrefixes()]);
  const before = describe();
  summary = await readAlarmSummary();
  if (describe() !== before) openActors();
  showAlarms();
  return summary.prefixes.length === 0 ? UNUSED_EVERY_MS : COUNTS_EVERY_MS;
});

/** Reads the database, so only for the open view, and only for prefixes that have something to list. */
export const alarmListPoller = new Poller(async () => {
  const found = new Map<string, AlarmJson[]>();
  const startedAt = now();
  try {
    for (const prefix of listedPrefixes()) found.set(prefix, await findAlarms(prefix));
    listed = found;
    listProblem = "";
  } catch (error) {
    listProblem = reasonOf(error);
  }
  showText("alarms-error", listProblem);
  showAlarms();
  return Math.min(
    MAX_PAUSE_MS,
    Math.max(LIST_EVERY_MS, (now() - startedAt) * PAUSE_PER_SEARCH_TIME),
  );
});

export function openActors(): void {
  if (currentView() !== "actors") return;
  alarmListPoller.refresh();
  void readFirstActors(summary?.prefixes ?? []).then(showAlarms);
}

/** Names an alarm in a sentence. */
export function alarmTitle(name: string | undefined): string {
  return name ? `the alarm ${name}` : "the unnamed alarm";
}

export function alarmName({ name }: AlarmJson): HTMLElement {
  return element("strong", { class: name ? "alarm-name" : "alarm-name note" }, name || "unnamed");
}

/** One key's alarms with their times, for a dialog. */
export function alarmList(alarms: readonly AlarmJson[]): HTMLElement {
  const item = (alarm: AlarmJson) =>
    element("li", {}, alarmName(alarm), alarmLabel({ ...alarm, name: "" }));
  return element("ul", { class: "alarms" }, ...alarms.map(item));
}

/** An alarm's phase, name, time and attempts. */
export function alarmLabel(alarm: AlarmJson): HTMLElement {
  const { name, phase, retrying, running, time, attempts = 0 } = alarm;
  const waiting = phase === LATE ? "late" : retrying ? "retrying" : "pending";
  const state = running ? "running" : phase === FAILED ? "failed" : waiting;
  const notes = [
    name,
    time && `due ${fullTime(Date.parse(time))}`,
    attempts > 0 && counted(attempts, "attempt"),
  ];
  const text = notes.filter(Boolean).map((note) => ` · ${note}`);
  return element("span", {}, phaseLabel(state), text.join(""));
}

/** The error of an alarm's last failed attempt; null if there is none. */
export function alarmError({ error }: AlarmJson): HTMLElement | null {
  return error ? element("p", { class: "reason bad alarm-error" }, multiline(error)) : null;
}

function phaseLabel(
  state: "pending" | "running" | "retrying" | "late" | "failed",
  text: string = state,
): HTMLElement {
  const tone = { pending: "good", running: "good", retrying: "warn", late: "warn", failed: "bad" }[
    state
  ];
  return element("span", { class: `state ${tone}` }, text);
}

function countsOf(prefix: string): PrefixAlarmsJson | undefined {
  return summary?.counts.find((each) => each.prefix === prefix);
}

/** Number of retrying, late and failed alarms; null if the leader does not say. */
function troubledCount(prefix: string): number | null {
  const counts = countsOf(prefix);
  if (counts === undefined) return null;
  return (counts.retrying ?? 0) + (counts.late ?? 0) + (counts.failed ?? 0);
}

function listedPrefixes(): readonly string[] {
  return summary?.prefixes.filter((prefix) => troubledCount(prefix) !== 0) ?? [];
}

async function findAlarms(prefix: string): Promise<AlarmJson[]> {
  const wanted = Math.min(MAX_LISTED, troubledCount(prefix) ?? MAX_LISTED);
  const alarms: AlarmJson[] = [];
  let after = "";
  let calls = 0;
  do {
    const limit = MAX_LISTED - alarms.length;
    const page = await call("Alarms", {
      prefix,
      phases: [LATE, FAILED],
      retrying: true,
      after,
      limit,
    });
    alarms.push(...(page.alarms ?? []));
    after = page.next ?? "";
  } while (++calls < MAX_CALLS && after !== "" && alarms.length < wanted);
  return alarms;
}

function showAlarms(): void {
  if (summary === null) return;
  const { prefixes, counts, partial, problem } = summary;
  const isUsed = prefixes.length > 0;
  byId("actors-tab").hidden = !isUsed;
  const estimated = partial
    ? "The counts are estimates: the leader does not have all alarms in memory."
    : "";
  showText("alarms-note", isUsed ? problem || estimated : "The cluster has no state prefixes.");
  const unknown = {
    name: "Alarms",
    selection: {},
    state: phaseLabel("late", "no counts"),
    text: problem,
  };
  showConcerns("actors", isUsed && problem !== "" ? [unknown] : counts.flatMap(concernsOf));
  show("alarm-prefixes", ...prefixes.map(prefixSection));
}

function concernsOf({
  prefix,
  retrying = 0,
  late = 0,
  failed = 0,
  lateCauses = [],
}: PrefixAlarmsJson): Concern[] {
  const cause = lateCauses[0] === undefined ? "" : `, since ${lateCauses[0].text}`;
  const concern = (
    phase: "retrying" | "late" | "failed",
    count: number,
    text: string,
  ): Concern[] => {
    const state = phaseLabel(phase, counted(count, `${phase} alarm`));
    return count === 0
      ? []
      : [{ id: `${phase} ${prefix}`, name: prefix, selection: {}, state, text }];
  };
  return [
    ...concern("failed", failed, "A failed alarm has had ten attempts, or its last."),
    ...concern("late", late, `Due for over 10 s${cause}.`),
    ...concern("retrying", retrying, "Two or more attempts have failed."),
  ];
}

function prefixSection(prefix: string): HTMLElement {
  const counts = countsOf(prefix);
  const { pending = 0, retrying = 0, late = 0, failed = 0 } = counts ?? {};
  const troubled = troubledCount(prefix);
  const alarms = troubled === 0 ? [] : listed.get(prefix);
  const hasFailed =
    failed + retrying > 0 || alarms?.some((alarm) => alarm.phase === FAILED || alarm.retrying);
  const label = `Retry alarms: ${prefix}`;
  const retry = hasFailed ? actionButton("Retry alarms", label, () => retryAction(prefix)) : null;
  const number = (count: number) => element("span", { class: "big" }, count.toLocaleString("en"));
  const unlisted = listProblem === "" ? "Loading…" : "The alarms could not be listed.";
  const section = element(
    "section",
    { class: "wide", "aria-label": `Actors of ${prefix}` },
    element("h2", {}, link("keys", { prefix }, prefix)),
    firstActors(prefix),
    element("div", { class: "title" }, element("h3", {}, "Alarms"), retry),
    counts
      ? facts({
          Pending: number(pending),
          Late: number(late),
          Failed: number(failed),
          Retrying: number(retrying),
        })
      : null,
    ...lateCauseNotes(prefix),
    element("ul", { class: "alarms" }, ...(alarms ?? []).map(alarmItem)),
    element(
      "p",
      { class: "note" },
      alarms === undefined ? unlisted : listNote(alarms.length, troubled),
    ),
  );
  return keyed(prefix, section);
}

function listNote(shown: number, troubled: number | null): string {
  const command = '"hedgerow alarms" lists all.';
  if (troubled === null) return `There may be more: ${command}`;
  if (troubled === 0) return "No alarm is late or failed.";
  return troubled > shown ? `${(troubled - shown).toLocaleString("en")} more: ${command}` : "";
}

function alarmItem(alarm: AlarmJson): HTMLLIElement {
  const { key, name } = alarm;
  const title = element(
    "div",
    { class: "title" },
    link("keys", { key }, keyText(key)),
    alarmLabel(alarm),
  );
  return keyed(
    name ? JSON.stringify([key, name]) : key,
    element("li", {}, title, alarmError(alarm)),
  );
}

function retryAction(prefix: string): PageAction {
  const effect =
    "Failed and retrying alarms fire at once, the failed ones with new attempts. Repair the cause first.";
  return {
    question: `Retry the failed and retrying alarms of ${prefix}?`,
    details: [element("p", {}, effect)],
    verb: "Retry",
    async perform() {
      let retried = 0;
      let after = "";
      const skipped = [];
      do {
        const page = await change("RetryAlarms", { prefix, after }, HANDLER_WAIT_MS);
        if (page.skipped !== undefined) skipped.push(page.skipped);
        retried += page.retried ?? 0;
        after = page.next ?? "";
      } while (after !== "");
      alarmCountsPoller.refresh();
      alarmListPoller.refresh();
      const done = `${counted(retried, "alarm")} of ${prefix} ${retried === 1 ? "is" : "are"} due again.`;
      if (skipped[0] === undefined) return done;
      const keys = skipped.flatMap((page) => page.keys);
      const others = keys.length > 1 ? ` and ${counted(keys.length - 1, "other key")}` : "";
      throw new CallError(Number.NaN, `${done} Skipped ${keys[0]}${others}: ${skipped[0].error}`);
    },
  };
}
