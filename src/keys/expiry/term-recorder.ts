import { BackgroundLoop } from "./background-loop.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { FOLDER_FLOORS_KEY } from "./folder-floors.ts";

/** Milliseconds between the reads of a table without folder floors. The first erasure takes six times as long. */
const POLL_MS = 600_000;

/**
 * Adds a term to the folder floors at its start, since readers trust them only while they cover each cluster's term. A
 * single cluster needs the row only from its first erasure on. Several create it earlier, so it then covers them all.
 */
export function recordTerm(term: ExpiryTerm): void {
  const startedAt = term.clock.now();
  const isShared = async (): Promise<boolean> =>
    term.clock.now() - startedAt >= POLL_MS && (await term.options.otherLocks()).length > 0;
  const step = async (): Promise<number> => {
    const isNeeded = (await term.readRow(FOLDER_FLOORS_KEY)) !== null || (await isShared());
    if (!isNeeded) return term.clock.now() + POLL_MS;
    await term.raiseFloors([]);
    return Infinity;
  };
  new BackgroundLoop(term, { what: "record the term for cursors", step }).runBy(0);
}
