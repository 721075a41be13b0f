import type { Logger } from "../../../observe/logger.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { settingRow } from "../../reserved-names.ts";
import { newHoldValue, RESTORE_HOLD_SETTING } from "../../restore-hold.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import type { PrimaryServer } from "../connection/server-reader.ts";
import { DURABLE, TIMELINE } from "../sql.ts";
import type { Tables } from "./tables.ts";

/** The row that says in which database the lock table's claims were made, as `SYSTEM/DATABASE/TABLES`. */
const ORIGIN_ROW = settingRow("origin");
const HOLD_ROW = settingRow(RESTORE_HOLD_SETTING);
/** Placeholder for a system identifier that the server does not report. */
const UNKNOWN = "?";
/** Maximum rows that one statement of `endClaims` reads. */
export const ENDED_PER_STATEMENT = 2_000;

/**
 * Ends the claims and sessions that a dump has brought from another database, as a promotion does, and stores the
 * `RestoreHold`. Also writes the server's timeline for nodes that may not read it.
 */
export async function adoptRows(
  lane: ConnectionLane,
  { lock }: Tables,
  server: PrimaryServer,
  logger: Logger,
  options: CallOptions,
): Promise<void> {
  const find = `SELECT writer, timeline FROM ${lock} WHERE name = $1`;
  const [row] = await lane.read("read the origin", options, find, [ORIGIN_ROW]);
  const stored = row === undefined ? null : String(row.writer);
  const [storedSystem = UNKNOWN] = stored?.split("/") ?? [];
  const originOn = (system: string) => `${system}/${server.database}/${server.tables}`;
  const origin = originOn(server.system ?? storedSystem);
  const isRestored = stored !== null && stored !== origin && stored !== originOn(UNKNOWN);
  const hasTimeline = server.timelineSource === "server";
  if (stored === origin && (!hasTimeline || row?.timeline === server.timeline)) return;
  if (isRestored) await endClaims(lane, lock, stored, options);
  // Of several nodes that start at once, only the first changes the row. Unless claims end, the start does not wait for
  // a synchronous replica.
  const text = `WITH origin AS (INSERT INTO ${lock} AS o (name, token, heartbeat, timeline, lease_ms, writer)
      SELECT $1, 0, 0, CASE WHEN $5::boolean THEN ${TIMELINE} ELSE '' END, 0, $2
        WHERE ${TIMELINE} <> '' AND CASE WHEN $4::boolean THEN ${DURABLE}
          ELSE set_config('synchronous_commit', 'local', true) = 'local' END
      ON CONFLICT (name) DO UPDATE SET writer = excluded.writer, timeline = excluded.timeline WHERE o.writer = $3::text
      RETURNING name),
    ended AS (UPDATE ${lock} SET timeline = '' WHERE $4::boolean AND EXISTS (SELECT FROM origin)
      AND name <> $1 AND timeline <> ''),
    held AS (INSERT INTO ${lock} (name, token, heartbeat, timeline, lease_ms, writer)
      SELECT $6::text, 0, 0, '', 0, $7::text FROM origin WHERE $4::boolean
      ON CONFLICT (name) DO UPDATE SET writer = excluded.writer)
    SELECT name FROM origin`;
  const hold = [HOLD_ROW, newHoldValue(lane.runtime.random)];
  const values = [ORIGIN_ROW, origin, stored, isRestored, hasTimeline, ...hold];
  const changed = await lane.writeIdempotent("write the origin", options, text, values);
  if (isRestored && changed.length > 0) {
    logger.warn("the tables come from another database: its leases, locks and sessions have ended");
  }
}

/**
 * Ends the claims in batches, so the statement that changes the origin has few rows left to update. Each batch locks the origin's
 * row, and requires its old value. So it never ends a claim that was made after another node's start.
 */
async function endClaims(
  lane: ConnectionLane,
  lock: string,
  oldOrigin: string,
  options: CallOptions,
): Promise<void> {
  const text = `WITH page AS MATERIALIZED (SELECT name FROM ${lock}
      WHERE name > $3 AND EXISTS (SELECT FROM ${lock} WHERE name = $1 AND writer = $2 FOR UPDATE)
      ORDER BY name LIMIT ${ENDED_PER_STATEMENT}),
    ended AS (UPDATE ${lock} SET timeline = '' WHERE name = ANY (ARRAY(SELECT name FROM page))
      AND name <> $1 AND timeline <> '')
    SELECT name FROM page WHERE ${DURABLE} ORDER BY name OFFSET ${ENDED_PER_STATEMENT - 1}`;
  for (let after = ""; ;) {
    const values = [ORIGIN_ROW, oldOrigin, after];
    const [last] = await lane.writeIdempotent("end the restored claims", options, text, values);
    if (last === undefined) return;
    after = String(last.name);
  }
}
