import type { DescMethod, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  DeleteRequest,
  FeedItem,
  Fence,
  PrefixWorkers,
  SchedulesResponse,
  StateHandler,
  StateHandlers,
  StatusResponse,
  StatusResponseSchema,
  WorkerReport,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { ACTIVITY_LOCKS } from "../../portable/actors/activity-limits.ts";
import { CLIENT_METHODS as methods } from "../../rpc/client-services.ts";
import { foreignPartsOf } from "../../rpc/foreign-parts.ts";
import { pathOf } from "../../rpc/server.ts";
import { SHARD_ROW_PREFIX } from "../../store/reserved-names.ts";
import type { Permission, Scope } from "./scope.ts";

type Methods = typeof methods;

/** Returns `forbidden` unless the scope has the names in one field of a request. */
type Check<Value, Request = unknown> = (
  scope: Scope,
  value: Value,
  request: Request,
) => HedgerowError | null;
type FieldChecks<Request> = { [Field in keyof Request]?: Check<Request[Field], Request> };

/** Prefix of the locks for clients' ephemeral keys. The rest of a name is random, and no scope can list these locks. */
const EPHEMERAL_LOCKS = "hedgerow/ephemeral/client/";

const reads: Check<string> = (scope, name) => scope.nameRefusal("read", name);
const writes: Check<string> = (scope, name) => scope.nameRefusal("write", name);
const calls: Check<string> = (scope, key) => scope.nameRefusal("call", key);
const readsPrefix: Check<string> = (scope, prefix) => scope.prefixRefusal("read", prefix);

const holdsLock: Check<string> = (scope, name) =>
  scope.mayWrite && name.startsWith(EPHEMERAL_LOCKS) ? null : lockRefusal(scope, "write", name);

/** A worker fences a step's writes with its key's shard, which belongs to no scope. A fence only adds a condition. */
const fences: Check<Fence | undefined> = (scope, fence, request) =>
  fence === undefined || fence.name.startsWith(SHARD_ROW_PREFIX)
    ? null
    : holdsLock(scope, fence.name, request);

/** An attachment without actors could only use up the node's attachments. */
const serves: Check<StateHandlers | undefined> = (scope, given, request) =>
  !given?.handlers.length
    ? scope.refusalError("attach without actors", "declare some, or use connect")
    : servesEach(scope, given.handlers, request);
const servesEach = each<Pick<StateHandler, "prefix">>((scope, { prefix }) =>
  scope.coversPrefix("write", prefix)
    ? null
    : scope.refusalError(
        `serve ${JSON.stringify(prefix.slice(0, MAX_NAME_BYTES))}`,
        "give its line in the nodes' tokens rw for that whole prefix, or correct the prefix",
      ),
);

const attaches: Check<string> = (scope) =>
  scope.mayWrite ? null : scope.refusalError("serve actors", "give it rw for their prefixes");

/** For a request that names either one key or a prefix. */
const keyOrPrefix = (needed: Permission): FieldChecks<Pick<DeleteRequest, "key" | "prefix">> => ({
  key: (scope, key) => (key === "" ? null : scope.nameRefusal(needed, key)),
  prefix: (scope, prefix, { key }) =>
    prefix === "" && key !== "" ? null : scope.prefixRefusal(needed, prefix),
});

const REMOVAL = { ...keyOrPrefix("write"), fence: fences };

/** The only methods that a token with a scope may call, each with a check for every field that has names. */
export const SCOPED_METHODS: {
  readonly [Name in keyof Methods]?: FieldChecks<MessageShape<Methods[Name]["input"]>>;
} = {
  get: { key: reads },
  keys: { prefix: readsPrefix },
  list: { prefix: readsPrefix },
  watchLog: { key: reads },
  watchPrefix: { prefix: readsPrefix },
  put: { key: writes, fence: fences },
  transact: {
    conditions: each((scope, { key }) => scope.nameRefusal("read", key)), // a conflict shows the version
    puts: each((scope, { key }) => scope.nameRefusal("write", key)),
    deletes: each(writes),
    restores: (scope, restores) =>
      restores ? scope.refusalError("import", "use a token that the node lists as rw") : null,
    fence: fences,
  },
  delete: { ...REMOVAL },
  purge: { ...REMOVAL },
  sendToOwner: { key: calls },
  sendToOwnerOnce: { key: calls },
  getActor: { key: reads },
  changeAlarm: { key: writes },
  eraseActor: { key: writes },
  changeActivity: { key: writes },
  listActivities: { prefix: readsPrefix },
  retryActivities: { prefix: (scope, prefix) => scope.prefixRefusal("write", prefix) },
  listQueuedCalls: { ...keyOrPrefix("read") },
  retryQueuedCalls: { ...keyOrPrefix("write") },
  discardQueuedCalls: {
    key: (scope, key, { prefix }) =>
      key === "" && prefix ? null : scope.nameRefusal("write", key),
    prefix: (scope, prefix) => (prefix ? scope.prefixRefusal("write", prefix) : null),
  },
  publish: { messages: each((scope, { topic }) => scope.nameRefusal("write", topic)) },
  subscribe: { topic: reads },
  acquireLock: { name: holdsLock },
  releaseLock: { name: holdsLock },
  acquireSemaphore: { name: writes },
  releaseSemaphore: { name: writes },
  cancelWait: {
    waitId: (scope) => (scope.mayCall ? null : closedError(scope, pathOf(methods.cancelWait))),
  },
  claims: {
    name: (scope, name) =>
      name
        ? lockRefusal(scope, "read", name)
        : scope.refusalError("list all locks and semaphores", "name one, as with --name"),
  },
  revokeLock: { name: (scope, name) => lockRefusal(scope, "write", name) },
  revokePermit: { name: writes },
  scheduleRuns: { name: reads },
  runSchedule: { name: writes },
  repeatRun: { name: writes },
  pauseSchedule: { name: writes },
  resumeSchedule: { name: writes },
  deleteSchedule: { name: writes },
  acquireRun: { name: writes },
  awaitRuns: { schedules: each((scope, { name }) => scope.nameRefusal("write", name)) },
  renewRun: { name: writes },
  renewRuns: { runs: each((scope, { name }) => scope.nameRefusal("write", name)) },
  finishRun: { name: writes },
  acquireActivities: { offers: servesEach },
  finishActivities: { attempts: servesEach },
  // Only nodes with --workers serve these to a scope. The attachment's node checks that it is the scope's own.
  attach: { stateHandlers: serves },
  renewAttachment: { attachment: attaches },
  watchAttachment: { attachment: attaches },
  finishDeliveries: { attachment: attaches },
  detach: { attachment: attaches },
  // The handler selects the scope's keys, before it applies the limit.
  listRunningSteps: {},
  // The handler selects the scope's prefixes.
  countActivities: {},
  // `visibleResponse` reduces these.
  status: {},
  schedules: {},
  // Each call or item is checked like its own method. Clients would take a refusal of the whole for a proxy's.
  batchReads: {},
  batchWrites: {},
  batchClaims: {},
  watchFeed: {},
  changeFeed: {},
};

const SCOPED_PATHS: ReadonlySet<string> = new Set(
  Object.keys(SCOPED_METHODS).map((name) => pathOf(methods[name as keyof Methods])),
);
const ITEM_METHODS = {
  log: methods.watchLog,
  prefix: methods.watchPrefix,
  topic: methods.subscribe,
};

/** The request of a feed's item, if this node knows its kind. */
export type ItemRequest = Exclude<FeedItem["request"], { case: undefined }>;

/** Whether a token with a scope may call the path, if the request has the right names. */
export function isScopedPath(path: string): boolean {
  return SCOPED_PATHS.has(path);
}

/** `forbidden`, or null if the scope may make this call. */
export function requestRefusal(
  scope: Scope,
  method: DescMethod,
  request: unknown,
): HedgerowError | null {
  const checks = SCOPED_METHODS[method.localName as keyof Methods] as
    Readonly<Record<string, Check<unknown>>> | undefined;
  if (checks === undefined) return closedError(scope, pathOf(method));
  for (const field in checks) {
    const value = (request as Record<string, unknown>)[field];
    const refusal = (checks[field] as Check<unknown>)(scope, value, request);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** `forbidden`, or null if the scope may read this item of a feed. */
export function itemRefusal(scope: Scope, request: ItemRequest): HedgerowError | null {
  return requestRefusal(scope, ITEM_METHODS[request.case], request.value);
}

/** The error for a path that no scope may call. */
export function closedError(scope: Scope, path: string): HedgerowError {
  // Clients of 0.11.0 take a `forbidden` with the whole path of some methods for a missing method.
  const call = path.replace(/^\/hedgerow\.v1\.\w+\//, "");
  return scope.refusalError(`call ${call}`, "use a token that the node lists as rw");
}

/** A unary response without the parts that belong to others. */
export function visibleResponse(scope: Scope, method: DescMethod, response: unknown): unknown {
  if (method === methods.status) return visibleStatus(scope, response as StatusResponse);
  if (method !== methods.schedules) return response;
  const { schedules } = response as SchedulesResponse;
  return { schedules: schedules.filter(({ name }) => scope.covers("read", name)) };
}

/** A handler's error without the names of others. The owner of a key without a handler lists all state prefixes. */
export function visibleError(error: unknown): unknown {
  if (!HedgerowError.is(error)) return error;
  const parts = foreignPartsOf(error);
  if (parts.length === 0) return error;
  const hide = (text: string) => parts.reduce((rest, part) => rest.replaceAll(part, ""), text);
  const { code, message, cause, reason, facts } = error;
  const visible = { ...facts, why: facts?.why && hide(facts.why), foreignParts: undefined };
  return new HedgerowError(code, hide(message), { ...error, cause, reason, facts: visible });
}

/** Keeps what clients need, and the problem that `/readyz` shows to anyone. */
function visibleStatus(
  scope: Scope,
  status: StatusResponse,
): MessageInitShape<typeof StatusResponseSchema> {
  const { node, leader, isLeader, goLeader, members, logFormat, logTime, problem } = status;
  // Clients of 0.11.0 take a node without settings for one of 0.1.0.
  const settings = { lease: status.settings?.lease };
  const kept = { node, leader, isLeader, goLeader, members, logFormat, logTime, problem };
  const workers = status.workers && visibleWorkers(scope, status.workers);
  return { ...kept, inboxId: status.inboxId, settings, workers, scope: scope.name };
}

/** The prefixes that the scope may read or call. Only a scope that may serve a prefix sees the names of its workers. */
function visibleWorkers(scope: Scope, { prefixes }: WorkerReport): Pick<WorkerReport, "prefixes"> {
  const visible = prefixes.filter(
    ({ prefix }) => scope.coversPrefix("read", prefix) || scope.coversPrefix("call", prefix),
  );
  const withoutNames = (each: PrefixWorkers) => ({
    ...each,
    versions: each.versions.map((version) => ({ ...version, names: [] })),
  });
  return {
    prefixes: visible.map((each) =>
      scope.coversPrefix("write", each.prefix) ? each : withoutNames(each),
    ),
  };
}

/** The lock of a schedule counts as the schedule, and that of an activity as a key of its prefix. Their handlers fence with them. */
function lockRefusal(scope: Scope, needed: Permission, name: string): HedgerowError | null {
  const root = [SCHEDULE_PREFIX, ACTIVITY_LOCKS].find((each) => name.startsWith(each)) ?? "";
  return scope.nameRefusal(needed, name.slice(root.length));
}

function each<Item>(check: Check<Item>): Check<Item[]> {
  return (scope, items, request) => {
    for (const item of items) {
      const refusal = check(scope, item, request);
      if (refusal !== null) return refusal;
    }
    return null;
  };
}
