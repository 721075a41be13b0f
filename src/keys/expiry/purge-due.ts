import type { VersionHead } from "../../store/ports.ts";

/** A version that a read has found, or that has made the condition of a write fail. */
export type SeenVersion = Omit<VersionHead, "id">;

/**
 * On the leader, purges the due keys among those that a user's call has found. Resolves to the keys that the call must
 * treat as purged, and never rejects. Returns null, without any I/O, if it is clear at once that this node has nothing
 * to purge. `remainingMs` is the time that the call has left.
 */
export type PurgeDue = (
  seen: readonly SeenVersion[],
  remainingMs?: number,
) => Promise<ReadonlySet<string>> | null;
