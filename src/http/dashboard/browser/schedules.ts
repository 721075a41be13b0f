import { actionButton, type PageAction } from "./actions.ts";
import { call, change, reasonOf, type RunJson, type ScheduleJson } from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { byId, counted, element, facts, keyed, multiline, show, showText } from "./dom.ts";
import { Poller } from "./poller.ts";
import { currentView, link, parameter } from "./route.ts";
import { clockTime, duration, fullTime, now, relativeTime } from "./time.ts";

const LIST_EVERY_MS = 3_000;
/** The node reads one row per schedule. This pause for each keeps a page below 5 rows per second. */
const PAUSE_PER_SCHEDULE_MS = 200;
const RUNS_EVERY_MS = 2_000;
const PAGE = 50;
const STRIP_RUNS = 10;
/** Milliseconds after its time at which a run that has not begun is overdue, and the previous run overlong. */
const OVERDUE_MS = 60_000;

const OVERLONG = "the run began, and has outlasted the next time.";

const TONES: Readonly<Record<string, string>> = {
  ok: "good",
  running: "busy",
  failed: "bad",
  "timed out": "bad",
  "given up": "bad",
  overdue: "bad",
  overlong: "bad",
  interrupted: "warn",
  paused: "warn",
};

let schedules: readonly ScheduleJson[] | null = null;
let listedAt = 0;
let shownCount = PAGE;
let history: { readonly name: string; readonly runs: readonly RunJson[] } | null = null;

export const schedulesPoller = new Poller(async () => {
  try {
    schedules = (await call("Schedules")).schedules ?? [];
    listedAt = now();
    showText("schedules-error", "");
    showSchedules();
  } catch (error) {
    showText("schedules-error", reasonOf(error));
  }
  return Math.max(LIST_EVERY_MS, (schedules?.length ?? 0) * PAUSE_PER_SCHEDULE_MS);
});

/** Follows the selected schedule, also between two reads of a long list. */
export const runsPoller = new Poller(async () => {
  const name = selectedName();
  if (name === "") return RUNS_EVERY_MS;
  if (schedules?.every((each) => each.name !== name)) {
    showText("runs-error", ""); // the view says that there is no such schedule
    return RUNS_EVERY_MS;
  }
  try {
    const { runs = [] } = await call("ScheduleRuns", { name });
    history = { name, runs };
    schedules &&= schedules.map((each) => (each.name === name ? withRuns(each, runs) : each));
    showText("runs-error", "");
    showSchedules();
  } catch (error) {
    showText("runs-error", reasonOf(error));
  }
  return RUNS_EVERY_MS;
});

export function openSchedules(): void {
  byId("schedule-filter").oninput = () => {
    shownCount = PAGE;
    showSchedules();
  };
  byId("more-schedules").onclick = () => {
    shownCount += PAGE;
    showSchedules();
  };
  byId("reload-schedules").onclick = () => schedulesPoller.refresh();
  showSchedules();
  runsPoller.refresh();
}

function selectedName(): string {
  return currentView() === "schedules" ? parameter("name") : "";
}

function withRuns(schedule: ScheduleJson, runs: readonly RunJson[]): ScheduleJson {
  const lastSuccess =
    runs.find(({ outcome, superseded }) => outcome === "ok" && !superseded)?.ended ??
    schedule.lastSuccess;
  return { ...schedule, runs: runs.slice(0, STRIP_RUNS), ...(lastSuccess && { lastSuccess }) };
}

function showSchedules(): void {
  const name = selectedName();
  byId("schedules-view").classList.toggle("selected", name !== "");
  showText("schedule-name", name);
  if (schedules === null) return;
  const failing = schedules.filter(isFailing);
  const paused = schedules.filter((each) => stateOf(each) === "paused");
  showConcerns("schedules", [...failing.map(concernOf), ...paused.map(pauseConcernOf)]);
  const filter = byId<HTMLInputElement>("schedule-filter").value.toLowerCase();
  const found = [...failing, ...schedules.filter((each) => !isFailing(each))].filter((each) =>
    each.name.toLowerCase().includes(filter),
  );
  show("schedules", ...found.slice(0, shownCount).map(scheduleItem));
  byId("more-schedules").hidden = found.length <= shownCount;
  const part = filter === "" ? "" : `${found.length} of `;
  const total = `${part}${counted(schedules.length, "schedule")}, as of ${clockTime(listedAt)}`;
  showText(
    "schedules-note",
    schedules.length === 0 ? "No program has declared a schedule." : total,
  );
  showSchedule(schedules.find((each) => each.name === name));
}

