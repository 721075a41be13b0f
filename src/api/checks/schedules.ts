import { HedgerowError, usageError } from "../../errors.ts";
import { checkName, MAX_NAME_BYTES } from "../../limits.ts";
import type { ScheduleOptions } from "../schedules.ts";

/** Prefix of a schedule's lock, and of the key with its progress. */
export const SCHEDULE_PREFIX = "schedule/";

/** Maximum `timeoutMs` and `graceMs`: 24 days, about the longest delay of a timer. */
const MAX_DURATION_MS = 24 * 86_400_000;
const MAX_COUNT = 1_000_000;

/** The name and options of a schedule, with their defaults. */
export interface ScheduleRules {
  readonly name: string;
  readonly attempts: number;
  readonly retries: number;
  /** null: no limit. */
  readonly timeoutMs: number | null;
  readonly catchUp: boolean;
  readonly graceMs: number;
}

/** Throws `invalid_argument` or `too_large`. */
export function scheduleRules(name: string, options: ScheduleOptions): ScheduleRules {
  const { attempts = 3, retries = 0, timeoutMs = Infinity, catchUp = true, graceMs = 0 } = options;
  checkScheduleName(name);
  checkCount("attempts", attempts, 1);
  checkCount("retries", retries, 0);
  if (timeoutMs !== Infinity) checkDuration("timeoutMs", timeoutMs, 1);
  checkDuration("graceMs", graceMs, 0);
  const limitMs = timeoutMs === Infinity ? null : timeoutMs;
  return { name, attempts, retries, timeoutMs: limitMs, catchUp, graceMs };
}

/** The error for a name that the client or node runs already. Only one of the two jobs would run at each time. */
export function declaredTwiceError(name: string): HedgerowError {
  const fix = "give each job its own name, or end the first schedule";
  return usageError(`schedule ${JSON.stringify(name)} is declared twice: ${fix}`);
}

/** Throws `invalid_argument` or `too_large`. */
export function checkScheduleName(name: string): void {
  const maxBytes = MAX_NAME_BYTES - SCHEDULE_PREFIX.length;
  const bytes = Buffer.byteLength(name);
  if (bytes > maxBytes) {
    const message = `schedule name is ${bytes} bytes, the limit is ${maxBytes}: shorten it`;
    throw new HedgerowError("too_large", message);
  }
  checkName(`${SCHEDULE_PREFIX}${name}`, "schedule name");
}

function checkCount(option: string, count: number, min: number): void {
  if (Number.isInteger(count) && count >= min && count <= MAX_COUNT) return;
  const fix = `give a whole number from ${min} to ${MAX_COUNT}`;
  throw usageError(`schedule: ${option} is ${count}: ${fix}`);
}

function checkDuration(option: string, ms: number, minMs: number): void {
  if (ms >= minMs && ms <= MAX_DURATION_MS) return;
  throw usageError(`schedule: ${option} is ${ms}: give ${minMs} ms to 24 days`);
}
