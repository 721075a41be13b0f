import { sleep } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { fenced, timeLeft, unknownOutcome } from "../calls.ts";
import {
  checkAppend,
  checkCount,
  checkKey,
  checkLookup,
  checkPrefixRead,
  checkTrim,
  checkVersionId,
} from "../limits.ts";
import {
  type AppendOutcome,
  type Fence,
  type LogStore,
  NO_APPEND_ID,
  type NewEntry,
} from "../ports.ts";
import {
  type ConditionData,
  isConditional,
  LAST_MICROS,
  readRange,
  refusal,
  repeated,
} from "../store-rules.ts";
import { CommitWriter } from "./commit-writer.ts";
import type { Row, Value } from "./connection.ts";
import { isLockTimeout } from "./errors.ts";
import { GuardedWriter, writeGuard } from "./guarded-writer.ts";
import { lookUp } from "./look-up.ts";
import { entryOf, NewestReader, type Version } from "./newest-reader.ts";
import type { ConnectionPool } from "./pool.ts";
import {
  ENTRY_BYTES,
  fenceTable,
  fenceValues,
  keyHash,
  keysAfter,
  MICROS,
  NO_KEY,
  selectNewest,
  selectVersion,
  sortKey,
  TIMELINE,
} from "./sql.ts";
import { PrefixReader } from "./prefix-reader.ts";
import type { TableOrder } from "./table-order.ts";
import type { Tables } from "./tables.ts";
import { eraseStatement, trimStatement } from "./trim-statement.ts";

/** Maximum value for LIMIT. */
const MAX_COUNT = Number.MAX_SAFE_INTEGER;
/** Pause before a direct write tries a locked row again, and the time that it must have left, in milliseconds. */
const LOCKED_MS = { pause: 50, left: 500 };

/** Connections of a log. Separate pools, so many reads do not delay the leader's commits. */
export interface LogPools {
  readonly reads: ConnectionPool;
  readonly writes: ConnectionPool;
}

/**
 * Selects at most $2 versions of the key whose hash is $1. A key's timestamps are unique, so the index by time has the
 * whole order. The subquery hides the limit from the planner, which might otherwise read and sort all versions.
 */
export function selectVersions(tables: Tables, order: "ASC" | "DESC", condition = "true"): string {
  return `SELECT key, id, value, leader, timestamp FROM ${tables.log} WHERE hash = $1::uuid AND ${condition}
    ORDER BY timestamp ${order} LIMIT (SELECT $2::bigint)`;
}

/**
 * Values: lock, token, then arrays with one item per entry, then those of `writeGuard`. Returns no row if the
 * fence fails. The rows of `logtable_keys` make the writers of a key wait for each other's commits, and its timestamps
 * rise.
 */
function generalAppendStatement(tables: Tables, isFenced: boolean): string {
  return `WITH ${fenceTable(tables, isFenced, writeGuard(tables, 12))},
    claims AS MATERIALIZED (SELECT name, token FROM ${tables.lock}
      WHERE name = ANY ($9::text[]) AND timeline = ${TIMELINE} ORDER BY name FOR KEY SHARE),
    input AS MATERIALIZED (SELECT i.*, l.timestamp AS there, l.value = i.value AS same, k.newest_id AS current,
        i.claim IS NULL OR (i.claim, i.claimed) IN (SELECT name, token FROM claims) AS holds
      FROM unnest($3::uuid[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::bigint[],
        $11::bigint[]) AS i (hash, key, id, value, leader, expected, claim, claimed, since)
      LEFT JOIN LATERAL (${selectVersion(tables, "i.id", "i.hash")}) AS l ON i.id <> '-' OR l.timestamp > i.since
      LEFT JOIN LATERAL (SELECT * FROM ${tables.keys} AS k WHERE k.hash = i.hash
        AND (i.expected IS NOT NULL OR i.since IS NOT NULL) LIMIT 1) AS k ON true),
    head AS (INSERT INTO ${tables.keys} AS k (hash, key, newest, newest_id, expected)
      SELECT hash, key, ${MICROS}, id, expected FROM input, fence
        WHERE there IS NULL AND holds AND (coalesce(expected, '') = '' OR current IS NOT NULL) ORDER BY hash
      ON CONFLICT (hash) DO UPDATE SET newest = greatest(k.newest + 1, excluded.newest), newest_id = excluded.newest_id
        WHERE excluded.expected IS NULL OR excluded.expected = k.newest_id RETURNING hash, newest),
    rows AS (SELECT hash, id, newest, key, value, leader FROM input JOIN head USING (hash)),
    added AS (INSERT INTO ${tables.log} (hash, id, timestamp, key, value, leader) SELECT * FROM rows WHERE id <> '-'),
    replaced AS (INSERT INTO ${tables.log} (hash, id, timestamp, key, value, leader)
      SELECT * FROM rows WHERE id = '-' ON CONFLICT (id, hash) DO UPDATE
        SET timestamp = excluded.timestamp, value = excluded.value, leader = excluded.leader)
    SELECT i.hash, newest, there, same, holds, current FROM fence, input AS i LEFT JOIN head USING (hash)`;
}

