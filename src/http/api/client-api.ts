import {
  create,
  type DescMethod,
  type DescService,
  type MessageInitShape,
} from "@bufbuild/protobuf";
import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import {
  ConnectError,
  type ConnectRouter,
  type HandlerContext,
  type MethodImpl,
  type ServiceImpl,
} from "@connectrpc/connect";
import type { BroadcastReply } from "../../api/messages.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type {
  BroadcastRequest,
  BroadcastResponseSchema,
  ClusterReportSchema,
  GetRequest,
  NodeSettings,
  HedgerowService,
  OwnerResponseSchema,
  SendToOwnerRequest,
  StatusResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { leaderCallTimeoutMs } from "../../lease/timing.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { ProcessReport } from "../../node/reports/process-reporter.ts";
import { DEFAULT_LIMITS } from "../../node/config.ts";
import { passedCallers, withPassedCallers } from "../../owners/callers.ts";
import type { KeyOwner } from "../../owners/owners.ts";
import { type CallGates, callGates } from "../../concurrency/call-gates.ts";
import { CLIENT_METHODS as methods, CLIENT_SERVICES } from "../../rpc/client-services.ts";
import { fromConnectError } from "../../rpc/errors.ts";
import { memberToWire } from "../../rpc/member-wire.ts";
import { type PeerRoute, serve, type ServedCall } from "../../rpc/port.ts";
import { replyReservationOf, UnsentReplies } from "../../rpc/unsent-replies.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { MAX_MESSAGE_BYTES } from "../../limits.ts";
import type { ClientTokens } from "../access/access.ts";
import {
  callerOf,
  clientAddressOf,
  type ClientLimits,
  clientOf,
} from "../access/client-address.ts";
import { RevocableCalls } from "../access/revocable-calls.ts";
import type { BatchKind } from "../batch/call-batch.ts";
import { batchKinds, batchResults, LONG_METHODS } from "../batch/batch-methods.ts";
import { activityAdminRoutes } from "./activity-admin.ts";
import { activityWorkerRoutes } from "./activity-workers.ts";
import { actorRoutes } from "./actors.ts";
import { alarmRoutes } from "./alarms.ts";
import { attachmentRoutes, watchAttachment } from "./attachments.ts";
import { inboxRoutes } from "./inbox.ts";
import { batchedClaimRoutes, claimRoutes } from "./claims.ts";
import type { CallContext } from "../connect/call-context.ts";
import { Dismissal } from "../dismissal.ts";
import { FeedCalls } from "../feed/feed-calls.ts";
import { checkReadiness } from "../health.ts";
import { apiBytesFor } from "../limits.ts";
import { type CallMeters, callMeters } from "../memory/call-meters.ts";
import { withWaitMemory } from "../memory/wait-memory.ts";
import { getSmallVersion, getVersions, listEntries, listKeys } from "./log-reads.ts";
import { loadOf, writeRoutes } from "./log-writes.ts";
import { operatorRoutes } from "./operator.ts";
import { prefixShares } from "./prefix-shares.ts";
import { withReservation } from "../reply-reservations.ts";
import { renewClaimsHandler } from "./renew-claims.ts";
import { scheduleRoutes } from "./schedules.ts";
import { spillClose, spillRead, spillStats, spillWrite } from "./spill.ts";
import { StreamCalls } from "./stream-calls.ts";
import { StreamTerminator } from "../stream-terminator.ts";
import { streamGates } from "./stream-gates.ts";
import { streamBroadcast, streamToLeader } from "./streams.ts";
import { timestampOf } from "../../rpc/timestamp.ts";
import { watchLog, watchMembers, watchPrefix } from "./watches.ts";

const { status, get, keys, list, send, owner, sendToOwner, sendToOwnerOnce } = methods;

/** The client API of a node. All listeners share one instance. */
export interface ClientApi {
  readonly services: readonly DescService[];
  /** Unary methods. */
  readonly routes: readonly PeerRoute[];
  /** Methods that carry many calls each. */
  readonly batches: ReadonlyMap<DescMethod, BatchKind>;
  /** Default timeout of a call. */
  readonly timeoutMs: number;
  /** Limits the calls of all clients in progress, for all listeners together. */
  readonly calls: CallGates;
  /** Limits the replies that wait to be sent. */
  readonly unsent: UnsentReplies;
  /** Limits the memory of calls and streams. Absent: no limit. */
  readonly meterOf?: CallMeters | undefined;
  /** Sends clients away while a stopping node still serves its attached processes. */
  readonly dismissal: Dismissal;
  /** Ends the streams of OpenStream, and the calls that wait for memory. */
  stop(): void;
  /** Registers the streams, and the unary methods for gRPC and gRPC-Web. */
  register(router: ConnectRouter): void;
}

