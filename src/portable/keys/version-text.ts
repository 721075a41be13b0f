import { NO_APPEND_ID, type StoredEntry } from "../../api/keys.ts";

/** The `version` that users see. It differs for each write of a key: the id, or `-@` and the time of a `-` row. */
export function versionOf({ id, timestamp }: Pick<StoredEntry, "id" | "timestamp">): string {
  return id === NO_APPEND_ID ? `-@${timestamp}` : id;
}

/** The timestamp in the version of a `-` row; null for other versions. */
export function replacedAt(version: string): number | null {
  return /^-@[1-9]\d{0,15}$/.test(version) ? Number(version.slice("-@".length)) : null;
}
