// What a run with activities records. The checkers read nothing else.
import type { FailedActivity } from "../../../src/api/step-runner.ts";
import type { Version } from "../../kit/histories/table-history.ts";
import { LEASE_MS } from "../scenarios/world.ts";

export const PREFIX = "orders/";
/** Attempts write a key with this prefix and their activity's id, under their fence. The value is the token. */
export const EFFECTS = "effects/";

export interface Declaration {
  /** Whether the name has `done` and `failed`. */
  readonly hasSteps: boolean;
  readonly attempts: number;
  readonly maxConcurrent: number;
}

/** The lease of an attempt's lock, which is four of the cluster's. */
export const LOCK_LEASE_MS = 4 * LEASE_MS;
export const TIMEOUT_MS = 4 * LOCK_LEASE_MS;
/** Milliseconds of a fault after which the leader has given the attempts of a silent worker to another. */
export const TAKEOVER_MS = 2.5 * LOCK_LEASE_MS;
export const FIRST_PAUSE_MS = 200;
export const GRACE_MS = 1_000;
export const DECLARED = {
  charge: { hasSteps: true, attempts: 3, maxConcurrent: 100 },
  sync: { hasSteps: true, attempts: Infinity, maxConcurrent: 100 },
  /** Its activities often wait for capacity. */
  render: { hasSteps: true, attempts: 3, maxConcurrent: 1 },
  mail: { hasSteps: false, attempts: 2, maxConcurrent: 100 },
} as const satisfies Record<string, Declaration>;
export type Name = keyof typeof DECLARED;

export interface Start {
  readonly id: string;
  readonly name: Name;
  /** JSON. */
  readonly input: string;
}

/** One call of a handler. The step is stored if a version of the state lists its number. */
export interface StepRun {
  readonly number: number;
  readonly key: string;
  readonly kind: "call" | "alarm" | "done" | "failed";
  readonly at: number;
  readonly started: Start[];
  readonly canceled: string[];
  deletes: boolean;
  /** The arguments of `done` or `failed`. */
  readonly ended?: Start & { readonly result?: string; readonly failure?: FailedActivity };
}

/** One call of `run`. A time is Infinity until its event. */
export interface Attempt extends Start {
  readonly key: string;
  readonly worker: WorkerLife;
  /** The `attempt` that the handler got. */
  readonly number: number;
  readonly token: number;
  readonly beganAt: number;
  signaledAt: number;
  endedAt: number;
  /** "aborted": it threw its signal's reason. null: it has not ended. */
  ending: "returned" | "threw" | "rejected" | "aborted" | "killed its worker" | null;
  /** The value that it returns. No two attempts have the same. */
  readonly result: string;
}

export interface WorkerLife {
  readonly name: string;
  readonly pauses: { readonly from: number; to: number }[];
  closedAt: number;
  endedAt: number;
}

export interface Call {
  readonly key: string;
  readonly sentAt: number;
  endedAt: number;
}

/** Which faults a run may have had. Some promises hold only without them. */
export interface Conditions {
  /** Whether any node, link or worker had a fault. Otherwise the promised times hold. */
  readonly hasFaults: boolean;
  /** Whether an outage may have outlasted a lock's lease. */
  readonly mayLoseLocks: boolean;
  /** Which workers may have crashed, or seemed to. */
  readonly crashes: "none" | "by activities" | "any";
}

export interface ActivityHistory {
  readonly conditions: Conditions;
  /** All versions of the states, of their other rows and of the effects, in the order of their commits. */
  readonly versions: readonly Version[];
  /** Each has its position as its number. */
  readonly steps: readonly StepRun[];
  /** In the order of their starts. */
  readonly attempts: readonly Attempt[];
  readonly calls: readonly Call[];
  /** Operators' requests to delete or erase an actor. They may have failed. */
  readonly removals: readonly { readonly key: string; readonly at: number }[];
  /** Operators' requests to change an activity. They may have failed. */
  readonly changes: readonly Change[];
  /** The activities' locks that are neither released nor expired at the end. */
  readonly heldLocks: readonly string[];
}

export interface Change {
  readonly id: string;
  readonly action: "retry" | "cancel" | "discard";
  readonly at: number;
}
