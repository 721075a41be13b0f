import type { Fence } from "../ports.ts";
import { CALLER_PREFIX, semaphoreKey } from "../semaphore-rows.ts";
import { ENTRY_OVERHEAD_BYTES, LAST_MICROS } from "../store-rules.ts";
import type { LogTables, Tables } from "./schema/tables.ts";

// Parts that several statements share. Each write is a single statement: DESIGN.md explains why.

/** Microseconds since the epoch by the server's clock. */
export const MICROS = "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint";

/**
 * The server's timeline, which changes with each promotion of a replica. `Connection` replaces this text by a literal
 * and a check of the server, and adds that check to `DURABLE`.
 */
export const TIMELINE = "left(pg_walfile_name(pg_current_wal_lsn()), 8)";

/**
 * Stands for the condition that fails a read on another server. `Connection` adds it to each read that lacks it, by a
 * subquery. A frequent read has it in its outermost WHERE, since a pooler's server plans that subquery each time.
 */
export const SAME_SERVER = "hedgerow_same_server()";

/** Always true. Makes the commit wait for the disk and for synchronous replicas, whatever the server's default is. */
export const DURABLE = `CASE WHEN current_setting('synchronous_commit') IN ('on', 'remote_apply') THEN true
  ELSE set_config('synchronous_commit', 'on', true) = 'on' END`;

/**
 * The table `fence`: one row if the lock $1 has the token $2, or if there is no fence. Its row lock blocks takeovers
 * until the write is committed, but not renewals. `guard`: the statement's `writeGuard`.
 */
export function fenceTable(tables: Tables, isFenced: boolean, guard: string): string {
  const rows = isFenced
    ? `SELECT FROM ${tables.lock} WHERE ${guard} AND name = $1 AND token = $2 AND timeline = ${TIMELINE} FOR KEY SHARE`
    : `SELECT WHERE ${guard} AND $1::text IS NULL AND $2::bigint IS NULL`;
  return `fence AS MATERIALIZED (${rows})`;
}

/** The values $1 and $2 of a statement with the table `fence`. */
export function fenceValues(fence: Fence | null): [string | null, number | null] {
  return [fence?.name ?? null, fence?.token ?? null];
}

/** The first text after all texts with a prefix, which is not empty. It is ASCII if the prefix is, so each encoding has it. */
export function pastPrefix(prefix: string): string {
  const last = [...prefix].at(-1) as string;
  return prefix.slice(0, -last.length) + String.fromCodePoint((last.codePointAt(0) as number) + 1);
}

/** Whether a text in collation "C" has a constant prefix, as a condition that an index can serve. */
export function prefixRange(text: string, prefix: string): string {
  return `${text} >= '${prefix}' AND ${text} < '${pastPrefix(prefix)}'`;
}

/**
 * Selects the log's row with an id and a hash, by the primary key. With two equalities the planner may choose the index
 * by time, and read all versions of the key.
 */
export function selectVersion(tables: LogTables, id: string, hash: string, columns = "*"): string {
  return `SELECT * FROM (SELECT ${columns} FROM ${tables.log} AS next WHERE (next.id, next.hash) >= (${id}, ${hash})
    ORDER BY next.id, next.hash LIMIT 1) AS next WHERE next.id = ${id} AND next.hash = ${hash}`;
}

/** Selects the newest version of the key with this hash. */
export function selectNewest(tables: LogTables, hash: string): string {
  return `SELECT * FROM ${tables.log} AS l WHERE l.hash = ${hash} ORDER BY l.timestamp DESC LIMIT 1`;
}

/** Whether a key's newest version has this id (empty: it has none) and this timestamp (null: any). */
export function isNewest(tables: LogTables, hash: string, id: string, timestamp: string): string {
  return `coalesce((SELECT v.id = ${id} AND v.timestamp = coalesce(${timestamp}, v.timestamp)
    FROM (${selectNewest(tables, hash)}) AS v), ${id} = '')`;
}

/** Ends an INSERT of `-` rows. */
export const REPLACE_ROW = `ON CONFLICT (id, hash) DO UPDATE
  SET timestamp = excluded.timestamp, value = excluded.value, leader = excluded.leader`;

/** `entryBytes` of a row of the log. */
export const ENTRY_BYTES = `octet_length(key) + octet_length(id) + octet_length(value) + octet_length(leader) + ${ENTRY_OVERHEAD_BYTES}`;

/** The rows in the table's order: all but those of semaphores, which take no part in the table's lock. */
export const VERSION_ROWS = `NOT starts_with(key, '${semaphoreKey("")}') AND NOT starts_with(key, '${CALLER_PREFIX}')`;

/** Key of the row of `logtable_keys` that has the greatest erased timestamp. It has no versions. */
export const END_KEY = "__hedge/end";

/** The greatest timestamp that a version has or had. Needs the index of the table's order. */
export function tableEnd({ log, keys }: LogTables): string {
  return `greatest(0, (SELECT newest FROM ${keys} WHERE hash = '${keyHash(END_KEY)}'),
    (SELECT timestamp FROM ${log} WHERE ${VERSION_ROWS}
      AND timestamp <= ${LAST_MICROS} ORDER BY timestamp DESC LIMIT 1))`;
}

/** The log's time. */
export function logTime(tables: LogTables): string {
  return `greatest(${MICROS}, ${tableEnd(tables)})`;
}

/** Keys are sorted by this many characters, then by their hashes. */
const SORTED_CHARACTERS = 600;
/** The hash before all others. */
export const NO_KEY = "00000000-0000-0000-0000-000000000000";

/** The part of a key that the index of `logtable_keys` has. */
export function sortKey(key: string): string {
  return `left(${key}, ${SORTED_CHARACTERS}) COLLATE "C"`;
}

/** Whether the row `k` of `logtable_keys` comes after a text and a hash. */
export function keysAfter(text: string, hash: string): string {
  return `(${sortKey("k.key")}, k.hash) > (${sortKey(text)}, ${hash})`;
}

/**
 * A PL/pgSQL loop that revokes the rights of all but the owner. `objects` selects their names, rights and owners. Needs
 * the record `granted`.
 */
export function revokeOthers(kind: "TABLE" | "SEQUENCE" | "FUNCTION", objects: string): string {
  return `FOR granted IN SELECT DISTINCT o.name::text, a.grantee
  FROM (${objects}) AS o (name, rights, owned_by), aclexplode(o.rights) AS a
  WHERE a.grantee <> o.owned_by
LOOP
  EXECUTE format('REVOKE ALL ON ${kind} %s FROM %s', granted.name,
    CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::regrole::text END);
END LOOP`;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** Identifies a key in indexes, whose entries must be short: 128 bits of its SHA-256, as a uuid. */
export function keyHash(key: string): string {
  const hex = Bun.SHA256.hash(key, "hex");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20, 32)}`;
}

// PostgreSQL's text cannot contain NUL. U+0001 escapes NUL and itself, and preserves prefixes and order.
const NUL = "\u0001\u0001";
const ESCAPE = "\u0001\u0002";

/** Escapes a text for storage. `Connection` does so for all values. */
export function toStored(text: string): string {
  if (!text.includes("\0") && !text.includes("\u0001")) return text;
  return text.replaceAll("\u0001", ESCAPE).replaceAll("\0", NUL);
}

/** Restores a stored text. `Connection` does so for all rows. */
export function fromStored(stored: string): string {
  if (!stored.includes("\u0001")) return stored;
  return stored.replaceAll(NUL, "\0").replaceAll(ESCAPE, "\u0001");
}
