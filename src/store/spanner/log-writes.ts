import { HedgerowError } from "../../errors.ts";
import { exceeds, SPANNER_LIMITS } from "../../limits.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import { fencedError, timeLeft } from "../calls.ts";
import {
  type Commit,
  type CommitOutcome,
  type Entry,
  type ExpectedVersion,
  type Fence,
  NO_APPEND_ID,
  type VersionHead,
} from "../ports.ts";
import type { Connection } from "./connection.ts";
import { lookUp } from "./look-up.ts";
import type { TimeIndex } from "./time-index.ts";
import type { SpannerTransaction } from "./transaction.ts";
import { COMMIT_TIMESTAMP, insert, insertOrUpdate, microsOf, type Mutation } from "./values.ts";

const REFUSED: CommitOutcome = { kind: "refused" };
/** Maximum characters of a column of the type STRING(MAX). */
const MAX_CHARACTERS = 2_621_440;
/** Bytes of a timestamp, which the index by time adds to a row's key. */
const TIMESTAMP_BYTES = 12;

/** Commits in two round trips: one query for all conditions, then the rows. Without any condition it takes one. */
export async function commitRows(
  connection: Connection,
  tables: TableNames,
  index: TimeIndex,
  { rows, expected, fences, validUntil }: Commit,
  fence: Fence | null,
  options: CallOptions,
): Promise<CommitOutcome> {
  const mutations = insertions(tables.logTable, rows);
  const committed = (time: number): CommitOutcome => {
    return { kind: "committed", timestamps: rows.map(() => time), time };
  };
  const locks = [...fences, ...(fence === null ? [] : [fence])].map(({ name }) => name);
  const keys = expected.map(({ key }) => key);
  const isBlind = locks.length + keys.length === 0 && validUntil === Infinity && rows.length > 0;
  const rest = timeLeft(connection.runtime.clock, options);
  const commit = (byTime: string): Promise<CommitOutcome> =>
    connection.readWrite<CommitOutcome>("commit", rest(), async (transaction) => {
      const { tokens, newest, time } = await lookUp(transaction, tables, byTime, {
        keys,
        ids: [],
        locks,
      });
      if (fence !== null && tokens.at(-1) !== fence.token) throw fencedError(fence.name);
      const holds =
        time <= validUntil &&
        fences.every(({ token }, at) => tokens[at] === token) &&
        expected.every((version, at) => isExpected(newest[at] ?? null, version));
      if (!holds) return REFUSED;
      transaction.write(...mutations);
      return rows.length === 0 ? committed(time) : committed;
    });
  try {
    if (isBlind) return committed(await connection.write("commit", options, mutations));
    return await (keys.length === 0 ? commit(index.plainTable) : index.use(commit));
  } catch (error) {
    if (HedgerowError.is(error, "conflict")) return REFUSED; // a row's key and id exist
    const oversized = HedgerowError.is(error, "store_failed") ? rows.flatMap(sizeErrorOf) : [];
    if (oversized.length > 0) return { kind: "failed", errors: new Map(oversized) };
    throw error;
  }
}

/** The key and error of a row that may have made Spanner refuse the commit; empty for other rows. */
function sizeErrorOf({ key, id, value }: Entry): [string, HedgerowError][] {
  const maxKeyBytes = SPANNER_LIMITS.keyBytes - TIMESTAMP_BYTES;
  const tooLarge = (message: string): [string, HedgerowError][] => [
    [key, new HedgerowError("too_large", message)],
  ];
  if (exceeds(key + id, maxKeyBytes))
    return tooLarge(`key and id have over ${maxKeyBytes} bytes together: shorten one`);
  const isTooLong =
    value.length > MAX_CHARACTERS && !value[Symbol.iterator]().drop(MAX_CHARACTERS).next().done;
  return isTooLong ? tooLarge(`value has over ${MAX_CHARACTERS} characters: shorten it`) : [];
}

function isExpected(newest: VersionHead | null, { id, timestamp }: ExpectedVersion): boolean {
  if (newest === null) return id === "";
  return newest.id === id && (timestamp === undefined || newest.timestamp === timestamp);
}

/** Throws `fenced` unless the lock has the fence's token. Like `lookUp`, reads no other column. null: no fence. */
export async function checkFence(
  transaction: SpannerTransaction,
  lockTable: string,
  fence: Fence | null,
): Promise<void> {
  if (fence === null) return;
  const [[token] = []] = await transaction.read(lockTable, [fence.name], ["token"]);
  if (microsOf(token) !== fence.token) throw fencedError(fence.name);
}

/** Inserts versions, and replaces `-` rows. */
export function insertions(logTable: string, entries: readonly Entry[]): Mutation[] {
  const timestamp = COMMIT_TIMESTAMP;
  const rows = entries.map(({ key, id, value, leader }) => ({ key, id, value, leader, timestamp }));
  const versions = rows.filter(({ id }) => id !== NO_APPEND_ID);
  const replaced = rows.filter(({ id }) => id === NO_APPEND_ID);
  return [
    ...(versions.length > 0 ? [insert(logTable, ...versions)] : []),
    ...(replaced.length > 0 ? [insertOrUpdate(logTable, ...replaced)] : []),
  ];
}
