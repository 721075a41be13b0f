import type { CallPosition, InboxAdminStore, ListedCall } from "../../inbox-admin-ports.ts";
import type { InboxStore } from "../../inbox-ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { GuardedWriter, writeGuard } from "../connection/guarded-writer.ts";
import type { Tables } from "../schema/tables.ts";
import { AGE, countCalls, FAILED_ATTEMPTS } from "./inbox-counts.ts";
import { postgresInboxImport } from "./inbox-import.ts";
import type { InboxSetup } from "./inbox-setup.ts";
import { isWaitingAmong } from "./inbox-statements.ts";

/** A page ends with the call that fills it beyond this size. */
const PAGE_BYTES = 256 * 1024;

/** The calls of the key $1 with the id $2. A null id matches all. */
const CHOSEN = "key = $1 AND ($2::uuid IS NULL OR id = $2::uuid)";
/** The new transaction id makes the drainer's next poll find the row. */
const NEW_ATTEMPTS =
  "stopped = false, attempts = 0, unended = 0, due_at = NULL, ended_at = NULL, xid = DEFAULT";

/**
 * Names the inbox $2 beside the log table $1, from facts that each role of the database may read. The server's start
 * also tells a server from its copy. Clients compute the same id, so it must never change.
 */
const INBOX_ID = `SELECT encode(sha256(timestamptz_send(pg_postmaster_start_time())
    || convert_to(format('%I.%s."%s"', current_database(), relnamespace::regnamespace, $2::text), 'UTF8')), 'hex') AS id
  FROM pg_class WHERE oid = to_regclass($1::text)`;

export function postgresInboxAdmin(
  { reads, writes }: Readonly<Record<"reads" | "writes", ConnectionLane>>,
  tables: Tables,
  inbox: Pick<InboxStore, "exists">,
  setup: InboxSetup,
): InboxAdminStore {
  const writer = new GuardedWriter(writes, tables);
  const change =
    (what: string, text: string): InboxAdminStore["retry"] =>
    async (key, id, options = {}) =>
      Number((await writer.write(what, options, text, [key, id]))[0]?.changed);

  return {
    exists: (options) => inbox.exists(options),

    count: (own, foreign, options = {}) =>
      countCalls(reads, tables.inbox, { own, foreign }, options),

    async list({ prefix, isKey, troubled, after, limit }, options = {}) {
      const { key, rejected, seq } = after ?? { key: prefix, rejected: false, seq: "0" };
      const values = [prefix, isKey, limit, key, seq, ...(troubled ? [] : [rejected])];
      const text = listStatement(tables.inbox, troubled);
      const calls = await reads.read<ListedCall & { found: number }>(
        "list queued calls",
        options,
        text,
        values,
      );
      return { calls: [...calls], hasMore: calls.length < (calls[0]?.found ?? 0) };
    },

    async retryPage({ prefix, after, limit }, options = {}) {
      const { key, seq } = after ?? { key: prefix, seq: "0" };
      const [last] = await writer.write<CallPosition & Record<"found" | "retried", number>>(
        "retry queued calls",
        options,
        retryPageStatement(tables),
        [prefix, limit, key, seq],
      );
      return { retried: last?.retried ?? 0, next: last?.found === limit ? last : null };
    },

    retry: change("retry queued calls", retryStatement(tables)),
    discard: change("discard queued calls", discardStatement(tables)),

    async discardAmong(prefix, ids, options = {}) {
      const text = discardAmongStatement(tables);
      const [row] = await writer.write("discard queued calls", options, text, [prefix, ids]);
      return Number(row?.changed);
    },

    ...postgresInboxImport(reads, writer, tables),

    async readId(options = {}) {
      const values = [tables.log, `${tables.logName}_inbox`];
      const [row] = await reads.read("identify the inbox", options, INBOX_ID, values);
      return String(row?.id ?? "");
    },

    findProblems: (options = {}) => setup.findProblems(options),
    addFunctions: (prefixes) => setup.add(prefixes),
  };
}

