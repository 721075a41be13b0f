// The form of a case. README.md explains the steps with an example.
import type { ErrorCode, ErrorFacts, LostRecords, Rejection } from "../../src/errors.ts";
import type { ProxyPage } from "../kit/proxy-pages.ts";
import type { ClientMethodName } from "../../src/rpc/client-services.ts";
import type { TransferCall } from "./transfer-call.ts";

export interface Case {
  /** The rule: its condition, then its result. */
  readonly name: string;
  /** Default: one address, a timeout of 10 s, shared requests. */
  readonly client?: ClientSettings;
  /** Nested lists count as their steps. */
  readonly steps: readonly (Step | readonly Step[])[];
}

export interface ClientSettings {
  /** Number of addresses. They are named "a", "b" and "c". */
  readonly addresses?: 1 | 2 | 3;
  readonly timeoutMs?: number;
  readonly shareRequests?: boolean;
}

export type Step = ProgramStep | NodeStep | Expectation | CountStep | TimeStep;

/** In the last `lastMs` milliseconds, the client must have sent this many calls of the method, alone or in batches. */
export interface CountStep {
  readonly counts: Method;
  readonly lastMs: number;
  readonly calls: number;
  /** Maximum number of requests that have carried these calls. */
  readonly maxRequests: number;
}

/** Time passes: milliseconds, or the timeout in the header of the request with this name. */
type TimeStep = { readonly passMs: number } | { readonly passTimeoutOf: string };

/** The program starts a call, or cancels one. A call's name is its `as`, else its `key`, `name` or `call`. */
export type ProgramStep =
  (Call & { readonly as?: string; readonly returns?: Pattern }) | { readonly cancel: string };

/** The next request of this kind. `as` names it for `respondTo` and `aborts`. */
export type RequestStep = RequestPattern &
  Timing & { readonly request: Method; readonly as?: string } & Responding;

export type NodeStep =
  | RequestStep
  /** Requests that follow random pauses. */
  | { readonly inAnyOrder: readonly RequestStep[] }
  /** From now on, each request of this kind that no `request` step takes. The newest such step goes first. */
  | (RequestPattern & { readonly whenever: Method; readonly delayMs?: number } & Responding)
  /** Several items of a feed share one response. */
  | ({ readonly respondTo: string | readonly string[] } & Responding);

/** `of` names the call. Default: the last one that began. */
export type Expectation = Timing &
  (
    | { readonly returns: Pattern; readonly of?: string }
    | {
        readonly fails: ErrorCode | readonly ErrorCode[];
        readonly of?: string;
        readonly saying?: string;
      }
    /** The next element of a watch, subscription, reader or stream. */
    | { readonly yields: string; readonly of?: string }
    | { readonly notices: Pattern }
    /** An item of a feed counts as aborted once it has ended, or the client has closed the feed. */
    | { readonly aborts: string }
  );

interface Timing {
  /** Simulated milliseconds since the previous step. Default: any. */
  readonly afterMs?: number | Range;
}

interface Responding {
  readonly respond: Response;
}

export interface RequestPattern {
  readonly to?: "a" | "b" | "c";
  /** `WatchLog`, `WatchPrefix` and `Subscribe` must be items of a feed, unless the step wants a single stream. */
  readonly singly?: true;
  /** Fields of the request, as in protobuf's JSON. Each of a batch's `calls` has `method` and its request's fields. */
  readonly with?: Fields;
}

export type Method = Capitalize<ClientMethodName> | "RenewClaims";

/** Includes both ends. They are numbers, durations such as "1.5s", or times such as "2030-01-01T00:00:45Z". */
export interface Range {
  readonly min: number | string;
  readonly max: number | string;
}

/**
 * An object matches if its fields do, and null matches an absent field. A variable such as "$id" matches any text at
 * first, and later only that text. Two variables never match the same text.
 *
 * Four objects have a meaning of their own. `{ exactly: VALUE }` matches only an equal value, and `{ json: VALUE }` a text
 * with its JSON. `{ containing: [TEXTS] }` matches a text with all of these, and `{ anyOf: [PATTERNS] }` if one does.
 */
export type Pattern = string | number | boolean | null | Range | Fields | readonly Pattern[];

export interface Fields {
  readonly [name: string]: Pattern;
}

/** A node's error, with the fields of `ErrorDetail`. */
export interface NodeError {
  readonly error: ErrorCode;
  /** Default: "the node says CODE". */
  readonly saying?: string;
  readonly key?: string;
  readonly current?: string;
  readonly retryDelayMs?: number;
  readonly rejection?: Rejection;
  readonly lost?: LostRecords;
  /** Default "other". */
  readonly reason?: string;
  readonly facts?: ErrorFacts;
}

