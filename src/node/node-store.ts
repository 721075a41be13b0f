import { messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Isolation } from "../peers/isolation.ts";
import { processIdentity } from "../runtime/processes.ts";
import type { Clock } from "../runtime/runtime.ts";
import { setSuccessorVariable, takeEnvironmentVariable } from "../runtime/system.ts";
import type { OpenOptions } from "../store/adapter.ts";
import { countedStore, type StoreTracker } from "../store/counted.ts";
import { NO_STORE, openStore } from "../store/open.ts";
import { OutageLogger } from "../store/outage-logger.ts";
import type { Fence, LockStore, Store } from "../store/ports.ts";
import type { NodeCounts } from "./metrics/counts.ts";

// `bun --watch` replaces a program by its next version in the same process (exec), without waiting for anything. So
// the old program leaves a list of its locks in the environment, and the new one releases them. Their holder has
// certainly ended.

const VARIABLE = "__HEDGEROW_LEFT_LOCKS";
/** Maximum length of the list. Linux starts no program with a variable over 128 KiB. */
const MAX_CHARACTERS = 32_768;
const RELEASE_TIMEOUT_MS = 2_000;

export interface NodeStoreOptions extends OpenOptions {
  /** The store as `--store` names it. */
  readonly store: string;
  readonly lockName: string;
  readonly logger: Logger;
  readonly counts: NodeCounts;
  /** Gets the locks that the node holds, by name. */
  readonly heldLocks: Map<string, LeftLock>;
  readonly isolation?: Isolation | undefined;
}

/** Opens a node's store, and releases the locks that the replaced program of this process held. null for `none`. */
export async function openNodeStore(options: NodeStoreOptions): Promise<Store | null> {
  const { store: name, counts, heldLocks, logger, signal, isolation } = options;
  if (name === NO_STORE) return null;
  const outages = new OutageLogger(options.runtime.clock, logger);
  const tracker: StoreTracker = {
    track: (kind, call) => {
      const reach = isolation === undefined ? call : () => isolation.callStore(call);
      return counts.store.track(kind, outages.watched(kind, reach));
    },
  };
  const opened = await openStore(name, {
    ...options,
    migrates: true,
    clusterName: options.lockName,
  });
  const store = countedStore(opened, tracker);
  const lock = rememberLocks(name, store.lock, heldLocks);
  const call = { timeoutMs: RELEASE_TIMEOUT_MS, signal };
  const left = leftLocks().filter((each) => each.store === name);
  await Promise.all(
    left.map((each) =>
      lock.release(each.name, each.token, call).catch((error: unknown) => {
        const fields = { lock: each.name, error: messageOf(error) };
        logger.warn("cannot release a lock of the replaced program: it will expire", fields);
      }),
    ),
  );
  return { ...store, lock };
}

/**
 * Adds bookkeeping to the lock store of this name: `held` has the locks that were acquired through the result and not
 * released. `locks` must be a plain object.
 */
function rememberLocks(store: string, locks: LockStore, held: Map<string, LeftLock>): LockStore {
  const forget = (name: string, token: number) => {
    if (held.get(name)?.token === token) held.delete(name);
  };
  return {
    ...locks,
    async acquire(takeover, options) {
      const result = await locks.acquire(takeover, options);
      const { name } = takeover;
      if (result.kind === "acquired") held.set(name, { store, name, token: result.token });
      return result;
    },
    async renew(name, token, options) {
      const outcome = await locks.renew(name, token, options);
      if (outcome === "lost") forget(name, token);
      return outcome;
    },
    async release(name, token, options) {
      const outcome = await locks.release(name, token, options);
      forget(name, token);
      return outcome;
    },
  };
}

/** A lock that the replaced program held, with the store as `--store` names it. */
export interface LeftLock extends Fence {
  readonly store: string;
}

/** Leaves the list of held locks for a program that replaces this one in the same process. */
export function leaveLocks(locks: readonly LeftLock[], clock: Clock): void {
  const lines = [processIdentity()];
  let characters = 0;
  for (const lock of locks) {
    const line = JSON.stringify(lock);
    characters += line.length;
    if (characters > MAX_CHARACTERS) break; // the other locks expire
    lines.push(line);
  }
  setSuccessorVariable(VARIABLE, lines.join("\n"));
  // This program still runs in the next tick, so it was not replaced.
  clock.schedule(0, () => setSuccessorVariable(VARIABLE, ""));
}

let left: readonly LeftLock[] | null = null;

/** Locks of the old program that this one replaced in the same process. */
function leftLocks(): readonly LeftLock[] {
  if (left !== null) return left;
  const [identity, ...lines] = takeEnvironmentVariable(VARIABLE)?.split("\n") ?? [];
  // Child processes of the old program inherit the variable too, but they are other processes.
  const isSuccessor = identity !== undefined && identity === processIdentity();
  left = isSuccessor ? lines.map((line) => JSON.parse(line) as LeftLock) : [];
  return left;
}
