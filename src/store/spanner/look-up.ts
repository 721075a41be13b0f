import { exceeds, SPANNER_LIMITS } from "../../limits.ts";
import type { TableNames } from "../adapter.ts";
import type { Lookup, LookupResult, StoredEntry, VersionHead } from "../ports.ts";
import { ENTRY_COLUMNS, entryOf } from "./log-row.ts";
import type { SpannerTransaction } from "./transaction.ts";
import { microsOf, statement } from "./values.ts";

/**
 * More keys are first reduced to those that exist, since the emulator scans the table for each key of a subquery. With a
 * join in place of IN UNNEST, Spanner may scan and lock the table.
 */
const FEW_KEYS = 100;

/**
 * Reads the database's clock, tokens and newest versions in one query, and versions by their ids in a second read.
 * It reads only the token of a lock's row. Renewals write only `heartbeat`, so they and commits never block each other.
 * `byTime`: the log table's name from `TimeIndex`.
 */
export async function lookUp(
  reader: Pick<SpannerTransaction, "query" | "read">,
  { lockTable, logTable }: TableNames,
  byTime: string,
  { keys, ids, locks }: Lookup,
): Promise<LookupResult> {
  const selects = [`SELECT "time", "", "", "", "", CURRENT_TIMESTAMP()`];
  if (locks.length > 0) {
    // Most commits have one lock. For a list the emulator scans the whole table.
    const condition = locks.length === 1 ? "name = @lock" : "name IN UNNEST(@locks)";
    selects.push(`SELECT "lock", name, "", "", "", token FROM \`${lockTable}\` WHERE ${condition}`);
  }
  if (keys.length > 0) {
    const wanted =
      keys.length <= FEW_KEYS
        ? "UNNEST(@keys) AS k"
        : `(SELECT DISTINCT key AS k FROM \`${logTable}\` WHERE key IN UNNEST(@keys))`;
    selects.push(
      `SELECT "key", k, id, "", leader, timestamp FROM ${wanted}, UNNEST(ARRAY(
        SELECT AS STRUCT id, leader, timestamp FROM ${byTime} WHERE key = k AND timestamp IS NOT NULL
        ORDER BY timestamp DESC, id DESC LIMIT 1))`,
    );
  }
  const query = statement(selects.join(" UNION ALL "), { lock: locks[0] ?? "", locks, keys });
  let time = 0;
  const tokens = new Map<string, number | null>();
  const newest = new Map<string, VersionHead>();
  for (const [kind, ...columns] of await reader.query(query)) {
    const { value: _, ...head } = entryOf(columns);
    if (kind === "time") time = head.timestamp;
    else if (kind === "lock") tokens.set(head.key, microsOf(columns.at(-1)));
    else newest.set(head.key, head);
  }
  return {
    newest: keys.map((key) => newest.get(key) ?? null),
    versions: await readByIds(reader, logTable, ids),
    tokens: locks.map((name) => tokens.get(name) ?? null),
    time,
  };
}

/** Versions in the order of their `ids`; null for those that do not exist. */
export async function readByIds(
  reader: Pick<SpannerTransaction, "read">,
  logTable: string,
  ids: Lookup["ids"],
): Promise<(StoredEntry | null)[]> {
  // No row has a longer primary key, and one such key must not fail the read of the others.
  const possible = ids.filter(({ key, id }) => !exceeds(key + id, SPANNER_LIMITS.keyBytes));
  const primaryKeys = possible.map(({ key, id }) => [key, id]);
  const rows = await reader.read(logTable, primaryKeys, ENTRY_COLUMNS, "large");
  const byKey = Map.groupBy(rows.map(entryOf), ({ key }) => key);
  return ids.map(({ key, id }) => byKey.get(key)?.find((entry) => entry.id === id) ?? null);
}
