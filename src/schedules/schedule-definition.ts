import { parseCron } from "../api/checks/cron-expression.ts";
import { type ScheduleRules, scheduleRules, unnamedZoneWarning } from "../api/checks/schedules.ts";
import type { ScheduleOptions } from "../api/schedules.ts";
import { processZone } from "../runtime/process-zone.ts";
import { isZone, runtimeZone, CronTimetable } from "./cron-timetable.ts";
import { outdatedZoneWarning } from "./zone-rules.ts";

/** A schedule as one process declares it. */
export interface ScheduleDefinition extends ScheduleRules {
  readonly timetable: CronTimetable;
  /** One line for each reason why the times may not be the intended ones. */
  readonly warnings: readonly string[];
}

/** Throws `invalid_argument` or `too_large`. */
export function defineSchedule(
  name: string,
  cron: string,
  options: ScheduleOptions = {},
): ScheduleDefinition {
  const rules = scheduleRules(name, options);
  const { text, warnings } = parseCron(cron);
  const named = options.timeZone ?? processZone(runtimeZone(), isZone);
  const timetable = CronTimetable.parse(text, named ?? runtimeZone());
  if (timetable.intervalMs !== null) return { ...rules, timetable, warnings };
  const { timeZone } = timetable;
  const aboutZone = named === null ? unnamedZoneWarning(timeZone) : outdatedZoneWarning(timeZone);
  return {
    ...rules,
    timetable,
    warnings: aboutZone === null ? warnings : [...warnings, aboutZone],
  };
}
