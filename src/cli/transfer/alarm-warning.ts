import { parseJsonObject } from "../../portable/faithful-json.ts";
import { ALARM_ROWS, parseAlarm } from "../../states/stored-alarm.ts";
import type { InputEntry } from "./input-format.ts";

/** The warning for an alarm's entry that has neither a valid time nor only the error of a failed alarm. */
export function malformedAlarmWarning({ key, value }: InputEntry): string | undefined {
  if (!key.startsWith(ALARM_ROWS) || parseAlarm(value).at !== undefined) return undefined;
  const { at, error } = parseJsonObject(value) ?? {};
  if (at === undefined && typeof error === "string") return undefined;
  const fix = 'give {"at":TIME}, in milliseconds since the epoch';
  return `the alarm is malformed, so it counts as failed and never fires: ${fix}`;
}
