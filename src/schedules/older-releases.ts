import { isExtendedCron } from "../api/checks/cron-expression.ts";
import { leaseTiming } from "../lease/timing.ts";
import type { LockRow } from "../store/ports.ts";
import { isPaused } from "./schedule-pause.ts";
import { LAST_TIME, type Progress, type ScheduleState, type StateRow } from "./schedule-state.ts";

// Keeps schedules working beside nodes of older releases.
//
// Nodes of 0.1.0 record no past runs. They hold a schedule's lock all the time, and store only its progress, in the key
// `schedule/NAME`. Current nodes keep a copy of the progress there, and adopt that copy if a node of 0.1.0 has advanced
// it beyond the state.

/**
 * The placeholder that is stored instead of a cron expression with `@every` or `L`, which releases before 0.6.0 cannot
 * parse. Its date, February 29, is almost never due, and the leading zeros tell it from a user's expression.
 * `declaredBy` usually has the address of the node that stored the expression. "0.6.0" is no member's address, so an
 * older node concludes that the storing node has left, and at once stores its own expression instead of following the
 * placeholder.
 */
const MASK = { cron: "00 00 29 02 *", declaredBy: "0.6.0" };

/**
 * The value of the key `schedule/NAME`. It is "foreign" if a user has stored something else there, and null if
 * missing.
 */
export type ProgressCopy = Progress | "damaged" | "foreign" | null;

/** Whether the copy of the progress must be written. A user's value is never replaced. */
export function isCopyOutdated(copy: ProgressCopy, state: ScheduleState): boolean {
  return copy !== "foreign" && !Bun.deepEquals(copy, state.progress);
}

export function isCopyAhead(copy: Progress, own: Progress): boolean {
  if (copy.time !== own.time) return copy.time > own.time;
  return copy.attempt === own.attempt ? copy.done && !own.done : copy.attempt > own.attempt;
}

/** Whether a member of this release runs paused schedules. `release` is undefined if the member reports none. */
export function ignoresPauses(release: string | undefined): boolean {
  // A pre-release such as 0.6.0-rc.1 satisfies no plain range. Negating ">=0.5.0" would therefore count it as older.
  return Bun.semver.satisfies(release ?? "0.1.0", "<0.5.0");
}

/** Whether a member of this release cannot read `@every` and `L`. */
export function lacksExtendedCron(release: string | undefined): boolean {
  return Bun.semver.satisfies(release ?? "0.1.0", "<0.6.0");
}

/** Whether a member of this release cannot say which cron expressions its program and its clients use. */
export function hidesDeclarations(release: string | undefined): boolean {
  return Bun.semver.satisfies(release ?? "0.1.0", "<0.8.0");
}

/** Whether a member of this release ignores a request to run a job again for a past time. */
export function ignoresRepeats(release: string | undefined): boolean {
  return Bun.semver.satisfies(release ?? "0.1.0", "<0.10.0");
}

/**
 * Moves an expression with `@every` or `L` to the field `masked`, and puts `MASK` in its place. Releases before 0.6.0
 * would overwrite a state whose expression they cannot parse, and so lose its runs and its pause.
 */
export function maskExpression(state: ScheduleState): StateRow {
  const { cron, declaredBy } = state;
  return isExtendedCron(cron) ? { ...state, ...MASK, masked: { cron, declaredBy } } : state;
}

/** Reverses `maskExpression`, unless an older release has stored another expression. */
export function unmaskExpression({ masked, ...state }: StateRow): ScheduleState {
  return state.cron === MASK.cron ? { ...state, ...masked } : state;
}

/**
 * Marks a paused state with a `retryAt` in the year 9999 before it is stored. Releases before 0.5.0 run a paused
 * schedule but keep the field `pause`, so the schedule would stop again after the next upgrade. These releases do
 * remove the impossible `retryAt`, and its absence tells `unmarkPause` to drop the pause.
 */
export function markPause(state: ScheduleState): ScheduleState {
  return isPaused(state) ? { ...state, retryAt: LAST_TIME } : state;
}

/** Reverses `markPause`. A pause without the mark was ended by an older release. */
export function unmarkPause(stored: ScheduleState): ScheduleState {
  if (!isPaused(stored)) return stored;
  const isMarked = stored.retryAt === LAST_TIME;
  return isMarked ? { ...stored, retryAt: undefined } : { ...stored, pause: undefined };
}

/**
 * Whether a node of 0.1.0 holds a schedule's lock. Such a node takes the lock with a lease of 10 s, so any unexpired
 * lease whose length is not `currentLeaseMs` counts as one.
 */
export function hasLegacyLease({ leaseMs, ageMs }: LockRow, currentLeaseMs: number): boolean {
  if (leaseMs === null || leaseMs === currentLeaseMs) return false;
  return (ageMs ?? 0) < leaseTiming(leaseMs).takeoverAgeMs;
}
