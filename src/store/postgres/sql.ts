import type { Fence } from "../ports.ts";
import type { Tables } from "./tables.ts";

// Parts that several statements share. Each write is a single statement: DESIGN.md explains why.

/** Microseconds since the epoch by the server's clock. */
export const MICROS = "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint";

/**
 * The server's timeline, which changes with each promotion of a replica. `Connection` replaces this text by a literal
 * and a check of the server, and adds that check to `DURABLE`.
 */
export const TIMELINE = "left(pg_walfile_name(pg_current_wal_lsn()), 8)";

/** Always true. Makes the commit wait for the disk and for synchronous replicas, whatever the server's default is. */
export const DURABLE = `CASE WHEN current_setting('synchronous_commit') IN ('on', 'remote_apply') THEN true
  ELSE set_config('synchronous_commit', 'on', true) = 'on' END`;

/**
 * The table `fence`: one row if the lock $1 has the token $2, or if there is no fence. Its row lock blocks take-overs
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
export function selectVersion(tables: Tables, id: string, hash: string, columns = "*"): string {
  return `SELECT * FROM (SELECT ${columns} FROM ${tables.log} AS next WHERE (next.id, next.hash) >= (${id}, ${hash})
    ORDER BY next.id, next.hash LIMIT 1) AS next WHERE next.id = ${id} AND next.hash = ${hash}`;
}

/** Selects the newest version of the key with this hash. */
export function selectNewest(tables: Tables, hash: string): string {
  return `SELECT * FROM ${tables.log} AS l WHERE l.hash = ${hash} ORDER BY l.timestamp DESC LIMIT 1`;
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
