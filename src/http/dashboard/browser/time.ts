// Time and timers of the browser. A page cannot use src/runtime.

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export function timeLimit(ms: number): AbortSignal {
  return AbortSignal.timeout(ms);
}

/** Milliseconds since the epoch. */
export function now(): number {
  return Date.now();
}

/** Time since `since`, such as "5 min". */
export function age(since: number): string {
  return duration((now() - since) / 1000);
}

/** A duration in words, such as "5 min" and "1 h 54 min". */
export function duration(exact: number): string {
  const seconds = Math.max(0, Math.round(exact));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor(seconds / 60) % 60;
  if (hours < 24) return minutes === 0 || hours >= 6 ? `${hours} h` : `${hours} h ${minutes} min`;
  const days = Math.floor(hours / 24);
  return hours % 24 === 0 || days >= 10 ? `${days} d` : `${days} d ${hours % 24} h`;
}

/** Distance from now, such as "in 5 min" and "2 h ago". */
export function relativeTime(ms: number): string {
  return ms > now() ? `in ${duration((ms - now()) / 1000)}` : `${age(ms)} ago`;
}

const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });
const DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });

/** The time of day in the browser's zone, with the date unless that is today. */
export function clockTime(ms: number): string {
  const isToday = DATE.format(ms) === DATE.format(now());
  return isToday ? TIME.format(ms) : `${DATE.format(ms)}, ${TIME.format(ms)}`;
}

/** Both forms, such as "02:30:00 (5 h ago)". */
export function fullTime(ms: number): string {
  return `${clockTime(ms)} (${relativeTime(ms)})`;
}

/** The time in the browser's zone, as the value of a `datetime-local` input. */
export function localTimeText(ms: number): string {
  const offsetMs = new Date(ms).getTimezoneOffset() * 60_000;
  return new Date(ms - offsetMs).toISOString().replace(/\.\d+Z$/, "");
}
