// The stored form of activities, and the changes that need no I/O.
import type { FailedActivity } from "../../api/step-runner.ts";
import { ACTIVITY_INPUT_ROWS, ACTIVITY_ROWS } from "../../keys/read/prefix-rules.ts";
import { ACTIVITY_LOCKS, isActivityId } from "../../portable/actors/activity-limits.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import type { RetryPolicy } from "../alarms/attempts/alarm-retries.ts";
import { alarmOfFields, healthOf, retriedAlarm, type StoredAlarm } from "../alarms/stored-alarm.ts";

/** Maximum characters of an input that is stored in the activity's own row. */
export const MAX_INLINE_INPUT = 1_024;
const ID_LENGTH = 36;

/** The attempt that holds the activity's lock. */
export interface HeldAttempt {
  readonly token: string;
  /** `worker`, `process` and `sequence` of the `AcquireActivities` that has begun it. */
  readonly worker: string;
  readonly process: string;
  readonly sequence: number;
  /** Its start, in milliseconds since the epoch. */
  readonly since: number;
  /** The worker's policy, since any node may record the end. JSON has no Infinity, so `attempts` may be absent. */
  readonly policy: Omit<RetryPolicy, "attempts"> & { readonly attempts?: number };
  /** Present until its worker has outlived this many milliseconds without another new attempt. */
  readonly aloneMs?: number;
}

/** How the attempts have ended. A discarded activity gets no step. */
export type ActivityOutcome =
  | { readonly kind: "result"; readonly result: string }
  | { readonly kind: FailedActivity["reason"]; readonly code?: string }
  | { readonly kind: "discarded" };

/**
 * One activity, as JSON. The fields of an alarm count its attempts. It has one of `at`, `running` and `outcome`. Without
 * any of them it has stopped, and waits for an operator.
 */
export interface StoredActivity extends StoredAlarm {
  readonly name: string;
  /** The [life](activity-marker.ts) of the actor that has started it. */
  readonly life: string;
  /** Time of the step that has started it, in milliseconds since the epoch. */
  readonly startedAt: number;
  /** JSON. Absent: the input has a row of its own. */
  readonly input?: string;
  /** Whether an attempt may have reached its handler, even one that has not counted. */
  readonly begun?: true;
  readonly canceled?: true;
  /** Number of the latest crashes in a row that came while an attempt ran alone. */
  readonly blamed?: number;
  /** Token of the last attempt, if it was counted as a crash. Its worker may still report an outage. */
  readonly crashedToken?: string;
  /** Set while an import is incomplete, in milliseconds since the epoch: see `isHeld`. */
  readonly heldUntil?: number;
  /** Only in a discarded row that lists a step's cancellations: their ids. Its end applies them. */
  readonly cancels?: readonly string[];
  readonly running?: HeldAttempt;
  readonly outcome?: ActivityOutcome;
  /** With `outcome`: the attempts of `done` or `failed`. Without `at` they have stopped. */
  readonly ending?: StoredAlarm;
}

export type ActivityPhase = "waiting" | "running" | "retrying" | "ending" | "failed";

export interface ActivityName {
  /** The actor's key. */
  readonly key: string;
  readonly id: string;
}

export { isActivityId };

export function activityRowOf({ key, id }: ActivityName): string {
  return `${ACTIVITY_ROWS}${key}#${id}`;
}

export function inputRowOf({ key, id }: ActivityName): string {
  return `${ACTIVITY_INPUT_ROWS}${key}#${id}`;
}

/** The activity to which a row under either root belongs; null if the row has no such name. */
export function activityNameOf(row: string): ActivityName | null {
  const root = row.startsWith(ACTIVITY_ROWS) ? ACTIVITY_ROWS : ACTIVITY_INPUT_ROWS;
  const id = row.slice(-ID_LENGTH);
  if (!row.startsWith(root) || row.at(-ID_LENGTH - 1) !== "#" || !isActivityId(id)) return null;
  return { key: row.slice(root.length, -ID_LENGTH - 1), id };
}

export function activityLockOf(prefix: string, id: string): string {
  return ACTIVITY_LOCKS + prefix + id;
}

export function formatActivity(activity: StoredActivity): string {
  return JSON.stringify(activity);
}

/** Anyone can write an activity's key. A value that is no activity counts as a stopped one, so operators see it. */
export function parseActivity(value: string): StoredActivity {
  const fields = parseJsonObject(value);
  if (fields === null || !isActivity(fields))
    return { name: "?", life: "", startedAt: 0, input: "null", error: INVALID_ACTIVITY };
  const activity = fields as unknown as StoredActivity;
  return activity.outcome === undefined
    ? activity
    : { ...activity, ending: alarmOfFields(activity.ending) };
}

