import { activityNameOf, parseActivity } from "../../../src/actors/activities/stored-activity.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import type { ActivityCommit } from "./history.ts";

/** Records what the simulated database does to activities. Each one's input names the run that has started it. */
export class ActivityTable {
  readonly commits: ActivityCommit[] = [];
  /** By row. */
  readonly #statuses = new Map<string, ActivityCommit["status"]>();

  record(rows: readonly StoredEntry[], at: number): void {
    for (const { key: row, value } of rows) {
      const name = activityNameOf(row);
      if (name === null || value === "") continue;
      const { input = "", canceled } = parseActivity(value);
      const status = canceled ? "canceled" : "pending";
      if (this.#statuses.get(row) === status) continue;
      this.#statuses.set(row, status);
      this.commits.push({ key: name.key, starter: JSON.parse(input), status, at });
    }
  }
}