function outcomeOf({ outcome }: RunJson): string {
  return outcome ? outcome.replace("_", " ") : "running";
}

/** The repetition of an old time must not hide that the latest one has failed. */
function lastRunOf({ runs = [] }: ScheduleJson): RunJson | undefined {
  return runs.find(({ superseded, outcome }) => !superseded || !outcome) ?? runs[0];
}

function stateOf(schedule: ScheduleJson): string {
  const { next, pausedAt } = schedule;
  const last = lastRunOf(schedule);
  if (pausedAt !== undefined) return "paused";
  const outcome = last === undefined ? "no run yet" : outcomeOf(last);
  const isOverdue = next !== undefined && Date.parse(next) < listedAt - OVERDUE_MS;
  if (!isOverdue) return outcome;
  return outcome === "running" ? "overlong" : "overdue";
}

function isFailing(schedule: ScheduleJson): boolean {
  return TONES[stateOf(schedule)] === "bad";
}

function stateLabel(state: string): HTMLElement {
  return element("span", { class: `state ${TONES[state] ?? ""}` }, state);
}

function timeOf({ began, time = "" }: RunJson): number {
  return Date.parse(began ?? time);
}

function concernOf(schedule: ScheduleJson): Concern {
  const { name, next = "" } = schedule;
  const last = lastRunOf(schedule);
  const state = stateOf(schedule);
  const text =
    state === "overdue" || last === undefined
      ? `Due ${relativeTime(Date.parse(next))}, but no process has begun the run.`
      : `${relativeTime(timeOf(last))}: ${state === "overlong" ? OVERLONG : last.error}`;
  return { name, selection: { name }, state: stateLabel(state), text };
}

function pauseConcernOf({ name, pausedAt = "" }: ScheduleJson): Concern {
  const text = `${relativeTime(Date.parse(pausedAt))}: its times are skipped until you resume it.`;
  return { name, selection: { name }, state: stateLabel("paused"), text, isIntended: true };
}

function scheduleItem(schedule: ScheduleJson): HTMLLIElement {
  const { name, cron = "", next, runs = [] } = schedule;
  const due = next === undefined ? "" : ` · next ${relativeTime(Date.parse(next))}`;
  const item = link(
    "schedules",
    { name },
    element("strong", {}, name),
    strip(runs),
    element("small", {}, element("code", {}, cron), due),
    stateLabel(stateOf(schedule)),
    isFailing(schedule) ? element("small", { class: "why" }, concernOf(schedule).text) : null,
  );
  if (name === selectedName()) item.ariaCurrent = "true";
  return keyed(name, element("li", {}, item));
}

/** The last outcomes, oldest first. Their heights differ as well as their colours. */
function strip(runs: readonly RunJson[]): HTMLElement {
  const cells = runs.toReversed().map((run) => {
    const title = `${clockTime(timeOf(run))}: ${outcomeOf(run)}`;
    return element("i", { class: TONES[outcomeOf(run)] ?? "", title });
  });
  const good = runs.filter(({ outcome }) => outcome === "ok").length;
  const label = `${good} of the last ${counted(runs.length, "run")} ok`;
  return element("span", { class: "strip", role: "img", "aria-label": label }, ...cells);
}

function showSchedule(schedule: ScheduleJson | undefined): void {
  if (schedule === undefined) {
    show("schedule-facts", element("p", { class: "note" }, "There is no such schedule."));
    show("schedule-actions");
    show("runs");
    return;
  }
  const { name, cron = "", timeZone = "", next, pausedAt, lastSuccess } = schedule;
  const summary = facts({
    Timetable: cron === "" ? null : element("span", {}, element("code", {}, cron), ` ${timeZone}`),
    "Next run": next === undefined ? null : fullTime(Date.parse(next)),
    Paused: pausedAt === undefined ? null : fullTime(Date.parse(pausedAt)),
    "Last success": lastSuccess === undefined ? "none" : fullTime(Date.parse(lastSuccess)),
  });
  // The list of runs has the reason of a failure, but not of a missing or overlong run.
  const isLate = ["overdue", "overlong"].includes(stateOf(schedule));
  const reason = isLate ? element("p", { class: "reason bad" }, concernOf(schedule).text) : null;
  show("schedule-facts", reason, summary);
  const runNow = actionButton("Run now", `Run now: ${name}`, () => runAction(name));
  const pauseOrResume =
    pausedAt === undefined
      ? actionButton("Pause", `Pause: ${name}`, () => pauseAction(name))
      : actionButton("Resume", `Resume: ${name}`, () => resumeAction(name));
  show("schedule-actions", pauseOrResume, runNow);
  const runs = history?.name === name ? history.runs : (schedule.runs ?? []);
  const none = runs.length === 0 ? element("li", { class: "note" }, "No run is recorded.") : null;
  show("runs", ...runs.map((run) => runItem(run, repeatButton(name, run, runs))), none);
}

