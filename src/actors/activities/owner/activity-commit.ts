import type { Transaction } from "../../../api/keys.ts";
import { HedgerowError } from "../../../errors.ts";
import { invalidStepError } from "../../../owners/step-errors.ts";
import { type Random, uuidOf } from "../../../runtime/runtime.ts";
import type { NamedAlarms } from "../../alarms/stored-alarm.ts";
import { markerOf, withMarker } from "../activity-marker.ts";
import {
  activityNameOf,
  activityRowOf,
  canceledActivity,
  endedActivity,
  formatActivity,
  inputRowOf,
  MAX_INLINE_INPUT,
  type StoredActivity,
} from "../stored-activity.ts";
import { type ActivityChange, usedIdProblem } from "./activity-change.ts";
import { Cancellations, type RowAccess, type VersionedRow } from "./cancellations.ts";

/** After this many commits have met a changed row, the step stores a list of its cancellations instead. */
const MAX_CONFLICTS = 3;
/** The name of the row with that list. No user's activity has it. */
const LIST_NAME = "(cancellations)";

/** The step's change of the state and the named alarms. undefined: unchanged; null: deleted. */
interface RowsChange {
  readonly state?: string | null | undefined;
  readonly named?: NamedAlarms | null | undefined;
}

/** The part of one step's commit that concerns activities: their rows, and the marker. See "The owner" in DESIGN.md. */
export class ActivityCommit {
  readonly #life: string;
  readonly #cancellations: Cancellations;
  /** The ids of the stored activities that the step may still have to cancel. */
  #uncanceled: readonly string[];
  #canceledRows: readonly VersionedRow[] = [];
  #conflicts = 0;

  constructor(
    access: RowAccess,
    private readonly key: string,
    private readonly namedBefore: NamedAlarms | null,
    private readonly change: ActivityChange,
    private readonly random: Random,
  ) {
    const marker = markerOf(namedBefore);
    this.#life = marker?.life ?? newLife(random);
    this.#cancellations = new Cancellations(access, key, this.#life, change.now);
    const started = new Set(change.started.map(({ id }) => id));
    this.#uncanceled = marker === null ? [] : [...change.canceled.difference(started)];
  }

  /** Reads the rows that the step cancels. Call it before each commit. */
  async prepare(): Promise<void> {
    const rows = this.#storesList ? null : await this.#cancellations.read(this.#uncanceled);
    this.#canceledRows = [...(rows?.values() ?? [])];
    if (rows !== null) this.#uncanceled = [...rows.keys()];
  }

  /** The named alarms after the commit. A step that only cancels rewrites the marker, so its commit is never empty. */
  namedAlarmsAfter({ state, named }: RowsChange): NamedAlarms | null | undefined {
    const { started, ended } = this.change;
    if (state === null) return named;
    const before = this.namedBefore;
    const added = started.length + (this.#storesList ? 1 : 0) - (ended ? 1 : 0);
    const count = (markerOf(before)?.count ?? 0) + added;
    return withMarker(named === undefined ? before : named, { life: this.#life, count });
  }

  addTo(transaction: Transaction): Transaction {
    const { key } = this;
    const { started, ended } = this.change;
    const conditions = [...(transaction.if ?? [])];
    const put = [...(transaction.put ?? [])];
    const deleted = [...(transaction.delete ?? [])];
    if (ended !== undefined) {
      const name = { key, id: ended.id };
      conditions.push({ key: activityRowOf(name), version: ended.version });
      deleted.push(activityRowOf(name), ...(ended.hasInputRow ? [inputRowOf(name)] : []));
    }
    for (const { key: row, value, version } of [...this.#canceledRows, ...this.#newRows()]) {
      conditions.push({ key: row, version });
      put.push({ key: row, value });
    }
    for (const { id, input } of started)
      if (input.length > MAX_INLINE_INPUT) put.push({ key: inputRowOf({ key, id }), value: input });
    return { if: conditions, put, delete: deleted };
  }

  /**
   * Whether the commit may be repeated after this error, since only a canceled row has changed. Throws `handler_failed`
   * if a new row exists already.
   */
  mayRepeatAfter(error: unknown): boolean {
    if (!HedgerowError.is(error, "conflict")) return false;
    const { id = "" } = activityNameOf(error.key ?? "") ?? {};
    if (this.change.started.some((each) => each.id === id))
      throw invalidStepError(this.key, usedIdProblem(id));
    if (!this.#uncanceled.includes(id)) return false;
    this.#conflicts++;
    return true;
  }

  /** Call it after the commit. Never rejects. */
  async finish(): Promise<void> {
    if (!this.#storesList) return;
    // The step is stored. The end of the list's row repeats these writes, and reports their errors.
    await this.#cancellations.writeEach(this.#uncanceled).catch(() => {});
  }

  get #storesList(): boolean {
    return this.#conflicts >= MAX_CONFLICTS;
  }

  #newRows(): VersionedRow[] {
    const { started, canceled, setBy } = this.change;
    const now = Math.floor(this.change.now);
    const shared = { life: this.#life, startedAt: now, at: now, ...(setBy && { setBy }) };
    const rowOf = (id: string, activity: StoredActivity) => ({
      key: activityRowOf({ key: this.key, id }),
      value: formatActivity(activity),
      version: "",
    });
    const rows = started.map(({ id, name, input }) => {
      const activity = { name, ...shared, ...(input.length <= MAX_INLINE_INPUT && { input }) };
      return rowOf(id, canceled.has(id) ? canceledActivity(activity, now) : activity);
    });
    if (!this.#storesList) return rows;
    const list = { name: LIST_NAME, ...shared, input: "null", cancels: this.#uncanceled };
    return [
      ...rows,
      rowOf(uuidOf(this.random.id()), endedActivity(list, { kind: "discarded" }, now)),
    ];
  }
}

function newLife(random: Random): string {
  return Math.floor(random.next() * 2 ** 52).toString(36);
}
