/** Each function breaks one rule of states in all simulated nodes or processes, until its result is disposed. */
import { spyOn } from "bun:test";
import { isRejected, Rejected } from "../../../src/errors.ts";
import { Log } from "../../../src/keys/log.ts";
import { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { ActorRows } from "../../../src/actors/admin/actor-rows.ts";
import { AlarmCalls } from "../../../src/actors/alarms/attempts/alarm-calls.ts";
import { AlarmSlots } from "../../../src/actors/alarms/attempts/alarm-slots.ts";
import { AlarmFollower } from "../../../src/actors/alarms/alarm-follower.ts";
import { NamedAlarmFinder } from "../../../src/actors/alarms/named-alarm-finder.ts";
import { DecidingAttempts } from "../../../src/actors/alarms/attempts/deciding-attempts.ts";
import { DueAlarms } from "../../../src/actors/alarms/attempts/due-alarms.ts";
import { KeySteps } from "../../../src/actors/steps/key-steps.ts";
import { StepGate } from "../../../src/actors/steps/step-gate.ts";
import { type KeyRows, type StoredKey, StoredKeys } from "../../../src/actors/steps/stored-keys.ts";

type CommitArguments = Parameters<StoredKeys["commit"]>;
type Commit = (...given: CommitArguments) => Promise<StoredKey | null>;

/** Replaces each commit of a step. `broken` gets the real one. */
export function changeCommits(
  broken: (commit: Commit, ...given: CommitArguments) => ReturnType<Commit>,
): Disposable {
  const { commit } = StoredKeys.prototype;
  return spyOn(StoredKeys.prototype, "commit").mockImplementation(function (
    this: StoredKeys,
    ...given
  ) {
    return broken(commit.bind(this), ...given);
  });
}

/** Commits have no fence. Their conditions still work. */
export function dropFences(): Disposable {
  return spyOn(StoredKeys.prototype, "fenceOf").mockReturnValue(undefined);
}

/** Commits have no conditions. Their fence still works. */
export function dropVersions(): Disposable {
  return spyOn(StoredKeys.prototype, "conditionsOf").mockReturnValue([]);
}

/** A step without a commit replies from the cache. */
export function trustCache(): Disposable {
  return spyOn(StoredKeys.prototype, "isCurrentAfter").mockResolvedValue(true);
}

/** An owner replies as soon as it has sent the commit of a state. */
export function replyBeforeCommit(): Disposable {
  return changeCommits(async (commit, owned, stored, change, checked) => {
    const committed = commit(owned, stored, change, checked);
    if (change.state === undefined) return await committed;
    committed.catch(() => {}); // nobody waits
    return stored;
  });
}

/** An owner commits the state first, and then the alarm. */
export function splitCommits(): Disposable {
  return changeCommits(async (commit, owned, stored, change, checked) => {
    const { state, alarm } = change;
    if (state === undefined || alarm === undefined)
      return await commit(owned, stored, change, checked);
    const half = await commit(owned, stored, { state });
    return half && (await commit(owned, half, { alarm }));
  });
}

/** An owner writes each new state twice. */
export function commitStatesTwice(): Disposable {
  return changeCommits(async (commit, owned, stored, change, checked) => {
    const { state } = change;
    const first = await commit(owned, stored, change, checked);
    return first && state ? ((await commit(owned, first, { state })) ?? first) : first;
  });
}

/** An owner takes every tenth commit for a refused one, as it would after a lost response without the write's id. */
export function denySomeCommits(): Disposable {
  let commits = 0;
  return changeCommits(async (commit, ...given) => {
    const committed = await commit(...given);
    return ++commits % 10 === 0 ? null : committed;
  });
}

/** A watch drops every fifth version. */
export function skipWatchedVersions(): Disposable {
  const { watch } = Log.prototype;
  return spyOn(Log.prototype, "watch").mockImplementation(async function* (this: Log, ...given) {
    let versions = 0;
    for await (const entry of watch.apply(this, given)) if (++versions % 5 > 0) yield entry;
  });
}

/** Replaces each rejection of a handler. */
function changeRejections(
  broken: (rejected: Rejected) => ReturnType<KeyStateRunner["run"]>,
): Disposable {
  const { run } = KeyStateRunner.prototype;
  return spyOn(KeyStateRunner.prototype, "run").mockImplementation(function (
    this: KeyStateRunner,
    ...given
  ) {
    return run
      .apply(this, given)
      .catch((error: unknown) => (isRejected(error) ? broken(error) : Promise.reject(error)));
  });
}

/** The state that a handler has changed before its rejection is stored. */
export function storeRejectedSteps(): Disposable {
  return changeRejections(async ({ text }) => ({
    reply: new Uint8Array(),
    state: JSON.stringify({ writer: text }),
  }));
}

/** A rejection loses its text. */
export function dropRejectionTexts(): Disposable {
  return changeRejections(({ code }) => Promise.reject(new Rejected(code)));
}

/** An owner rings at each notice, whatever its own clock shows. */
export function trustNotices(): Disposable {
  const { ring } = KeySteps.prototype;
  return spyOn(KeySteps.prototype, "ring").mockImplementation(function (
    this: KeySteps,
    key,
    timestamp,
  ) {
    return ring.call(this, key, timestamp, { force: true });
  });
}

/** A leader reads the alarms once, and misses all later ones. */
export function missNewAlarms(): Disposable {
  return spyOn(AlarmFollower.prototype, "watch").mockResolvedValue();
}

/** A message does not give way to its key's due alarm. */
export function overtakeAlarms(): Disposable {
  return spyOn(DueAlarms.prototype, "runBefore").mockReturnValue(false);
}

/** Each alarm gets a slot at once. */
export function dropAlarmLimits(): Disposable {
  return spyOn(AlarmSlots.prototype, "hasFreeSlot").mockReturnValue(true);
}

/** A deciding attempt runs beside other steps, and a crash decides against it all the same. */
export function shareDecidingAttempts(): Disposable {
  const spies = new DisposableStack();
  spies.use(spyOn(StepGate.prototype, "close").mockResolvedValue());
  spies.use(spyOn(DecidingAttempts.prototype, "isolate").mockReturnValue(true));
  spies.use(spyOn(DecidingAttempts.prototype, "shareAfterWindows").mockReturnValue());
  return spies;
}

/** A crash never decides against an attempt. */
export function excuseCrashes(): Disposable {
  return spyOn(DecidingAttempts.prototype, "isolate").mockReturnValue(false);
}

/** An attempt that a planned stop ends counts as a crash. */
export function chargePlannedStops(): Disposable {
  const { call } = AlarmCalls.prototype;
  return spyOn(AlarmCalls.prototype, "call").mockImplementation(async function (
    this: AlarmCalls,
    attempt,
  ) {
    const called = await call.call(this, attempt);
    return called.end.kind === "uncounted" ? { end: { kind: "unended", error: "stop" } } : called;
  });
}

/** A leader never follows the named alarms. */
export function missNamedAlarms(): Disposable {
  return spyOn(NamedAlarmFinder.prototype, "find").mockReturnValue(new Promise(() => {}));
}

/** A step's change of the state is stored, but the names that it removes stay. */
export function keepRemovedNames(): Disposable {
  return changeCommits((commit, owned, stored, change, checked) => {
    const named =
      change.named === undefined
        ? undefined
        : new Map([...(stored.named?.value ?? []), ...(change.named ?? [])]);
    return commit(owned, stored, { ...change, named }, checked);
  });
}

/** The names of a key share one alarm: a step that changes them keeps only the last. */
export function shareOneAlarm(): Disposable {
  return changeCommits((commit, owned, stored, change, checked) => {
    const named = change.named && new Map([...change.named].slice(-1));
    return commit(owned, stored, { ...change, named }, checked);
  });
}

/** An owner runs each call, whatever its id. */
export function ignoreCallIds(): Disposable {
  return spyOn(StoredKeys.prototype, "readCall").mockResolvedValue(null);
}

/** An owner commits a call's result first, and its step afterwards. */
export function recordCallsFirst(): Disposable {
  return changeCommits(async (commit, owned, stored, { calls, ...change }, checked) => {
    const first = calls === undefined ? stored : await commit(owned, stored, { calls });
    return first && (await commit(owned, first, change, checked));
  });
}

/** Lets an operator's change decide on the rows that `seen` gives for the real ones. */
function changeSeenRows(seen: (key: string, rows: KeyRows) => KeyRows): Disposable {
  const { edit } = ActorRows.prototype;
  return spyOn(ActorRows.prototype, "edit").mockImplementation(function (
    this: ActorRows,
    writer,
    decide,
  ) {
    return edit.call(this, writer, (rows) => decide(seen(this.key, rows)));
  } as typeof edit);
}

/** An operator's change writes back the named alarms that the key had at the previous change. */
export function editStaleAlarms(): Disposable {
  const previous = new Map<string, KeyRows>();
  return changeSeenRows((key, rows) => {
    const { named } = previous.get(key) ?? rows;
    previous.set(key, rows);
    return { ...rows, named };
  });
}

/** An operator's change reads only the row of the alarm without a name. */
export function editWithoutNamedRow(): Disposable {
  return changeSeenRows((_, rows) => ({ ...rows, named: undefined }));
}

/** An operator's change makes all of the key's named alarms due, also those that have had no attempt. */
export function editAlarmsToNow(): Disposable {
  return changeSeenRows((_, rows) => {
    const { named } = rows;
    if (!named?.value) return rows;
    const due = named.value.entries().map(([name, alarm]) => [name, { ...alarm, at: 0 }] as const);
    return { ...rows, named: { ...named, value: new Map(due) } };
  });
}
