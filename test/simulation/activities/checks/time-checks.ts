// The promised times, which hold in a run without faults.
import { DECLARED, FIRST_PAUSE_MS } from "../history.ts";
import type { ActivityIndex, StartedActivity } from "./activity-index.ts";
import { hasFailed, nameOf } from "./attempt-checks.ts";

/** Maximum milliseconds of a call. Many attempts take longer. */
const CALL_MS = 250;
/** Maximum milliseconds from a commit to the attempt, signal or step that it causes. */
const REACTION_MS = 1_000;

export function* timeViolations(index: ActivityIndex): Generator<string> {
  const { conditions, calls, steps } = index.history;
  if (conditions.hasFaults) return;
  for (const { key, sentAt, endedAt } of calls)
    if (endedAt - sentAt > CALL_MS) yield `call held up: ${key}, sent at ${sentAt.toFixed(0)}`;
  const firstEndings = new Map(steps.toReversed().map(({ ended, at }) => [ended?.id, at]));
  for (const activity of index.started)
    yield* reactionViolations(activity, firstEndings.get(activity.id));
}

function* reactionViolations(activity: StartedActivity, endingAt = Infinity): Generator<string> {
  const { id, start, canceled, rows, attempts, changes } = activity;
  const { hasSteps, maxConcurrent } = DECLARED[start.name];
  const { stored, life } = start.step;
  const revokedAt = Math.min(canceled.at, life.end.at);
  const isLate = (from: number, to: number) => to - from > REACTION_MS;
  if (changes.length > 0) return;
  // The backlog of a name without capacity must not delay the others.
  if (maxConcurrent > 1 && isLate(stored.at, Math.min(attempts[0]?.beganAt ?? Infinity, revokedAt)))
    yield `late attempt: ${id}`;
  for (const [position, attempt] of attempts.entries()) {
    if (isLate(revokedAt, Math.min(attempt.signaledAt, attempt.endedAt)))
      yield `late signal: ${nameOf(attempt)}`;
    const former = attempts[position - 1];
    if (
      former !== undefined &&
      hasFailed(former) &&
      attempt.beganAt - Math.min(former.signaledAt, former.endedAt) < FIRST_PAUSE_MS
    )
      yield `no back-off: ${nameOf(attempt)}`;
  }
  const decidedAt = rows.find((row) => row.stored?.outcome !== undefined)?.at ?? Infinity;
  if (hasSteps && isLate(decidedAt, Math.min(endingAt, life.end.at))) yield `late step: ${id}`;
}
