// What the callers and handlers of busy actors see. Each run of a handler has a unique id. It writes that id into the state,
// and gives it as its reply, or in its rejection or error. So a stored state names all runs that have led to it.
import type { KeyCommit } from "../../kit/histories/step-history.ts";

/** `set` also sets the alarm. `reject` and `throw` write first. `kill` ends the handler's process. */
export type ChainVerb = "read" | "write" | "set" | "reject" | "throw" | "kill";

/** One run of a handler, logged when it begins. */
export interface ChainRun {
  readonly id: string;
  readonly key: string;
  readonly isPure: boolean;
  /** The name of its call; null for an alarm. */
  readonly call: string | null;
  readonly verb: ChainVerb;
  /** The last writer of the state that the handler got; "" for the initial state. */
  readonly saw: string;
  /** The time of day of that state's alarm; null if it has none. */
  readonly dueAt: number | null;
  readonly at: number;
  /** The owner's time of day. */
  readonly wallAt: number;
  /** The number of its delivery. */
  readonly delivery: number;
}

/** One sending of a call. A call with an id may have several. */
export interface Sending {
  readonly sentAt: number;
  endedAt: number;
  outcome: "replied" | "rejected" | "failed" | "not done" | "unknown";
  /** The run that the reply, the rejection or the error names. */
  run?: string | undefined;
}

export interface ChainCall {
  readonly name: string;
  readonly key: string;
  readonly verb: ChainVerb;
  /** The alarm's delay, for `set`. */
  readonly delayMs: number;
  readonly hasId: boolean;
  readonly sendings: Sending[];
}

export interface ChainHistory {
  readonly runs: readonly ChainRun[];
  readonly calls: readonly ChainCall[];
  readonly commits: readonly KeyCommit[];
}
