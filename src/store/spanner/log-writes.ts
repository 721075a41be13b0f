import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import { fenced } from "../calls.ts";
import {
  type AppendOutcome,
  type Commit,
  type CommitOutcome,
  type Entry,
  type ExpectedVersion,
  type Fence,
  NO_APPEND_ID,
  type NewEntry,
  type VersionHead,
} from "../ports.ts";
import {
  type ConditionData,
  isAlreadyStored,
  isConditional,
  refusal,
  repeated,
} from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { lookUp } from "./look-up.ts";
import type { Transaction } from "./transaction.ts";
import {
  COMMIT_TIMESTAMP,
  insert,
  insertOrUpdate,
  microsOf,
  type Mutation,
  statement,
} from "./values.ts";

type NameAndText = readonly [name: string, text: string | null];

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

/** Throws `fenced` unless the lock has the fence's token. null: no fence. */
export async function checkFence(
  transaction: Transaction,
  lockTable: string,
  fence: Fence | null,
): Promise<void> {
  if (fence === null) return;
  const tokens = await readTokens(transaction, lockTable, [fence.name]);
  if (tokens.get(fence.name) !== fence.token) throw fenced(fence.name);
}

/**
 * Reads tokens by the names of their locks, without any other column. Renewals write only `heartbeat`, so they and
 * fenced writes never block each other.
 */
async function readTokens(
  transaction: Transaction,
  lockTable: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, number | null>> {
  const [first] = names;
  if (first !== undefined && names.length === 1) {
    const [row] = await transaction.read(lockTable, names, ["token"]);
    return new Map([[first, microsOf(row?.[0])]]);
  }
  const rows = await transaction.read<NameAndText>(lockTable, names, ["name", "token"]);
  return new Map(rows.map(([name, token]) => [name, microsOf(token)]));
}

/**
 * Appends entries, after the transaction has read their conditions: the tokens of all necessary locks, then the newest
 * versions of keys with conditions. Entries count as new, unless they are `suspected` to exist, or rejected by their
 * conditions. Returns the outcomes by the commit's time.
 */
export async function appendEntries(
  transaction: Transaction,
  tables: TableNames,
  entries: readonly NewEntry[],
  fence: Fence | null,
  suspected: readonly NewEntry[],
): Promise<(timestamp: number) => AppendOutcome[]> {
  const conditional = entries.filter(isConditional);
  const found = await readConditions(transaction, tables, conditional, fence);
  if (fence !== null && found.token(fence.name) !== fence.token) throw fenced(fence.name);
  const refused = new Map<string, AppendOutcome>();
  for (const entry of conditional) {
    const outcome = refusal(entry, found);
    if (outcome !== null) refused.set(entry.key, outcome);
  }
  const inDoubt =
    suspected.length > 0
      ? suspected
      : entries.filter(({ key, repeatsSince }) => refused.has(key) || repeatsSince !== undefined);
  const stored = await readStored(transaction, tables.logTable, inDoubt);
  const missing = entries.filter(({ key }) => !stored.has(key) && !refused.has(key));
  transaction.write(...insertions(tables.logTable, missing));
  return (timestamp) =>
    entries.map((entry) => {
      const there = stored.get(entry.key);
      if (there !== undefined) return repeated(entry, there, found);
      return refused.get(entry.key) ?? { kind: "written", timestamp };
    });
}

/** Reads tokens and newest versions, each in one round trip, and only if an entry needs them. */
async function readConditions(
  transaction: Transaction,
  { lockTable, logTable }: TableNames,
  conditional: readonly NewEntry[],
  fence: Fence | null,
): Promise<ConditionData> {
  const fences = [fence, ...conditional.map((entry) => entry.fence)];
  const locks = new Set(fences.flatMap((each) => each?.name ?? []));
  const tokens = await readTokens(transaction, lockTable, [...locks]);
  const keys = conditional
    .filter(({ ifVersion, repeatsSince }) => (ifVersion ?? repeatsSince) !== undefined)
    .map(({ key }) => key);
  const newestIds = statement(
    `SELECT k, ARRAY(SELECT id FROM \`${logTable}\` WHERE key = k AND timestamp IS NOT NULL
        ORDER BY timestamp DESC, id DESC LIMIT 1)[SAFE_OFFSET(0)]
      FROM UNNEST(@keys) AS k`,
    { keys },
  );
  const rows = keys.length === 0 ? [] : await transaction.query<NameAndText>(newestIds);
  const newest = new Map(rows);
  return {
    token: (lockRow) => tokens.get(lockRow) ?? null,
    newestId: (key) => newest.get(key) ?? "",
  };
}

/** The rows of entries that are stored already, by key. A batch has one entry per key. */
async function readStored(
  transaction: Transaction,
  logTable: string,
  entries: readonly NewEntry[],
) {
  const wanted = entries.filter(
    ({ id, repeatsSince }) => id !== NO_APPEND_ID || repeatsSince !== undefined,
  );
  const keys = wanted.map(({ key, id }) => [key, id]);
  const rows = await transaction.read(logTable, keys, ["key", "value", "timestamp"], "large");
  const stored = new Map(
    rows.map(([key, value = null, timestamp]) => [key, { value, timestamp: microsOf(timestamp) }]),
  );
  for (const entry of wanted) {
    const row = stored.get(entry.key);
    if (row !== undefined && !isAlreadyStored(entry, row)) stored.delete(entry.key);
  }
  return stored;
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
