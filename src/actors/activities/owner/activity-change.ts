// Checks a step's starts and cancellations. Any program may be the handler, so nothing here trusts a client.
import type { DeclaredActivities, StartedActivity, StepOutcome } from "../../../api/step-runner.ts";
import { exceeds, MAX_KEY_BYTES, MAX_NAME_BYTES } from "../../../limits.ts";
import {
  MAX_ACTIVITY_BYTES,
  MAX_ACTOR_ACTIVITIES,
  MAX_STEP_INPUT_BYTES,
} from "../../../portable/actors/activity-limits.ts";
import { isTooDeep, TOO_DEEP } from "../../../portable/values/json-depth.ts";
import { causeOf, type NamedAlarms } from "../../alarms/stored-alarm.ts";
import { markerOf } from "../activity-marker.ts";
import { activityLockOf, activityRowOf, isActivityId } from "../stored-activity.ts";

/** Maximum ids that one step cancels. Each costs a read, and the actor cannot have half of them. */
export const MAX_STEP_CANCELLATIONS = 2 * MAX_ACTOR_ACTIVITIES;

/** The row of an activity that a commit deletes. */
export interface EndingRow {
  readonly id: string;
  readonly version: string;
  readonly hasInputRow: boolean;
}

/** What a commit does to its key's activities. */
export interface ActivityChange {
  readonly started: readonly StartedActivity[];
  readonly canceled: ReadonlySet<string>;
  readonly ended?: EndingRow | undefined;
  /** Time of the step, in milliseconds since the epoch. */
  readonly now: number;
  readonly setBy?: string;
}

/** A step that has given an outcome. */
export interface ActivityStep {
  readonly prefix: string;
  readonly key: string;
  /** The key's rows before the step. */
  readonly stored: {
    readonly state: { readonly value: string | null };
    readonly named?: { readonly value: NamedAlarms | null } | undefined;
  };
  /** The activity whose `done` or `failed` the step is. */
  readonly ended?: EndingRow | undefined;
  /** Whether an earlier step of its chain has started an activity. */
  readonly followsStarts?: boolean | undefined;
}

/** The change of a valid outcome; undefined if it has none. A deletion wins over starts and cancellations. */
export function activityChangeOf(
  { stored, ended, followsStarts }: ActivityStep,
  outcome: StepOutcome,
  now: number,
): ActivityChange | undefined {
  if (ended === undefined && !changesActivities(outcome)) return undefined;
  const { startedActivities: started = [], canceledActivities = [] } = outcome.delete
    ? {}
    : outcome;
  const mayHaveAny = started.length > 0 || followsStarts || markerOf(stored.named?.value) !== null;
  const canceled = new Set(mayHaveAny ? canceledActivities.filter(isActivityId) : []);
  if (ended !== undefined) canceled.delete(ended.id);
  else if (started.length === 0 && canceled.size === 0) return undefined;
  return { started, canceled, ended, now, ...causeOf({ setBy: outcome.traceparent }) };
}

/** The characters of an outcome's state and inputs, which the owner holds until the commit. */
export function storedLengthOf({ state = "", startedActivities = [] }: StepOutcome): number {
  return startedActivities.reduce((sum, { input }) => sum + input.length, state.length);
}

/** The rule that the outcome breaks, with its fix; null if it is valid. */
export function activityProblemOf(
  { prefix, key, stored, ended }: ActivityStep,
  outcome: StepOutcome,
  declared: DeclaredActivities | undefined,
): string | null {
  if (!changesActivities(outcome)) return null;
  const { state = stored.state.value, startedActivities = [], canceledActivities = [] } = outcome;
  if (declared === undefined || stored.named === undefined)
    return "starts or cancels an activity, and its handler declares none: declare the activity";
  if (new Set(canceledActivities).size > MAX_STEP_CANCELLATIONS)
    return `cancels over ${MAX_STEP_CANCELLATIONS} activities: cancel only the unfinished ones`;
  const [first] = startedActivities;
  if (first === undefined) return null;
  if (state === null) return "starts an activity for a key without a state: give a state too";

  const unfinished = (markerOf(stored.named.value)?.count ?? 0) - (ended ? 1 : 0);
  const count = unfinished + startedActivities.length;
  if (count > MAX_ACTOR_ACTIVITIES)
    return `would leave the actor with ${count} unfinished activities, and the limit is ${MAX_ACTOR_ACTIVITIES}: start the next ones in \`done\`, or use more actors`;
  return startsProblemOf(startedActivities, declared, ended) ?? namesProblemOf(prefix, key, first);
}

function changesActivities(outcome: StepOutcome): boolean {
  const { startedActivities, canceledActivities } = outcome;
  return !outcome.delete && Boolean(startedActivities?.length || canceledActivities?.length);
}

function startsProblemOf(
  started: readonly StartedActivity[],
  declared: DeclaredActivities,
  ended: EndingRow | undefined,
): string | null {
  const ids = new Set(ended && [ended.id]);
  let bytes = 0;
  for (const { id, name, input } of started) {
    const starts = `starts the activity ${JSON.stringify(name.slice(0, 80))}`;
    if (!declared.has(name))
      return `${starts}, which its handler does not declare: correct the name, or declare it`;
    if (!isActivityId(id)) return `${starts} with an invalid id: give a UUID in lower case`;
    if (ids.has(id)) return usedIdProblem(id);
    ids.add(id);
    const inputBytes = Buffer.byteLength(input);
    if (inputBytes > MAX_ACTIVITY_BYTES)
      return `${starts} with an input of ${inputBytes} bytes: give at most ${MAX_ACTIVITY_BYTES}`;
    bytes += inputBytes;
    if (bytes > MAX_STEP_INPUT_BYTES)
      return `starts activities whose inputs have over ${MAX_STEP_INPUT_BYTES} bytes together: give smaller inputs, or use several steps`;
    if (isTooDeep(input)) return `${starts} with an input that ${TOO_DEEP}`;
    if (!isJson(input)) return `${starts} with an input that is no JSON: give JSON`;
  }
  return null;
}

export function usedIdProblem(id: string): string {
  return `starts an activity with the used id ${id}: give each a new random UUID`;
}

/** The names of an activity's row and lock must fit their limits. All ids have one length. */
function namesProblemOf(prefix: string, key: string, { id }: StartedActivity): string | null {
  if (exceeds(activityRowOf({ key, id }), MAX_KEY_BYTES)) {
    const limit = MAX_KEY_BYTES - activityRowOf({ key: "", id }).length;
    return `starts an activity for a key of over ${limit} bytes: use a shorter key`;
  }
  if (!exceeds(activityLockOf(prefix, id), MAX_NAME_BYTES)) return null;
  const limit = MAX_NAME_BYTES - activityLockOf("", id).length;
  return `starts an activity under a prefix of over ${limit} bytes: use a shorter prefix`;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return text.isWellFormed();
  } catch {
    return false;
  }
}
