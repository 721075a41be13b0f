import type { CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import { FAILED_AFTER, type InboxCounts, type PrefixCalls } from "../../inbox-admin-ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { pastPrefix, quoteText } from "../sql.ts";

/** Rows of one range of keys that are counted exactly. Each may cost a page, and metrics count every few seconds. */
const MAX_COUNTED = 10_000;
/** Pages of the table from which a larger number is estimated. */
const SAMPLED_PAGES = 500;

/** A row's age in seconds. */
export const AGE = "greatest(0, extract(epoch FROM statement_timestamp() - queued_at))::float8";

/** Includes the crashes. Until the call has stopped, its last attempt without a result may still be running. */
export const FAILED_ATTEMPTS =
  "attempts + CASE WHEN stopped THEN unended ELSE greatest(unended - 1, 0) END";
const TALLIED = "key, queued_at, attempts, unended, stopped, rejected";

/** The keys from `low` up to, but not including, `high`. null: up to the end. */
interface KeyRange {
  readonly low: string;
  readonly high: string | null;
}

type Tally = Omit<PrefixCalls, "prefix">;

const NO_CALLS: Tally = {
  waiting: 0,
  failed: 0,
  stopped: 0,
  rejected: 0,
  oldestSeconds: 0,
  oldestKey: "",
  estimated: false,
};

/** Counts the queued calls under each of the `own` prefixes, and those outside both lists. */
export async function countCalls(
  lane: ConnectionLane,
  table: string,
  { own, foreign }: Readonly<Record<"own" | "foreign", readonly string[]>>,
  options: CallOptions,
): Promise<InboxCounts> {
  const rest = timeLeft(lane.runtime.clock, options);
  const ranges = [
    ...own.map((low) => ({ low, high: pastPrefix(low) })),
    ...gapsBetween([...own, ...foreign]),
  ];
  const bounds = [ranges.map(({ low }) => low), ranges.map(({ high }) => high)];
  const read = (text: string) =>
    lane.read<Tally & { position: number }>("count queued calls", rest(), text, bounds);
  const counted = await read(countStatement(table));
  const sampled = counted.some(({ estimated }) => estimated)
    ? await read(sampleStatement(table))
    : [];
  const tallies = ranges.map((_, index) => {
    const inRange = ({ position }: { position: number }) => position === index + 1;
    const exact = combine(counted.filter(inRange), Math.max);
    return exact.estimated ? combine([exact, ...sampled.filter(inRange)], Math.max) : exact;
  });
  return {
    prefixes: own.map((prefix, index) => ({ prefix, ...(tallies[index] as Tally) })),
    unserved: { prefix: "", ...combine(tallies.slice(own.length), (a, b) => a + b) },
  };
}

/** The ranges of the keys that have none of these prefixes. */
function gapsBetween(prefixes: readonly string[]): KeyRange[] {
  const sorted = prefixes.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return ["", ...sorted.map(pastPrefix)].map((low, index) => ({
    low,
    high: sorted[index] ?? null,
  }));
}

function combine(tallies: readonly Tally[], merge: (a: number, b: number) => number): Tally {
  return tallies.reduce((a, b) => {
    const { oldestSeconds, oldestKey } =
      a.waiting === 0 || b.oldestSeconds > a.oldestSeconds ? b : a;
    return {
      waiting: merge(a.waiting, b.waiting),
      failed: merge(a.failed, b.failed),
      stopped: merge(a.stopped, b.stopped),
      rejected: merge(a.rejected, b.rejected),
      oldestSeconds,
      oldestKey,
      estimated: a.estimated || b.estimated,
    };
  }, NO_CALLS);
}

/** The ranges of $1 and $2. The last one also gets an upper bound, since an index cannot serve an optional one. */
function rangesTable(table: string): string {
  return `ranges AS MATERIALIZED (
    SELECT position::integer, low, coalesce(high, (SELECT max(key) || '.' FROM ${table})) AS high
    FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS given (low, high, position))`;
}

/** The columns of a `Tally` except `estimated`. Each row stands for `weight` calls. */
function tallyColumns(weight: string): string {
  const count = (condition: string) =>
    `(count(*) FILTER (WHERE ${condition}) * ${weight})::integer`;
  const failed = `NOT (stopped OR rejected) AND ${FAILED_ATTEMPTS} >= ${FAILED_AFTER}`;
  return `${count("NOT rejected")} AS waiting, ${count(failed)} AS failed, ${count("stopped")} AS stopped, ${count("rejected")} AS rejected,
    coalesce(max(${AGE}) FILTER (WHERE NOT rejected), 0) AS "oldestSeconds",
    coalesce((array_agg(key ORDER BY queued_at) FILTER (WHERE NOT rejected))[1], '') AS "oldestKey"`;
}

/**
 * Three tallies for each range: of its first waiting calls, its first calls with an error, and its first stopped calls. Each
 * has its own index, so no number of other calls hides a stopped one. The subquery in LIMIT keeps the planner on that index.
 */
function countStatement(table: string): string {
  const tally = (condition: string, order: string) => `
    SELECT ${tallyColumns("1")}, count(*) > ${MAX_COUNTED} AS estimated
    FROM (SELECT ${TALLIED} FROM ${table} WHERE key >= low AND key < high AND ${condition}
      ORDER BY ${order} LIMIT (SELECT ${MAX_COUNTED + 1})) AS calls`;
  const tallies = [
    tally("NOT rejected", "key, rejected, seq"),
    tally("error IS NOT NULL", "key, seq"),
    tally("stopped", "key"),
  ];
  return `WITH ${rangesTable(table)} SELECT position, tallies.* FROM ranges,
    LATERAL (${tallies.join(" UNION ALL ")}) AS tallies`;
}

/** One tally for each range, from random pages. A rare kind of call that the sample has hit must not count many times. */
function sampleStatement(table: string): string {
  const pages = `pg_relation_size(${quoteText(table)}) / current_setting('block_size')::float8`;
  const common = (column: string) =>
    `CASE WHEN ${column} > ${MAX_COUNTED} THEN ${column} ELSE 0 END AS ${column}`;
  return `WITH ${rangesTable(table)},
    scale AS (SELECT greatest(1, ${pages} / ${SAMPLED_PAGES}) AS weight),
    sample AS MATERIALIZED (
      SELECT ${TALLIED} FROM ${table} TABLESAMPLE SYSTEM (100 / (SELECT weight FROM scale)))
    SELECT position, ${["waiting", "failed", "stopped", "rejected"].map(common).join(", ")}, "oldestSeconds", "oldestKey", true AS estimated
    FROM ranges, LATERAL (
      SELECT ${tallyColumns("(SELECT weight FROM scale)")} FROM sample WHERE key >= low AND key < high) AS tallies`;
}