/** The node's flags that its status shows. */
export type ReportedSettings = Pick<NodeSettings, "store" | "lockTable" | "lockName" | "logTable">;

/** Methods with a limit on concurrent calls. Renewals, releases and status calls have no limit. */
const GATED: ReadonlySet<DescMethod> = new Set([
  methods.put,
  methods.transact,
  methods.delete,
  methods.purge,
  get,
  keys,
  list,
  send,
  sendToOwner,
  sendToOwnerOnce,
  methods.spillAppend,
  methods.spillFetch,
  methods.getActor,
  methods.listRunningSteps,
  methods.changeAlarm,
  methods.eraseActor,
  methods.changeActivity,
  methods.listActivities,
  methods.retryActivities,
  methods.countQueuedCalls,
  methods.listQueuedCalls,
  methods.retryQueuedCalls,
  methods.discardQueuedCalls,
  methods.importQueuedCalls,
]);

export function createClientApi(
  node: HedgerowNode,
  clock: Clock,
  limits: ClientLimits = DEFAULT_LIMITS,
  parts: ClientParts,
  settings?: ReportedSettings,
  tokens: ClientTokens | null = null,
): ClientApi {
  const { clientMemory: memory } = parts;
  const calls = callGates(limits.maxCalls);
  const maxBytes = apiBytesFor(limits.maxMessage ?? MAX_MESSAGE_BYTES);
  const defaultTimeoutMs = leaderCallTimeoutMs(node.status().leaseMs);
  const gate = (route: PeerRoute): PeerRoute => {
    if (!GATED.has(route.method)) return route;
    const handle: PeerRoute["handle"] = (request, call) =>
      calls[kindOf(route.method, request, call)].run(
        () => route.handle(request, call),
        loadOf(route.method, request),
      );
    return { ...route, handle };
  };
  const withPrefixShare = prefixShares(clock, limits.maxCalls, parts);
  const feeds = new FeedCalls(node, clock, limits, parts);
  const gates = streamGates(limits.maxStreams);
  const dismissal = new Dismissal((id) => parts.attachServer?.isAttached(id) === true);
  const ends = new StreamTerminator(tokens, dismissal);
  const streamCalls = new StreamCalls({
    node,
    clock,
    limits,
    parts,
    ends,
    gate: gates.streamToLeader,
  });
  const revocable = tokens && new RevocableCalls(tokens);
  const operatorOf = (call: ServedCall) => ({
    caller: callerOf(call, limits),
    scope: revocable?.scopeNameOf(call),
  });
  const gated = [
    serve(status, async (request, call) => {
      const { askMembers, askLogTime, askReadiness, askProcesses = false, askInbox } = request;
      const reporting = parts.processReporter.report(askProcesses); // never rejects
      const problem = askReadiness
        ? await checkReadiness(node, clock).then(() => undefined, messageOf)
        : undefined;
      const logFormat = await parts.logFormat();
      const cluster = askMembers ? await parts.reporter.report() : undefined;
      const time = askLogTime ? await parts.logTime() : 0;
      const logTime = time === 0 ? undefined : timestampOf(time);
      const inboxId = askInbox ? await parts.inboxAdmin.readId(call) : undefined;
      const response = statusResponse(node, settings, cluster, await reporting);
      const restoreHold = parts.restoreHold.isHeld;
      return { ...response, logFormat, logTime, problem, inboxId, restoreHold };
    }),
    ...writeRoutes(node),
    serve(get, (request, call) => getVersions(node, clock, maxBytes, request, call)),
    serve(keys, (request, call) => listKeys(node, request, call)),
    serve(list, (request, call) => listEntries(node, request, call)),
    serve(send, async ({ data }, { timeoutMs, signal }) => ({
      data: await node.send(data, { timeoutMs, signal }),
    })),
    serve(owner, async ({ key }) => ownerResponse(parts.owners.lookUp(key))),
    serve(sendToOwner, async ({ key, data, callers }, { timeoutMs, signal, headers }) => ({
      data: await withPassedCallers(callers, headers, () =>
        node.sendToOwner(key, data, { timeoutMs, signal }),
      ),
    })),
    serve(
      sendToOwnerOnce,
      async ({ key, data, callers, id, idTtl }, { timeoutMs, signal, headers }) => ({
        data: await withPassedCallers(callers, headers, () =>
          node.sendToOwner(key, data, { timeoutMs, signal, id, idTtl: idTtl && exactMs(idTtl) }),
        ),
      }),
    ),
    serve(methods.publish, async (request) => {
      parts.topics.publish(request);
      return {};
    }),
    serve(methods.changeFeed, async (request, call) => {
      await feeds.changeFeed(request, call);
      return {};
    }),
    ...streamCalls.routes,
    ...parts.spillCalls.clientRoutes,
    serve(methods.spillClose, (request) => spillClose(node, request)),
    serve(methods.spillStats, async (request) => spillStats(node, request)),
    ...operatorRoutes(parts, operatorOf),
    ...actorRoutes(parts, operatorOf, revocable),
    ...activityAdminRoutes(parts, operatorOf, revocable),
    ...activityWorkerRoutes(parts),
    ...inboxRoutes(parts, operatorOf),
    ...alarmRoutes(parts, (call) => callerOf(call, limits)),
    ...attachmentRoutes(node, parts, revocable),
    ...claimRoutes(node.address, parts),
    ...scheduleRoutes(parts.schedules, parts.waits, (call) => callerOf(call, limits)),
  ].map((route) => withPrefixShare(gate(route)));
  const routes = gated
    .map((route) => withWaitMemory(withReservation(route), memory))
    .map((route) => revocable?.guard(route) ?? route);
  const batched = [
    ...gated,
    gate({
      method: get,
      handle: (request, call) => getSmallVersion(node, request as GetRequest, call),
    }),
    ...batchedClaimRoutes(node.address, parts),
    ...routes.filter(({ method }) => LONG_METHODS.includes(method)),
  ];
  const meterOf = callMeters(memory, clock);
  const { logger, waits } = parts;
  const batchOptions = { clock, logger, timeoutMs: defaultTimeoutMs, meterOf, waits };
  const batches = batchKinds(
    batched,
    renewClaimsHandler(parts),
    parts.batchSizes,
    batchOptions,
    revocable,
  );
  const streams = {
    streamToLeader: (requests, context) => streamToLeader(node, requests, context),
    streamBroadcast: (requests, context) => streamBroadcast(node, requests, context),
    watchMembers: (request, context) => watchMembers(node, clock, request, context),
    watchLog: (request, context) => watchLog(node, clock, request, context),
    watchPrefix: (request, context) => watchPrefix(node, clock, request, context),
    watchFeed: (request, context) => feeds.watchFeed(request, context, revocable),
    subscribe: (request, context) => feeds.subscribe(request, context),
    watchAttachment: (request, context) =>
      watchAttachment(parts, clock, request, context, revocable),
    spillRead: (request, context) => spillRead(node, request, context),
    spillWrite: (requests, context) => spillWrite(node, parts.spill, requests, context),
  } satisfies Partial<ServiceImpl<typeof HedgerowService>>;
  const unsent = new UnsentReplies(clock, undefined, memory);

  return {
    services: CLIENT_SERVICES,
    routes,
    batches,
    timeoutMs: defaultTimeoutMs,
    calls,
    unsent,
    meterOf,
    dismissal,
    stop() {
      streamCalls.stop();
      unsent.stop();
      revocable?.stop();
    },
    register(router) {
      for (const { method, handle } of routes) {
        router.rpc(method, async (request, context) => {
          const timeoutMs = context.timeoutMs();
          const reply = await handle(request, {
            timeoutMs: timeoutMs ?? defaultTimeoutMs,
            signal: context.signal,
            headers: context.requestHeader,
            remoteAddress: clientAddressOf(context),
            reply: replyReservationOf(context),
            reserveWithinMs: timeoutMs ?? Infinity, // no limit while the client reads
          });
          return create(method.output, reply as MessageInitShape<typeof method.output>);
        });
      }
      for (const [method, kind] of batches) {
        const handle = (request: never, context: HandlerContext) =>
          batchResults(kind, request, context);
        router.rpc(method, handle as MethodImpl<DescMethod>);
      }
      router.rpc(methods.broadcast, (request, context) =>
        calls.messages.runAll(() => broadcast(node, request, context, revocable)),
      );
      for (const [name, handle] of Object.entries(streams)) {
        const limited = (request: never, context: HandlerContext) => {
          // These two follow their scopes themselves.
          if (name !== "watchFeed" && name !== "watchAttachment")
            revocable?.beginStream(request, context);
          gates[name as keyof typeof streams].enter(clientOf(context, limits), context);
          (context as CallContext).meter?.openStream();
          return handle(request, context);
        };
        const method: DescMethod = methods[name as keyof typeof streams];
        router.rpc(method, limited as MethodImpl<DescMethod>);
      }
    },
  };
}

