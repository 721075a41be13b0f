import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { checkStart, fencedError, storeClosedError } from "../../../src/store/calls.ts";
import {
  checkChanges,
  checkClaim,
  checkSetting,
  checkContender,
  checkTakeover,
} from "../../../src/store/argument-checks.ts";
import { checkLockRow, settingRow } from "../../../src/store/reserved-names.ts";
import { checkName } from "../../../src/limits.ts";
import type { Fence, LockStore, SemaphoreStore, Store } from "../../../src/store/ports.ts";
import {
  CALLER_PREFIX,
  clusterText,
  decodeRows,
  type FoundRows,
  planPermitChange,
  semaphoreKey,
  semaphoreName,
  semaphoreRows,
} from "../../../src/store/semaphore-rows.ts";
import { memoryLog } from "./log.ts";
import { memoryShards } from "./shards.ts";
import type { MemoryTables } from "./tables.ts";

/** Runs `work` as one transaction. `what` names the call in errors. */
export type Run = <T>(
  what: string,
  options: CallOptions,
  work: (tables: MemoryTables) => T,
) => Promise<T>;

/** Creates a node's store on a database in memory. */
export function memoryStore(tables: MemoryTables, log: boolean, identity: string): Store {
  let closed = false;
  const run: Run = async (what, options, work) => {
    if (closed) throw storeClosedError(what);
    checkStart(what, options);
    return work(tables);
  };
  return {
    lock: { ...memoryLocks(run), lacksAges: tables.locks.lacksAges },
    settings: {
      read: (name, options = {}) =>
        run("read a setting", options, ({ locks }) => locks.setting(settingRow(name))),
      list: (prefix, options = {}) =>
        run("list settings", options, ({ locks }) => locks.settings(settingRow(prefix))),
      change: (name, from, to, options = {}) =>
        run("change a setting", options, ({ locks }) => {
          const row = checkSetting(name, to);
          const value = locks.setting(row);
          if (value !== from) return value;
          locks.setSetting(row, to);
          return to;
        }),
    },
    log: log ? memoryLog(run) : null,
    semaphores: log ? memorySemaphores(run) : null,
    shards: (lockName) => memoryShards(run, lockName),
    identity: async () => identity,
    ping: (options = {}) => run("ping", options, () => undefined),
    async close() {
      closed = true;
    },
  };
}

/** Throws `fenced` unless the lock has the fence's token. */
export function checkFenceToken({ locks }: MemoryTables, fence: Fence | null): void {
  if (fence !== null && locks.token(fence.name) !== fence.token) throw fencedError(fence.name);
}

function memoryLocks(run: Run): LockStore {
  return {
    read: (name, options = {}) =>
      run("read the lock", options, ({ locks }) => {
        checkLockRow(name);
        return locks.read(name);
      }),
    list: (prefix, options = {}) => run("list locks", options, ({ locks }) => locks.list(prefix)),
    listHeld: (limit, options = {}) =>
      run("list held locks", options, ({ locks }) => locks.held().slice(0, limit)),
    listUnreleased: (after, limit, options = {}) =>
      run("list unreleased locks", options, ({ locks }) => {
        const later = locks.unreleased().filter(({ name }) => name > (after ?? ""));
        return { locks: later.slice(0, limit), next: later[limit - 1]?.name ?? null };
      }),
    acquire: (takeover, options = {}) =>
      run("take the lock", options, ({ locks }) => {
        checkTakeover(takeover);
        return locks.acquire(takeover);
      }),
    acquireFree: (contender, options = {}) =>
      run("take the lock", options, ({ locks }) => {
        checkContender(contender);
        const expectedToken = locks.read(contender.name)?.token ?? null;
        const result = locks.acquire({ ...contender, expectedToken, minAgeMs: Infinity });
        return result.kind === "acquired" ? result.token : null;
      }),
    renew: (name, token, options = {}) =>
      run("renew the lock", options, ({ locks }) => {
        checkClaim(name, token);
        return locks.beat(name, token, "renew") ? "renewed" : "lost";
      }),
    release: (name, token, options = {}) =>
      run("release the lock", options, ({ locks }) => {
        checkClaim(name, token);
        return locks.beat(name, token, "release") ? "released" : "lost";
      }),
    listReleased: (after, limit, options = {}) =>
      run("list released locks", options, ({ locks }) =>
        locks.released(after ?? "").slice(0, limit),
      ),
    remove: (released, options = {}) =>
      run("remove locks", options, ({ locks }) => {
        for (const { name, token } of released) checkClaim(name, token);
        return released.filter(({ name, token }) => locks.remove(name, token)).length;
      }),
  };
}

function memorySemaphores(run: Run): SemaphoreStore {
  return {
    hasOtherWriters: false,
    read: (name, options = {}) =>
      run("read a semaphore", options, (tables) => {
        checkName(name, "semaphore name");
        return semaphoreRows(findRows(tables, name));
      }),
    namesOf: (cluster, options = {}) =>
      run("list semaphores", options, (tables) => {
        const own = [...tables.keys()]
          .filter((key) => key.startsWith(CALLER_PREFIX))
          .flatMap((key) => tables.versions(key))
          .filter(({ value }) => value.includes(clusterText(cluster)));
        return [...new Set(own.map(({ id }) => semaphoreName(id)))];
      }),
    change: (changes, fence, options = {}) =>
      run("change permits", options, (tables) => {
        checkChanges(changes, fence);
        checkFenceToken(tables, fence);
        return changes.map((change) => {
          const found = findRows(tables, change.semaphore);
          const { outcomes, remove, insert } = planPermitChange(found, change);
          for (const { key, id } of remove) tables.remove(key, id);
          for (const row of insert) tables.insert(row);
          return outcomes;
        });
      }),
  };
}

function findRows(tables: MemoryTables, name: string): FoundRows {
  const own = semaphoreKey(name);
  const permits = [...tables.keys()]
    .filter((key) => key.startsWith(CALLER_PREFIX))
    .flatMap((key) => tables.find(key, own) ?? [])
    .sort((a, b) => a.timestamp - b.timestamp);
  return decodeRows(name, [...tables.versions(own), ...permits]);
}
