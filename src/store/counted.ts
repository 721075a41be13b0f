import type { CallCounts } from "../observe/call-counts.ts";
import type { Store } from "./ports.ts";

/** Names of a store's calls in the metrics, by part and method. */
const CALLS = {
  settings: { read: "setting_read", list: "setting_list", change: "setting_change" },
  lock: {
    read: "lock_read",
    list: "lock_list",
    listHeld: "lock_list_held",
    listUnreleased: "lock_list_unreleased",
    acquire: "lock_acquire",
    renew: "lock_renew",
    release: "lock_release",
    listReleased: "lock_list_released",
    remove: "lock_remove",
  },
  log: {
    time: "log_time",
    abilities: "log_abilities",
    commit: "log_append",
    lookUp: "log_locate",
    end: "log_end",
    changes: "log_changes",
    newest: "log_newest",
    read: "log_read",
    readPage: "log_read_page",
    readAfter: "log_read_after",
    keys: "log_keys",
    trim: "log_trim",
  },
  semaphores: { read: "semaphore_read", namesOf: "semaphore_names", change: "semaphore_change" },
  shards: {
    open: "session_open",
    heartbeat: "session_heartbeat",
    end: "session_end",
    close: "session_close",
    take: "shard_take",
    release: "shard_release",
    read: "shard_read",
  },
  inbox: {
    exists: "inbox_read",
    poll: "inbox_read",
    sweep: "inbox_read",
    nextCalls: "inbox_read",
    read: "inbox_read",
    update: "inbox_write",
    remove: "inbox_write",
    erase: "inbox_write",
    removeRejected: "inbox_write",
  },
  inboxAdmin: {
    exists: "inbox_admin",
    count: "inbox_admin",
    list: "inbox_admin",
    retry: "inbox_admin",
    retryPage: "inbox_admin",
    discard: "inbox_admin",
    discardAmong: "inbox_admin",
    readId: "inbox_admin",
    findProblems: "inbox_admin",
    findNew: "inbox_admin",
    importCalls: "inbox_admin",
    addFunctions: "inbox_admin",
  },
} as const;

export const STORE_CALLS = [
  "ping" as const,
  "identity" as const,
  "log_size" as const,
  ...new Set(Object.values(CALLS).flatMap((names) => Object.values(names))),
];
export type StoreCall = (typeof STORE_CALLS)[number];
export type StoreCounts = CallCounts<StoreCall>;
/** Makes each call to the store. */
export type StoreTracker = Pick<StoreCounts, "track">;

/** Wraps a store: counts and times its calls. */
export function countedStore(store: Store, counts: StoreTracker): Store {
  const { log, semaphores, servers } = store;
  const { acquireFree, renewAll } = store.lock;
  const size = log?.size;
  const removeDrained = semaphores?.removeDrained;
  return {
    settings: countedCalls(store.settings, CALLS.settings, counts),
    lock: {
      ...countedCalls(store.lock, CALLS.lock, counts),
      lacksAges: store.lock.lacksAges,
      acquireFree:
        acquireFree &&
        ((...given) => counts.track(CALLS.lock.acquire, () => acquireFree(...given))),
      renewAll:
        renewAll && ((...given) => counts.track(CALLS.lock.renew, () => renewAll(...given))),
    },
    log: log && {
      ...countedCalls(log, CALLS.log, counts),
      timeline: log.timeline,
      size: size && ((...given) => counts.track("log_size", () => size(...given))),
    },
    semaphores: semaphores && {
      hasOtherWriters: semaphores.hasOtherWriters,
      ...countedCalls(semaphores, CALLS.semaphores, counts),
      removeDrained:
        removeDrained &&
        ((...given) => counts.track(CALLS.semaphores.namesOf, () => removeDrained(...given))),
    },
    shards: (lockName) => countedCalls(store.shards(lockName), CALLS.shards, counts),
    inbox: store.inbox && countedCalls(store.inbox, CALLS.inbox, counts),
    servers,
    shareConnections: store.shareConnections,
    migrate: store.migrate,
    inboxAdmin: store.inboxAdmin && countedCalls(store.inboxAdmin, CALLS.inboxAdmin, counts),
    identity: (...given) => counts.track("identity", () => store.identity(...given)),
    ping: (...given) => counts.track("ping", () => store.ping(...given)),
    close: () => store.close(),
  };
}

type Call = (...given: never[]) => Promise<unknown>;

/** Wraps the named methods of a part of a store. */
function countedCalls<Method extends string, Part extends Record<Method, Call>>(
  part: Part,
  names: Readonly<Record<Method, StoreCall>>,
  counts: StoreTracker,
): Pick<Part, Method> {
  const calls = Object.entries<StoreCall>(names).map(([method, name]) => {
    const call: Call = (...given) => counts.track(name, () => part[method as Method](...given));
    return [method, call];
  });
  return Object.fromEntries(calls) as Pick<Part, Method>;
}
