import type { CallOptions } from "../../../runtime/runtime.ts";
import {
  isReservedKey,
  matchesPrefix,
  pastReserved,
  RESERVED_PREFIXES,
} from "../../reserved-names.ts";
import type { ChangePage, PageSize, SnapshotPage } from "../../ports.ts";
import { BoundValues } from "./bound-values.ts";
import { entryOf, type Version } from "./newest-reader.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import {
  ENTRY_BYTES,
  keyHash,
  keysAfter,
  NO_KEY,
  pastPrefix,
  quoteText,
  selectVersion,
  sortKey,
  tableEnd,
  TIMELINE,
  VERSION_ROWS,
} from "../sql.ts";
import type { Tables } from "../schema/tables.ts";

/** Maximum rows of other keys that one page of changes skips. */
const MAX_SKIPPED = 5_000;
/** The start of a prefix that ends in an ASCII character. Each encoding has that character's successor. */
const ASCII_ENDED = /^.{0,250}[ -~]/su;

/** Reads by prefix, on a table with an order. Each call is one statement, whose work is bounded by its page. */
export class PrefixReader {
  /** The table's end as SQL that fails if the order is gone, or if a pooler has changed the server. */
  readonly #end: string;

  constructor(
    private readonly lane: ConnectionLane,
    private readonly tables: Tables,
  ) {
    this.#end = `CASE WHEN ${quoteText(tables.clock)}::regclass IS NOT NULL AND ${TIMELINE} <> '' THEN ${tableEnd(tables)} END`;
  }

  async end(options: CallOptions): Promise<number> {
    const [row] = await this.lane.read("read the end", options, `SELECT ${this.#end} AS position`);
    return Number(row?.position);
  }

  async changes(
    prefix: string,
    after: number,
    { count, bytes }: PageSize,
    options: CallOptions,
  ): Promise<ChangePage> {
    const later = `FROM ${this.tables.log} WHERE ${VERSION_ROWS} AND timestamp > $2::bigint`;
    // A window's frame has all rows of the current timestamp. The statement returns at least one row. A full page ends
    // the scan early, and needs no `scanned`: a reader that is behind would otherwise read MAX_SKIPPED rows for each page.
    const text = `WITH ends AS MATERIALIZED (SELECT ${this.#end} AS last)
      SELECT last, CASE WHEN count(*) OVER () <= $3::bigint THEN least(last,
          (SELECT timestamp ${later} ORDER BY timestamp OFFSET (SELECT $3::bigint + ${MAX_SKIPPED}) LIMIT 1)) END AS scanned,
        key, id, leader, timestamp, fits, CASE WHEN fits THEN value END AS value
      FROM ends LEFT JOIN LATERAL (SELECT *, rank() OVER earlier = 1
          OR count(*) OVER earlier <= $3::bigint AND sum(${ENTRY_BYTES}) OVER earlier <= $4::bigint AS fits
        FROM (SELECT * FROM (SELECT key, id, value, leader, timestamp ${later} AND timestamp <= last
              ORDER BY timestamp FETCH FIRST (SELECT $3::bigint + ${MAX_SKIPPED + 1}) ROWS WITH TIES) AS near
            WHERE ${matches(prefix, "$1::text")}
          ORDER BY timestamp FETCH FIRST (SELECT $3::bigint + 1) ROWS WITH TIES) AS v
        WINDOW earlier AS (ORDER BY timestamp)) AS page ON true
      ORDER BY timestamp, id, key COLLATE "C"`;
    type Row = Version & { last: string; scanned: string | null };
    const values = [prefix, after, count, wholeBytes(bytes)];
    const rows = await this.lane.read<Row>("read changes", options, text, values);
    const { last, scanned } = rows[0] as Row;
    const entries = rows.filter(({ fits }) => fits).map(entryOf);
    const isCut = rows.length > count || rows.some(({ fits }) => fits === false);
    const position = isCut ? (entries.at(-1)?.timestamp as number) : Number(scanned);
    return { entries, position, more: position < Number(last) };
  }

