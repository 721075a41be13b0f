import type { ActivityJson } from "./api.ts";
import { type Child, counted, element, keyed, multiline } from "./dom.ts";
import { fullTime } from "./time.ts";

// How one activity looks, in the view of actors, at its actor, and in dialogs.

/** What each cause of a failed activity means, with its fix. */
const FAILURE_ADVICE: ReadonlyMap<string, string> = new Map(
  Object.entries({
    attempts:
      "Ten attempts have failed, and they go on. Repair the cause of the error. A retry ends the back-off.",
    crashes:
      "Its attempts kept killing their processes, so it has stopped. Repair the handler or raise the memory limit before a retry, or cancel it.",
    unhandled:
      "It was rejected or has had its last attempt, and declares no step “failed”. Retry it after the repair, or cancel it.",
    step: "Its step “done” or “failed” keeps failing, or no process declares the activity. Repair the code and retry, which runs only the step.",
    invalid: "Its stored rows are damaged or incomplete. Import them again, or discard it.",
  }),
);

export function activityCount(count: number, adjective = ""): string {
  const words = [count.toLocaleString("en"), adjective, count === 1 ? "activity" : "activities"];
  return words.filter(Boolean).join(" ");
}

export function isTroubled({ phase, isLate, error }: ActivityJson): boolean {
  return phase === "failed" || Boolean(error || isLate);
}

export function activityPhaseLabel(phase: string, text = phase): HTMLElement {
  const tone = phase === "failed" ? "bad" : ["retrying", "late"].includes(phase) ? "warn" : "good";
  return element("span", { class: `state ${tone}` }, text);
}

/** An activity's name, phase, time, attempts and worker. */
export function activityLabel(activity: ActivityJson): HTMLElement {
  const { name, phase, isLate, isCanceled, time, attempts = 0, worker } = activity;
  const notes = [
    isCanceled && "canceled",
    time && `${phase === "running" ? "since" : "due"} ${fullTime(Date.parse(time))}`,
    attempts > 0 && counted(attempts, "attempt"),
    worker && `at ${worker}`,
  ];
  return element(
    "div",
    {},
    element("strong", { class: "alarm-name" }, name),
    activityPhaseLabel(isLate && phase !== "failed" ? "late" : phase),
    ...notes.filter(Boolean).map((note) => ` · ${note}`),
  );
}

/** An item of a list: `title`, and below it the activity's id, error and advice. */
export function activityItem(activity: ActivityJson, ...title: readonly Child[]): HTMLLIElement {
  const { key, id, error, cause = "" } = activity;
  const advice = FAILURE_ADVICE.get(cause);
  const item = element(
    "li",
    {},
    element("div", { class: "title" }, ...title),
    element("p", { class: "note" }, id),
    error ? element("p", { class: "reason bad alarm-error" }, multiline(error)) : null,
    advice ? element("p", { class: "note" }, advice) : null,
  );
  return keyed(`${key}#${id}`, item);
}
