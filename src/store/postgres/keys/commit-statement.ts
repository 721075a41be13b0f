// The parts that the statements of commits share.
import type { Commit, CommitOutcome, Entry, ExpectedVersion, Fence } from "../../ports.ts";
import type { Row, Value } from "../connection/connection.ts";
import { writeGuard } from "../connection/guarded-writer.ts";
import type { Tables } from "../schema/tables.ts";
import { fenceTable, keyHash, TIMELINE } from "../sql.ts";
import type { BoundValues } from "./bound-values.ts";

/** Always null. Ends the transaction without a wait for the disk and the replicas, so it must have written nothing. */
export const UNCONFIRMED_REFUSAL =
  "nullif(set_config('synchronous_commit', 'off', true), 'off')::bigint";

/** A commit's statement, which `GuardedWriter` runs. It returns no row if the leader's fence fails. */
export interface CommitStatement {
  readonly text: string;
  readonly values: readonly Value[];
  readonly outcomeOf: (rows: readonly Row[]) => CommitOutcome;
}

/**
 * Calls the function of the table's order with the arrays of `rowColumns` and `expectedColumns`. Locks the fences' rows
 * before the table, like all other writers. Its value is the log's time; null if the commit is refused.
 */
export function callCommit(
  tables: Tables,
  { fences, validUntil, timeline, after }: Commit,
  arrays: readonly string[],
  bound: BoundValues,
): string {
  let write = `${tables.commit}(${arrays},${bound.add(lastValidTime(validUntil), "bigint")})`;
  let holds = fencesHold(tables, fences, bound);
  if (timeline !== undefined)
    holds += ` AND ('x' || ${TIMELINE})::bit(32)::bigint = ${bound.add(timeline, "bigint")}`;
  if (after !== undefined)
    write = `CASE WHEN ${tables.tick}(1, ${bound.add(after, "bigint")}) > 0 THEN ${write} END`;
  return `CASE WHEN ${holds} THEN ${write} END`;
}

/** The outcome for the value of `callCommit`. The timestamps are consecutive, and end with `time`. */
export function orderedOutcome(
  time: Row[string] | undefined,
  rowCount: number,
  confirmsRefusal: boolean,
): Exclude<CommitOutcome, { kind: "failed" }> {
  if (time === null) return { kind: "refused", ...(!confirmsRefusal && { isUnconfirmed: true }) };
  const first = Number(time) - rowCount + 1;
  const timestamps = Array.from({ length: rowCount }, (_, i) => first + i);
  return { kind: "committed", timestamps, time: Number(time) };
}

export function expectedColumns(
  expected: readonly ExpectedVersion[],
  bound: BoundValues,
): string[] {
  return [
    bound.addColumn(expected, "uuid", ({ key }) => keyHash(key)),
    bound.addColumn(expected, "text", ({ id }) => id),
    bound.addColumn(expected, "bigint", ({ timestamp }) => timestamp ?? null),
  ];
}

export function rowColumns(rows: readonly Entry[], bound: BoundValues): string[] {
  return [
    bound.addColumn(rows, "uuid", ({ key }) => keyHash(key)),
    bound.addColumn(rows, "text", ({ key }) => key),
    bound.addColumn(rows, "text", ({ id }) => id),
    bound.addColumn(rows, "text", ({ value }) => value),
    bound.addColumn(rows, "text", ({ leader }) => leader),
  ];
}

/** Begins a statement with the table `fence`. */
export function withFence(
  tables: Tables,
  fence: Fence | null,
  { values }: BoundValues,
  rest: string,
): Pick<CommitStatement, "text" | "values"> {
  const guard = writeGuard(tables, values.length + 1);
  return { text: `WITH ${fenceTable(tables, fence !== null, guard)}${rest}`, values };
}

/** Whether all locks have their tokens. The row locks block takeovers until the commit ends. */
function fencesHold(tables: Tables, fences: readonly Fence[], bound: BoundValues): string {
  if (fences.length === 0) return "true";
  const names = bound.addColumn(fences, "text", ({ name }) => name);
  const tokens = bound.addColumn(fences, "bigint", ({ token }) => token);
  return `NOT EXISTS (SELECT * FROM unnest(${names}, ${tokens}) EXCEPT SELECT * FROM (SELECT name, token
    FROM ${tables.lock} WHERE name = ANY (${names}) AND timeline = ${TIMELINE} ORDER BY name FOR KEY SHARE) AS held)`;
}

function lastValidTime(validUntil: number): number {
  return Math.min(validUntil, Number.MAX_SAFE_INTEGER);
}
