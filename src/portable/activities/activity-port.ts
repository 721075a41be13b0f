// What the worker loop needs of a client, or of the library's node.
import type { Activity } from "../../api/activities.ts";
import type { HedgerowError } from "../../errors.ts";
import type {
  AcquireActivitiesRequest,
  AcquireActivitiesResponse,
  FinishActivitiesRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";

export interface ActivityCall {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Each call makes one attempt. After a failure, the next call goes to another node if there is one. */
export interface ActivityCalls {
  acquire(
    request: AcquireActivitiesRequest,
    call: ActivityCall,
  ): Promise<AcquireActivitiesResponse>;
  finish(request: FinishActivitiesRequest, call: ActivityCall): Promise<unknown>;
}

export interface GrantedLock {
  readonly fence: Activity["fence"];
  /** The lease that renewals ask for. */
  readonly leaseMs: number;
  /** Milliseconds from now for which the process holds the lock. */
  readonly remainingMs: number;
  /** Called once. `blockedMs` is 0 unless a block of this process was the cause. */
  readonly onLost: (reason: HedgerowError, blockedMs: number) => void;
}

/** The lock of an attempt, while this process renews it. */
export interface AttemptLock {
  /** Compares the clock with the lock's deadline, since timers are late after a pause. It may call `onLost`. */
  check(): void;
  /** Ends the renewals. The node releases the lock. */
  drop(): void;
}

/** Begins to renew a lock. */
export type KeepLock = (granted: GrantedLock) => AttemptLock;