/**
 * The same for entries with ids and without conditions, as most are. It has the first five arrays. The server starts
 * each part of a statement, even one that gets no row.
 */
export function plainAppendStatement(tables: Tables, isFenced: boolean): string {
  return `WITH ${fenceTable(tables, isFenced, writeGuard(tables, 8))},
    input AS MATERIALIZED (SELECT i.*, l.timestamp AS there, l.value = i.value AS same
      FROM fence, unnest($3::uuid[], $4::text[], $5::text[], $6::text[], $7::text[]) AS i (hash, key, id, value, leader)
      LEFT JOIN LATERAL (${selectVersion(tables, "i.id", "i.hash")}) AS l ON true),
    head AS (INSERT INTO ${tables.keys} AS k (hash, key, newest, newest_id)
      SELECT hash, key, ${MICROS}, id FROM input WHERE there IS NULL ORDER BY hash
      ON CONFLICT (hash) DO UPDATE SET newest = greatest(k.newest + 1, excluded.newest), newest_id = excluded.newest_id
      RETURNING hash, newest),
    added AS (INSERT INTO ${tables.log} (hash, id, timestamp, key, value, leader)
      SELECT hash, id, newest, key, value, leader FROM input JOIN head USING (hash))
    SELECT hash, newest, NULL AS there, NULL AS same FROM head
      UNION ALL SELECT hash, NULL, there, same FROM input WHERE there IS NOT NULL`;
}