/** A response, as in protobuf's JSON. It may contain variables. */
export interface Success {
  readonly message: Fields;
}

export type BatchResult = Success | NodeError | "send alone" | "nothing";

/** How a response goes on after its message or results. Default "end". */
export type Ending = "end" | "nothing" | "connection breaks" | NodeError;

export type Response =
  | "nothing"
  | "connection refused"
  | "connection breaks"
  /** The headers of a stream, or `opened` for an item. */
  | "opened"
  /** The default for `WatchFeed` and `ChangeFeed`. The node makes the changes, and each new item is a request. */
  | "served"
  /** Only for a `WatchFeed` that was served. */
  | "heartbeat"
  | NodeError
  | (Success & { readonly next?: Ending })
  /** One result for each call of a batch. */
  | { readonly results: readonly BatchResult[]; readonly next?: Ending }
  /** The same result for each call of a batch of any size, except for the calls that have these fields. */
  | {
      readonly eachResult: BatchResult;
      readonly except?: { readonly with: Fields; readonly result: BatchResult };
    }
  /** This response with the header `connection: close`, as a stopping node sends it. */
  | { readonly closing: Success | { readonly eachResult: BatchResult } }
  /** A stream's error without Hedgerow's detail, by its code in Connect. */
  | { readonly gatewayError: string }
  | ({ readonly proxyStatus: number; readonly retryAfter?: string } & Partial<ProxyPage>);

interface Fenced {
  readonly fence?: { readonly name: string; readonly token: string };
}

interface WriteOptions extends Fenced {
  readonly ifVersion?: string;
  readonly id?: string;
}

/**
 * A call that adds a task, and returns at once. Each attempt notices "ROLE under TOKEN", where ROLE is "leading",
 * "owning" or "holding". It then waits for its signal, and notices "no longer ROLE".
 */
interface TaskOptions {
  /** Milliseconds between the signal and the task's return. Default 0. */
  readonly lingerMs?: number;
  /**
   * Number of first attempts that throw right after their first notice, under any claims. When the signal of such an
   * attempt aborts, the program notices "failed attempt: CODE", with the code of the signal's reason. Default 0.
   */
  readonly failures?: number;
  /** The task follows this script instead, and notices nothing. Not for `whileOwner`. */
  readonly script?: string;
  /** The call must fail. Go's runner then waits for it, since a task that is accepted blocks there. */
  readonly isRefused?: true;
}

/** Handlers of `attach` that follow the script in their message. README.md lists the words. */
export interface ScriptOptions {
  /** The prefixes with handlers of states. */
  readonly keyStates?: readonly string[];
  /** The script of their handler of alarms. Default: they have none. */
  readonly onAlarm?: string | undefined;
  readonly alarmTimeoutMs?: number;
  /** Adds handlers of keys, of send and of broadcasts. Each replies "plain". */
  readonly plainHandlers?: true;
  /** Adds an actor for `counters/`, with the methods `add` and `reset`. */
  readonly counters?: true;
}

