import type { AlarmRoot } from "../../keys/read/prefix-rules.ts";
import { type AlarmRow, alarmRowOf } from "./alarm-rows.ts";
import type { AlarmWarner } from "./alarm-warner.ts";
import { RowFollower, type RowFollowerOptions } from "./row-follower.ts";
import {
  type AlarmHealth,
  type AlarmTally,
  NO_ALARMS,
  sumOfTallies,
  tallyOf,
  worstHealthOf,
} from "./tracked-alarm.ts";

export interface AlarmFollowerOptions extends Pick<
  RowFollowerOptions<AlarmRow>,
  "runtime" | "store" | "log" | "signal"
> {
  readonly root: AlarmRoot;
  readonly prefix: string;
  readonly warner: AlarmWarner;
}

/** Follows the stored alarms of one key prefix and root. */
export class AlarmFollower extends RowFollower<AlarmRow> {
  constructor(options: AlarmFollowerOptions, onRows: (rows: readonly AlarmRow[]) => void) {
    const { root, prefix, warner } = options;
    super({
      ...options,
      rowPrefix: root + prefix,
      what: "read alarms",
      rowOf: alarmRowOf,
      onFailure: (what, error) => warner.warnOfFailure(what, prefix, error),
      onRows,
    });
  }

  /** Scans all rows, and counts their alarms. All alarms of a row count under the health of its worst one. */
  async scanAndCount(): Promise<Record<AlarmHealth, AlarmTally>> {
    const found = { healthy: NO_ALARMS, retrying: NO_ALARMS, failed: NO_ALARMS };
    await this.scan((rows) => {
      for (const tally of rows.filter(({ alarms }) => alarms.length > 0).map(tallyOf)) {
        const health = worstHealthOf(tally);
        found[health] = sumOfTallies(found[health], tally);
      }
    });
    return found;
  }
}
