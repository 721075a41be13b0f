import type { LogEntry } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { NAMED_ALARM_ROWS } from "../../keys/read/prefix-rules.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { parseNamedAlarms } from "../alarms/stored-alarm.ts";
import { markerOf } from "./activity-marker.ts";
import {
  type ActivityName,
  activityRowOf,
  formatActivity,
  inputRowOf,
  parseActivity,
  type StoredActivity,
} from "./stored-activity.ts";

/** One version of an activity's row. */
export interface ActivityVersion {
  readonly activity: StoredActivity;
  readonly version: string;
  readonly timestamp: number;
}

export interface ChangedActivity extends ActivityVersion {
  /** The activity that the write has replaced; null if nothing was written. */
  readonly before: StoredActivity | null;
}

/** Reads and writes the rows of activities outside their actors' steps. Each method throws the store's errors. */
export class ActivityRows {
  constructor(private readonly log: Pick<Log, "reader" | "writer">) {}

  /** null if the activity has ended. */
  async read(name: ActivityName, call: CallOptions): Promise<ActivityVersion | null> {
    const entry = await this.#newest(activityRowOf(name), call);
    if (entry === undefined || entry.deleted) return null;
    const { value, version, timestamp } = entry;
    return { activity: parseActivity(value), version, timestamp };
  }

  /** The input that has a row of its own; null if that is missing. */
  async readInput(name: ActivityName, call: CallOptions): Promise<string | null> {
    const entry = await this.#newest(inputRowOf(name), call);
    return entry === undefined || entry.deleted ? null : entry.value;
  }

  /** The life in the actor's marker; null without a marker, and undefined if its row has no version at all. */
  async readLife(key: string, call: CallOptions): Promise<string | null | undefined> {
    const entry = await this.#newest(NAMED_ALARM_ROWS + key, call);
    if (entry === undefined) return undefined;
    return entry.deleted ? null : (markerOf(parseNamedAlarms(entry.value))?.life ?? null);
  }

  /** Returns null if the row no longer has the version. */
  async write(
    name: ActivityName,
    version: string,
    activity: StoredActivity,
    call: CallOptions,
  ): Promise<ActivityVersion | null> {
    const options = { ...call, ifVersion: version };
    try {
      const put = await this.log.writer.put(activityRowOf(name), formatActivity(activity), options);
      return { activity, version: put.version, timestamp: put.timestamp };
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) return null;
      throw error;
    }
  }

  /** Stores the result of `change`, unless that is its argument. Returns null if the activity has ended. */
  async change(
    name: ActivityName,
    change: (activity: StoredActivity) => StoredActivity,
    call: CallOptions,
  ): Promise<ChangedActivity | null> {
    for (;;) {
      const read = await this.read(name, call);
      if (read === null) return null;
      const changed = change(read.activity);
      if (changed === read.activity) return { ...read, before: null };
      const written = await this.write(name, read.version, changed, call);
      if (written !== null) return { ...written, before: read.activity };
    }
  }

  async purge(name: ActivityName, call: CallOptions): Promise<void> {
    await this.log.writer.purgeAll([activityRowOf(name), inputRowOf(name)], call);
  }

  /** With a limit of 1, `get` returns the newest version even if it is a tombstone. */
  async #newest(row: string, call: CallOptions): Promise<LogEntry | undefined> {
    return (await this.log.reader.get(row, { ...call, limit: 1 }))[0];
  }
}
