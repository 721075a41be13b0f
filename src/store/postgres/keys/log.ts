import { fencedError, timeLeft } from "../../calls.ts";
import { checkCount, checkLookup, checkPrefixRead, checkTrim } from "../../argument-checks.ts";
import { checkKey } from "../../../limits.ts";
import type { LogStore } from "../../ports.ts";
import { LAST_MICROS, readRange } from "../../store-rules.ts";
import { ABILITIES, CommitWriter } from "./commit-writer.ts";
import { LaterVersionsReader } from "./later-versions-reader.ts";
import { lookUp } from "./look-up.ts";
import { entryOf, NewestReader, type Version } from "./newest-reader.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { PrefixReader } from "./prefix-reader.ts";
import {
  ENTRY_BYTES,
  fenceValues,
  keyHash,
  keysAfter,
  logTime,
  NO_KEY,
  selectNewest,
  sortKey,
} from "../sql.ts";
import type { Tables } from "../schema/tables.ts";
import { eraseStatement, trimStatement } from "./trim-statement.ts";

/** Maximum value for LIMIT. */
const MAX_COUNT = Number.MAX_SAFE_INTEGER;

/** The log's lanes. They are separate, so many reads do not delay the leader's commits. */
export interface LogLanes {
  readonly reads: ConnectionLane;
  readonly writes: ConnectionLane;
}

/**
 * Selects at most $2 versions of the key whose hash is $1. A key's timestamps are unique, so the index by time has the
 * whole order. The subquery hides the limit from the planner, which might otherwise read and sort all versions.
 */
export function selectVersions(tables: Tables, order: "ASC" | "DESC", condition = "true"): string {
  return `SELECT key, id, value, leader, timestamp FROM ${tables.log} WHERE hash = $1::uuid AND ${condition}
    ORDER BY timestamp ${order} LIMIT (SELECT $2::bigint)`;
}

export function postgresLog({ reads, writes }: LogLanes, tables: Tables): LogStore {
  const { clock } = writes.runtime;
  const newestReader = new NewestReader(reads, tables);
  const smallReader = new NewestReader(reads, tables, true);
  const selectLater = selectVersions(tables, "ASC", "timestamp > $3::bigint");
  const laterReader = new LaterVersionsReader(reads, tables, selectLater);
  const commits = new CommitWriter(writes, tables);
  const prefixReader = new PrefixReader(reads, tables);

  return {
    abilities: async () => ABILITIES,

    async time(options = {}) {
      const [row] = await reads.read("time", options, `SELECT ${logTime(tables)} AS micros`);
      return Number(row?.micros);
    },

    async size(options = {}) {
      const text = `SELECT pg_total_relation_size($1::text::regclass) + pg_total_relation_size($2::text::regclass) AS bytes`;
      const [row] = await reads.read("read the size", options, text, [tables.log, tables.keys]);
      return Number(row?.bytes);
    },

    commit: (commit, fence, options = {}) => commits.commit(commit, fence, options),

    /** By default waits for abandoned commits, since the caller acts on the rows that it does not find. */
    async lookUp(lookup, options = {}) {
      checkLookup(lookup);
      const rest = timeLeft(clock, options);
      if (options.ignoresAbandonedCommits !== true) await commits.settle("look up", rest);
      return lookUp(reads, tables, lookup, rest());
    },

    end: (options = {}) => prefixReader.end(options),

    async changes(prefix, after, size, options = {}) {
      checkPrefixRead(prefix, after, size);
      return prefixReader.changes(prefix, after, size, options);
    },

    async newest(prefix, at, start, size, options = {}) {
      checkPrefixRead(prefix, at ?? 0, size);
      if (start !== null) checkKey(start);
      return prefixReader.newest(prefix, at, start, size, options);
    },

    async read(key, limit, options = {}) {
      checkKey(key);
      const { oldestFirst, count } = readRange(limit);
      if (count === 1 && !oldestFirst) {
        const reader = options.omitsLargeValue ? smallReader : newestReader;
        const row = await reader.read(keyHash(key), options);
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
      const { untilBytes = MAX_COUNT } = options;
      const read = { hash: keyHash(key), after: after?.timestamp ?? 0, limit, untilBytes };
      return (await laterReader.read(read, options)).map(entryOf);
    },

    async keys(start, limit, options = {}) {
      if (typeof start === "string") checkKey(start);
      checkCount(limit);
      const text = `SELECT k.key, first.timestamp AS oldest, last.timestamp AS newest, last.leader FROM ${tables.keys} AS k,
        LATERAL (SELECT timestamp FROM ${tables.log} AS l WHERE l.hash = k.hash ORDER BY timestamp LIMIT 1) AS first,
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
      if (row === undefined) throw fencedError(fence?.name ?? "");
      return Number(row.found);
    },
  };
}
