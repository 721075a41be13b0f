import { checkUserKey } from "../../store/reserved-names.ts";

/** Prefix of the rows of schedules. It is not reserved, since leaders of older releases refuse to write such keys. */
export const SCHEDULE_ROWS = "__schedule/";
/** The first key after the rows of schedules. */
export const PAST_SCHEDULE_ROWS = "__schedule0";

/** The alarm of the key `games/7` is the ordinary key `__alarms/games/7`. So older leaders commit it, and exports have it. */
export const ALARM_ROWS = "__alarms/";

/** Checks a prefix of users' keys. Empty: all keys. */
export function checkPrefix(prefix: string): void {
  if (prefix !== "") checkUserKey(prefix);
}

/** Whether calls by this prefix skip the key. Like hidden files, the rows of schedules match only if they are named. */
export function isHiddenFrom(prefix: string, key: string): boolean {
  return key.startsWith(SCHEDULE_ROWS) && !prefix.startsWith(SCHEDULE_ROWS);
}
