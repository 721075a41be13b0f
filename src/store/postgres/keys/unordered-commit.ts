import { type Commit, type CommitOutcome, type Fence, NO_APPEND_ID } from "../../ports.ts";
import type { Row } from "../connection/connection.ts";
import { COMMIT_CONFLICT } from "../errors.ts";
import type { Tables } from "../schema/tables.ts";
import { fenceValues, isNewest, MICROS, REPLACE_ROW, selectVersion } from "../sql.ts";
import { BoundValues } from "./bound-values.ts";
import {
  type CommitStatement,
  fencesHold,
  lastValidTime,
  rowColumns,
  withFence,
} from "./commit-statement.ts";

/**
 * The commit on tables without an order, which older releases up to 0.1.0 create. It checks its conditions
 * in the statement's snapshot, then changes the rows of `logtable_keys`, which makes the writers of a key wait for each
 * other. It fails with COMMIT_CONFLICT if an expected key was written since the snapshot. Parts without input are left
 * out, since the server would start them anyway.
 */
export function unorderedCommit(
  tables: Tables,
  { rows, expected, fences, validUntil }: Commit,
  fence: Fence | null,
): CommitStatement {
  const bound = new BoundValues(fenceValues(fence));
  const byKey = new Map(expected.map((version) => [version.key, version]));
  const columns = [
    ...rowColumns(rows, bound),
    // Empty arrays are shorter to send than nulls, and unnest treats both alike.
    bound.addColumn(byKey.size > 0 ? rows : [], "text", ({ key }) => byKey.get(key)?.id ?? null),
    bound.addColumn(
      byKey.size > 0 ? rows : [],
      "bigint",
      ({ key }) => byKey.get(key)?.timestamp ?? null,
    ),
  ];
  const checks =
    byKey.size === 0
      ? "NULL::text AS seen, true AS holds"
      : `CASE WHEN i.expected_id IS NOT NULL
          THEN coalesce((SELECT newest::text FROM ${tables.keys} AS k WHERE k.hash = i.hash), '') END AS seen,
        i.expected_id IS NULL OR ${isNewest(tables, "i.hash", "i.expected_id", "i.expected_time")} AS holds`;
  const insert = `INSERT INTO ${tables.log} (hash, id, timestamp, key, value, leader)
    SELECT hash, id, newest, key, value, leader FROM written`;
  const replaced = rows.some(({ id }) => id === NO_APPEND_ID)
    ? `, replaced AS (${insert} WHERE id = '-' ${REPLACE_ROW})`
    : "";
  const body = `input AS MATERIALIZED (SELECT i.*, ${checks}
      FROM unnest(${columns}) WITH ORDINALITY AS i (hash, key, id, value, leader, expected_id, expected_time, n)),
    go AS MATERIALIZED (SELECT ${MICROS} AS micros FROM fence WHERE ${fencesHold(tables, fences, bound)}
      AND ${MICROS} <= ${bound.add(lastValidTime(validUntil), "bigint")}
      AND NOT EXISTS (SELECT FROM input AS i
        WHERE NOT holds OR id <> '-' AND (SELECT true FROM (${selectVersion(tables, "i.id", "i.hash")}) AS l))),
    head AS (INSERT INTO ${tables.keys} AS k (hash, key, newest, newest_id, expected)
      SELECT hash, key, micros, id, seen FROM input, go ORDER BY hash
      ON CONFLICT (hash) DO UPDATE SET newest_id = excluded.newest_id, newest = CASE
        WHEN excluded.expected <> k.newest::text THEN ('${COMMIT_CONFLICT} ' || k.newest)::bigint
        ELSE greatest(k.newest + 1, excluded.newest) END
      RETURNING hash, newest),
    written AS (SELECT * FROM input JOIN head USING (hash)),
    added AS (${insert} WHERE id <> '-')${replaced}
    SELECT (SELECT greatest(${MICROS}, (SELECT max(newest) FROM head)) FROM go) AS time,
      array_to_string(ARRAY(SELECT newest FROM written ORDER BY n), ',') AS timestamps FROM fence`;
  return { ...withFence(tables, fence, bound, `, ${body}`), outcomeOf };
}

function outcomeOf([row]: readonly Row[]): CommitOutcome {
  if (row?.time === null) return { kind: "refused" };
  const timestamps = row?.timestamps === "" ? [] : String(row?.timestamps).split(",").map(Number);
  return { kind: "committed", timestamps, time: Number(row?.time) };
}
