// The statements that drain the inbox. The table is usually empty, so its statistics are wrong just when it has a backlog.
// Each statement therefore leaves the planner one index, and hides its limits in subqueries or joins.
import { CAUSE_CHARACTERS } from "../../inbox-ports.ts";
import { writeGuard } from "../connection/guarded-writer.ts";
import { INBOX_COMMANDS, isHiddenByRowSecurity } from "../schema/catalog.ts";
import type { Tables } from "../schema/tables.ts";
import { DURABLE, quoteText, SAME_SERVER, TIMELINE } from "../sql.ts";

/** Maximum rows that a poll reads. They may all belong to one key. */
const MAX_POLLED_ROWS = 100_000;
/** Maximum rows that a poll reads of one transaction, so a backfill leaves room for the commits behind it. */
const MAX_TRANSACTION_ROWS = 10_000;
/** A transaction with more calls is large. */
const SMALL_TRANSACTION_ROWS = 16;
/** The `due_at` of a resting call. */
const RESTING = "'epoch'::timestamptz";

const msBetween = (from: string, to: string): string =>
  `greatest(0, ceil(date_part('epoch', ${to} - ${from}) * 1000))`;
const DUE_IN_MS = `${msBetween("now()", "due_at")} AS "dueInMs"`;
const RESTS_FOR = `CASE WHEN due_at = ${RESTING} THEN left(error, ${CAUSE_CHARACTERS}) END AS "restsFor"`;
const WAITING_CALL = `id::text, ${msBetween("queued_at", "now()")} AS "ageMs", ${DUE_IN_MS}, stopped`;
/** Always true. Like `DURABLE` it checks the server, but the commit waits neither for the disk nor for replicas. */
const UNCONFIRMED = `${TIMELINE} IS NOT NULL AND set_config('synchronous_commit', 'off', true) = 'off'`;

/** Whether a row is a waiting call with one of these ids. With `NOT rejected` the planner may read the whole index of the keys. */
export function isWaitingAmong(ids: string): string {
  return `id = ANY (${ids}) AND rejected IS NOT TRUE`;
}

/** Selects one row if the table $1 exists. */
export const FIND_INBOX = `SELECT format('%s.%I', relnamespace::regnamespace, relname) AS "sqlName", quote_ident(current_user) AS "user",
    row_security_active(c.oid) AS "hasRowSecurity",    ${isHiddenByRowSecurity("c.oid", INBOX_COMMANDS)} AS "isHidden"
  FROM pg_class AS c WHERE c.oid = to_regclass($1::text)`;

/**
 * Selects at most $2 keys whose rows the snapshot $1 did not see, and one row without a key that has the new snapshot.
 * Their transactions were open in that snapshot, or began after it. It jumps from transaction to transaction.
 */
export function pollStatement({ inbox }: Tables): string {
  const last = "$1::text::pg_snapshot";
  const firstXid = (condition: string): string =>
    `(SELECT xid FROM ${inbox} WHERE ${condition} AND xid < high ORDER BY xid LIMIT 1)`;
  return `WITH RECURSIVE ranges (low, high) AS (
      SELECT x, (x::text::bigint + 1)::text::xid8 FROM pg_snapshot_xip(${last}) AS x
        WHERE pg_visible_in_snapshot(x, pg_current_snapshot())
      UNION ALL SELECT pg_snapshot_xmax(${last}), pg_snapshot_xmax(pg_current_snapshot())),
    commits (own, high) AS (SELECT ${firstXid("xid >= low")}, high FROM ranges
      UNION ALL SELECT ${firstXid("xid > own")}, high FROM commits WHERE own IS NOT NULL),
    added AS MATERIALIZED (SELECT key, size FROM commits, LATERAL (SELECT key, count(*) OVER () AS size FROM (SELECT key FROM ${inbox}
      WHERE xid BETWEEN own AND own ORDER BY xid LIMIT (SELECT ${MAX_TRANSACTION_ROWS})) AS rows) AS calls LIMIT (SELECT ${MAX_POLLED_ROWS}))
    SELECT NULL AS key, NULL::boolean AS "isBulk", pg_current_snapshot()::text AS snapshot, date_part('epoch', pg_postmaster_start_time())::text AS server,
      (SELECT count(*) = ${MAX_POLLED_ROWS} OR max(size) = ${MAX_TRANSACTION_ROWS} FROM added) OR EXISTS (SELECT FROM ranges WHERE low > high) AS "hasGap",
      row_security_active(${quoteText(inbox)}::regclass) AS "hasRowSecurity"
      WHERE ${SAME_SERVER}
    UNION ALL SELECT key, "isBulk", NULL, NULL, NULL, NULL FROM (SELECT key, min(size) > ${SMALL_TRANSACTION_ROWS} AS "isBulk"
      FROM added GROUP BY key ORDER BY 2 LIMIT (SELECT $2::int)) AS keys`;
}

