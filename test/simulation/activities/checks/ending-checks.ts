// The promises about `done`, `failed` and the deletion of actors.
import type { FailedActivity } from "../../../../src/api/step-runner.ts";
import { type Conditions, DECLARED } from "../history.ts";
import {
  type ActivityIndex,
  hasChange,
  isStopped,
  revokedAt,
  type StartedActivity,
  type StoredStep,
} from "./activity-index.ts";
import { hasFailed, hasTimedOut, nameOf } from "./attempt-checks.ts";

export function* endingViolations(index: ActivityIndex): Generator<string> {
  const { conditions, steps, removals } = index.history;
  for (const { key, firstStep, end } of index.lives) {
    if (firstStep?.kind !== "call")
      yield `created again: ${key}, by ${firstStep?.kind ?? "its old state"}`;
    const isCause = (request: { key: string; at: number }) =>
      request.key === key && request.at <= end.at;
    const isAsked = removals.some(isCause) || steps.some((step) => step.deletes && isCause(step));
    if (end.at < Infinity && !isAsked) yield `lost state: ${key}, at ${end.at.toFixed(0)}`;
  }
  for (const { id, start, endings } of index.all)
    if (start === undefined && endings.length > 0) yield `no stored start: ${id} has ended`;
  for (const activity of index.started) {
    const { id, endings } = activity;
    if (endings.length > 1)
      yield `ended twice: ${id}, by ${endings.map(({ kind }) => kind).join(" and ")}`;
    for (const step of endings) yield* stepViolations(activity, step, conditions);
    yield* lossViolations(activity, conditions);
    yield* stopViolations(activity, conditions);
  }
}

function* stepViolations(
  activity: StartedActivity,
  step: StoredStep,
  conditions: Conditions,
): Generator<string> {
  const { id, start, rows, attempts } = activity;
  const { name, input, result, failure } = step.ended as NonNullable<StoredStep["ended"]>;
  const what = `${step.kind} of ${id}, at ${step.stored.at.toFixed(0)}`;
  if (step.life !== start.step.life) yield `in another life: ${what}`;
  if (name !== start.name || input !== start.input) yield `other input: ${what}`;
  if (rows.find(({ stored }) => stored === null)?.commit !== step.stored.commit)
    yield `ended apart from its step: ${what}`;
  const outcome = rows.find(({ stored }) => stored?.outcome?.kind === "result");
  if (failure !== undefined) {
    if (outcome !== undefined) yield `lost result: ${what}`;
    yield* failureViolations(activity, failure, conditions);
    return;
  }
  const isStored =
    outcome?.stored?.outcome?.kind === "result" &&
    outcome.stored.outcome.result === JSON.stringify(result);
  if (!isStored || outcome.at > step.at) yield `result not stored first: ${what}`;
  const attempt = attempts.find((each) => each.result === result && each.ending === "returned");
  if (attempt === undefined || attempt.signaledAt < revokedAt(activity))
    yield `wrong result: ${what}`;
}

function* failureViolations(
  activity: StartedActivity,
  failure: FailedActivity,
  conditions: Conditions,
): Generator<string> {
  const { id, attempts } = activity;
  const what = `${id} has failed with ${JSON.stringify(failure)}`;
  if (!failure.hasBegun && attempts.length > 0) yield `had begun: ${what}`;
  const hasCause = {
    canceled: revokedAt(activity) < Infinity,
    rejected: attempts.some(({ ending }) => ending === "rejected"),
    exhausted: isSpent(activity, conditions),
  }[failure.reason];
  if (!hasCause) yield `failed without a cause: ${what}`;
}

/** Whether the activity may have had its last attempt. The crashes of other activities use attempts, but never the last. */
function isSpent({ start, attempts }: StartedActivity, { crashes }: Conditions): boolean {
  const limit = DECLARED[start.name].attempts;
  if (crashes === "none") return attempts.filter(hasFailed).length >= limit;
  return (
    crashes === "any" || attempts.some((attempt) => attempt.number >= limit && hasFailed(attempt))
  );
}

/** An activity waits for an operator only if it kills its workers, or has failed without a `failed`. */
function* stopViolations(activity: StartedActivity, conditions: Conditions): Generator<string> {
  const { id, start, rows, attempts } = activity;
  const stop = rows.find(({ stored }) => stored !== null && isStopped(stored));
  if (stop === undefined || conditions.crashes === "any") return;
  const endings = new Set(attempts.map(({ ending }) => ending));
  const hasEnded = endings.has("rejected") || isSpent(activity, conditions);
  if (!endings.has("killed its worker") && (DECLARED[start.name].hasSteps || !hasEnded))
    yield `stopped without a cause: ${id}, at ${stop.at.toFixed(0)}`;
}

/** Only the deletion of its actor and an operator's discard end an activity without its step. */
function* lossViolations(
  activity: StartedActivity,
  { mayLoseLocks, crashes }: Conditions,
): Generator<string> {
  const { id, start, rows, endings, attempts } = activity;
  const deleted = rows.find(({ stored }) => stored === null);
  if (
    deleted === undefined ||
    start.step.life.end.commit <= deleted.commit ||
    hasChange(activity, "discard")
  )
    return;
  if (!DECLARED[start.name].hasSteps) {
    const hasReturned = attempts.some(({ ending }) => ending === "returned");
    if (!hasReturned && revokedAt(activity) > deleted.at)
      yield `lost: ${id} has neither a result nor a cancellation`;
    return;
  }
  if (endings.length === 0)
    yield `lost: ${id} has ended without a step, at ${deleted.at.toFixed(0)}`;
  if (mayLoseLocks || crashes !== "none") return;
  const winner = attempts.find(
    (each) =>
      each.ending === "returned" && !hasTimedOut(each) && each.worker.closedAt > each.endedAt,
  );
  if (winner !== undefined && endings[0]?.ended?.result !== winner.result)
    yield `lost result: ${nameOf(winner)}`;
}
