import type { PageAction } from "./actions.ts";
import { AlarmForm, type TypedAlarm } from "./alarm-form.ts";
import { alarmError, alarmList, alarmTitle } from "./alarms.ts";
import { type AlarmJson, CallError, call, HANDLER_WAIT_MS } from "./api.ts";
import { element } from "./dom.ts";
import { fullTime } from "./time.ts";

// Changes of one alarm of exactly one key. The key's owner makes each change after its running handler.

export function retryAlarmAction(alarm: AlarmJson): PageAction {
  const { key, name } = alarm;
  const title = `${alarmTitle(name)} of ${key}`;
  const effect =
    "The alarm fires at once, and a failed one gets new attempts. Repair the cause first.";
  return {
    question: `Retry ${title}?`,
    details: [element("p", {}, effect), alarmError(alarm)],
    verb: "Retry",
    async perform() {
      const { changed, fired } = await changeAlarm({ key, name, retry: true });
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
  const form = new AlarmForm(present, moved);
  return {
    question: `Set ${moved ? `the time of ${alarmTitle(moved.name)}` : "an alarm"} of ${key}?`,
    details: [form.element],
    verb: "Set alarm",
    perform: async () => await setAlarm(key, form.read()),
  };
}

/** Resolves to the notice for the user. Throws a `CallError`, also if the alarm has fired meanwhile. */
export async function setAlarm(key: string, { name, time }: TypedAlarm): Promise<string> {
  const title = `${alarmTitle(name)} of ${key}`;
  const { changed, fired } = await changeAlarm({ key, name, set: new Date(time).toISOString() });
  if (changed || !fired) return `Set ${title} to ${fullTime(time)}.`;
  const fix = "set it again only if its work must run once more";
  throw new CallError(Number.NaN, `Not set, since ${title} has fired meanwhile: ${fix}.`);
}

export function cancelAlarmAction(alarm: AlarmJson): PageAction {
  const { key, name } = alarm;
  const title = `${alarmTitle(name)} of ${key}`;
  const effect = "The alarm does not fire, so its handler sets no next one. The state stays.";
  return {
    question: `Cancel ${title}?`,
    details: [element("p", {}, effect), alarmList([alarm])],
    verb: "Cancel the alarm",
    dismissal: "Keep it",
    isDestructive: true,
    async perform() {
      const { changed, fired } = await changeAlarm({ key, name, cancel: true });
      if (!fired) return `Canceled ${title}.`;
      return `Too late: ${title} has fired meanwhile.${changed ? " Its next time is canceled." : ""}`;
    },
  };
}

function changeAlarm(request: object) {
  return call("ChangeAlarm", request, HANDLER_WAIT_MS);
}
