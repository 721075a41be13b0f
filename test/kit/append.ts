import type { Commit, Entry, Fence, LogStore } from "../../src/store/ports.ts";

/** A commit of these rows, by default without conditions. */
export function commitOf(rows: readonly Entry[], conditions: Partial<Commit> = {}): Commit {
  return { rows, expected: [], fences: [], validUntil: Infinity, ...conditions };
}

/** Commits the rows, and returns their timestamps. Throws if the store refuses them. */
export async function append(
  log: LogStore,
  rows: readonly Entry[],
  fence: Fence | null = null,
): Promise<readonly number[]> {
  const outcome = await log.commit(commitOf(rows), fence);
  if (outcome.kind !== "committed") throw new Error(`the commit ended as ${outcome.kind}`);
  return outcome.timestamps;
}
