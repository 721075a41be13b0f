import type { LogEntry, Transaction } from "../../../api/keys.ts";
import { HedgerowError } from "../../../errors.ts";
import { invalidStepError } from "../../../owners/step-errors.ts";
import type { Random } from "../../../runtime/runtime.ts";
import { OMITTED_VALUE } from "../../../store/small-values.ts";
import type { NamedAlarms } from "../../alarms/stored-alarm.ts";
import type { KeyChange, KeyRows } from "../../steps/stored-keys.ts";
import { markerOf, withMarker } from "../activity-marker.ts";
import {
  activityNameOf,
  activityRowOf,
  canceledActivity,
  formatActivity,
  inputRowOf,
  MAX_INLINE_INPUT,
  parseActivity,
} from "../stored-activity.ts";
import { type ActivityChange, usedIdProblem } from "./activity-change.ts";

/** Maximum commits of one step. Each further one follows a change of a row that the step cancels. */
const MAX_COMMITS = 30;
/** Rows that are read at once. It limits the memory for those that have a result. */
const ROWS_PER_READ = 250;

/** Reads the newest versions of rows. A value above 64 KiB is omitted. */
type RowReader = (rows: readonly string[]) => Promise<(LogEntry | undefined)[]>;

interface VersionedRow {
  readonly key: string;
  readonly value: string;
  readonly version: string;
}

/** The part of one step's commit that concerns activities: their rows, and the marker. */
export class ActivityCommit {
  readonly #life: string;
  /** The ids of the stored activities that the step may still have to cancel. */
  #uncanceled: readonly string[];
  #cancellations: readonly VersionedRow[] = [];
  #commits = 0;

  constructor(
    private readonly key: string,
    private readonly stored: KeyRows,
    private readonly activities: ActivityChange,
    random: Random,
  ) {
    const marker = markerOf(stored.named?.value);
    this.#life = marker?.life ?? newLife(random);
    const started = new Set(activities.started.map(({ id }) => id));
    this.#uncanceled = marker === null ? [] : [...activities.canceled.difference(started)];
  }

  /** The named alarms after the commit. A step that only cancels rewrites the marker, so its commit is never empty. */
  namedAlarmsAfter({ state, named }: KeyChange): NamedAlarms | null | undefined {
    const { started, ended } = this.activities;
    if (state === null || ended?.isCounted === false) return named;
    const before = this.stored.named?.value;
    const count = (markerOf(before)?.count ?? 0) + started.length - (ended ? 1 : 0);
    return withMarker(named === undefined ? before : named, { life: this.#life, count });
  }

  /** Reads the rows that the step cancels. Call it before each commit. */
  async readCanceled(read: RowReader): Promise<void> {
    const cancellations: VersionedRow[] = [];
    const uncanceled: string[] = [];
    for (let start = 0; start < this.#uncanceled.length; start += ROWS_PER_READ) {
      const ids = this.#uncanceled.slice(start, start + ROWS_PER_READ);
      const entries = await read(ids.map((id) => activityRowOf({ key: this.key, id })));
      for (const [i, id] of ids.entries()) {
        const cancellation = this.#cancellationOf(entries[i]);
        if (cancellation === null) continue;
        cancellations.push(cancellation);
        uncanceled.push(id);
      }
    }
    this.#cancellations = cancellations;
    this.#uncanceled = uncanceled;
  }

  addTo(transaction: Transaction): Transaction {
    const { key } = this;
    const { ended } = this.activities;
    const conditions = [...(transaction.if ?? [])];
    const put = [...(transaction.put ?? [])];
    const deleted = [...(transaction.delete ?? [])];
    if (ended !== undefined) {
      const name = { key, id: ended.id };
      conditions.push({ key: activityRowOf(name), version: ended.version });
      deleted.push(activityRowOf(name), ...(ended.hasInputRow ? [inputRowOf(name)] : []));
    }
    for (const { key: row, value, version } of [...this.#cancellations, ...this.#newRows()]) {
      conditions.push({ key: row, version });
      put.push({ key: row, value });
    }
    for (const { id, input } of this.activities.started)
      if (input.length > MAX_INLINE_INPUT) put.push({ key: inputRowOf({ key, id }), value: input });
    return { if: conditions, put, delete: deleted };
  }

  /**
   * Whether the commit may be repeated after this error, since only a canceled row has changed. Throws `handler_failed`
   * if a new row exists already, and `unavailable` if the canceled rows keep changing.
   */
  mayRepeatAfter(error: unknown): boolean {
    if (!HedgerowError.is(error, "conflict")) return false;
    const { id = "" } = activityNameOf(error.key ?? "") ?? {};
    if (this.activities.started.some((each) => each.id === id))
      throw invalidStepError(this.key, usedIdProblem(id));
    if (!this.#uncanceled.includes(id)) return false;
    if (++this.#commits < MAX_COMMITS) return true;
    const problem = "the activities that it cancels keep changing";
    throw new HedgerowError("unavailable", `${problem}: try again, or cancel fewer in one step`);
  }

  /** null if the row needs no change, now or later. Only a row with a result is large. */
  #cancellationOf(entry: LogEntry | undefined): VersionedRow | null {
    if (entry === undefined || entry.deleted || entry.value === OMITTED_VALUE) return null;
    const before = parseActivity(entry.value);
    const after =
      before.life === this.#life ? canceledActivity(before, this.activities.now) : before;
    if (after === before) return null;
    return { key: entry.key, value: formatActivity(after), version: entry.version };
  }

  #newRows(): VersionedRow[] {
    const { started, canceled, setBy } = this.activities;
    const now = Math.floor(this.activities.now);
    return started.map(({ id, name, input }) => {
      const activity = {
        name,
        life: this.#life,
        startedAt: now,
        at: now,
        ...(input.length <= MAX_INLINE_INPUT && { input }),
        ...(setBy !== undefined && { setBy }),
      };
      const value = formatActivity(canceled.has(id) ? canceledActivity(activity, now) : activity);
      return { key: activityRowOf({ key: this.key, id }), value, version: "" };
    });
  }
}

function newLife(random: Random): string {
  return Math.floor(random.next() * 2 ** 52).toString(36);
}
