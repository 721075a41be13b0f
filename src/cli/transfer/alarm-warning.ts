import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { ALARM_ROWS, NAMED_ALARM_ROWS, parseAlarm } from "../../actors/alarms/stored-alarm.ts";
import type { InputEntry } from "./input-format.ts";

/** The warning for an alarm's entry that has neither a valid time nor only the error of a failed alarm. */
export function malformedAlarmWarning({ key, value }: InputEntry): string | undefined {
  const warning = (form: string) =>
    `the alarm is malformed, so it counts as failed and never fires: give ${form}, in milliseconds since the epoch`;
  if (key.startsWith(ALARM_ROWS)) return isMalformed(value) ? warning('{"at":TIME}') : undefined;
  if (!key.startsWith(NAMED_ALARM_ROWS)) return undefined;
  const alarms = Object.values(parseJsonObject(value) ?? {}).map((each) => JSON.stringify(each));
  return alarms.length === 0 || alarms.some(isMalformed)
    ? warning('{"NAME":{"at":TIME}}')
    : undefined;
}

function isMalformed(alarm: string): boolean {
  const { at, error } = parseJsonObject(alarm) ?? {};
  return parseAlarm(alarm).at === undefined && (at !== undefined || typeof error !== "string");
}
