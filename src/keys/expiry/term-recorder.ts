import { BackgroundLoop } from "./background-loop.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { FOLDER_FLOORS_KEY } from "./folder-floors.ts";

// The folder floors are a row that says, for each folder of keys such as `app/`, up to which timestamp deleted keys
// were erased. Stored data may be from leaders that erased without updating that row. So each leader writes its fencing
// token into the row, and readers, also those of the last release, trust only such terms.

/**
 * While the row of the folder floors does not exist, the leader checks this often whether it is needed, in
 * milliseconds. That is often enough, since a deleted key stays for at least an hour before it is erased.
 */
const POLL_MS = 600_000;

/**
 * Adds the leader's new term to the folder floors. Readers trust the row only if it names the present term of each
 * cluster that uses the table. If the row does not exist, a cluster that is alone on the table leaves it to its first
 * erasure to create. Clusters that share a table create the row within about POLL_MS, so it names all of them before
 * any of them erases a key.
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
