// Joins the outcomes of a chain's steps into the change of one commit.
import type { StepOutcome, StepRunner } from "../../api/step-runner.ts";
import { invalidStepError } from "../../owners/step-errors.ts";
import { MAX_ACTOR_ACTIVITIES } from "../../portable/actors/activity-limits.ts";
import { markerOf } from "../activities/activity-marker.ts";
import type { ActivityChange } from "../activities/owner/activity-change.ts";
import { stepChangeOf } from "./key-change.ts";
import type { KeyChange, StoredKey } from "./stored-keys.ts";

/**
 * The change of these steps together; null if they change nothing. Only the last step with a new state need give one. Throws
 * `handler_failed` if one of them is invalid.
 */
export function chainChangeOf(
  runner: StepRunner,
  step: { readonly prefix: string; readonly key: string; readonly stored: StoredKey },
  outcomes: readonly StepOutcome[],
  now: number,
): KeyChange | null {
  const last = outcomes.at(-1);
  if (last === undefined) return null;
  if (outcomes.length === 1 || last.delete) return stepChangeOf(runner, step, last, now);
  if (outcomes.some((outcome) => outcome.delete))
    throw invalidStepError(step.key, "deletes the key, and its chain goes on: end the chain there");

  // The first step gets the last state, since an alarm or an activity needs one.
  let state = outcomes.findLast((outcome) => outcome.state !== undefined)?.state;
  let { stored } = step;
  let joined: KeyChange | null = null;
  for (const outcome of outcomes) {
    const followsStarts: boolean = joined?.activities !== undefined;
    const change = stepChangeOf(
      runner,
      { ...step, stored, followsStarts },
      { ...outcome, state },
      now,
    );
    state = undefined;
    if (change === null) continue;
    joined = joined === null ? change : joinChanges(joined, change);
    stored = rowsAfter(stored, change);
  }
  const count =
    (markerOf(stored.named?.value)?.count ?? 0) + (joined?.activities?.started.length ?? 0);
  if (count > MAX_ACTOR_ACTIVITIES) throw invalidStepError(step.key, "starts too many activities");
  return joined;
}

function joinChanges(earlier: KeyChange, later: KeyChange): KeyChange {
  const { state = earlier.state, alarm = earlier.alarm, named = earlier.named } = later;
  return { state, alarm, named, activities: joinActivities(earlier.activities, later.activities) };
}

function joinActivities(
  earlier: ActivityChange | undefined,
  later: ActivityChange | undefined,
): ActivityChange | undefined {
  if (earlier === undefined || later === undefined) return earlier ?? later;
  const started = [...earlier.started, ...later.started];
  return { ...earlier, started, canceled: earlier.canceled.union(later.canceled) };
}

function rowsAfter(stored: StoredKey, change: KeyChange): StoredKey {
  const { state, alarm, named } = stored;
  return {
    ...stored,
    state: change.state === undefined ? state : { ...state, value: change.state },
    alarm: change.alarm === undefined ? alarm : { ...alarm, value: change.alarm },
    named: named && change.named !== undefined ? { ...named, value: change.named } : named,
  };
}