export function postgresLog(
  { reads, writes }: LogPools,
  tables: Tables,
  order: TableOrder,
): LogStore {
  const table = tables.log;
  const { clock } = writes.runtime;
  const newestReader = new NewestReader(reads, tables);
  const commits = new CommitWriter(writes, tables, order);
  const prefixReader = new PrefixReader(reads, tables);
  const appender = (isFenced: boolean) => ({
    writer: isFenced ? commits.leaders : new GuardedWriter(writes, tables),
    plain: plainAppendStatement(tables, isFenced),
    general: generalAppendStatement(tables, isFenced),
  });
  // Separate writers, since callers often abandon direct writes, which must not delay the leader's commits.
  const leaders = appender(true);
  const direct = appender(false);

  /** Reports the outcomes, except of entries whose keys got another version while the statement ran. */
  function appendOnce(
    entries: readonly NewEntry[],
    fence: Fence | null,
    options: CallOptions,
    onOutcome: (entry: NewEntry, outcome: AppendOutcome) => void,
  ): Promise<void> {
    const { writer, plain, general } = fence === null ? direct : leaders;
    const isPlain = entries.every((entry) => entry.id !== NO_APPEND_ID && !isConditional(entry));
    return writer.writeBatch("append", options, {
      items: entries.map((entry) => ({ entry, hash: keyHash(entry.key) })),
      rowOf: ({ hash }) => hash,
      statement: (part) =>
        isPlain
          ? [plain, plainValues(part, fence)]
          : [general, [...plainValues(part, fence), ...conditionValues(part)]],
      onWritten(part, rows: readonly Row[]) {
        if (rows.length === 0 && part.length > 0) throw fenced(fence?.name ?? "");
        const byHash = new Map(rows.map((row) => [row.hash, row]));
        for (const { entry, hash } of part) {
          const outcome = outcomeOf(entry, byHash.get(hash) as Row);
          if (outcome !== null) onOutcome(entry, outcome);
        }
      },
      onFailed: ({ entry }, error) => onOutcome(entry, { kind: "failed", error }),
    });
  }

  return {
    abilities: (options = {}) => order.readAbilities(options),

    async time(options = {}) {
      const [row] = await reads.read("time", options, `SELECT ${order.time} AS micros`);
      return Number(row?.micros);
    },

    commit: (commit, fence, options = {}) => commits.commit(commit, fence, options),

    /** Waits for abandoned commits, since the caller acts on the rows that it does not find. */
    async lookUp(lookup, options = {}) {
      checkLookup(lookup);
      const rest = timeLeft(clock, options);
      await commits.settle("look up", rest);
      return lookUp(reads, tables, order.time, lookup, rest());
    },

    end: (options = {}) => order.require("read the end", options, (rest) => prefixReader.end(rest)),

    async changes(prefix, after, size, options = {}) {
      checkPrefixRead(prefix, after, size);
      return order.require("read changes", options, (rest) =>
        prefixReader.changes(prefix, after, size, rest),
      );
    },

    async newest(prefix, at, start, size, options = {}) {
      checkPrefixRead(prefix, at, size);
      if (start !== null) checkKey(start);
      return order.require("list a prefix", options, (rest) =>
        prefixReader.newest(prefix, at, start, size, rest),
      );
    },

    async append(entries, fence, options = {}) {
      checkAppend(entries, fence);
      const rest = timeLeft(clock, options);
      const outcomes = new Map<NewEntry, AppendOutcome>();
      const fencedOnce = new Set<NewEntry>();
      let isLocked = false;
      const onOutcome = (entry: NewEntry, outcome: AppendOutcome): void => {
        // An earlier append of the same entry, and then a take-over, may have been committed while the statement ran: it
        // sees the newest lock, but the log as it was at first. The next statement finds the entry.
        if (outcome.kind === "fenced" && !fencedOnce.has(entry)) fencedOnce.add(entry);
        // A direct write waits for a locked row, since no other entries wait behind it.
        else if (fence === null && isLockedOut(outcome) && rest().timeoutMs > LOCKED_MS.left)
          isLocked = true;
        else outcomes.set(entry, outcome);
      };
      for (;;) {
        const left = entries.filter((entry) => !outcomes.has(entry));
        await appendOnce(left, fence, rest(), onOutcome).catch((error: unknown) => {
          // Some entries may be written already.
          throw outcomes.size + fencedOnce.size > 0 ? unknownOutcome("append", writes.name) : error;
        });
        if (outcomes.size === entries.length) {
          return entries.map((entry) => outcomes.get(entry) as AppendOutcome);
        }
        if (isLocked) await sleep(clock, LOCKED_MS.pause);
      }
    },

    async read(key, limit, options = {}) {
      checkKey(key);
      const { oldestFirst, count } = readRange(limit);
      if (count === 1 && !oldestFirst) {
        const row = await newestReader.read(keyHash(key), options);
        return row === null ? [] : [entryOf(row)];
      }
      const text = selectVersions(tables, oldestFirst ? "ASC" : "DESC");
      const values = [keyHash(key), Math.min(count, MAX_COUNT)];
      return (await reads.read<Version>("read", options, text, values)).map(entryOf);
    },

    async readPage(key, before, { count, bytes }, options = {}) {
      checkKey(key);
      checkCount(count);
      // Versions that do not fit have no value.
      const text = `SELECT key, id, leader, timestamp, fits, CASE WHEN fits THEN value END AS value FROM (
          SELECT *, row_number() OVER newer = 1 OR row_number() OVER newer < $2::bigint
              AND sum(${ENTRY_BYTES}) OVER newer <= $4::bigint AS fits
            FROM (${selectVersions(tables, "DESC", "timestamp < $3::bigint")}) AS v
            WINDOW newer AS (ORDER BY timestamp DESC)) AS page ORDER BY timestamp DESC`;
      const values = [keyHash(key), count + 1, before?.timestamp ?? LAST_MICROS, Math.floor(bytes)];
      const rows = await reads.read<Version>("read a page", options, text, values);
      const taken = rows.filter(({ fits }) => fits);
      return { entries: taken.map(entryOf), more: taken.length < rows.length };
    },

    async readAfter(key, after, limit, options = {}) {
      checkKey(key);
      checkCount(limit);
      const text = selectVersions(tables, "ASC", "timestamp > $3::bigint");
      const values = [keyHash(key), limit, after?.timestamp ?? 0];
      return (await reads.read<Version>("read on", options, text, values)).map(entryOf);
    },

    async locate(key, id, options = {}) {
      checkKey(key);
      checkVersionId(id);
      const text = `SELECT timestamp FROM (${selectVersion(tables, "$2::text", "$1::uuid")}) AS version`;
      const [row] = await reads.read("find a version", options, text, [keyHash(key), id]);
      return row === undefined ? null : Number(row.timestamp);
    },

    async keys(start, limit, options = {}) {
      if (typeof start === "string") checkKey(start);
      checkCount(limit);
      const text = `SELECT k.key, first.timestamp AS oldest, last.timestamp AS newest, last.leader FROM ${tables.keys} AS k,
        LATERAL (SELECT timestamp FROM ${table} AS l WHERE l.hash = k.hash ORDER BY timestamp LIMIT 1) AS first,
        LATERAL (${selectNewest(tables, "k.hash")}) AS last
        WHERE ${keysAfter("$1", "$2::uuid")} ORDER BY ${sortKey("k.key")}, k.hash LIMIT $3::bigint`;
      const [from, hash] =
        typeof start === "string" ? [start, keyHash(start)] : [start?.from ?? "", NO_KEY];
      const rows = await reads.read("list keys", options, text, [from, hash, limit]);
      return rows.map(({ key, oldest, newest, leader }) => ({
        key: String(key),
        oldest: Number(oldest),
        newest: Number(newest),
        leader: String(leader),
      }));
    },

    async trim(keys, keep, limit, fence, options = {}) {
      checkTrim(keys, keep, limit, fence);
      const text = (keep === 0 ? eraseStatement : trimStatement)(tables, fence !== null);
      const hashes = keys.map(({ key }) => keyHash(key));
      const befores = keys.map(({ before }) => before);
      const values = [...fenceValues(fence), hashes, befores, limit, ...(keep === 0 ? [] : [keep])];
      const [row] = await commits.leaders.write("trim", options, text, values);
      if (row === undefined) throw fenced(fence?.name ?? "");
      return Number(row.removed);
    },
  };
}

