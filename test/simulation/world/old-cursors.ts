import { HedgerowError } from "../../../src/errors.ts";
import { exists, nameOf, type Version } from "../../kit/histories/table-history.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import type { ObservedTable } from "./observed-table.ts";

/** Longer than a reader waits for a leader's record. */
const RESUME_MS = 5_000;

/**
 * Resumes cursors after the erasure: for each prefix of a key whose last tombstone is gone, the cursor just before that
 * tombstone. Each must expire, since its reader would keep the key.
 */
export function checkOldCursors(
  { database, scheduler }: SimulatedCluster,
  { core }: SimulatedNode,
  table: ObservedTable,
): string[] {
  const rows = new Set(database.logRows().map(nameOf));
  const erased = table
    .newest()
    .filter((version): boolean => !rows.has(nameOf(version)) && !exists(version));
  const open = new Map<string, string>();
  const resume = async (tombstone: Version, prefix: string): Promise<void> => {
    const name = `a cursor of "${prefix}" before the erased ${nameOf(tombstone)}`;
    open.set(name, "gets no response");
    const cursor = String(tombstone.timestamp - 1);
    try {
      for await (const _ of core.log.reader.watchPrefix({ prefix, cursor })) break;
      open.set(name, "continues");
    } catch (error) {
      const { code } = HedgerowError.from(error);
      if (code === "expired") open.delete(name);
      else open.set(name, `fails with ${code}`);
    }
  };
  for (const tombstone of erased) {
    const { key } = tombstone;
    const ends = new Set([0, 2, key.indexOf("/") + 1, key.length]);
    for (const end of ends) void resume(tombstone, key.slice(0, end));
  }
  scheduler.runUntilDone(scheduler.now + RESUME_MS, () => open.size === 0);
  return [...open].map(([name, outcome]) => `${name} ${outcome}`);
}
