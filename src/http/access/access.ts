import { HedgerowError } from "../../errors.ts";
import {
  CLIENT_METHODS,
  CLIENT_SERVICES,
  type ClientMethodName,
} from "../../rpc/client-services.ts";
import { unknownMethodError } from "../../rpc/errors.ts";
import { pathOf } from "../../rpc/server.ts";
import { METRICS_RIGHT, type Permission, Scope } from "./scope.ts";
import { closedError, isScopedPath } from "./scoped-methods.ts";

/** The currently valid tokens. */
export interface ClientTokens {
  /** The token's permission for all names, or its scope; null if it is invalid. The time depends only on its length. */
  permissionOf(token: string): Permission | Scope | null;
  /** Calls `changed` when the tokens have changed, until the caller calls the returned function. */
  onChange(changed: () => void): () => void;
}

/** Data of a request that is known before its body. */
export interface ClientCall {
  /** Without the query, such as `/hedgerow.v1.HedgerowService/Put`. */
  readonly path: string;
  /** The `Authorization` header. */
  readonly authorization: string | null;
}

/** Required permission of each method of the client API. Holding a lock or permit counts as writing. */
const METHODS: Readonly<Record<ClientMethodName, Permission>> = {
  status: "read",
  put: "write",
  transact: "write",
  delete: "write",
  purge: "write",
  get: "read",
  keys: "read",
  list: "read",
  send: "write",
  owner: "read",
  sendToOwner: "write",
  sendToOwnerOnce: "write",
  broadcast: "write",
  streamToLeader: "write",
  streamBroadcast: "write",
  openStream: "write",
  writeStream: "write",
  readStream: "write",
  awaitStreams: "write",
  closeStream: "write",
  watchLog: "read",
  watchPrefix: "read",
  publish: "write",
  subscribe: "read",
  watchFeed: "read",
  changeFeed: "read",
  watchMembers: "read",
  acquireLock: "write",
  releaseLock: "write",
  acquireSemaphore: "write",
  releaseSemaphore: "write",
  cancelWait: "write",
  claims: "read",
  revokeLock: "write",
  revokePermit: "write",
  stepDown: "write",
  shards: "read",
  statePrefixes: "read",
  addStatePrefix: "write",
  removeStatePrefix: "write",
  alarmCounts: "read",
  alarms: "read",
  retryAlarms: "write",
  schedules: "read",
  scheduleRuns: "read",
  sharedSchedules: "read",
  runSchedule: "write",
  repeatRun: "write",
  pauseSchedule: "write",
  resumeSchedule: "write",
  deleteSchedule: "write",
  acquireRun: "write",
  awaitRuns: "write",
  renewRun: "write",
  renewRuns: "write",
  finishRun: "write",
  spillWrite: "write",
  spillRead: "read",
  spillClose: "write",
  spillStats: "read",
  spillOpen: "write",
  spillFind: "read",
  spillAppend: "write",
  spillFetch: "read",
  spillFree: "write",
  batchReads: "read",
  batchWrites: "write",
  batchClaims: "write",
  attach: "write",
  renewAttachment: "write",
  watchAttachment: "write",
  finishDeliveries: "write",
  detach: "write",
  lookUpSharder: "read",
  getActor: "read",
  listRunningSteps: "read",
  changeAlarm: "write",
  eraseActor: "write",
  acquireActivities: "write",
  finishActivities: "write",
  changeActivity: "write",
  countActivities: "read",
  listActivities: "read",
  retryActivities: "write",
  countQueuedCalls: "read",
  listQueuedCalls: "read",
  retryQueuedCalls: "write",
  discardQueuedCalls: "write",
  importQueuedCalls: "write",
};

/** Paths that need only "read". All other paths need "write". */
const READ_PATHS: ReadonlySet<string> = new Set([
  "/",
  "/get",
  "/grpc.health.v1.Health/List",
  "/metrics",
  "/openapi.json",
  ...Object.values(CLIENT_METHODS)
    .filter(({ localName }) => METHODS[localName as keyof typeof METHODS] === "read")
    .map(pathOf),
]);
const REFLECTION = /^\/grpc\.reflection\.v1(alpha)?\.ServerReflection\//;

/** Paths of probes, which cannot send a token. */
const OPEN_PATHS: ReadonlySet<string> = new Set([
  "/livez",
  "/readyz",
  "/servingz",
  "/grpc.health.v1.Health/Check",
  "/grpc.health.v1.Health/Watch",
]);

const BEARER = /^bearer +([\w.~+/-]+=*)$/i;
const INVALID_TOKEN_FIX =
  "use a token that the node lists now, since this one may be mistyped or removed";
const NO_TOKEN_FIX =
  "send the header Authorization: Bearer TOKEN, give the client a token, or give the command line a --token-file";

/**
 * The error with which the HTTP or gRPC listener rejects the call, `unauthenticatedError` or `forbidden`; null if it
 * accepts the call. Without `tokens`, no token is required. `RevocableCalls` checks the names in a scope's request.
 */
export function accessRefusal(tokens: ClientTokens | null, call: ClientCall): HedgerowError | null {
  const access = accessOf(tokens, call);
  return access instanceof Scope ? null : access;
}

/** Like `accessRefusal`, but returns the token's scope if the call may use only its names. */
export function accessOf(
  tokens: Pick<ClientTokens, "permissionOf"> | null,
  { path, authorization }: ClientCall,
): HedgerowError | Scope | null {
  if (tokens === null || isOpen(path)) return null;
  if (authorization === null) return unauthenticatedError("this listener requires a token");
  const token = bearerToken(authorization);
  if (token === null) return unauthenticatedError("the Authorization header has no bearer token");
  const permission = tokens.permissionOf(token);
  if (permission === null)
    return unauthenticatedError("the token is invalid at this node", INVALID_TOKEN_FIX);
  if (permission instanceof Scope) return scopeAccessOf(permission, path);
  if (permission === "write" || permissionFor(path) === "read") return null;
  const message = `${path} needs a token with write access: use one that the node lists as rw`;
  return isUnknownPath(path)
    ? unknownMethodError(path, message, "forbidden")
    : new HedgerowError("forbidden", message);
}

function scopeAccessOf(scope: Scope, path: string): HedgerowError | Scope | null {
  if (path !== "/metrics")
    return scope.hasNames && isScopedPath(path) ? scope : closedError(scope, path);
  if (scope.mayReadMetrics) return null;
  return scope.refusalError("read the metrics", `add the right ${METRICS_RIGHT} to its line`);
}

/** Whether the path names a method of the client API that this release lacks. A newer client may call one that only reads. */
function isUnknownPath(path: string): boolean {
  const service = CLIENT_SERVICES.find(({ typeName }) => path.startsWith(`/${typeName}/`));
  return service?.methods.every((method) => pathOf(method) !== path) === true;
}

export function bearerToken(authorization: string | null): string | null {
  return BEARER.exec(authorization ?? "")?.[1] ?? null;
}

/** Whether the path needs no token. */
export function isOpen(path: string): boolean {
  return OPEN_PATHS.has(path);
}

export function permissionFor(path: string): Permission {
  return READ_PATHS.has(path) || REFLECTION.test(path) ? "read" : "write";
}

function unauthenticatedError(problem: string, fix = NO_TOKEN_FIX): HedgerowError {
  return new HedgerowError("unauthenticated", `${problem}: ${fix}`);
}
