import type { ActivityMarker } from "../../actors/activities/activity-marker.ts";
import {
  activityNameOf,
  formatActivity,
  inputRowOf,
  parseActivity,
} from "../../actors/activities/stored-activity.ts";
import { HedgerowError } from "../../errors.ts";
import {
  ACTIVITY_ROOTS,
  ACTIVITY_ROWS,
  keyOfAlarmRow,
  NAMED_ALARM_ROWS,
} from "../../keys/read/prefix-rules.ts";
import { MAX_WRITE_KEYS } from "../../keys/write.ts";
import type { HedgerowClient } from "../client.ts";
import { HOLD_MS } from "./held-alarms.ts";
import type { KeyOutcome, PlannedKey, PlanOptions } from "./import-plan.ts";
import {
  importedActivity,
  isSameAsImported,
  markerIn,
  withMarkerIn,
  withReleasedActivity,
} from "./imported-activity.ts";
import type { KeySpool, SpooledKey } from "./key-spool.ts";
import { groupedDigits, type ProgressLine } from "./progress-line.ts";
import { readNewest } from "./read-cluster-keys.ts";
import { quotedKey } from "./read-input.ts";

/** Maximum activities of a transaction. Each takes up to three keys: its row, its input, and a condition on its marker. */
const BATCH_ACTIVITIES = Math.floor(MAX_WRITE_KEYS / 3);
const BATCH_CHARACTERS = 256 * 1024;
const WITHOUT_ACTOR =
  "is left out, since the input lacks its actor or a part of the activity: import a whole export of the actor, from 0.12.0 or later";
const OF_KEPT_ACTOR = "is left out, since the cluster's actor is kept: --replace replaces both";

export interface ActivityImporterOptions extends PlanOptions {
  readonly client: HedgerowClient;
  readonly dryRun: boolean;
  readonly progress: ProgressLine;
  readonly onOutcome: (outcome: KeyOutcome) => void;
  /** Called for each activity that waits for the end of the import. */
  readonly onHeld: (row: string) => void;
}

/** An actor's entry with the marker, and the keys of the activities that the input has for it. */
interface MarkedActor {
  readonly marker: ActivityMarker;
  /** For each complete activity of the marker's life: its row, and that of its input if it has one. */
  readonly activities: readonly (readonly string[])[];
  readonly strayRows: readonly string[];
}

interface ActivityWrite {
  readonly puts: { readonly key: string; readonly value: string }[];
  /** The rows of markers that must still be absent. */
  readonly absent: Set<string>;
}

/** By the key of a marker's row: those rows of its activities that the cluster had before this import wrote them. */
export type WrittenActivities = Map<string, ReadonlySet<string>>;

/** Imports activities. They are written just before their actor's marker, and only if that is written. */
export class ActivityImporter {
  #restored = 0;

  constructor(
    private readonly input: KeySpool,
    private readonly options: ActivityImporterOptions,
  ) {}

  /** Number of written activities that an earlier import had written too. */
  get restored(): number {
    return this.#restored;
  }

  /** The value to write for an entry, whose marker gets its new life and count; null if that leaves the row empty. */
  withNewMarker(entry: SpooledKey, value: string): string | null {
    const actor = this.#actorOf(entry);
    if (actor === null) return value;
    const life = this.options.journal.lifeFor(actor.marker.life);
    return withMarkerIn(value, { life, count: actor.activities.length });
  }

  /**
   * Writes the activities of the markers that the plan writes, and adds them to `written`. Returns false if a marker's
   * row was created since the plan was made.
   */
  async writeFor(plan: readonly PlannedKey[], written: WrittenActivities): Promise<boolean> {
    const { client, dryRun, replace } = this.options;
    const markers = plan.filter((each) => each.isWritten && !written.has(each.key));
    const existing = new Set<string>();
    for (const { puts, absent } of this.#transactionsOf(markers)) {
      if (replace) for (const row of await readNewest(client, puts)) if (row) existing.add(row.key);
      // Another import of this input may have finished meanwhile, and its activities may have ended.
      const conditions = [...absent].map((key) => ({ key, version: "" }));
      try {
        if (!dryRun) await client.transact({ conditions, puts, restores: true });
      } catch (error) {
        if (HedgerowError.is(error, "conflict")) return false;
        throw error;
      }
    }
    for (const { key } of markers) written.set(key, existing);
    return true;
  }

