import { usageError } from "../../errors.ts";

const UNIT_SECONDS: Readonly<Record<string, number>> = { h: 3_600, m: 60, s: 1, ms: 0.001 };
const PART = /(\d+\.?\d*|\.\d+)(h|ms|m|s)/gy;
/** A leap year. Longer intervals are dates, which five fields express better. */
const MAX_HOURS = 366 * 24;

/** Milliseconds of `@every 30s`; null for another kind of expression. Throws `invalid_argument`. */
export function intervalMsOf(cron: string): number | null {
  const [, duration] = /^@every\b ?(.*)$/is.exec(cron) ?? [];
  if (duration === undefined) return null;
  const seconds = secondsOf(duration);
  if (Number.isInteger(seconds) && seconds >= 1 && seconds <= MAX_HOURS * 3_600)
    return seconds * 1e3;
  const fix = Number.isNaN(seconds)
    ? 'give a duration in h, m and s, as in "@every 30s" or "@every 1h30m"'
    : `give whole seconds, from 1s to ${MAX_HOURS}h`;
  throw usageError(`schedule: ${JSON.stringify(cron)} is not an interval: ${fix}`);
}

/** The stored form, which is the same for `90s` and `1m30s`. */
export function intervalText(intervalMs: number): string {
  const seconds = intervalMs / 1e3;
  const parts = {
    h: Math.floor(seconds / 3_600),
    m: Math.floor(seconds / 60) % 60,
    s: seconds % 60,
  };
  const given = Object.entries(parts).filter(([, count]) => count > 0);
  return `@every ${given.map(([unit, count]) => count + unit).join("")}`;
}

/** Returns NaN for other text than a duration of Go, such as `1.5h` or `1m30s`. */
function secondsOf(duration: string): number {
  let [seconds, length] = [0, 0];
  for (const [part, count, unit = ""] of duration.matchAll(PART)) {
    seconds += Number(count) * (UNIT_SECONDS[unit] ?? 0);
    length += part.length;
  }
  // 1.1 * 3600 is not exactly 3960.
  return length > 0 && length === duration.length ? Math.round(seconds * 1e6) / 1e6 : Number.NaN;
}