/** Each time that has not succeeded gets one button, at its last scheduled entry. */
function repeatButton(name: string, run: RunJson, runs: readonly RunJson[]): HTMLElement | null {
  const { time = "" } = run;
  const ofTime = runs.filter((each) => each.time === time);
  if (!run.outcome || ofTime.some(({ outcome }) => outcome === "ok")) return null;
  if (ofTime.find(({ manual }) => !manual) !== run) return null;
  const label = `Repeat the run of ${clockTime(Date.parse(time))}`;
  return actionButton("Repeat", label, () => repeatAction(name, time));
}

function runItem(run: RunJson, repeat: HTMLElement | null): HTMLLIElement {
  const { time = "", began, ended, attempt = 0, manual, node, error } = run;
  const isLate = timeOf(run) - Date.parse(time) > OVERDUE_MS || (manual && attempt > 1);
  const due = isLate && `for ${clockTime(Date.parse(time))}`;
  const tookMs = began && (ended ? Date.parse(ended) : now()) - Date.parse(began);
  const took =
    typeof tookMs !== "number" ? "" : tookMs < 1e3 ? `${tookMs} ms` : duration(tookMs / 1e3);
  const notes = [took, attempt > 1 && `attempt ${attempt}`, manual && "by hand", due, node];
  return element(
    "li",
    {},
    stateLabel(outcomeOf(run)),
    element("time", {}, clockTime(timeOf(run))),
    element("small", {}, notes.filter(Boolean).join(" · ")),
    error
      ? element("p", { class: `reason ${TONES[outcomeOf(run)] ?? ""}` }, multiline(error))
      : null,
    repeat,
  );
}

function pauseAction(name: string): PageAction {
  const effect = "Its times are skipped until you resume it. A running attempt continues.";
  return {
    question: `Pause ${name}?`,
    details: [element("p", {}, effect)],
    verb: "Pause",
    async perform() {
      replaceSchedule((await change("PauseSchedule", { name })).schedule);
      return `${name} is paused.`;
    },
  };
}

function resumeAction(name: string): PageAction {
  return {
    question: `Resume ${name}?`,
    details: [element("p", {}, "The job runs again at its next time. Skipped times stay skipped.")],
    verb: "Resume",
    async perform() {
      replaceSchedule((await change("ResumeSchedule", { name })).schedule);
      return `${name} is resumed.`;
    },
  };
}

/** Shows a changed schedule at once, since a long list is read rarely. */
function replaceSchedule(changed: ScheduleJson | undefined): void {
  schedules &&= schedules.map((each) => (each.name === changed?.name ? changed : each));
  showSchedules();
}

function repeatAction(name: string, time: string): PageAction {
  const effect = "One process runs the job once, and the job gets that time as its own.";
  return {
    question: `Repeat the run of ${name} for ${clockTime(Date.parse(time))}?`,
    details: [element("p", {}, effect)],
    verb: "Repeat",
    async perform({ id }) {
      const { run } = await change("RepeatRun", { id, name, time });
      runsPoller.refresh();
      return `${name} has begun on ${run?.node}.`;
    },
  };
}

function runAction(name: string): PageAction {
  const effect = "One process runs the job once, for the present. The next regular time stays.";
  return {
    question: `Run ${name} now?`,
    details: [element("p", {}, effect)],
    verb: "Run now",
    async perform({ id }) {
      const { run } = await change("RunSchedule", { id, name });
      runsPoller.refresh();
      return `${name} has begun on ${run?.node}.`;
    },
  };
}