  /** Reports the activities of an entry whose outcome is final. */
  async record(planned: PlannedKey, written: WrittenActivities): Promise<void> {
    const { dryRun, journal, onHeld, onOutcome } = this.options;
    const actor = this.#actorOf(planned);
    const rows = actor?.activities.flat() ?? [];
    for (const row of actor?.strayRows ?? []) await this.#keep(row, WITHOUT_ACTOR);
    if (!planned.isWritten) return await this.#recordUnwritten(planned, rows);

    const existing = written.get(planned.key) ?? new Set();
    for (const row of rows) onOutcome(existing.has(row) ? "replaced" : "created");
    const activities = rows.filter((row) => row.startsWith(ACTIVITY_ROWS));
    if (!dryRun) activities.forEach(onHeld);
    if (journal.wasImported(planned)) this.#restored += activities.length;
    const replaced = activities.filter((row) => existing.has(row)).length;
    const lost = (markerIn(planned.key, planned.stored)?.count ?? 0) - replaced;
    const missing = (actor?.marker.count ?? 0) - activities.length;
    const key = keyOfAlarmRow(planned.key) ?? "";
    if (lost > 0) await this.#remark(key, `loses ${activityCount(lost)} that the input lacks`);
    if (missing > 0)
      await this.#remark(
        key,
        `had ${activityCount(missing)} that the input lacks: export it with 0.12.0 or later`,
      );
  }

  /** Reports the activities for which the input has no marker. */
  async recordStrays(): Promise<void> {
    for (const root of ACTIVITY_ROOTS) {
      for (const batch of this.input.batches(1, Infinity, { with: root })) {
        const { key: row } = batch[0] as SpooledKey;
        const name = activityNameOf(row);
        if (name === null) continue;
        const key = NAMED_ALARM_ROWS + name.key;
        if (markerIn(key, this.input.get(key)?.value) === null)
          await this.#keep(row, WITHOUT_ACTOR);
      }
    }
  }

  async #recordUnwritten(planned: PlannedKey, rows: string[]): Promise<void> {
    const { client, dryRun, journal, onHeld, onOutcome } = this.options;
    if (planned.outcome === "expired") {
      for (const _ of rows) onOutcome("expired");
      return;
    }
    const wasImported = rows.length > 0 && journal.wasImported(planned);
    while (rows.length > 0) {
      const entries = rows.splice(0, BATCH_ACTIVITIES).map((row) => this.#entry(row));
      const stored = await readNewest(client, entries);
      for (const [i, { key, value }] of entries.entries()) {
        const text = stored[i]?.value;
        const isHeld = key.startsWith(ACTIVITY_ROWS) && text && withReleasedActivity(text) !== text;
        if (isHeld && wasImported && !dryRun) onHeld(key);
        const isSame = text !== undefined && isSameAsImported(key, value, text);
        if (isSame && (wasImported || !isHeld)) onOutcome("unchanged");
        else if (!wasImported) await this.#keep(key, OF_KEPT_ACTOR);
        else
          await this.#keep(
            key,
            `was imported from this file before, and ${text ? "has changed" : "has ended"} since`,
          );
      }
    }
  }

  *#transactionsOf(markers: readonly PlannedKey[]): Generator<ActivityWrite> {
    const { journal, now } = this.options;
    const empty = (): ActivityWrite => ({ puts: [], absent: new Set() });
    let [transaction, count, characters] = [empty(), 0, 0];
    for (const planned of markers) {
      const actor = this.#actorOf(planned);
      if (actor === null) continue;
      const life = journal.lifeFor(actor.marker.life);
      for (const [key = "", ...inputs] of actor.activities) {
        const activity = importedActivity(
          parseActivity(this.#entry(key).value),
          life,
          Math.ceil(now() + HOLD_MS),
        );
        const puts = [
          { key, value: formatActivity(activity) },
          ...inputs.map((key) => ({ key, value: this.#entry(key).value })),
        ];
        transaction.puts.push(...puts);
        if (planned.outcome === "created") transaction.absent.add(planned.key);
        for (const put of puts) characters += put.key.length + put.value.length;
        if (++count < BATCH_ACTIVITIES && characters < BATCH_CHARACTERS) continue;
        yield transaction;
        [transaction, count, characters] = [empty(), 0, 0];
      }
    }
    if (count > 0) yield transaction;
  }

  #actorOf(entry: SpooledKey): MarkedActor | null {
    const marker = markerIn(entry.key, entry.value);
    if (marker === null) return null;
    const key = entry.key.slice(NAMED_ALARM_ROWS.length);
    const rows = ACTIVITY_ROOTS.flatMap((root) => this.input.keysWith(`${root}${key}#`));
    const strayRows = new Set(rows.filter((row) => activityNameOf(row)?.key === key));
    const activities: string[][] = [];
    for (const row of [...strayRows].filter((each) => each.startsWith(ACTIVITY_ROWS))) {
      const { life, input } = parseActivity(this.#entry(row).value);
      const id = activityNameOf(row)?.id ?? "";
      const own = input === undefined ? [row, inputRowOf({ key, id })] : [row];
      if (life !== marker.life || !own.every((each) => strayRows.has(each))) continue;
      activities.push(own);
      for (const each of own) strayRows.delete(each);
    }
    return { marker, activities, strayRows: [...strayRows] };
  }

  #entry(key: string): SpooledKey {
    return this.input.get(key) as SpooledKey;
  }

  #keep(row: string, remark: string): Promise<void> {
    this.options.onOutcome("kept");
    return this.#remark(row, remark);
  }

  async #remark(key: string, remark: string): Promise<void> {
    await this.options.progress.remark(`${quotedKey(key)} ${remark}`);
  }
}

export function activityCount(count: number): string {
  return `${groupedDigits(count)} ${count === 1 ? "activity" : "activities"}`;
}
