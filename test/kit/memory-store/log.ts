import { usageError } from "../../../src/errors.ts";
import {
  checkCommit,
  checkCount,
  checkLookup,
  checkPrefixRead,
  checkTrim,
  firstKeyFrom,
} from "../../../src/store/argument-checks.ts";
import { checkKey } from "../../../src/limits.ts";
import { OMITTED_VALUE, SMALL_VALUE_BYTES } from "../../../src/store/small-values.ts";
import { matchesPrefix } from "../../../src/store/reserved-names.ts";
import {
  type ChangePage,
  type Commit,
  type CommitOutcome,
  type ExpectedVersion,
  type LogCursor,
  type LogStore,
  NO_APPEND_ID,
  type PageSize,
  type StoredEntry,
  type VersionHead,
} from "../../../src/store/ports.ts";
import {
  entryBytes,
  fillPage,
  pageOf,
  readRange,
  takeUntilBytes,
  valueBytes,
} from "../../../src/store/store-rules.ts";
import { checkFenceToken, type Run } from "./store.ts";
import type { MemoryTables } from "./tables.ts";

/** Maximum rows that one call of `changes` scans. Small enough for tests to meet empty pages. */
const MAX_SCANNED_ROWS = 200;

export function memoryLog(run: Run): LogStore {
  return {
    abilities: (options = {}) => run("abilities", options, ({ abilities }) => abilities),
    time: (options = {}) => run("time", options, timeOf),
    commit: (commit, fence, options = {}) =>
      run("commit", options, (tables) => {
        checkCommit(commit, fence, tables.abilities);
        checkDistinctIds(commit);
        checkFenceToken(tables, fence);
        return mayCommit(tables, commit) ? insertRows(tables, commit) : { kind: "refused" };
      }),
    lookUp: (lookup, options = {}) =>
      run("look up", options, (tables) => {
        checkLookup(lookup);
        return {
          newest: lookup.keys.map((key) => headOf(tables.versions(key).at(-1))),
          versions: lookup.ids.map(({ key, id }) => tables.find(key, id) ?? null),
          tokens: lookup.locks.map((name) => tables.locks.token(name)),
          time: timeOf(tables),
        };
      }),
    end: (options = {}) => run("read the end", options, ({ end }) => end),
    changes: (prefix, after, size, options = {}) =>
      run("read changes", options, (tables) => {
        checkPrefixRead(prefix, after, size);
        return changePage(tables, prefix, after, size);
      }),
    newest: (prefix, at, start, size, options = {}) =>
      run("read a snapshot", options, (tables) => {
        checkPrefixRead(prefix, at ?? 0, size);
        const from = firstKeyFrom(start);
        const keys = keysFrom(tables, from).filter((key) => matchesPrefix(key, prefix));
        const position = at ?? tables.end;
        const isSeen = ({ id, timestamp }: StoredEntry) =>
          timestamp <= position || id === NO_APPEND_ID;
        const found = keys.map((key) => ({ key, version: tables.versions(key).findLast(isSeen) }));
        const bytesOf = ({ version }: (typeof found)[number]) =>
          version ? entryBytes(version) : 0;
        const { taken, more } = fillPage(found, bytesOf, size);
        const entries = taken.flatMap(({ version }) => version ?? []);
        return { entries, next: more ? (taken.at(-1)?.key ?? null) : null, at: position };
      }),
    read: (key, limit, options = {}) =>
      run("read", options, (tables) => {
        checkKey(key);
        const versions = tables.versions(key);
        const { oldestFirst, count } = readRange(limit);
        if (oldestFirst) return versions.slice(0, count);
        return versions
          .slice(Math.max(0, versions.length - count))
          .reverse()
          .map((row) => {
            const isOmitted =
              options.omitsLargeValue && Buffer.byteLength(row.value) > SMALL_VALUE_BYTES;
            return isOmitted ? { ...row, value: OMITTED_VALUE } : row;
          });
      }),
    readPage: (key, before, size, options = {}) =>
      run("read a page", options, (tables) => {
        checkKey(key);
        checkCount(size.count);
        const earlier = tables.versions(key).filter((row) => !before || compare(row, before) < 0);
        return pageOf(earlier.reverse(), size);
      }),
    readAfter: (key, after, limit, options = {}) =>
      run("read on", options, (tables) => {
        checkKey(key);
        checkCount(limit);
        const later = tables.versions(key).filter((row) => !after || compare(row, after) > 0);
        return takeUntilBytes(later.slice(0, limit), valueBytes, options.untilBytes);
      }),
    keys: (start, limit, options = {}) =>
      run("list keys", options, (tables) => {
        const from = firstKeyFrom(start);
        checkCount(limit);
        return keysFrom(tables, from)
          .slice(0, limit)
          .map((key) => {
            const versions = tables.versions(key);
            const [oldest, newest] = [versions[0], versions.at(-1)] as [StoredEntry, StoredEntry];
            return {
              key,
              oldest: oldest.timestamp,
              newest: newest.timestamp,
              leader: newest.leader,
            };
          });
      }),
    trim: (keys, keep, limit, fence, options = {}) =>
      run("trim", options, (tables) => {
        checkTrim(keys, keep, limit, fence);
        checkFenceToken(tables, fence);
        const old = keys.flatMap(({ key, before }) =>
          tables
            .versions(key)
            .slice(0, keep === 0 ? undefined : -keep)
            .filter(
              ({ id, timestamp }) => (keep === 0 || id !== NO_APPEND_ID) && timestamp < before,
            ),
        );
        const removed = old.slice(0, limit);
        for (const row of removed) {
          tables.remove(row.key, row.id);
          tables.observer?.erased(row);
        }
        return removed.length;
      }),
  };
}

