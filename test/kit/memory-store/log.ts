import { UNPORTED_LOG } from "../../../src/store/unported-log.ts";
import {
  checkAppend,
  checkCount,
  checkKey,
  checkTrim,
  checkVersionId,
  firstKeyFrom,
} from "../../../src/store/limits.ts";
import {
  type AppendOutcome,
  type LogStore,
  NO_APPEND_ID,
  type NewEntry,
} from "../../../src/store/ports.ts";
import {
  type ConditionData,
  isAlreadyStored,
  pageOf,
  readRange,
  refusal,
  repeated,
} from "../../../src/store/store-rules.ts";
import { checkFenceToken, type Run } from "./store.ts";
import type { MemoryTables } from "./tables.ts";

export function memoryLog(run: Run): LogStore {
  return {
    ...UNPORTED_LOG,
    time: (options = {}) => run("time", options, ({ clock }) => clock.wallMicros()),
    append: (entries, fence, options = {}) =>
      run("append", options, (tables) => {
        checkAppend(entries, fence);
        checkFenceToken(tables, fence);
        return entries.map((entry) => appendOne(tables, entry));
      }),
    read: (key, limit, options = {}) =>
      run("read", options, (tables) => {
        checkKey(key);
        const versions = tables.versions(key);
        const { oldestFirst, count } = readRange(limit);
        if (oldestFirst) return versions.slice(0, count);
        return versions.slice(Math.max(0, versions.length - count)).reverse();
      }),
    readPage: (key, before, size, options = {}) =>
      run("read a page", options, (tables) => {
        checkKey(key);
        checkCount(size.count);
        const end = before?.timestamp ?? Infinity;
        const earlier = tables.versions(key).filter(({ timestamp }) => timestamp < end);
        return pageOf(earlier.reverse(), size);
      }),
    readAfter: (key, after, limit, options = {}) =>
      run("read on", options, (tables) => {
        checkKey(key);
        checkCount(limit);
        const from = after?.timestamp ?? 0; // timestamps are unique
        const later = tables.versions(key).filter(({ timestamp }) => timestamp > from);
        return later.slice(0, limit);
      }),
    locate: (key, id, options = {}) =>
      run("find a version", options, (tables) => {
        checkKey(key);
        checkVersionId(id);
        return tables.find(key, id)?.timestamp ?? null;
      }),
    keys: (start, limit, options = {}) =>
      run("list keys", options, (tables) => {
        const from = firstKeyFrom(start);
        checkCount(limit);
        const keys = [...tables.keys()].filter((key) => key >= from).sort();
        return keys.slice(0, limit).map((key) => {
          const times = tables.versions(key).map(({ timestamp }) => timestamp);
          return { key, oldest: times.at(0) ?? 0, newest: times.at(-1) ?? 0 };
        });
      }),
    trim: (keys, keep, limit, fence, options = {}) =>
      run("trim", options, (tables) => {
        checkTrim(keys, keep, limit, fence);
        checkFenceToken(tables, fence);
        const old = keys.flatMap(({ key, before }) =>
          tables
            .versions(key)
            .slice(0, -keep)
            .filter(({ id, timestamp }) => id !== NO_APPEND_ID && timestamp < before),
        );
        const removed = old.slice(0, limit);
        for (const { key, id } of removed) tables.remove(key, id);
        return removed.length;
      }),
  };
}

function appendOne(tables: MemoryTables, entry: NewEntry): AppendOutcome {
  const { key, id, value, leader } = entry;
  const stored = tables.find(key, id);
  const found: ConditionData = {
    newestId: () => tables.versions(key).at(-1)?.id ?? "",
    token: (lockRow) => tables.locks.token(lockRow),
  };
  if (stored !== undefined && isAlreadyStored(entry, stored)) return repeated(entry, stored, found);
  const refused = refusal(entry, found);
  return refused ?? { kind: "written", timestamp: tables.insert(key, id, value, leader) };
}
