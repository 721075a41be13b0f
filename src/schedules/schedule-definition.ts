import { parseCron } from "../api/checks/cron-expression.ts";
import { type ScheduleRules, scheduleRules } from "../api/checks/schedules.ts";
import type { ScheduleOptions } from "../api/schedules.ts";
import { usageError } from "../errors.ts";
import { processZone } from "../runtime/process-zone.ts";
import { isZone, runtimeZone, CronTimetable } from "./cron-timetable.ts";
import type { ScheduleState } from "./schedule-state.ts";

/** An expression that restricts only the minute, or an interval. */
const WITHOUT_ZONE = /^(\S+ \* \* \* \*|@hourly|@every .*)$/i;

/** A schedule's name, times and options as one process gives them. Other processes may give different ones. */
export interface ScheduleDefinition extends ScheduleRules {
  /** The times of a new schedule. `declaredTimetable` has those of a stored one. */
  readonly timetable: CronTimetable;
  /** Whether the program has given the zone, or the zone is the process's own. "unnamed": UTC stands in for that. */
  readonly zoneSource: "given" | "process" | "unnamed";
  /** Why the expression probably means other times than its author expects, each with a fix. */
  readonly mistakes: readonly string[];
}

/**
 * Validates a schedule. `ownZone` returns the zone of the declaring process, or null if that has no name. Throws
 * `invalid_argument` or `too_large`.
 */
export function defineSchedule(
  name: string,
  cron: string,
  options: ScheduleOptions = {},
  ownZone = (): string | null => processZone(runtimeZone(), isZone),
): ScheduleDefinition {
  const rules = scheduleRules(name, options);
  const { text, mistakes } = parseCron(cron);
  const zone = options.timeZone ?? ownZone();
  const namedSource = options.timeZone === undefined ? "process" : "given";
  const zoneSource = zone === null ? "unnamed" : namedSource;
  return { ...rules, timetable: CronTimetable.parse(text, zone ?? "UTC"), zoneSource, mistakes };
}

/** The times that the process declares for a schedule with the `stored` ones. Without a given zone, it keeps their zone. */
export function declaredTimetable(
  { timetable, zoneSource }: ScheduleDefinition,
  stored: CronTimetable,
): CronTimetable {
  if (zoneSource === "given" || timetable.hasZoneOf(stored)) return timetable;
  return CronTimetable.parse(timetable.cron, stored.timeZone);
}

/** Whether `checkDeclaration` may throw. Other declarations need no read of the state. */
export function mayBeMistaken(definition: ScheduleDefinition): boolean {
  return definition.mistakes.length > 0 || lacksZone(definition);
}

/**
 * Throws `invalid_argument` if the declaration would store other times than its author means. Times that are stored
 * already pass, so an update of Hedgerow stops no job.
 */
export function checkDeclaration(
  definition: ScheduleDefinition,
  state: Pick<ScheduleState, "cron"> | null,
): void {
  const subject = `schedule ${JSON.stringify(definition.name)}`;
  const [mistake] = definition.mistakes;
  if (mistake !== undefined && state?.cron !== definition.timetable.cron)
    throw usageError(`${subject}: ${mistake}`);
  if (lacksZone(definition) && (state === null || state.cron.startsWith("@every"))) {
    const fix = "give the schedule a time zone, or set TZ to a name such as Europe/Berlin";
    throw usageError(`${subject}: the time zone of its process has no IANA name: ${fix}`);
  }
}

function lacksZone({ zoneSource, timetable }: ScheduleDefinition): boolean {
  return zoneSource === "unnamed" && !WITHOUT_ZONE.test(timetable.cron);
}
