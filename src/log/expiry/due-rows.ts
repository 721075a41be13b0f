import { DUE_PREFIX } from "../../store/limits.ts";
import type { Change, Write } from "../write.ts";

/** The `-` rows that are committed with a write, and tell the leader what to delete or erase later. */
export function dueRows({ changes, fence }: Write): Change[] {
  return changes
    .filter(({ mark }) => mark !== "" && mark !== "deleted")
    .map(({ key, mark }) => ({
      key: DUE_PREFIX + Bun.SHA256.hash(key, "base64url"),
      value: JSON.stringify(mark === "ephemeral" ? { key, fence } : { key }),
      mark,
    }));
}
