// What the callers and handlers of busy actors see. Each run of a handler has a unique id. It writes that id into the state,
// and gives it as its reply, or in its rejection or error. So a stored state names all runs that have led to it.
import type { KeyCommit } from "../../kit/histories/step-history.ts";

/**
 * All but `read` write the state first. `set` then sets the alarm, `start` starts an activity, and `cancel` cancels the newest
 * one. `largeState` and `largeReply` exceed a limit. `kill` ends the handler's process. `put` is a direct write.
 */
export type ChainVerb =
  | ("read" | "write" | "set" | "start" | "cancel" | "delete" | "put")
  | ("reject" | "throw" | "largeState" | "largeReply" | "kill");

/** What a call asks of its handler. */
export interface Order {
  readonly name: string;
  readonly verb: ChainVerb;
  /** The alarm's delay, for `set`. */
  readonly delayMs: number;
  readonly workMs: number;
  /** Whether another actor's handler has made the call. */
  readonly isNested: boolean;
  /** Minimum bytes of the message, and of the reply. */
  readonly messageBytes: number;
  readonly replyBytes: number;
}

/** One run of a handler, logged when it begins. A direct write counts as a run that sees no state. */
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
  /** The run that has started the newest activity of that state; "" if there is none, or if it is canceled. */
  readonly starter: string;
  readonly at: number;
  /** The owner's time of day. */
  readonly wallAt: number;
  /** The number of its delivery. */
  readonly delivery: number;
}

/** One sending of a call. A call with an id may have several. */
export interface Sending {
  readonly sentAt: number;
  readonly timeoutMs: number;
  endedAt: number;
  outcome: "replied" | "rejected" | "failed" | "not done" | "unknown";
  /** The run that the reply, the rejection or the error names. */
  run?: string | undefined;
  /** The error's code and message. */
  error?: string | undefined;
}

export interface ChainCall extends Order {
  readonly key: string;
  /** Only some workers have `added`. */
  readonly method: "run" | "added";
  readonly hasId: boolean;
  readonly sendings: Sending[];
}

/** An operator's call that sets the key's alarm to a distant and unique time of day. */
export interface OperatorCall {
  readonly key: string;
  readonly sentAt: number;
  readonly alarmAt: number;
}

/** The commit in which an activity's row has first been pending, or canceled. */
export interface ActivityCommit {
  readonly key: string;
  /** The run that has started the activity. */
  readonly starter: string;
  readonly status: "pending" | "canceled";
  readonly at: number;
}

export interface ChainHistory {
  readonly runs: readonly ChainRun[];
  readonly calls: readonly ChainCall[];
  readonly operatorCalls: readonly OperatorCall[];
  readonly commits: readonly KeyCommit[];
  readonly activities: readonly ActivityCommit[];
}

/** The history of each key that has had a call. */
export function keyHistoriesOf(history: ChainHistory): ChainHistory[] {
  return [...new Set(history.calls.map(({ key }) => key))].map((key) => {
    const ofKey = <T extends { key: string }>(all: readonly T[]) =>
      all.filter((each) => each.key === key);
    return {
      runs: ofKey(history.runs),
      calls: ofKey(history.calls),
      operatorCalls: ofKey(history.operatorCalls),
      commits: ofKey(history.commits),
      activities: ofKey(history.activities),
    };
  });
}

/** Whether the run changes the state if its chain is stored. */
export function isChange({ verb }: ChainRun): boolean {
  return ["write", "set", "start", "cancel", "delete", "put"].includes(verb);
}

export function exceedsLimit({ verb }: Pick<Order, "verb">): boolean {
  return verb === "largeState" || verb === "largeReply";
}

export function describeRun({ id, key, verb, call, saw, at }: ChainRun): string {
  return `${id} (${verb} for ${call ?? "the alarm"} of ${key}, on ${saw || "no state"}, at ${at})`;
}