function timeOf({ clock, end }: MemoryTables): number {
  return Math.max(clock.wallMicros(), end);
}

/** Checks a rule of callers that real stores rely on. */
function checkDistinctIds({ rows }: Commit): void {
  const appended = rows.filter(({ id }) => id !== NO_APPEND_ID);
  const distinct = new Set(appended.map(({ key, id }) => JSON.stringify([key, id])));
  if (distinct.size < appended.length) throw usageError("a commit has a version twice: drop one");
}

function mayCommit(tables: MemoryTables, commit: Commit): boolean {
  const { rows, expected, fences, validUntil, timeline = tables.locks.timeline } = commit;
  const isNewest = ({ key, id, timestamp }: ExpectedVersion) => {
    const newest = tables.versions(key).at(-1);
    if (newest === undefined) return id === "";
    return newest.id === id && (timestamp ?? newest.timestamp) === newest.timestamp;
  };
  return (
    timeline === tables.locks.timeline &&
    timeOf(tables) <= validUntil &&
    expected.every(isNewest) &&
    fences.every(({ name, token }) => tables.locks.token(name) === token) &&
    rows.every(({ key, id }) => id === NO_APPEND_ID || tables.find(key, id) === undefined)
  );
}

function insertRows(tables: MemoryTables, { rows, after = 0 }: Commit): CommitOutcome {
  const first = Math.max(tables.nextTimestamp(), after + 1);
  const step = tables.abilities.versionsPerKey === "any" ? 1 : 0;
  const timestamps = rows.map((row, n) => tables.insert(row, first + n * step));
  tables.observer?.inserted(rows.map((row, n) => ({ ...row, timestamp: first + n * step })));
  return { kind: "committed", timestamps, time: Math.max(timeOf(tables), ...timestamps) };
}

function headOf(version: StoredEntry | undefined): VersionHead | null {
  if (version === undefined) return null;
  const { key, id, leader, timestamp } = version;
  return { key, id, leader, timestamp };
}

function changePage(
  tables: MemoryTables,
  prefix: string,
  after: number,
  size: PageSize,
): ChangePage {
  const later: StoredEntry[] = [];
  let scanEnd = tables.end;
  for (const row of tables.rowsAfter(after)) {
    if (row.timestamp > scanEnd) break;
    if (later.push(row) === MAX_SCANNED_ROWS + 1) scanEnd = row.timestamp;
  }
  const matching = later
    .filter(({ key }) => matchesPrefix(key, prefix))
    .sort((a, b) => compare(a, b) || compareTexts(a.key, b.key));
  const { taken, more } = fillPage(matching, entryBytes, size);
  const position = more ? (taken.at(-1) as StoredEntry).timestamp : scanEnd;
  const entries = matching.filter(({ timestamp }) => timestamp <= position);
  return { entries, position, more: position < tables.end };
}

function keysFrom(tables: MemoryTables, from: string): string[] {
  return [...tables.keys()].filter((key) => key >= from).sort();
}

function compare(a: LogCursor, b: LogCursor): number {
  return a.timestamp - b.timestamp || compareTexts(a.id, b.id);
}

function compareTexts(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
