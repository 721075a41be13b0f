import { type DescMethod, isMessage } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { HedgerowError, isOutcomeUnknown } from "../../errors.ts";
import {
  HedgerowService,
  SendToOwnerOnceRequestSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { isRecordedRejection } from "../../portable/actors/call-id.ts";
import { CLIENT_METHODS, type ClientMethodName as Method } from "../../rpc/client-services.ts";
import { isPermanentRefusal } from "../../rpc/refusals.ts";

/**
 * Whether a call is safe to repeat. "read": it has no effect that the caller must know of. "idempotent": two attempts have the
 * effect of one. "at most once": a second attempt would have a second effect.
 */
export type Idempotency = "read" | "idempotent" | "at most once";

/** "by id": "idempotent" if the request has an id, since the database inserts a version with an id only once. */
const IDEMPOTENCY: Readonly<Record<Method, Idempotency | "by id">> = {
  status: "read",
  put: "by id",
  transact: "by id",
  delete: "by id",
  purge: "by id",
  get: "read",
  keys: "read",
  list: "read",
  owner: "read",
  watchLog: "read",
  watchPrefix: "read",
  publish: "at most once",
  subscribe: "read",
  watchFeed: "read",
  changeFeed: "at most once",
  watchMembers: "read",
  spillRead: "read",
  spillStats: "read",
  spillFind: "read",
  spillFetch: "read",
  // At worst, an empty store at another node expires.
  spillOpen: "read",
  // These calls number their batches, so a refusal after an unknown outcome needs no other code.
  spillAppend: "read",
  writeStream: "read",
  readStream: "read",
  awaitStreams: "read",
  spillFree: "read",
  // No handler starts before the stream's next call.
  openStream: "read",
  closeStream: "read",
  claims: "read",
  shards: "read",
  statePrefixes: "read",
  alarmCounts: "read",
  alarms: "read",
  schedules: "read",
  scheduleRuns: "read",
  sharedSchedules: "read",
  // The granting node returns the same grant. At worst, a lock without a holder stays locked until its lease expires.
  acquireLock: "idempotent",
  releaseLock: "idempotent",
  // An owner has one permit, and a repeated call extends it.
  acquireSemaphore: "idempotent",
  releaseSemaphore: "idempotent",
  cancelWait: "idempotent",
  // A retry with the same acquisition id gets the same attempt.
  acquireRun: "idempotent",
  awaitRuns: "read",
  renewRun: "idempotent",
  renewRuns: "idempotent",
  finishRun: "idempotent",
  pauseSchedule: "idempotent",
  resumeSchedule: "idempotent",
  retryAlarms: "idempotent",
  addStatePrefix: "idempotent",
  removeStatePrefix: "at most once",
  runSchedule: "at most once",
  repeatRun: "at most once",
  deleteSchedule: "at most once",
  // A repeated call could hit the next holder, or the next leader.
  revokeLock: "at most once",
  revokePermit: "at most once",
  stepDown: "at most once",
  send: "at most once",
  sendToOwner: "at most once",
  // But see call-with-id.ts.
  sendToOwnerOnce: "at most once",
  broadcast: "at most once",
  streamToLeader: "at most once",
  streamBroadcast: "at most once",
  spillWrite: "at most once",
  spillClose: "at most once",
  batchReads: "read",
  batchWrites: "at most once",
  batchClaims: "at most once",
  attach: "read",
  renewAttachment: "at most once",
  watchAttachment: "at most once",
  finishDeliveries: "read",
  detach: "read",
  lookUpSharder: "read",
  getActor: "read",
  listRunningSteps: "read",
  // The alarm may have fired since the first attempt, and would be set again.
  changeAlarm: "at most once",
  eraseActor: "idempotent",
  acquireActivities: "at most once",
  finishActivities: "idempotent",
  changeActivity: "at most once",
  countActivities: "read",
  listActivities: "read",
  retryActivities: "at most once",
  countQueuedCalls: "read",
  listQueuedCalls: "read",
  // A second attempt would also hit the calls that have failed or were queued since the first.
  retryQueuedCalls: "at most once",
  discardQueuedCalls: "at most once",
  importQueuedCalls: "idempotent",
};

/** `request` must be a request of `method`. */
export function idempotencyOf(method: DescMethod, request: unknown): Idempotency {
  const name = method.localName as Method;
  if (CLIENT_METHODS[name] !== method) return "at most once";
  const idempotency = IDEMPOTENCY[name];
  if (idempotency !== "by id") return idempotency;
  const write = request as WriteRequest;
  return allowsId(write) && write.id !== "" ? "idempotent" : "at most once";
}

/** A second request could get a second grant, or the caller has its own rules for further requests. */
const NEVER_DUPLICATED: ReadonlySet<string> = new Set<Method>([
  "acquireLock",
  "acquireSemaphore",
  "acquireRun",
  "awaitRuns",
  "renewRun",
  "renewRuns",
  "attach",
  "finishDeliveries",
  "detach",
]);

/** Changes without an id. A duplicate could outlast its call, and undo the caller's next change. */
const ORDER_DEPENDENT: ReadonlySet<string> = new Set<Method>([
  "pauseSchedule",
  "resumeSchedule",
  "retryAlarms",
  "addStatePrefix",
]);

/**
 * The treatment of a slow attempt at the only address: send a duplicate beside it, end it and retry, or wait for it.
 * "duplicate once" and "always wait" also hold if the client has further addresses.
 */
export type SlowAttemptRule = "duplicate" | "duplicate once" | "retry" | "wait" | "always wait";

/** `request` must be a request of the unary `method`. */
export function slowAttemptRuleOf(
  { localName }: DescMethod,
  idempotency: Idempotency,
  request: unknown,
): SlowAttemptRule {
  // An erasure waits in its key's queue. A retry would lose that position, and the next alarm would fire first.
  if (localName === "eraseActor") return "always wait";
  if (idempotency === "at most once" || NEVER_DUPLICATED.has(localName)) return "wait";
  const releasesAnyPermit =
    localName === "releaseSemaphore" && !(request as { readonly hold?: string }).hold;
  return releasesAnyPermit || ORDER_DEPENDENT.has(localName) ? "retry" : "duplicate";
}

/** Whether the request is a write that has no id, and is safe to repeat with one. */
export function lacksId(method: DescMethod, request: unknown): boolean {
  if (!isWrite(method)) return false;
  const write = request as WriteRequest;
  return allowsId(write) && write.id === "";
}

/** The fields that Put, Transact, Delete and Purge have for their id and their conditions. */
interface WriteRequest {
  readonly id: string;
  readonly noAppend?: boolean;
  readonly prefix?: string;
  readonly key?: string;
  readonly ifVersion?: string;
  readonly conditions?: readonly { readonly key: string; readonly version: string }[] | undefined;
}

function allowsId({ noAppend, prefix }: WriteRequest): boolean {
  return noAppend !== true && !prefix;
}

/** Whether the client may retry a failed call: nothing was done, or a repetition changes nothing. */
export function mayRepeat(error: HedgerowError, idempotency: Idempotency): boolean {
  if (isUnreadable(error)) return false;
  switch (error.code) {
    case "no_leader":
    case "not_leader":
    case "moved":
    case "unavailable":
    case "overloaded":
      return true;
    default:
      return isOutcomeUnknownToClient(error) && idempotency !== "at most once";
  }
}

/**
 * Whether a request for many claims or schedules has failed with an error that no outage explains. It may concern only one
 * of them, the request's token, or its path at a proxy. So each must make its own call.
 */
export function needsOwnCalls(error: HedgerowError): boolean {
  return !mayRepeat(error, "read");
}

/** Connect gives a response that breaks off the same code as an unreadable message. Only these texts tell them apart. */
const BROKEN_OFF = /^protocol error: (incomplete envelope|missing EndStreamResponse)$/;

/** Whether the server sent an unreadable message. A retry would get the same message. */
function isUnreadable({ cause }: HedgerowError): boolean {
  if (!(cause instanceof ConnectError) || cause.isWireError || cause.details.length > 0)
    return false;
  return cause.code === Code.Internal && !BROKEN_OFF.test(cause.rawMessage);
}

/** Like `isOutcomeUnknown`, but also for `stopped`: a node can stop in the middle of a client's call. */
export function isOutcomeUnknownToClient(error: HedgerowError): boolean {
  return isOutcomeUnknown(error) || error.code === "stopped";
}

/** Whether the method is Put, Transact, Delete or Purge. */
export function isWrite({ parent, localName }: DescMethod): boolean {
  return parent === HedgerowService && IDEMPOTENCY[localName as Method] === "by id";
}

/** Whether an attempt that the caller interrupts may have an effect that lasts. An interrupted acquisition has none. */
export function hasLastingEffect(method: DescMethod, idempotency: Idempotency): boolean {
  return idempotency === "at most once" || isWrite(method);
}

/** The error of a call with an effect, after an attempt with an unknown outcome. `last` is that of the last attempt. */
export function errorAfterUnknownOutcome(last: HedgerowError, request: unknown): HedgerowError {
  if (isOutcomeUnknownToClient(last) || last.code === "canceled") return last;
  if (isPermanentRefusal(last, conditionsOf(request))) return last;
  if (isMessage(request, SendToOwnerOnceRequestSchema) && isRecordedRejection(last)) return last;
  const { leader, retryDelayMs } = last;
  const message = `an earlier attempt may have succeeded; ${last.message}`;
  return new HedgerowError("outcome_unknown", message, { cause: last, leader, retryDelayMs });
}

/** Empty for requests other than writes. */
function conditionsOf(request: unknown): WriteRequest["conditions"] {
  const { key = "", ifVersion, conditions } = (request ?? {}) as Partial<WriteRequest>;
  return ifVersion === undefined ? conditions : [{ key, version: ifVersion }];
}
