import type { HedgerowClient } from "../../client/api.ts";
import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { keyOfAlarmRow } from "../../keys/read/prefix-rules.ts";
import { withReleasedAlarms } from "./held-alarms.ts";
import type { ImportJournal } from "./import-journal.ts";
import { isSameAsImported, markerIn } from "./imported-activity.ts";
import type { SpooledKey } from "./key-spool.ts";
import type { ProgressLine } from "./progress-line.ts";

/** What an import does with a valid key. `kept`: the cluster's key differs or was deleted, and stays so. */
export type KeyOutcome = "created" | "replaced" | "unchanged" | "kept" | "expired";

/** The outcomes of an input's pauses or queued calls. */
export type RecordCounts = Record<"created" | "unchanged" | "kept", number>;

/** The options of an import of pauses or queued calls. */
export interface RecordImport {
  readonly client: HedgerowClient;
  readonly progress: ProgressLine;
  readonly dryRun: boolean;
  readonly replace: boolean;
}

export interface PlannedKey extends SpooledKey {
  readonly outcome: KeyOutcome;
  /** Whether the batch's transaction puts the key. */
  readonly isWritten: boolean;
  /** The cluster's value. */
  readonly stored?: string | undefined;
  /** Set for a state or alarm that an earlier import has written: what has happened to it since. */
  readonly since?: "changed" | "deleted";
  /** Set for an alarm or id that belongs to the state in the input, while the cluster has another or none. */
  readonly isLeftOut?: true;
}

export interface PlanOptions {
  readonly replace: boolean;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly now: () => number;
  readonly journal: ImportJournal;
  /** Whether the key is a state or an alarm. */
  readonly isActorKey: (key: string) => boolean;
}

/** Decides on the keys of one transaction. `existing` has the cluster's entry for each. A state precedes its alarms. */
export function planBatch(
  batch: readonly SpooledKey[],
  existing: readonly (Entry | undefined)[],
  options: PlanOptions,
): PlannedKey[] {
  const now = options.now();
  const plan = new Map<string, PlannedKey>();
  for (const [i, entry] of batch.entries()) {
    const state = plan.get(keyOfAlarmRow(entry.key) ?? "");
    const planned = planKey(entry, existing[i], now, options);
    plan.set(entry.key, state === undefined ? planned : planAlarm(planned, state));
  }
  return options.replace ? withWholeActors([...plan.values()]) : [...plan.values()];
}

export function leftOut(entry: SpooledKey): PlannedKey {
  return { ...entry, outcome: "kept", isWritten: false, isLeftOut: true };
}

function planKey(
  { key, value, ttlMs, exportedAt, index }: SpooledKey,
  existing: Entry | undefined,
  now: number,
  { journal, isActorKey, replace }: PlanOptions,
): PlannedKey {
  // A clock that is behind the exporting cluster's must not extend a lifetime.
  const elapsedMs = Math.max(0, now - (exportedAt ?? now));
  const remainingMs = ttlMs === null ? null : ttlMs - elapsedMs;
  const wanted = { key, value, index, ttlMs: remainingMs, stored: existing?.value };
  const outcome = outcomeOf(wanted, existing, replace);
  const differs = outcome !== "unchanged" && outcome !== "expired";
  // The activities may differ although their marker does not, and they are written only with it.
  if (replace && outcome === "unchanged" && markerIn(key, value) && !journal.isDone(wanted))
    return { ...wanted, outcome, isWritten: true };
  if (!differs || !journal.isDone(wanted) || !isActorKey(key))
    return { ...wanted, outcome, isWritten: outcome === "created" || outcome === "replaced" };
  const since = outcome === "created" ? "deleted" : "changed";
  return { ...wanted, outcome: "kept", isWritten: false, since };
}

function planAlarm(alarm: PlannedKey, state: PlannedKey): PlannedKey {
  if (state.outcome === "expired") return { ...leftOut(alarm), outcome: "expired" };
  // An actor that has changed since an interrupted import still needs its alarm.
  return state.outcome === "kept" && state.since !== "changed" ? leftOut(alarm) : alarm;
}

/** Also writes the unchanged rows of each actor that has a written one, since a step may have changed them after their read. */
function withWholeActors(plan: readonly PlannedKey[]): PlannedKey[] {
  const actorOf = ({ key }: PlannedKey) => keyOfAlarmRow(key) ?? key;
  const written = new Set(plan.filter(({ isWritten }) => isWritten).map(actorOf));
  return plan.map((each) =>
    each.outcome === "unchanged" && written.has(actorOf(each))
      ? { ...each, isWritten: true }
      : each,
  );
}

function outcomeOf(wanted: SpooledKey, existing: Entry | undefined, replace: boolean): KeyOutcome {
  const { key, value, ttlMs } = wanted;
  if (ttlMs !== null && ttlMs <= 0) return "expired";
  if (existing === undefined) return "created";
  // Two imports never give a key exactly the same end. So any two lifetimes count as equal, but `replace` writes them.
  const hasTtl = ttlMs !== null;
  const isSame =
    isSameAsImported(key, value, withReleasedAlarms(wanted, existing.value)) &&
    !existing.ephemeral &&
    (existing.ttl !== undefined) === hasTtl;
  if (replace) return isSame && !hasTtl ? "unchanged" : "replaced";
  return isSame ? "unchanged" : "kept";
}
