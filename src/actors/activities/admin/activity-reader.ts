import type { LogEntry } from "../../../api/keys.ts";
import { entryOf } from "../../../keys/entry.ts";
import type { Log } from "../../../keys/log.ts";
import { PAGE_SIZE } from "../../../keys/read/page.ts";
import { ACTIVITY_ROWS } from "../../../keys/read/prefix-rules.ts";
import { exceeds, MAX_KEY_BYTES } from "../../../limits.ts";
import type { Operation } from "../../../runtime/operation.ts";
import type { LogStore } from "../../../store/ports.ts";
import { ActivityRows } from "../activity-rows.ts";
import {
  type ActivityName,
  activityNameOf,
  activityRowOf,
  INVALID_ACTIVITY,
  isActivityId,
  parseActivity,
  type StoredActivity,
} from "../stored-activity.ts";

/** Maximum markers that are read at once. */
const READS_AT_ONCE = 50;

export interface ListedActivity extends ActivityName {
  readonly activity: StoredActivity;
}

export interface ActivityReaderOptions {
  readonly store: Pick<LogStore, "newest">;
  readonly log: Pick<Log, "reader" | "writer" | "statePrefixes">;
}

/** The row of a discarded activity stays until its actor's owner has deleted it. */
export function isDiscarded({ outcome }: StoredActivity): boolean {
  return outcome?.kind === "discarded";
}

/** The `after` of the page that follows this activity. */
export function cursorOf(name: ActivityName): string {
  return activityRowOf(name).slice(ACTIVITY_ROWS.length);
}

/** Reads activities for one call of an operator. Skips the discarded ones, and those under no state prefix. */
export class ActivityReader {
  readonly #rows: ActivityRows;
  readonly #lives = new Map<string, Promise<string | null>>();

  constructor(
    private readonly options: ActivityReaderOptions,
    private readonly operation: Operation,
  ) {
    this.#rows = new ActivityRows(options.log);
  }

  /** Whether the actor has this activity. */
  async has(name: ActivityName): Promise<boolean> {
    if (!isActivityId(name.id) || exceeds(activityRowOf(name), MAX_KEY_BYTES)) return false;
    const row = await this.#rows.read(name, this.operation.limits());
    return row !== null && (await this.withActors([{ ...name, ...row }])).length > 0;
  }

  /** Reads at most 1 MiB of the rows whose cursors begin with `prefix`. Some of them may have lost their actors. */
  async readPage(prefix: string, after: string): Promise<{ rows: ListedActivity[]; next: string }> {
    const start = after === "" ? null : ACTIVITY_ROWS + after;
    const { entries, next } = await this.options.store.newest(
      ACTIVITY_ROWS + prefix,
      null,
      start,
      PAGE_SIZE,
      this.operation.limits(),
    );
    const rows = entries.flatMap((entry) => this.#parse(entryOf(entry)));
    return { rows, next: next?.slice(ACTIVITY_ROWS.length) ?? "" };
  }

  /** Keeps the rows whose life is in their actor's marker. A damaged row has no life, and is kept beside any marker. */
  async withActors(rows: readonly ListedActivity[]): Promise<ListedActivity[]> {
    const kept: ListedActivity[] = [];
    for (let start = 0; start < rows.length; start += READS_AT_ONCE) {
      const batch = rows.slice(start, start + READS_AT_ONCE);
      const lives = await Promise.all(batch.map(({ key }) => this.lifeOf(key)));
      const hasActor = ({ activity: { life, error } }: ListedActivity, i: number) =>
        life === lives[i] || (lives[i] !== null && life === "" && error === INVALID_ACTIVITY);
      kept.push(...batch.filter(hasActor));
    }
    return kept;
  }

  /** null: the actor has no activities. */
  lifeOf(key: string): Promise<string | null> {
    const read = async () => (await this.#rows.readLife(key, this.operation.limits())) ?? null;
    return this.#lives.getOrInsertComputed(key, read);
  }

  #parse({ key: row, value, deleted }: LogEntry): ListedActivity[] {
    const name = deleted ? null : activityNameOf(row);
    if (name === null || this.options.log.statePrefixes.prefixOf(name.key) === null) return [];
    const activity = parseActivity(value);
    return isDiscarded(activity) ? [] : [{ ...name, activity }];
  }
}
