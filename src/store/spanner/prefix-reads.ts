import { RESERVED_PREFIXES } from "../reserved-names.ts";
import { type ChangePage, NO_APPEND_ID, type PageSize, type SnapshotPage } from "../ports.ts";
import { fillPage, LAST_MICROS } from "../store-rules.ts";
import { ENTRY_BYTES, ENTRY_COLUMNS, entryOf, NEWEST_ID } from "./log-row.ts";
import { readByIds } from "./look-up.ts";
import type { SnapshotReader } from "./transaction.ts";
import { statement } from "./values.ts";

// Each page takes two reads of one snapshot: the sizes, then the rows that fit. Values are large, and a statement
// cannot limit their sum. Bounds are half-open, since other programs may write fractions of microseconds.

/** See `LogStore.changes`. The snapshot's timestamp is the table's end. */
export async function readChanges(
  snapshot: SnapshotReader,
  logTable: string,
  prefix: string,
  after: number,
  size: PageSize,
): Promise<ChangePage> {
  const changed = `\`${logTable}\` WHERE ${hasPrefix(prefix)} AND timestamp >= @from`;
  const from = { micros: after + 1 };
  const commits = await snapshot.query(
    statement(
      `SELECT UNIX_MICROS(timestamp) AS micros, COUNT(*), SUM(${ENTRY_BYTES}) FROM ${changed}
        GROUP BY micros ORDER BY micros LIMIT @limit`,
      { prefix, from, limit: size.count + 1 },
    ),
  );
  if (commits.length === 0) return { entries: [], position: snapshot.readMicros, more: false };
  let { count, bytes } = size;
  const firstLeft = commits.findIndex(([, commitCount, commitBytes], at) => {
    count -= Number(commitCount);
    bytes -= Number(commitBytes);
    return at > 0 && (count < 0 || bytes < 0);
  });
  const more = firstLeft > 0;
  const position = more ? Number(commits[firstLeft - 1]?.[0]) : snapshot.readMicros;
  const query = statement(
    `SELECT ${ENTRY_COLUMNS.join(", ")} FROM ${changed} AND timestamp < @until
      ORDER BY timestamp, id, key`,
    { prefix, from, until: { micros: position + 1 } },
  );
  return { entries: (await snapshot.query(query, "large")).map(entryOf), position, more };
}

/** See `LogStore.newest`. `from`: the first possible key. */
export async function readNewest(
  snapshot: SnapshotReader,
  logTable: string,
  { prefix, from }: { readonly prefix: string; readonly from: string },
  at: number | null,
  size: PageSize,
): Promise<SnapshotPage> {
  const query = statement(
    `SELECT key, id, ${ENTRY_BYTES} FROM (
        SELECT key, ${NEWEST_ID} AS id FROM \`${logTable}\`
        WHERE ${hasPrefix(prefix)} AND key >= @from
          AND (timestamp < @until OR id = "${NO_APPEND_ID}" AND timestamp IS NOT NULL)
        GROUP BY key ORDER BY key LIMIT @limit
      ) LEFT JOIN \`${logTable}\` USING (key, id) ORDER BY key`,
    { prefix, from, until: { micros: (at ?? LAST_MICROS) + 1 }, limit: size.count + 1 },
  );
  const sizes = await snapshot.query(query, "large");
  const { taken, more } = fillPage(sizes, ([, , bytes]) => Number(bytes), size);
  const ids = taken.map(([key, id]) => ({ key: key ?? "", id: id ?? "" }));
  const entries = (await readByIds(snapshot, logTable, ids)).filter((entry) => entry !== null);
  return { entries, next: more ? (ids.at(-1)?.key ?? null) : null, at: at ?? snapshot.readMicros };
}

/** SQL for `matchesPrefix`, with the parameter `@prefix`. */
function hasPrefix(prefix: string): string {
  const hidden = prefix.startsWith("__hedgerow/") ? [] : RESERVED_PREFIXES;
  const exclusions = hidden.map((reserved) => `NOT STARTS_WITH(key, "${reserved}")`);
  return ["STARTS_WITH(key, @prefix)", ...exclusions].join(" AND ");
}
