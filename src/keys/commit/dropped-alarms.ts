import { exceeds, MAX_KEY_BYTES } from "../../limits.ts";
import { isTombstone } from "../marks.ts";
import { ALARM_ROWS } from "../read/prefix-rules.ts";
import { type Change, keysOf, type Write } from "../write.ts";

/**
 * The tombstones of the alarms whose states a write deletes. They share its commit, so a later state of the same key
 * never inherits an alarm. A write that changes or checks the alarm's key, as each step does, decides by itself.
 */
export function droppedAlarms(write: Write, hasState: (key: string) => boolean): Change[] {
  const dropped: Change[] = [];
  for (const { key: state, mark } of write.changes) {
    if (!isTombstone(mark) || !hasState(state)) continue;
    const key = ALARM_ROWS + state;
    if (!exceeds(key, MAX_KEY_BYTES) && !keysOf(write).includes(key))
      dropped.push({ key, value: "", mark: "deleted" });
  }
  return dropped;
}
