import type { StoredEntry } from "../ports.ts";
import { ENTRY_OVERHEAD_BYTES } from "../store-rules.ts";
import { microsOf, type Row } from "./values.ts";

export const ENTRY_COLUMNS = ["key", "id", "value", "leader", "timestamp"];

/** SQL for a row's `entryBytes`. */
export const ENTRY_BYTES = ["key", "id", "value", "leader"]
  .map((column) => `IFNULL(BYTE_LENGTH(${column}), 0)`)
  .concat(String(ENTRY_OVERHEAD_BYTES))
  .join(" + ");

/** SQL for the id of the newest version in a group of rows. */
export const NEWEST_ID = "MAX(id HAVING MAX timestamp)";

/** The entry of a row with ENTRY_COLUMNS. Other programs may leave any column NULL. */
export function entryOf([key, id, value, leader, timestamp]: Row): StoredEntry {
  return {
    key: key ?? "",
    id: id ?? "",
    value: value ?? "",
    leader: leader ?? "",
    timestamp: microsOf(timestamp) ?? 0,
  };
}