/** Selects the first row of $3 keys from $1 on and before $2. It jumps from key to key, however many calls each has. */
export function sweepStatement({ inbox }: Tables): string {
  const first = (condition: string): string =>
    `SELECT key, stopped OR rejected AS "isIdle", ${DUE_IN_MS}, ${RESTS_FOR} FROM ${inbox}
      WHERE ${condition} AND key < (SELECT $2::text) ORDER BY key, rejected, seq LIMIT 1`;
  return `WITH RECURSIVE heads AS ((${first("key >= (SELECT $1::text)")})
      UNION ALL SELECT next.* FROM heads, LATERAL (${first("key > heads.key")}) AS next)
    SELECT * FROM heads LIMIT (SELECT $3::int)`;
}

/** Selects the first waiting calls of the keys $1, as many as $2 has for each. `n` is the key's position, from 1. */
export function nextCallsStatement({ inbox }: Tables): string {
  return `SELECT n::int, ${WAITING_CALL} FROM unnest($1::text[], $2::int[]) WITH ORDINALITY AS asked (key, count, n),
    LATERAL (SELECT * FROM ${inbox} WHERE key = asked.key AND NOT rejected ORDER BY rejected, seq LIMIT asked.count) AS calls
    WHERE ${SAME_SERVER} ORDER BY seq`;
}

export function readStatement({ inbox }: Tables): string {
  return `SELECT ${WAITING_CALL}, ${msBetween("due_at", "now()")} AS "overdueMs", ${RESTS_FOR},
    key, message, attempts, unended, error, xmin::text AS version FROM ${inbox}
    WHERE ${isWaitingAmong("$1::uuid[]")} AND ${SAME_SERVER}`;
}

/** Updates the rows with the ids $1 and the versions $2. The arrays $3 to $7 have the fields of `CallProgress`, with a pause of -1 for `rests`. */
export function updateStatement(tables: Tables, isDurable: boolean): string {
  const own = (array: string): string => `(${array})[array_position($1::uuid[], id)]`;
  const end = own("$7::text[]");
  return `UPDATE ${tables.inbox} SET attempts = ${own("$3::int[]")}, unended = ${own("$4::int[]")}, error = ${own("$5::text[]")},
      due_at = CASE ${own("$6::int[]")} WHEN -1 THEN ${RESTING} WHEN 0 THEN NULL ELSE now() + ${own("$6::int[]")} * interval '1 ms' END,
      stopped = ${end} = 'stopped', rejected = ${end} = 'rejected', ended_at = CASE WHEN ${end} <> '' THEN now() END
    WHERE ${writeGuard(tables, 8, isDurable ? DURABLE : UNCONFIRMED)}
      AND id = ANY ($1::uuid[]) AND xmin::text = ${own("$2::text[]")}
    RETURNING id::text, xmin::text AS version`;
}

export function removeStatement(tables: Tables): string {
  return `DELETE FROM ${tables.inbox} WHERE ${writeGuard(tables, 2)} AND ${isWaitingAmong("$1::uuid[]")}
    RETURNING id::text, xmin::text AS version`;
}

export function eraseKeyStatement(tables: Tables): string {
  return countDeleted(tables, `${writeGuard(tables, 2)} AND key = $1::text`);
}

/** Deletes at most $2 rows that were rejected over $1 milliseconds ago. */
export function removeRejectedStatement(tables: Tables): string {
  const old = `SELECT id FROM ${tables.inbox} WHERE ended_at < now() - $1::bigint * interval '1 ms' AND rejected IS NOT FALSE
    ORDER BY ended_at LIMIT (SELECT $2::int) FOR UPDATE SKIP LOCKED`;
  return countDeleted(tables, `${writeGuard(tables, 3)} AND id = ANY (ARRAY(${old}))`);
}

function countDeleted({ inbox }: Tables, condition: string): string {
  return `WITH deleted AS (DELETE FROM ${inbox} WHERE ${condition} RETURNING 1) SELECT count(*)::int FROM deleted`;
}
