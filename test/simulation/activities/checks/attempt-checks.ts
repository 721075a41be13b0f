// The promises about attempts. Each violation begins with a label, which negative controls expect.
import { MAX_DRIFT } from "../../world/machine.ts";
import {
  type Attempt,
  type Conditions,
  DECLARED,
  GRACE_MS,
  LOCK_LEASE_MS,
  TIMEOUT_MS,
} from "../history.ts";
import {
  type Activity,
  type ActivityIndex,
  grantOf,
  hasChange,
  revokedAt,
  type StartedActivity,
} from "./activity-index.ts";

/** The attempts beyond the policy's limit that crashes allow. */
const EXTRA_ATTEMPTS = 9;
/** An activity that kills each of its workers has stopped after this many attempts. */
const MAX_KILLS = 6;

export function* attemptViolations(index: ActivityIndex): Generator<string> {
  const { conditions, attempts } = index.history;
  for (const { id, start, attempts } of index.all)
    if (start === undefined && attempts.length > 0) yield `no stored start: ${id} has run`;
  for (const activity of index.started) {
    yield* grantViolations(activity, conditions);
    yield* overlapViolations(activity);
    yield* fenceViolations(activity);
    yield* countViolations(activity, conditions);
    if (!conditions.mayLoseLocks) yield* signalViolations(activity);
  }
  yield* capacityViolations(attempts);
}

export function nameOf({ id, number, worker, beganAt }: Attempt): string {
  return `attempt ${number} of ${id}, begun at ${beganAt.toFixed(0)} in ${worker.name}`;
}

export function hasTimedOut({ beganAt, signaledAt }: Attempt): boolean {
  return signaledAt < Infinity && signaledAt - beganAt >= TIMEOUT_MS / (1 + MAX_DRIFT) - 1;
}

/** Whether the handler has failed by itself. */
export function hasFailed(attempt: Attempt): boolean {
  return hasTimedOut(attempt) || (attempt.ending === "threw" && attempt.signaledAt === Infinity);
}

function* grantViolations(activity: StartedActivity, { hasFaults }: Conditions): Generator<string> {
  const { start, marked, rows, attempts } = activity;
  // An attempt begins with the leader's read of the marker. Its commit follows at once, or at least within the lock's lease.
  const marginMs = hasFaults ? LOCK_LEASE_MS : 50;
  const result = rows.find(({ stored }) => stored?.outcome?.kind === "result");
  for (const attempt of attempts) {
    const { key, name, input, beganAt } = attempt;
    const granted = grantOf(activity, attempt);
    const what = nameOf(attempt);
    if (beganAt < start.step.stored.at) yield `no stored start: ${what}`;
    if (key !== start.step.key || name !== start.name || input !== start.input)
      yield `other input: ${what}`;
    if (result !== undefined && beganAt > result.at) yield `computed again: ${what}`;
    if (granted === undefined || granted.at > beganAt) yield `no stored attempt: ${what}`;
    else if (granted.commit > marked.commit) yield `ran after its cancellation: ${what}`;
    else if (granted.at > start.step.life.end.at + marginMs)
      yield `ran after its actor's deletion: ${what}`;
  }
}

/** The periods in which an attempt may have worked without a signal. A paused process does no work. */
function periodsOf({ beganAt, signaledAt, endedAt, worker }: Attempt): [number, number][] {
  const end = Math.min(signaledAt, endedAt, worker.endedAt);
  const periods: [number, number][] = [];
  let from = beganAt;
  for (const pause of worker.pauses) {
    if (pause.to <= from || pause.from >= end) continue;
    periods.push([from, pause.from]);
    from = pause.to;
  }
  return [...periods, [from, end]];
}

function* overlapViolations({ attempts }: Activity): Generator<string> {
  for (const [position, attempt] of attempts.entries()) {
    for (const former of attempts.slice(0, position)) {
      const overlaps = periodsOf(former).some(([from, to]) =>
        periodsOf(attempt).some((period) => Math.max(from, period[0]) < Math.min(to, period[1])),
      );
      if (overlaps) yield `overlap: ${nameOf(attempt)}, and ${nameOf(former)}`;
    }
  }
}

function* fenceViolations({ attempts, effects }: Activity): Generator<string> {
  for (const [position, attempt] of attempts.entries()) {
    if (attempt.token <= (attempts[position - 1]?.token ?? 0))
      yield `no greater fence: ${nameOf(attempt)}`;
    if (effects.some(({ value, at }) => at > attempt.beganAt && Number(value) < attempt.token))
      yield `stale write: after ${nameOf(attempt)}`;
  }
}

function* countViolations(
  activity: StartedActivity,
  { crashes, mayLoseLocks }: Conditions,
): Generator<string> {
  if (hasChange(activity, "retry")) return; // it resets the counts
  const { id, start, attempts } = activity;
  const limit = DECLARED[start.name].attempts;
  const kills = attempts.filter(({ ending }) => ending === "killed its worker").length;
  if (crashes !== "any" && kills > MAX_KILLS)
    yield `not stopped: ${id} has killed ${kills} workers`;
  for (const [position, attempt] of attempts.entries()) {
    const former = attempts.slice(0, position);
    const failures = former.filter(hasFailed).length;
    const what = `${nameOf(attempt)}, after ${failures} failures`;
    if (attempt.number > limit + EXTRA_ATTEMPTS) yield `over the limit: ${what}`;
    if (crashes !== "none") continue;
    if (attempt.number > failures + 1) yield `charged: ${what}`;
    if (mayLoseLocks) continue; // an outcome may then be lost
    if (failures >= limit) yield `over the limit: ${what}`;
    if (attempt.number <= failures) yield `not counted: ${what}`;
    const isFinal = ({ ending, signaledAt }: Attempt) =>
      (ending === "returned" || ending === "rejected") && signaledAt === Infinity;
    if (former.some(isFinal)) yield `ran after its end: ${what}`;
  }
}

/** While locks hold, only a cancellation, a deletion, the timeout and the end of a grace signal an attempt. */
function* signalViolations(activity: StartedActivity): Generator<string> {
  for (const attempt of activity.attempts) {
    const graceEndsAt = attempt.worker.closedAt + GRACE_MS / (1 + MAX_DRIFT) - 1;
    if (attempt.signaledAt < Math.min(revokedAt(activity), graceEndsAt) && !hasTimedOut(attempt))
      yield `interrupted: ${nameOf(attempt)}, at ${attempt.signaledAt.toFixed(0)}`;
  }
}

function* capacityViolations(attempts: readonly Attempt[]): Generator<string> {
  for (const ofName of Map.groupBy(
    attempts,
    ({ worker, name }) => `${worker.name} ${name}`,
  ).values()) {
    let running: Attempt[] = [];
    for (const attempt of ofName) {
      running = [...running.filter(({ endedAt }) => endedAt > attempt.beganAt), attempt];
      if (running.length > DECLARED[attempt.name].maxConcurrent)
        yield `over maxConcurrent: ${nameOf(attempt)}`;
      if (attempt.beganAt > attempt.worker.closedAt) yield `begun in a close: ${nameOf(attempt)}`;
    }
  }
}