/** The limit towards which a call of a method in GATED counts. */
function kindOf(method: DescMethod, request: unknown, call: ServedCall): keyof CallGates {
  if (method === methods.spillAppend || method === methods.spillFetch) return "spill";
  // These wait for a key's handler, which may wait for a write.
  if (method === methods.changeAlarm || method === methods.eraseActor) return "messages";
  if (method !== sendToOwner && method !== sendToOwnerOnce)
    return method === send ? "messages" : "keys";
  const callers = passedCallers(
    (request as Pick<SendToOwnerRequest, "callers">).callers,
    call.headers,
  );
  return callers === "" ? "messages" : "nestedMessages";
}

async function* broadcast(
  node: HedgerowNode,
  request: BroadcastRequest,
  context: HandlerContext,
  revocable: RevocableCalls | null,
): AsyncIterable<MessageInitShape<typeof BroadcastResponseSchema>> {
  const { data, skipSelf, onlySendTo } = request;
  const signal = withHedgerowReason(context.signal);
  const call = revocable?.begin(methods.broadcast, request, {
    headers: context.requestHeader,
    signal,
  });
  try {
    const replies = node.broadcastStream(data, {
      skipSelf,
      ...(onlySendTo.length > 0 && { onlySendTo }),
      timeoutMs: context.timeoutMs(),
      signal: call?.signal ?? signal,
    });
    for await (const reply of replies) {
      if (call?.revocation) throw call.revocation;
      yield replyToWire(reply);
    }
  } catch (error) {
    throw call?.revocation ?? error;
  } finally {
    call?.end();
  }
}

