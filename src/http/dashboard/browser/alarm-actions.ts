import type { ActionAttempt, PageAction } from "./actions.ts";
import { AlarmForm, type TypedAlarm } from "./alarm-form.ts";
import { alarmError, alarmList, alarmTitle } from "./alarms.ts";
import {
  type AlarmJson,
  CallError,
  CONFLICT,
  change,
  HANDLER_WAIT_MS,
  hasCode,
  reasonOf,
} from "./api.ts";
import { counted, element, keyText } from "./dom.ts";
import { fullTime } from "./time.ts";

// Changes of one alarm of exactly one key. The key's owner makes each change after its running handler.

export function retryAlarmAction(alarm: AlarmJson): PageAction {
  const { key, name } = alarm;
  const title = `${alarmTitle(name)} of ${keyText(key)}`;
  const effect =
    "The alarm fires at once, and a failed one gets new attempts. Repair the cause first.";
  return {
    question: `Retry ${title}?`,
    details: [element("p", {}, effect), alarmError(alarm)],
    verb: "Retry",
    async perform({ id }) {
      const { changed, fired } = await changeAlarm({ id, key, name, retry: true });
      if (changed) return `Retrying ${title}.`;
      return `Nothing to retry: ${title} ${fired ? "has fired meanwhile" : "no longer fails"}.`;
    },
  };
}

/** With `moved`, gives that alarm another time. */
export function setAlarmAction(
  key: string,
  present: readonly AlarmJson[],
  moved?: AlarmJson,
): PageAction {
  const form = new AlarmForm(key, present, moved);
  return {
    question: `Set ${moved ? `the time of ${alarmTitle(moved.name)}` : "an alarm"} of ${keyText(key)}?`,
    details: [form.element],
    verb: "Set alarm",
    perform: async (attempt) => await setAlarm(key, await form.read(attempt), attempt),
  };
}

/** Resolves to the notice for the user. Throws a `CallError`, also if the alarm has fired meanwhile. */
export async function setAlarm(
  key: string,
  { name, time }: TypedAlarm,
  { id }: ActionAttempt,
): Promise<string> {
  const title = `${alarmTitle(name)} of ${keyText(key)}`;
  const { changed, fired, previous } = await changeAlarm({
    id,
    key,
    name,
    set: new Date(time).toISOString(),
  });
  if (changed || !fired) return `Set ${title} to ${fullTime(time)}.${attemptsWarning(previous)}`;
  const fix = "set it again only if its work must run once more";
  throw new CallError(Number.NaN, `Not set, since ${title} has fired meanwhile: ${fix}.`);
}

export function cancelAlarmAction(alarm: AlarmJson): PageAction {
  const { key, name } = alarm;
  const title = `${alarmTitle(name)} of ${keyText(key)}`;
  const effect = "The alarm does not fire, so its handler sets no next one. The state stays.";
  return {
    question: `Cancel ${title}?`,
    details: [element("p", {}, effect), alarmList([alarm])],
    verb: "Cancel the alarm",
    dismissal: "Keep it",
    isDestructive: true,
    async perform({ id }) {
      const { changed, fired, previous } = await changeAlarm({ id, key, name, cancel: true });
      if (!fired) return `Canceled ${title}.${attemptsWarning(previous)}`;
      return `Too late: ${title} has fired meanwhile.${changed ? ` Its next time is canceled.${attemptsWarning(previous)}` : ""}`;
    },
  };
}

/** A further sentence for the notice, or none. The change has dropped the only record of the alarm's attempts. */
function attemptsWarning(previous: AlarmJson | undefined): string {
  if (!previous?.attempts) return "";
  const count = counted(previous.attempts, "failed or interrupted attempt");
  const last = previous.error ? `Last error: ${previous.error}` : "No error was stored.";
  return ` It had ${count}: check for effects outside that the state lacks, such as a charge. ${last}`;
}

async function changeAlarm(request: object) {
  try {
    return await change("ChangeAlarm", request, HANDLER_WAIT_MS);
  } catch (error) {
    // The node says that the alarm has fired. With this code, the page would report a changed state instead.
    throw hasCode(error, CONFLICT) ? new CallError(Number.NaN, reasonOf(error)) : error;
  }
}