/** The public calls that each runner makes. A write returns its version. */
export type Call = { readonly timeoutMs?: number } &
  /** Returns the value, or null. */
  (
    | { readonly call: "get"; readonly key: string }
    /** Returns the number of versions. */
    | { readonly call: "history"; readonly key: string }
    /** Reads all pages of the prefix `key`. Returns the keys, separated by spaces. */
    | { readonly call: "list" | "keys"; readonly key: string }
    /** Mirrors the prefix `key`. With `callbacks` the program notices "changed: KEYS" and "mirror failed: CODE". */
    | {
        readonly call: "mirror";
        readonly key: string;
        readonly background?: true;
        readonly callbacks?: true;
      }
    /**
     * Loops until the call is canceled. A watch of the key starts at its oldest version, and yields each version's id.
     * A watch of the prefix `key` yields each batch's cursor. A subscription of the topic `key` yields "subscribed", and
     * then "gap", or the text of a message without trailing spaces. With `sleeps` the consumer sleeps after its first
     * element, until `wake`. With `fromNow` a watch of a key starts after its newest version, and with `initial` at it.
     */
    | {
        readonly call: "watch" | "watchPrefix" | "subscribe";
        readonly key: string;
        readonly sleeps?: true;
        readonly fromNow?: true;
        readonly initial?: true;
      }
    | { readonly call: "wake"; readonly key: string }
    /** Publishes `value` on the topic `key`. Spaces pad the message to `bytes`. */
    | {
        readonly call: "publish";
        readonly key: string;
        /** Default "v". */
        readonly value?: string;
        readonly bytes?: number;
      }
    /** Returns the number of lines that the client has logged above the level debug. */
    | { readonly call: "logLines" }
    /** The same for the lines above the level info. */
    | { readonly call: "warnings" }
    | { readonly call: "closeMirror" }
    /** Returns the mirror's keys, sorted and separated by spaces. */
    | { readonly call: "mirroredKeys" }
    /** Returns true if the mirror is synced, and false if it is not and has an error. */
    | { readonly call: "mirrorIsSynced" }
    /** Returns the number of deleted keys. */
    | (Fenced & { readonly call: "deletePrefix" | "purgePrefix"; readonly key: string })
    | (WriteOptions & {
        readonly call: "put";
        readonly key: string;
        /** Default "v". */
        readonly value?: string;
        readonly noAppend?: true;
        readonly ttlMs?: number;
      })
    | (WriteOptions & { readonly call: "delete" | "purge"; readonly key: string })
    /** Deletes the key, on the conditions of `ifVersions`. */
    | (Fenced & {
        readonly call: "transaction";
        readonly key: string;
        readonly ifVersions?: Fields;
      })
    /** Appends "+" to the value, and returns the new value. */
    | (Fenced & { readonly call: "update"; readonly key: string; readonly ttlMs?: number })
    /** Returns the reply's text. After a rejection the program notices "rejected with CODE and TEXT". */
    | { readonly call: "send" }
    /** `ttlMs` is that of the id. */
    | {
        readonly call: "sendToOwner";
        readonly key: string;
        readonly id?: string;
        readonly ttlMs?: number;
      }
    /** Returns the number of replies. */
    | { readonly call: "broadcast" }
    | { readonly call: "runSchedule" | "pauseSchedule"; readonly name: string }
    /** Returns "HAD_STATE ALARMS IDS", such as "true 2 3". */
    | { readonly call: "eraseActor"; readonly key: string }
    /** Returns a line for the actor, and for each alarm, activity, queued call and step. A time is its year, and an age in seconds. */
    | { readonly call: "inspectActor"; readonly key: string }
    | { readonly call: "retryAlarm"; readonly key: string; readonly name: string }
    | {
        readonly call: "retryQueuedCall" | "retryActivity" | "cancelActivity";
        readonly key: string;
        readonly id: string;
      }
    /** Declares a yearly schedule in the background. Its job follows `script`, and by default returns at once. */
    | {
        readonly call: "schedule";
        readonly name: string;
        readonly script?: string;
        readonly graceMs?: number;
        readonly jobTimeoutMs?: number;
      }
    /** Returns the token. The program then works under the lock, and notices "NAME is lost". */
    | { readonly call: "lock" | "tryLock"; readonly name: string; readonly leaseMs?: number }
    /** The same for a permit of a semaphore of 3. Returns the owner. */
    | { readonly call: "permit" | "tryPermit"; readonly name: string; readonly owner?: string }
    /** Holds a permit of the same semaphore around work, which notices "working" and takes `lingerMs`. */
    | { readonly call: "withPermit"; readonly name: string; readonly lingerMs: number }
    | { readonly call: "release"; readonly name: string }
    /**
     * Later calls go to the attached client. `onSend` adds a handler that returns nothing. With `handlerPuts` it first
     * puts that key, by the client in its context and with its context as the fence.
     */
    | (ScriptOptions & {
        readonly call: "attach";
        readonly background?: true;
        readonly onSend?: true;
        readonly handlerPuts?: string;
        /** Adds both handlers of streams. They follow the `script` of the metadata. */
        readonly streamHandlers?: true;
      })
    /** Adds an observer that begins with the present state. It notices "members: ADDRESSES". */
    | { readonly call: "observe" }
    /** The same for keys. Each call of the observer takes `lingerMs`, then notices "gained KEY" or "lost KEY". */
    | { readonly call: "observeOwned"; readonly key: string; readonly lingerMs?: number }
    | { readonly call: "isLeader" | "close" }
    /** Runs a script of work in the main program. */
    | { readonly call: "run"; readonly script: string }
    /** Later calls go to a client with that option. Go has none. */
    | { readonly call: "closeOnSignal" }
    /** Returns the token, or null. */
    | { readonly call: "owned"; readonly key: string; readonly isRefused?: true }
    | (TaskOptions & { readonly call: "whileLeader" })
    | (TaskOptions & { readonly call: "whileOwner"; readonly key: string })
    | (TaskOptions & { readonly call: "whileLocked"; readonly name: string })
    | TransferCall
  );
