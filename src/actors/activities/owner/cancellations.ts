import type { LogEntry } from "../../../api/keys.ts";
import { HedgerowError } from "../../../errors.ts";
import { OMITTED_VALUE } from "../../../store/small-values.ts";
import {
  activityRowOf,
  canceledActivity,
  formatActivity,
  parseActivity,
} from "../stored-activity.ts";

/** Rows that are read or written at once. It limits the memory for those that have a result. */
const ROWS_AT_ONCE = 250;
/** Maximum writes of one row. Each further one follows a change of that row by another node. */
const MAX_WRITES = 10;

/** A new value, and the version that it replaces. */
export interface VersionedRow {
  readonly key: string;
  readonly value: string;
  readonly version: string;
}

/** The further rows of a key, for the caller that has its turn. */
export interface RowAccess {
  /** Reads the newest versions. A value above 64 KiB is omitted. */
  read(rows: readonly string[]): Promise<(LogEntry | undefined)[]>;
  /** Returns the new version, or null if the row no longer has `version`. */
  put(row: VersionedRow): Promise<string | null>;
}

/** Cancels stored activities of one life of an actor. */
export class Cancellations {
  constructor(
    private readonly access: RowAccess,
    private readonly key: string,
    private readonly life: string,
    /** In milliseconds since the epoch. */
    private readonly now: number,
  ) {}

  /** The new rows by their ids. An activity that is left out needs no change, now or later. */
  async read(ids: readonly string[]): Promise<Map<string, VersionedRow>> {
    const rows = new Map<string, VersionedRow>();
    for (const part of partsOf(ids)) {
      const entries = await this.access.read(
        part.map((id) => activityRowOf({ key: this.key, id })),
      );
      for (const [i, id] of part.entries()) {
        const row = this.#canceledRowOf(entries[i]);
        if (row !== null) rows.set(id, row);
      }
    }
    return rows;
  }

  /** Writes each row by itself, so a change of one fails no other. Throws `unavailable`, and the errors of the store. */
  async writeEach(ids: readonly string[]): Promise<void> {
    for (let open of partsOf(ids)) {
      for (let writes = 0; open.length > 0; writes++) {
        if (writes === MAX_WRITES) throw changingRowsError();
        const rows = [...(await this.read(open))];
        const puts = rows.map(([, row]) => this.access.put(row));
        await Promise.allSettled(puts); // no write may outlast the turn
        const versions = await Promise.all(puts);
        open = rows.filter((_, i) => versions[i] === null).map(([id]) => id);
      }
    }
  }

  /** Only a row with a result is large, and a cancellation leaves that alone. */
  #canceledRowOf(entry: LogEntry | undefined): VersionedRow | null {
    if (entry === undefined || entry.deleted || entry.value === OMITTED_VALUE) return null;
    const before = parseActivity(entry.value);
    const after = before.life === this.life ? canceledActivity(before, this.now) : before;
    if (after === before) return null;
    return { key: entry.key, value: formatActivity(after), version: entry.version };
  }
}

function partsOf(ids: readonly string[]): string[][] {
  return Array.from({ length: Math.ceil(ids.length / ROWS_AT_ONCE) }, (_, i) =>
    ids.slice(i * ROWS_AT_ONCE, (i + 1) * ROWS_AT_ONCE),
  );
}

function changingRowsError(): HedgerowError {
  return new HedgerowError("unavailable", "the canceled activities keep changing: try again");
}