/** The node takes any other reason for a cancellation, which the replies of late members would then claim. */
function withHedgerowReason(signal: AbortSignal): AbortSignal {
  const controller = new AbortController();
  const abort = () => {
    const reason: unknown = signal.reason;
    controller.abort(reason instanceof ConnectError ? fromConnectError(reason) : reason);
  };
  if (signal.aborted) abort();
  else signal.addEventListener("abort", abort, { once: true });
  return controller.signal;
}

function replyToWire(reply: BroadcastReply): MessageInitShape<typeof BroadcastResponseSchema> {
  const { node } = reply;
  if (!("error" in reply)) return { node, outcome: { case: "data", value: reply.data } };
  const { code, message } = HedgerowError.from(reply.error);
  return { node, outcome: { case: "error", value: message }, errorCode: code };
}

function ownerResponse({
  owner,
  token,
  maglevOwner,
  ...known
}: KeyOwner): MessageInitShape<typeof OwnerResponseSchema> {
  return { ...known, owner: owner ?? "", token: token ?? "", maglevOwner: maglevOwner ?? "" };
}

function statusResponse(
  node: HedgerowNode,
  settings: ReportedSettings | undefined,
  cluster: MessageInitShape<typeof ClusterReportSchema> | undefined,
  { attach, workers, handlerGaps = [] }: ProcessReport,
): MessageInitShape<typeof StatusResponseSchema> {
  const { leader, token, members, leaseMs, ...known } = node.status();
  const lease = leaseMs === 0 ? undefined : durationFromMs(leaseMs);
  return {
    ...known,
    leader: leader ?? "",
    token: token ?? "",
    members: members.map(memberToWire),
    settings: settings && { ...settings, lease },
    ...(cluster && { cluster }),
    ...(attach && { attach }),
    ...(workers && { workers }),
    handlerGaps,
  };
}

/** Milliseconds. A tiny duration is not rounded to 0, so its refusal shows the wrong unit. */
function exactMs(duration: Duration): number {
  return durationMs(duration) || duration.nanos / 1e6;
}
