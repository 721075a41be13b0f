import type { Commit, CommitOutcome, CommitPart, Fence, Lookup } from "../../ports.ts";
import type { Row } from "../connection/connection.ts";
import type { Tables } from "../schema/tables.ts";
import { fenceValues, isNewest } from "../sql.ts";
import { BoundValues } from "./bound-values.ts";
import {
  callCommit,
  type CommitStatement,
  expectedColumns,
  orderedOutcome,
  rowColumns,
  UNCONFIRMED_REFUSAL,
  withFence,
} from "./commit-statement.ts";
import { type FoundRow, lookupResult, selectLookup } from "./look-up.ts";

/**
 * Maximum bytes of a lookup in the response. The server sends it while it holds the table's lock, so it must fit into
 * the socket's buffer. The caller reads a larger one separately.
 */
const MAX_FOUND_BYTES = 16_384;
/** Bytes of a lookup's row in the response, without its texts. */
const ROW_BYTES = 64;

/** The part of the statement that commits. */
interface CommitTables {
  /** Tables that come before `done`, each followed by a comma. */
  readonly before: string;
  /** The value of `callCommit`. */
  readonly time: string;
  /** Positions of the omitted parts, separated by commas; null if there is none. */
  readonly omitted: string;
}

/**
 * The commit on tables with an order, for conditions that may fail. If it is refused or omits a part, it also returns
 * the lookup, as of the statement's snapshot.
 */
export function conditionalCommit(
  tables: Tables,
  commit: Commit,
  fence: Fence | null,
  lookup: Lookup,
  parts: readonly CommitPart[] | null,
): CommitStatement {
  const bound = new BoundValues(fenceValues(fence));
  const { before, time, omitted } =
    parts === null ? commitAll(tables, commit, bound) : commitParts(tables, commit, parts, bound);
  const body = `, ${before}
    done AS MATERIALIZED (SELECT coalesce(${time}, ${UNCONFIRMED_REFUSAL}) AS time, ${omitted} AS omitted FROM fence),
    found AS MATERIALIZED (${selectLookup(tables, lookup, bound)})
    SELECT 'commit' AS list, 0 AS n, time AS number, omitted AS id, NULL AS leader, NULL AS value FROM done
    UNION ALL SELECT * FROM found WHERE CASE WHEN (SELECT time IS NULL OR omitted IS NOT NULL FROM done)
      THEN (SELECT sum(${ROW_BYTES} + coalesce(octet_length(id) + octet_length(leader), 0)
        + coalesce(octet_length(value), 0)) FROM found) <= ${MAX_FOUND_BYTES} END`;

  function outcomeOf(rows: readonly Row[]): CommitOutcome {
    const done = rows.find(({ list }) => list === "commit");
    const foundRows = rows.filter((row) => row !== done) as unknown as FoundRow[];
    const found = foundRows.length > 0 && {
      found: { lookup, result: lookupResult(lookup, foundRows) },
    };
    const omitted = typeof done?.id === "string" ? new Set(done.id.split(",").map(Number)) : null;
    const written = omitted && parts?.flatMap((part, i) => (omitted.has(i) ? [] : part.rows));
    const outcome = {
      ...orderedOutcome(done?.number, (written ?? commit.rows).length, false),
      ...found,
    };
    return outcome.kind === "committed" && omitted !== null ? { ...outcome, omitted } : outcome;
  }

  return { ...withFence(tables, fence, bound, body), outcomeOf };
}

function commitAll(tables: Tables, commit: Commit, bound: BoundValues): CommitTables {
  const arrays = [...rowColumns(commit.rows, bound), ...expectedColumns(commit.expected, bound)];
  return { before: "", time: callCommit(tables, commit, arrays, bound), omitted: "NULL::text" };
}

/**
 * Omits the parts whose conditions fail in the statement's snapshot. The function checks the others again under the
 * table's lock. A commit without any remaining row is refused.
 */
function commitParts(
  tables: Tables,
  commit: Commit,
  parts: readonly CommitPart[],
  bound: BoundValues,
): CommitTables {
  const positionsOf = (list: keyof CommitPart) =>
    bound.add(
      parts.flatMap((part, i) => part[list].map(() => i)),
      "int[]",
    );
  const rows = [...rowColumns(commit.rows, bound), positionsOf("rows")];
  const expected = parts.flatMap((part) => part.expected);
  const checks = `unnest(${expectedColumns(expected, bound)}, ${positionsOf("expected")}) AS e (hash, id, timestamp, part)`;
  const isKept = "part NOT IN (SELECT part FROM omitted)";
  const before = `omitted AS MATERIALIZED (SELECT DISTINCT part FROM ${checks}
      WHERE NOT ${isNewest(tables, "e.hash", "e.id", "e.timestamp")}),
    kept AS (SELECT array_agg(hash) AS hashes, array_agg(key) AS keys, array_agg(id) AS ids,
        array_agg(value) AS contents, array_agg(leader) AS leaders
      FROM (SELECT * FROM unnest(${rows}) WITH ORDINALITY AS i (hash, key, id, value, leader, part, n)
        WHERE ${isKept} ORDER BY n) AS sorted),
    checked AS (SELECT coalesce(array_agg(hash), '{}') AS hashes, coalesce(array_agg(id), '{}') AS ids,
      coalesce(array_agg(timestamp), '{}') AS times FROM ${checks} WHERE ${isKept}),`;
  const arrays = ["k.hashes, k.keys, k.ids, k.contents, k.leaders", "c.hashes, c.ids, c.times"];
  const call = callCommit(tables, commit, arrays, bound);
  return {
    before,
    time: `(SELECT CASE WHEN k.hashes IS NOT NULL THEN ${call} END FROM kept AS k, checked AS c)`,
    omitted: "(SELECT string_agg(part::text, ',') FROM omitted)",
  };
}