  async newest(
    prefix: string,
    at: number | null,
    start: string | null,
    { count, bytes }: PageSize,
    options: CallOptions,
  ): Promise<SnapshotPage> {
    const { tables } = this;
    const bound = new BoundValues([prefix, at, count, wholeBytes(bytes)]);
    const [from, hash] = startOf(prefix, start);
    const [first, startKey] = [sortKey("$1::text"), sortKey(bound.add(from, "text"))];
    const startHash = `CASE WHEN ${startKey} < ${first} THEN '${NO_KEY}' ELSE ${bound.add(hash, "uuid")} END`;
    const conditions = [keysAfter(`greatest(${first}, ${startKey})`, startHash)];
    const stem = ASCII_ENDED.exec(prefix)?.[0];
    if (stem !== undefined) {
      conditions.push(`${sortKey("k.key")} < ${bound.add(pastPrefix(stem), "text")}`);
    }
    // Returns a row for each key of the range, without an id if it has no version, and one more if there are more.
    // An empty range has one row without a key.
    const text = `WITH moment AS MATERIALIZED (SELECT coalesce($2::bigint, ${tableEnd(tables)}) AS position)
      SELECT position, key, id, leader, timestamp, fits, CASE WHEN fits THEN value END AS value
      FROM moment LEFT JOIN LATERAL (
        SELECT *, row_number() OVER earlier <= $3::bigint
            AND (count(id) OVER earlier <= 1 OR sum(${ENTRY_BYTES}) OVER earlier <= $4::bigint) AS fits
          FROM (SELECT ${sortKey("key")} AS sorted, hash, key, newest FROM ${tables.keys} AS k
            WHERE ${conditions.join(" AND ")} ORDER BY sorted, hash LIMIT (SELECT $3::bigint + 1)) AS k
          LEFT JOIN LATERAL (SELECT id, value, leader, timestamp FROM (
              (SELECT * FROM ${tables.log} AS l WHERE l.hash = k.hash AND timestamp <= position
                ORDER BY timestamp DESC LIMIT 1)
              UNION ALL SELECT * FROM (${selectVersion(tables, "'-'", "k.hash")}) AS l WHERE k.newest > position) AS l
            WHERE ${matches(prefix, "$1::text", "k.key")} ORDER BY timestamp DESC LIMIT 1) AS v ON true
          WHERE starts_with(k.key, ${first})
          WINDOW earlier AS (ORDER BY sorted, hash)) AS page ON true
      WHERE ${quoteText(tables.clock)}::regclass IS NOT NULL AND ${TIMELINE} <> '' ORDER BY sorted, hash`;
    type Row = Version & { position: string };
    const rows = await this.lane.read<Row>("list a prefix", options, text, bound.values);
    const taken = rows.filter(({ fits }) => fits);
    return {
      entries: taken.filter(({ id }) => id !== null).map(entryOf),
      next: rows.at(-1)?.fits === false ? (taken.at(-1)?.key as string) : null,
      at: Number(rows[0]?.position),
    };
  }
}

/** `matchesPrefix` as SQL. */
function matches(prefix: string, placeholder: string, key = "key"): string {
  const isOwn = isReservedKey(prefix) && matchesPrefix(prefix, prefix);
  const excluded = isOwn ? [] : RESERVED_PREFIXES;
  const others = excluded.map((reserved) => ` AND NOT starts_with(${key}, '${reserved}')`);
  return `starts_with(${key}, ${placeholder})${others.join("")}`;
}

/** The text and hash after which a page begins. It passes over a range of Hedgerow's own keys at once. */
function startOf(prefix: string, start: string | null): [text: string, hash: string] {
  if (start === null) return [prefix, NO_KEY];
  const isExcluded = start.startsWith(prefix) && !matchesPrefix(start, prefix);
  const past = isExcluded ? pastReserved(start) : null;
  return past === null ? [start, keyHash(start)] : [past, NO_KEY];
}

function wholeBytes(bytes: number): number {
  return Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER);
}
