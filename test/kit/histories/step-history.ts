// What the users of keys with a state see. The trial of faults and the simulation record it, and step-checks.ts judges it.
//
// Each call of a handler has a unique id. It writes that id into the state, and gives it as its reply or as the text of
// its rejection. All times are milliseconds of one true clock, except those named `wall`.

/** The code of each rejection. */
export const REJECTION_CODE = "not_now";

/** `set` and `cancel` act on the alarm, and also write. `reject` and `throw` first write, and set the alarm. */
export type StepVerb = "read" | "write" | "set" | "cancel" | "delete" | "reject" | "throw";

/** One call of a handler, logged when it begins. */
export interface StepRun {
  readonly id: string;
  readonly key: string;
  /** The message's id; absent if the alarm rings. */
  readonly message?: string | undefined;
  /** The writer of the state that the handler got; "" for the initial state. */
  readonly saw: string;
  readonly verb: StepVerb;
  readonly at: number;
  /** The owner's time of day. Default: `at`. */
  readonly wallAt?: number | undefined;
  /** Milliseconds by which the owner's time of day was set back around the step. Default 0. */
  readonly setBackMs?: number | undefined;
  /** The alarm's delay, for `set`. */
  readonly delayMs?: number | undefined;
}

/** A message whose call has ended. */
export interface StepMessage {
  readonly id: string;
  readonly key: string;
  readonly sentAt: number;
  readonly endedAt: number;
  /** `not done` includes `handler_failed`. */
  readonly outcome: "replied" | "rejected" | "not done" | "unknown";
  /** The reply, or the rejection's text. */
  readonly text?: string | undefined;
  /** The code of the rejection, or of the error. */
  readonly code?: string | undefined;
}

/** A commit that has changed a key's state, its alarm, or both. */
export interface KeyCommit {
  readonly key: string;
  /** The commit happened at or after `at`, and at or before `seenAt`. */
  readonly at: number;
  readonly seenAt: number;
  /** The writer in the new state; "" for a deletion; absent if the state has no new version. */
  readonly writer?: string | undefined;
  /** Whether a `put` or a `delete` made the commit, and no step. Such a state has a unique writer, too. */
  readonly isDirect?: boolean | undefined;
  /** The alarm's new value; null for a deletion; absent if the alarm has no new version. */
  readonly alarm?: { readonly at?: number; readonly attempts?: number } | null | undefined;
}

/** A key after the faults and the calls, when each alarm has had the time to ring. */
export interface KeyEnd {
  readonly key: string;
  /** The writer in the stored state; "" without a state. */
  readonly writer: string;
  /** As the operator's list shows it. `pending` includes late. */
  readonly alarm: "none" | "pending" | "failed";
}

export interface StepHistory {
  readonly runs: readonly StepRun[];
  readonly messages: readonly StepMessage[];
  /** In the order in which a watcher got them, from before the first step. */
  readonly commits: readonly KeyCommit[];
  /** A key that is missing here has neither a state nor an alarm. */
  readonly ends: readonly KeyEnd[];
}
