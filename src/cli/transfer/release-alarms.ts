import { HedgerowError } from "../../errors.ts";
import { ACTIVITY_ROWS } from "../../keys/read/prefix-rules.ts";
import type { HedgerowClient } from "../client.ts";
import { withReleasedAlarms } from "./held-alarms.ts";
import { withReleasedActivity } from "./imported-activity.ts";
import type { SpooledKey } from "./key-spool.ts";
import { readNewest } from "./read-cluster-keys.ts";

/** Attempts for one row. The steps of a busy actor may rewrite it between each read and its write. */
const MAX_ATTEMPTS = 50;

/**
 * Gives the held alarms of these entries their times, and ends the hold of activities. An alarm that a step has set or
 * canceled meanwhile stays so. Returns the entries whose rows changed during all attempts.
 */
export async function releaseAlarms(
  client: HedgerowClient,
  entries: readonly SpooledKey[],
): Promise<SpooledKey[]> {
  if (await tryRelease(client, entries)) return [];
  // One row at a time, so a busy actor fails no other.
  const failed = await Promise.all(
    entries.map(async (entry) => {
      for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++)
        if (await tryRelease(client, [entry])) return [];
      return [entry];
    }),
  );
  return failed.flat();
}

/** Resolves to false, and writes nothing, if a row has changed since its read. */
async function tryRelease(
  client: HedgerowClient,
  entries: readonly SpooledKey[],
): Promise<boolean> {
  const rows = await readNewest(client, entries);
  const changes = entries.flatMap((entry, i) => {
    const row = rows[i];
    if (row === undefined) return [];
    const value = entry.key.startsWith(ACTIVITY_ROWS)
      ? withReleasedActivity(row.value)
      : withReleasedAlarms(entry, row.value);
    return value === row.value ? [] : [{ key: row.key, value, version: row.version }];
  });
  if (changes.length === 0) return true;
  const conditions = changes.map(({ key, version }) => ({ key, version }));
  try {
    await client.transact({ conditions, puts: changes.map(({ key, value }) => ({ key, value })) });
    return true;
  } catch (error) {
    if (!HedgerowError.is(error, "conflict")) throw error;
    return false;
  }
}