/** Reads the next rows of an index, and then drops those of other keys. So no plan reads more than one page of calls. */
function listStatement(table: string, troubled: boolean): string {
  const order = troubled ? "key, seq" : "key, rejected, seq";
  const later = troubled
    ? `error IS NOT NULL AND (${order}) > ($4::text, $5::bigint)`
    : `(${order}) > ($4::text, $6::boolean, $5::bigint)`;
  return `SELECT id::text, key, seq::text, message, ${FAILED_ATTEMPTS} AS attempts, stopped, rejected, error, found,
      (extract(epoch FROM queued_at) * 1000000)::float8 AS "queuedAt", ${AGE} AS "ageSeconds"
    FROM (
      SELECT *, count(*) OVER ()::integer AS found, row_number() OVER page AS position, sum(bytes) OVER page - bytes AS earlier
      FROM (SELECT *, octet_length(key) + octet_length(message) + coalesce(octet_length(error), 0) AS bytes
        FROM ${table} WHERE ${later} ORDER BY ${order} LIMIT (SELECT $3::integer + 1)) AS next
      WHERE CASE WHEN $2::boolean THEN key = $1::text ELSE starts_with(key, $1::text) END
      WINDOW page AS (ORDER BY ${order})
    ) AS calls WHERE position <= $3::integer AND earlier < ${PAGE_BYTES} ORDER BY position`;
}

/** A rejected call becomes a new call, since its key's later calls may have run. */
function retryStatement(tables: Tables): string {
  const guard = writeGuard(tables, 3);
  return `WITH failing AS (UPDATE ${tables.inbox} SET ${NEW_ATTEMPTS}
      WHERE ${guard} AND ${CHOSEN} AND error IS NOT NULL AND NOT rejected RETURNING 1),
    requeued AS (UPDATE ${tables.inbox}
      SET ${NEW_ATTEMPTS}, rejected = false, error = NULL, id = DEFAULT, seq = DEFAULT, queued_at = DEFAULT
      WHERE ${guard} AND key = $1 AND id = $2::uuid AND rejected RETURNING 1)
    SELECT (SELECT count(*) FROM failing) + (SELECT count(*) FROM requeued) AS changed`;
}

/** Finds its page like `listStatement`. Selects the page's last call with the counts, or no row if the page is empty. */
function retryPageStatement(tables: Tables): string {
  const { inbox } = tables;
  return `WITH page AS MATERIALIZED (SELECT * FROM (SELECT id, key, rejected, seq FROM ${inbox}
        WHERE error IS NOT NULL AND (key, seq) > ($3::text, $4::bigint) ORDER BY key, seq LIMIT (SELECT $2::integer)) AS next
      WHERE starts_with(key, $1::text)),
    retried AS (UPDATE ${inbox} SET ${NEW_ATTEMPTS}
      WHERE ${writeGuard(tables, 5)} AND ${isWaitingAmong("ARRAY(SELECT id FROM page)")} RETURNING 1)
    SELECT key, rejected, seq::text, count(*) OVER ()::integer AS found, (SELECT count(*) FROM retried)::integer AS retried
    FROM page ORDER BY key DESC, page.seq DESC LIMIT 1`;
}

/**
 * Needs no turn of the key, since a step commits only if it deletes its call's row. The last call behind a discarded one
 * gets a new transaction id, or the key would wait for the drainer's next sweep. Other calls stay untouched: one of them may be
 * running, and its owner could not store a failure or rejection in a changed row.
 */
function discardStatement(tables: Tables): string {
  const { inbox } = tables;
  return `WITH discarded AS (DELETE FROM ${inbox} WHERE id = ANY (ARRAY(
      SELECT id FROM ${inbox} WHERE ${writeGuard(tables, 3)} AND ${CHOSEN} ORDER BY id FOR UPDATE)) RETURNING seq, rejected),
    announced AS (UPDATE ${inbox} SET xid = DEFAULT WHERE seq > (SELECT min(seq) FROM discarded WHERE NOT rejected) AND id = (
      SELECT id FROM ${inbox} WHERE key = $1 AND NOT rejected AND id <> $2::uuid ORDER BY seq DESC LIMIT 1))
    SELECT count(*) AS changed FROM discarded`;
}

/** Like `discardStatement`, for the calls with the ids $2 under the prefix $1. */
function discardAmongStatement(tables: Tables): string {
  const { inbox } = tables;
  return `WITH discarded AS (DELETE FROM ${inbox} WHERE id = ANY (ARRAY(
      SELECT id FROM ${inbox} WHERE ${writeGuard(tables, 3)} AND id = ANY ($2::uuid[]) AND left(key, length($1::text)) = $1::text
      ORDER BY id FOR UPDATE)) RETURNING key, seq, rejected),
    announced AS (UPDATE ${inbox} SET xid = DEFAULT WHERE id = ANY (ARRAY(
      SELECT behind.id FROM (SELECT key, min(seq) AS seq FROM discarded WHERE NOT rejected GROUP BY key) AS first,
        LATERAL (SELECT id FROM ${inbox} WHERE key = first.key AND NOT rejected AND seq > first.seq AND id <> ALL ($2::uuid[])
          ORDER BY seq DESC LIMIT 1) AS behind)))
    SELECT count(*) AS changed FROM discarded`;
}
