import type { LogEntry } from "../api/keys.ts";
import { versionOf } from "../portable/keys/version-text.ts";
import type { StoredEntry } from "../store/ports.ts";
import { addressOf, isTombstone, markOf, ttlOf } from "./marks.ts";

/** The entry of a row, with fields instead of the row's mark. */
export function entryOf(row: StoredEntry): LogEntry {
  const { key, id, value, timestamp } = row;
  const mark = markOf(row.leader);
  const leader = addressOf(row.leader);
  const entry = { key, id, value, leader, timestamp, version: versionOf(row) };
  if (mark === "") return entry;
  if (isTombstone(mark)) return { ...entry, deleted: true };
  const ttlMs = ttlOf(mark);
  return ttlMs === null ? { ...entry, ephemeral: true } : { ...entry, ttlMs };
}

/** Whether the row is a tombstone. */
export function isDeleted({ leader }: Pick<StoredEntry, "leader">): boolean {
  return isTombstone(markOf(leader));
}