interface HashedEntry {
  readonly entry: NewEntry;
  readonly hash: string;
}

/** The values of `plainAppendStatement`. */
function plainValues(hashed: readonly HashedEntry[], fence: Fence | null): Value[] {
  return [
    ...fenceValues(fence),
    hashed.map(({ hash }) => hash),
    hashed.map(({ entry }) => entry.key),
    hashed.map(({ entry }) => entry.id),
    hashed.map(({ entry }) => entry.value),
    hashed.map(({ entry }) => entry.leader),
  ];
}

/** The further values of `generalAppendStatement`. */
function conditionValues(hashed: readonly HashedEntry[]): Value[] {
  const entries = hashed.map(({ entry }) => entry);
  return [
    column(entries, ({ ifVersion }) => ifVersion),
    column(entries, (entry) => entry.fence?.name),
    column(entries, (entry) => entry.fence?.token),
    column(entries, ({ repeatsSince }) => repeatsSince),
  ];
}

function isLockedOut(outcome: AppendOutcome): boolean {
  return outcome.kind === "failed" && isLockTimeout(outcome.error);
}

/** Values that are seldom given. An empty array is shorter to send than one of nulls, and unnest treats both alike. */
function column<T>(
  entries: readonly NewEntry[],
  read: (entry: NewEntry) => T | undefined,
): (T | null)[] {
  const values = entries.map((entry) => read(entry) ?? null);
  return values.every((value) => value === null) ? [] : values;
}

/** The outcome; null if the key's newest version has changed since the statement began. */
function outcomeOf(
  entry: NewEntry,
  { newest, there, same, holds, current }: Row,
): AppendOutcome | null {
  if (newest !== null) return { kind: "written", timestamp: Number(newest) };
  const found: ConditionData = {
    newestId: () => String(current ?? ""),
    token: () => (holds === true ? (entry.fence?.token ?? null) : null),
  };
  if (there === null) return refusal(entry, found);
  const stored = { value: same === true ? entry.value : null, timestamp: Number(there) };
  return repeated(entry, stored, found);
}
