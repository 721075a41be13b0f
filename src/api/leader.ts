import type { CallOptions } from "../runtime/runtime.ts";

/** One term of this node as leader. Pass it to `put` as `fence`. */
export interface LeaderTerm {
  /** Name of the leader lock. */
  readonly name: string;
  /** Fencing token: decimal microseconds since the epoch, greater for each new leader. */
  readonly token: string;
  /** Aborts when the node no longer leads, when the task is ended, and when this attempt of the task throws. */
  readonly signal: AbortSignal;
}

export interface StepDownOptions extends CallOptions {
  /**
   * Address or name of the member that should lead next. If this member does not take over within a second, another
   * member does. If it leads already, nothing changes. Default: any other member.
   */
  readonly to?: string | undefined;
  /** Only the leader with this fencing token steps down. Default: the current leader. */
  readonly token?: string | undefined;
}

export interface StepDownResult {
  /** Address of the previous leader. */
  readonly former: string;
  /** Address of the node that leads now. */
  readonly leader: string;
  /** Fencing token of that leader. */
  readonly token: string;
}
