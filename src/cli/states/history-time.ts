import { values } from "../flags.ts";

export { MIN_KEEP_MS as DEFAULT_HISTORY_MS } from "../../keys/expiry/timeline.ts";

const DAY_MS = 86_400_000;

/** Formats milliseconds as `--keep-history` takes them, such as `30d` or `90m`. */
export function historyText(ms: number): string {
  return ms % DAY_MS === 0 ? `${ms / DAY_MS}d` : values.durationText(ms);
}
