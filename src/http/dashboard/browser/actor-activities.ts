import { actionButton, type PageAction } from "./actions.ts";
import { activityItem, activityLabel, isTroubled } from "./activity-items.ts";
import {
  type ActivityJson,
  CallError,
  CONFLICT,
  change,
  hasCode,
  NOT_FOUND,
  reasonOf,
} from "./api.ts";
import { type Child, element, keyText } from "./dom.ts";

/** An actor may have 1,000. */
const MAX_SHOWN = 50;

/** The actor's activities with their buttons, those in trouble first. `reloading` makes an action show its result. */
export function activitySection(
  activities: readonly ActivityJson[],
  reloading: (action: PageAction) => PageAction,
): Child[] {
  if (activities.length === 0) return [];
  const shown = activities
    .toSorted((a, b) => Number(isTroubled(b)) - Number(isTroubled(a)))
    .slice(0, MAX_SHOWN);
  const items = shown.map((activity) => {
    const { name, id, phase, outcome, isCanceled, cause } = activity;
    const offer = (text: string, actionOf: (activity: ActivityJson) => PageAction) =>
      actionButton(text, `${text} the activity ${name} ${id}`, () => reloading(actionOf(activity)));
    const mayRetry = cause !== "invalid" && phase !== "running" && Boolean(activity.error || cause);
    const buttons = element(
      "span",
      { class: "tools" },
      mayRetry ? offer("Retry", retryAction) : null,
      outcome || isCanceled || cause === "invalid" ? null : offer("Cancel", cancelAction),
      offer("Discard", discardAction),
    );
    return activityItem(activity, activityLabel(activity), buttons);
  });
  const more = `${activities.length - shown.length} more: "hedgerow actor show" lists all.`;
  return [
    element("div", { class: "title" }, element("h3", {}, "Activities")),
    element("ul", { class: "alarms" }, ...items),
    activities.length > shown.length ? element("p", { class: "note" }, more) : null,
  ];
}

function retryAction(activity: ActivityJson): PageAction {
  const title = titleOf(activity);
  const effect = activity.outcome
    ? "The stored outcome is kept, and only the actor's step runs again. Repair the cause first."
    : "The next attempt is due at once, and a failed activity gets new attempts. Repair the cause first.";
  return {
    question: `Retry ${title}?`,
    details: detailsOf(activity, effect),
    verb: "Retry",
    async perform() {
      const response = await changeActivity(activity, "RETRY");
      if (response?.changed) return `Retrying ${title}.`;
      return `Nothing to retry: ${title} ${response ? "is due or running" : "has ended"}.`;
    },
  };
}

function cancelAction(activity: ActivityJson): PageAction {
  const title = titleOf(activity);
  const effect =
    "No further attempt begins, and a running one is signaled. The actor's step “failed” follows, or “done” if the attempt returns all the same.";
  return {
    question: `Cancel ${title}?`,
    details: detailsOf(activity, effect),
    verb: "Cancel the activity",
    dismissal: "Keep it",
    isDestructive: true,
    async perform() {
      const response = await changeActivity(activity, "CANCEL");
      if (response === null) return `Nothing to cancel: ${title} has ended.`;
      const hasResult = response.activity?.outcome === "result";
      return hasResult ? `Too late: ${title} has a result.` : `Canceled ${title}.`;
    },
  };
}

function discardAction(activity: ActivityJson): PageAction {
  const title = titleOf(activity);
  const effect =
    "The activity is removed with any stored result. The actor gets neither “done” nor “failed”, so its state may still wait for the activity.";
  return {
    question: `Discard ${title}?`,
    details: detailsOf(activity, effect),
    verb: "Discard",
    dismissal: "Keep it",
    isDestructive: true,
    async perform() {
      const response = await changeActivity(activity, "DISCARD");
      return response ? `Discarded ${title}.` : `Nothing to discard: ${title} has ended.`;
    },
  };
}

/** Resolves to null if the activity has ended, which an earlier attempt of the same action may have caused. */
async function changeActivity({ key, id }: ActivityJson, action: "RETRY" | "CANCEL" | "DISCARD") {
  try {
    return await change("ChangeActivity", { key, id, action: `ACTIVITY_ACTION_${action}` });
  } catch (error) {
    if (hasCode(error, NOT_FOUND)) return null;
    // With this code, the page would report a changed state.
    throw hasCode(error, CONFLICT) ? new CallError(Number.NaN, reasonOf(error)) : error;
  }
}

function titleOf({ name, key }: ActivityJson): string {
  return `the activity ${name} of ${keyText(key)}`;
}

function detailsOf(activity: ActivityJson, effect: string): Child[] {
  const item = activityItem(activity, activityLabel(activity));
  return [element("p", {}, effect), element("ul", { class: "alarms" }, item)];
}
