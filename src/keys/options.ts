import type { HeldLock } from "../api/locks.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import { COMMON_LIMITS, type EntryLimits, SPANNER_LIMITS } from "../limits.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { PurgeDue } from "./expiry/purge-due.ts";
import type { Fence, LockStore, LogStore, SettingStore } from "../store/ports.ts";
import type { Promotions } from "./promotions.ts";
import type { MemberDeclarers } from "./state-prefixes/prefix-declarers.ts";
import type { StatePrefixes } from "./state-prefixes/state-prefixes.ts";

/** Versions to keep of each key: the newest ones, and those younger than an age. */
export interface Retention {
  /** 1 to 10,000, which limits the cost of finding a key's old versions. */
  readonly keepVersions: number;
  /** Milliseconds; null: no age limit. */
  readonly keepAgeMs: number | null;
}

export interface LogOptions extends LeaderAccess {
  /** null: no log table is configured. */
  readonly store: LogStore | null;
  readonly settings: SettingStore;
  /** Name of the cluster's lock. */
  readonly lockName: string;
  /** Whether programs of Go's hedge can use this kind of store. */
  readonly mayHaveGoReaders: boolean;
  readonly locks: LockStore;
  /** The leader's lease in milliseconds. */
  readonly leaseMs: number;
  /** Resolves when this node's first attempt to lead has ended; null if it has. */
  readonly firstAttempt: () => Promise<void> | null;
  /** The fence of this node's own ephemeral keys. `what` names the call. */
  readonly ephemeralFence: (
    what: string,
    options: CallOptions,
  ) => Promise<Pick<HeldLock, "name" | "token">>;
  /** Called when the database rejected a put because its lock has another token now. */
  readonly onFenced: (fence: Fence) => void;
  /** Default timeout of a put, in milliseconds. */
  readonly putTimeoutMs: number;
  /** Maximum milliseconds between two reads of a watched key. */
  readonly pollMs: number;
  /** Whether a member may reach the store, but not this node. It would then commit by itself. */
  readonly hasCutOffMember: () => boolean;
  /** Addresses of all members. */
  readonly members: () => readonly string[];
  /** Names of other clusters' locks that use the same log table. If there are any, `retention` has no effect. */
  readonly otherLocks: () => Promise<readonly string[]>;
  /** What declares a state prefix at this node. */
  readonly ownDeclarers: (prefix: string) => MemberDeclarers;
  /** null: keep all versions. */
  readonly retention: Retention | null;
  /** Replaces the memory of each `TtlSchedule`, in bytes. */
  readonly ttlScheduleBytes?: number | undefined;
}

/** Options of the parts of a log that has a table. */
export type StoredLogOptions = LogOptions & {
  readonly store: LogStore;
  readonly promotions: Promotions;
  readonly purgeDue: PurgeDue;
  readonly statePrefixes: StatePrefixes;
};

/** Limits of users' keys and values. They include all that a program of Go's hedge can have written. */
export function entryLimitsOf({
  mayHaveGoReaders,
}: Pick<LogOptions, "mayHaveGoReaders">): EntryLimits {
  return mayHaveGoReaders ? SPANNER_LIMITS : COMMON_LIMITS;
}
