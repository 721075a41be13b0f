/// <reference lib="esnext.disposable" />
/**
 * The closed set of error codes, each with its Connect code and HTTP status. No other table translates between them.
 * `mayHaveTakenEffect` marks the codes of calls that got no response.
 */
declare const ERROR_CODES: {
    /** The caller's input is invalid. The message names the fix. */
    readonly invalid_argument: {
        readonly http: 400;
    };
    /** A key, value, name or message exceeds its limit. */
    readonly too_large: {
        readonly http: 413;
    };
    /** No such route, hold or spill store. */
    readonly not_found: {
        readonly http: 404;
    };
    /** The entry's id exists with another value, or the key's newest version is not the expected one. */
    readonly conflict: {
        readonly http: 409;
    };
    /** This node found no leader before the deadline. Nothing was done. */
    readonly no_leader: {
        readonly http: 503;
    };
    /** The node that got the request does not lead. Nothing was done. */
    readonly not_leader: {
        readonly http: 503;
    };
    /** The node that got the request does not own the key. Nothing was done. */
    readonly moved: {
        readonly http: 503;
    };
    /** The database rejected the write because the lock has another fencing token now. Nothing was written. */
    readonly fenced: {
        readonly http: 503;
    };
    /** The node could not reach a peer or the store. Nothing was done. */
    readonly unavailable: {
        readonly http: 503;
    };
    /** The deadline passed. A write may or may not have taken effect. */
    readonly timeout: {
        readonly http: 504;
        readonly mayHaveTakenEffect: true;
    };
    /** The caller canceled. */
    readonly canceled: {
        readonly http: 499;
    };
    /** The connection broke during the call. The call may or may not have taken effect. */
    readonly outcome_unknown: {
        readonly http: 504;
        readonly mayHaveTakenEffect: true;
    };
    /** The caller no longer holds the lock or permit. */
    readonly claim_lost: {
        readonly http: 409;
    };
    /** The owner already holds a permit of this semaphore. */
    readonly already_held: {
        readonly http: 409;
    };
    /** Another caller holds the lock, or all permits of the semaphore are held. Nothing was done. */
    readonly taken: {
        readonly http: 409;
    };
    /** The client did not get the lock or permit within its `wait`. Nothing was done. */
    readonly not_acquired: {
        readonly http: 504;
    };
    /**
     * The spill store exists with another limit. Leaders of the first release also send this code for semaphores.
     * Nothing was done.
     */
    readonly other_limit: {
        readonly http: 409;
    };
    /** No node has free capacity for the record within the spill store's limits. The record was not stored. */
    readonly no_space: {
        readonly http: 507;
    };
    /** Records of a spill store are lost or corrupt. `lost` names them. */
    readonly data_lost: {
        readonly http: 500;
    };
    /**
     * A node that stores records of a spill store does not respond. The records may become readable again. `lost` names
     * them.
     */
    readonly out_of_reach: {
        readonly http: 503;
    };
    /** The next versions may have been deleted: start a new watch. */
    readonly expired: {
        readonly http: 410;
    };
    /** The caller wants more owners of a key than nodes take part. Nothing was done. */
    readonly not_enough_nodes: {
        readonly http: 503;
    };
    /** The feature is switched off, or this version lacks the method. */
    readonly not_supported: {
        readonly http: 501;
    };
    /** The receiving node has no handler for this kind of message. */
    readonly no_handler: {
        readonly http: 501;
    };
    /** The application's handler threw an error. */
    readonly handler_failed: {
        readonly http: 500;
    };
    /** Too many calls are waiting. Nothing was done. */
    readonly overloaded: {
        readonly http: 503;
    };
    /** The node is stopping or stopped. */
    readonly stopped: {
        readonly http: 503;
    };
    /** The other node belongs to another cluster. Nothing was done. */
    readonly other_cluster: {
        readonly http: 409;
    };
    /** This node's settings differ from its cluster's. Nothing was done. */
    readonly wrong_cluster: {
        readonly http: 409;
    };
    /** The store returned an error. Nothing was done. */
    readonly store_failed: {
        readonly http: 503;
    };
    /** The listener requires a token, and the request has no valid one. Nothing was done. */
    readonly unauthenticated: {
        readonly http: 401;
    };
    /** The caller lacks permission: a foreign Host or Origin, or a read-only token. Nothing was done. */
    readonly forbidden: {
        readonly http: 403;
    };
    /** A bug in Hedgerow. */
    readonly internal: {
        readonly http: 500;
    };
};
type ErrorCode = keyof typeof ERROR_CODES;
/** A leader that a node knows. The hint with the greater token is newer. */
interface LeaderHint {
    /** `host:port` of the leader's peer listener. */
    readonly address: string;
    /** Fencing token, microseconds since the epoch. */
    readonly token: number;
    /** The leader has released its lease. */
    readonly released: boolean;
}
interface ErrorExtras {
    readonly cause?: unknown;
    readonly leader?: LeaderHint | undefined;
    /** Minimum milliseconds before a retry can succeed. */
    readonly retryDelayMs?: number | undefined;
    /** For `conflict` of a conditional put: id of the key's newest version; empty if the key has none. */
    readonly current?: string | undefined;
    /** For `conflict`, and if the store cannot write one key: that key. */
    readonly key?: string | undefined;
    /** For `data_lost` and `out_of_reach`: indices of the affected records. */
    readonly lost?: LostRecords | undefined;
}
/** Record indices from `from` up to, but not including, `to`. */
interface LostRecords {
    readonly from: number;
    readonly to: number;
}
/** Hedgerow's only error class. Tell errors apart by `code`, never by message. */
declare class HedgerowError extends Error {
    readonly code: ErrorCode;
    readonly name = "HedgerowError";
    readonly leader: LeaderHint | undefined;
    readonly retryDelayMs: number | undefined;
    readonly current: string | undefined;
    readonly key: string | undefined;
    readonly lost: LostRecords | undefined;
    constructor(code: ErrorCode, message: string, extras?: ErrorExtras);
    /**
     * Whether `error` is a HedgerowError with one of `codes`. Without `codes`, any code counts.
     *
     * @example
     * await node.put("greeting", "hello", { ifVersion: "" }).catch((error) => {
     *   if (!HedgerowError.is(error, "conflict")) throw error;
     * });
     */
    static is(error: unknown, ...codes: ErrorCode[]): error is HedgerowError;
    /**
     * Returns a HedgerowError unchanged, and wraps anything else as the cause of an `internal` error.
     *
     * @example
     * await node.send("hello").catch((error) => console.log(HedgerowError.from(error).code));
     */
    static from(error: unknown): HedgerowError;
}

export { HedgerowError as H };
export type { ErrorCode as E, LeaderHint as L, LostRecords as a };
