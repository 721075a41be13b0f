import type { OwnTurn } from "../../../owners/key-messages.ts";
import type { StoredAlarm } from "../../alarms/stored-alarm.ts";
import type { StoredKeys } from "../../steps/stored-keys.ts";
import {
  activityRowOf,
  formatActivity,
  inputRowOf,
  parseActivity,
  type StoredActivity,
} from "../stored-activity.ts";
import type { EndingRow } from "./activity-change.ts";

/** An activity's row during its key's turn. Its writes run in order, each on condition of the previous version. */
export class ActivityRow {
  /** Whether this turn has changed the row, or has found that another writer has. */
  isChanged = false;
  /** null once another writer has replaced the row. */
  #version: string | null;
  #lastWrite: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly keys: StoredKeys,
    private readonly turn: OwnTurn,
    readonly id: string,
    /** The value that was read. */
    readonly activity: StoredActivity,
    /** In microseconds since the epoch. */
    readonly timestamp: number,
    version: string,
  ) {
    this.#version = version;
  }

  /** Returns null if the row is gone. Throws the errors of `StoredKeys.readRow`. */
  static async read(keys: StoredKeys, turn: OwnTurn, id: string): Promise<ActivityRow | null> {
    const { owned, memory } = turn;
    const entry = await keys.readRow(owned, activityRowOf({ key: owned.key, id }), memory);
    if (entry === null) return null;
    memory.countOther(entry.value.length);
    return new ActivityRow(
      keys,
      turn,
      id,
      parseActivity(entry.value),
      entry.timestamp,
      entry.version,
    );
  }

  /** Returns null if the input's own row is gone. */
  async readInput(): Promise<string | null> {
    const { keys, id, activity } = this;
    const { owned, memory } = this.turn;
    if (activity.input !== undefined) return activity.input;
    const entry = await keys.readRow(owned, inputRowOf({ key: owned.key, id }), memory);
    memory.countOther(formatActivity(activity).length + (entry?.value.length ?? 0));
    return entry?.value ?? null;
  }

  /** Resolves when no write is in progress. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#lastWrite]);
  }

  /** The row for the commit that deletes it; null if another writer has replaced it. */
  asEnding(): EndingRow | null {
    const { id, activity } = this;
    const version = this.#version;
    if (version === null) return null;
    return { id, version, hasInputRow: activity.input === undefined };
  }

  writeEnding(ending: StoredAlarm): Promise<boolean> {
    return this.write({ ...this.activity, ending });
  }

  /** Returns false if another writer has replaced the row. Throws like `StoredKeys.commit`. */
  write(activity: StoredActivity): Promise<boolean> {
    const { owned } = this.turn;
    const key = activityRowOf({ key: owned.key, id: this.id });
    const written = this.settled().then(async () => {
      if (this.#version === null) return false;
      const value = formatActivity(activity);
      this.#version = await this.keys.accessOf(owned).put({ key, value, version: this.#version });
      this.isChanged = true;
      return this.#version !== null;
    });
    this.#lastWrite = written;
    return written;
  }
}
