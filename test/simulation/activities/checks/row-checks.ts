// The promises about stored rows, during a run and at its end.
import { markerOf } from "../../../../src/actors/activities/activity-marker.ts";
import {
  activityNameOf,
  parseActivity,
  phaseOf,
} from "../../../../src/actors/activities/stored-activity.ts";
import { parseNamedAlarms } from "../../../../src/actors/alarms/stored-alarm.ts";
import {
  ACTIVITY_INPUT_ROWS,
  ACTIVITY_ROWS,
  NAMED_ALARM_ROWS,
} from "../../../../src/keys/read/prefix-rules.ts";
import { exists, type Version } from "../../../kit/histories/table-history.ts";
import type { ActivityIndex, StartedActivity } from "./activity-index.ts";

export function* rowViolations(index: ActivityIndex): Generator<string> {
  const { versions, heldLocks } = index.history;
  for (const { id, start, listOf, rows } of index.all)
    if ((start ?? listOf) === undefined && rows.some(({ stored }) => stored !== null))
      yield `no stored start: ${id} has a row`;
  for (const activity of index.started) yield* writeViolations(activity);
  yield* markerViolations(index);
  for (const version of new Map(versions.map((each) => [each.key, each])).values())
    if (isLeftover(version)) yield `left behind: ${version.key} ${version.value.slice(0, 600)}`;
  for (const name of heldLocks) yield `left behind: the lock ${name}`;
}

/** Whether a row's newest version shows an unfinished activity. */
export function isLeftover(version: Version): boolean {
  if (!exists(version)) return false;
  const { key, value } = version;
  if (key.startsWith(NAMED_ALARM_ROWS)) return markerOf(parseNamedAlarms(value)) !== null;
  return key.startsWith(ACTIVITY_ROWS) || key.startsWith(ACTIVITY_INPUT_ROWS);
}

function* writeViolations({
  id,
  start,
  marked,
  rows,
  changes,
}: StartedActivity): Generator<string> {
  if (rows[0]?.commit !== start.step.stored.commit) yield `started apart from its step: ${id}`;
  const { stored } = rows.findLast(({ commit }) => commit <= marked.commit) ?? {};
  if (
    marked.commit < start.step.life.end.commit &&
    stored &&
    !stored.canceled &&
    stored.outcome === undefined
  )
    yield `canceled apart from its step: ${id}`;
  for (const [position, { stored, at }] of rows.entries()) {
    const former = rows[position - 1]?.stored;
    if (former === undefined || stored === null) continue;
    if (former === null) yield `row created again: ${id}, at ${at.toFixed(0)}`;
    else if (
      former.canceled &&
      stored.running !== undefined &&
      stored.running.token !== former.running?.token
    )
      yield `ran after its cancellation: ${id}, at ${at.toFixed(0)}`;
    // A worker may report on an attempt that was taken for a crash.
    else if (
      former.at !== undefined &&
      stored.at !== undefined &&
      former.crashedToken === undefined &&
      changes.length === 0
    )
      yield `written while ${phaseOf(former)}: ${id}, at ${at.toFixed(0)}`;
  }
}

/** After each commit, an actor's marker counts the rows of the activities that its present life has started. */
function* markerViolations(index: ActivityIndex): Generator<string> {
  const lifeEnds = new Map(
    index.all.map(({ id, start, listOf }) => [id, (start?.step.life ?? listOf)?.end.commit]),
  );
  const markers = new Map<string, ReturnType<typeof markerOf>>();
  /** The `life` in each row, by actor and id. */
  const lives = new Map<string, Map<string, string>>();
  for (const [commit, versions] of Map.groupBy(index.history.versions, (each) => each.commit)) {
    const touched = new Set<string>();
    for (const version of versions) {
      const { key: row, value } = version;
      const name = row.startsWith(ACTIVITY_ROWS) ? activityNameOf(row) : null;
      if (name !== null) {
        const ofActor = lives.getOrInsert(name.key, new Map());
        if (exists(version)) ofActor.set(name.id, parseActivity(value).life);
        else ofActor.delete(name.id);
        touched.add(name.key);
      } else if (row.startsWith(NAMED_ALARM_ROWS)) {
        const key = row.slice(NAMED_ALARM_ROWS.length);
        markers.set(key, exists(version) ? markerOf(parseNamedAlarms(value)) : null);
        touched.add(key);
      }
    }
    for (const key of touched) {
      const { life, count = 0 } = markers.get(key) ?? {};
      const rows = [...(lives.get(key) ?? [])];
      const present = rows.filter(([id]) => (lifeEnds.get(id) ?? 0) > commit);
      const isExact =
        present.length === count &&
        rows.every((row) => (row[1] === life) === present.includes(row));
      if (!isExact)
        yield `wrong marker: ${key} counts ${count} of ${present.length}, at ${versions[0]?.at.toFixed(0)}`;
    }
  }
}
