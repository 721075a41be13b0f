import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import { fenced } from "../calls.ts";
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
import type { SpannerTransaction } from "./transaction.ts";
import { COMMIT_TIMESTAMP, insert, insertOrUpdate, microsOf, type Mutation } from "./values.ts";

const REFUSED: CommitOutcome = { kind: "refused" };

/** Commits in two round trips: one query for all conditions, then the rows. Without any condition it takes one. */
export async function commitRows(
  connection: Connection,
  tables: TableNames,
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
  try {
    if (isBlind) return committed(await connection.write("commit", options, mutations));
    return await connection.readWrite<CommitOutcome>("commit", options, async (transaction) => {
      const { tokens, newest, time } = await lookUp(transaction, tables, { keys, ids: [], locks });
      if (fence !== null && tokens.at(-1) !== fence.token) throw fenced(fence.name);
      const holds =
        time <= validUntil &&
        fences.every(({ token }, at) => tokens[at] === token) &&
        expected.every((version, at) => isExpected(newest[at] ?? null, version));
      if (!holds) return REFUSED;
      transaction.write(...mutations);
      return rows.length === 0 ? committed(time) : committed;
    });
  } catch (error) {
    if (HedgerowError.is(error, "conflict")) return REFUSED; // a row's key and id exist
    throw error;
  }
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
  if (microsOf(token) !== fence.token) throw fenced(fence.name);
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