export function phaseOf(activity: StoredActivity): ActivityPhase {
  if (activity.running !== undefined) return "running";
  if (activity.outcome !== undefined)
    return healthOf(activity.ending ?? {}) === "failed" ? "failed" : "ending";
  if (healthOf(activity) === "failed") return "failed";
  return activity.attempts === undefined ? "waiting" : "retrying";
}

/** Whether the activity waits for its import. It then gets no attempt and no step, and stays although its actor may be missing. */
export function isHeld({ heldUntil = 0 }: StoredActivity, now: number): boolean {
  return heldUntil > now;
}

/** The activity once its attempts are over. Its `done` or `failed` is due at `now`. */
export function endedActivity(
  activity: StoredActivity,
  outcome: ActivityOutcome,
  now: number,
): StoredActivity {
  const { at, running, unended, blamed, crashedToken, ...kept } = activity;
  return { ...kept, outcome, ending: { at: Math.ceil(now) } };
}

/** The activity after a failure for which its handler has no `failed`. It waits for an operator. */
export function stoppedActivity(activity: StoredActivity): StoredActivity {
  const { at, running, outcome, ending, error = "", ...kept } = activity;
  return { ...kept, error };
}

/** The activity after a request to cancel it; the same object if that changes nothing. */
export function canceledActivity(activity: StoredActivity, now: number): StoredActivity {
  const { canceled, running, outcome } = activity;
  if (canceled || outcome?.kind === "result" || outcome?.kind === "discarded") return activity;
  const marked = { ...activity, canceled: true } as const;
  return running || outcome ? marked : endedActivity(marked, { kind: "canceled" }, now);
}

/** The activity after an operator's retry; the same object if that changes nothing. */
export function retriedActivity(activity: StoredActivity, now: number): StoredActivity {
  const { running, ending, error } = activity;
  if (running !== undefined || error === INVALID_ACTIVITY) return activity;
  if (ending !== undefined) {
    const retried = retriedAlarm(ending, now);
    return retried === ending ? activity : { ...activity, ending: retried };
  }
  const { at, attempts, unended, blamed, crashedToken, error: _, ...kept } = activity;
  if (healthOf(activity) === "failed") return { ...kept, at: now };
  return (at ?? 0) > now ? { ...activity, at: now } : activity;
}

/** The argument of `failed`; undefined for an outcome that is no failure. */
export function failureOf(activity: StoredActivity): FailedActivity | undefined {
  const { outcome, error = "", begun = false, attempts = 0 } = activity;
  if (outcome === undefined || outcome.kind === "result" || outcome.kind === "discarded")
    return undefined;
  const { kind: reason, code = "" } = outcome;
  return { reason, message: error, code, hasBegun: begun, attempts };
}

export const INVALID_ACTIVITY = "the stored activity is invalid";
export const MISSING_INPUT =
  "the row of its input is missing: import that row and retry it, or discard it";
const OUTCOME_KINDS: readonly unknown[] = [
  "result",
  "canceled",
  "rejected",
  "exhausted",
  "discarded",
];
const MAX_DATE_MS = Date.UTC(9999, 11, 31);

type Fields = Readonly<Record<string, unknown>>;

function isActivity(fields: Fields): boolean {
  const { name, life, startedAt, at, attempts, unended, blamed, running, outcome } = fields;
  return (
    [name, life].every(isText) &&
    [fields.input, fields.error, fields.setBy].every(
      (each) => each === undefined || isText(each),
    ) &&
    isTime(startedAt) &&
    [at, fields.heldUntil].every((each) => each === undefined || isTime(each)) &&
    [attempts, unended, blamed].every((each) => each === undefined || isCount(each)) &&
    (fields.cancels === undefined || isIdList(fields.cancels)) &&
    (running === undefined || isHeldAttempt((running ?? {}) as Fields)) &&
    (outcome === undefined || isOutcome((outcome ?? {}) as Fields))
  );
}

function isHeldAttempt(fields: Fields): boolean {
  const { token, worker, process, sequence, since, policy, aloneMs = 0 } = fields;
  const { firstPauseMs, longestPauseMs, attempts = 1 } = (policy ?? {}) as Fields;
  return (
    [token, worker, process].every(isText) &&
    /^\d{1,16}$/.test(token as string) &&
    isTime(since) &&
    [sequence, aloneMs].every(Number.isFinite) &&
    [firstPauseMs, longestPauseMs, attempts].every(isCount)
  );
}

function isOutcome({ kind, result, code = "" }: Fields): boolean {
  return OUTCOME_KINDS.includes(kind) && (kind !== "result" || isText(result)) && isText(code);
}

function isIdList(value: unknown): boolean {
  return Array.isArray(value) && value.every((id) => typeof id === "string" && isActivityId(id));
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isTime(value: unknown): boolean {
  return typeof value === "number" && Math.abs(value) <= MAX_DATE_MS;
}

function isCount(value: unknown): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) < 2 ** 31;
}
