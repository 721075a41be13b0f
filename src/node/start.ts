import type { Logger } from "../observe/logger.ts";
import { outsideTraces } from "../observe/trace-context.ts";
import type { Tracer } from "../observe/tracer.ts";
import { CallGate } from "../concurrency/call-gate.ts";
import { openCredentials } from "../tls/credentials.ts";
import type { PeerEndpoint } from "../peers/endpoint.ts";
import type { ActivityWorker } from "../portable/activities/activity-worker.ts";
import type { ProgramWork } from "../portable/work/program-work.ts";
import { callBytesFor } from "../rpc/limits.ts";
import type { Isolation } from "../peers/isolation.ts";
import { connectPeers } from "../peers/peer-clients.ts";
import { Operation } from "../runtime/operation.ts";
import { containerMemoryBytes } from "../runtime/memory-limit.ts";
import { processLimits } from "../runtime/process-limits.ts";
import type { CallOptions, Clock, Runtime } from "../runtime/runtime.ts";
import { systemRuntime } from "../runtime/system.ts";
import { systemScratch } from "../runtime/system-scratch.ts";
import { DEPARTURE_MS } from "../spill/remote/departure.ts";
import { LoginThrottle } from "../store/login-throttle.ts";
import { NO_STORE } from "../store/open.ts";
import { resolveAll } from "./address.ts";
import type { HedgerowNode } from "../api/node.ts";
import { checkArguments, OPTIONS_OF } from "../api/checks/arguments.ts";
import { followMemoryLimit } from "./follow-memory-limit.ts";
import { findMigration } from "./find-migration.ts";
import { findCluster } from "./find-cluster.ts";
import type { NodeConfig } from "./config.ts";
import type { ClientParts } from "./client-parts.ts";
import { Core, type NodeDependencies } from "./core.ts";
import { NodeCounts } from "./metrics/counts.ts";
import type { GoNodes, GoNodesOptions } from "./go-nodes.ts";
import type { CheckedOptions } from "./options/check-options.ts";
import { NodeRoute } from "./node-route.ts";
import { openNodeStore } from "./node-store.ts";
import { ProcessNode } from "./process-nodes.ts";
import { libraryActivityWorker, type OpenAttemptLocks } from "./handlers/library-activities.ts";
import { ProgramHandlers } from "./handlers/program-handlers.ts";
import { checkSpillDir, warnOfMemory } from "./spill/spill-capacity.ts";
import { limitedRoutes } from "./routes.ts";
import { openTracer, tracedRoutes, tracedStreamRoutes } from "./metrics/tracing.ts";
import { findAddress, isSelectedPortTaken, openEndpoint } from "./transport.ts";
import { waitForStore } from "./wait-for-store.ts";

/** The listener of the option `http`. The caller of `startNode` opens it, since this folder may not import `http/`. */
export interface ClientListener extends AsyncDisposable {
  readonly url: string;
  /** Tells probes and clients that the node waits for its store, until `serve`. */
  reportStoreWait(hasFailed: boolean): void;
  serve(node: HedgerowNode, parts: ClientParts): void;
  /** Asks clients to close their connections, while the node still accepts their calls. */
  askClientsToClose(): Promise<void>;
  /** Accepts no more connections, and waits for requests in progress. */
  drain(): Promise<void>;
}

/** Parts of a node on this machine. */
export interface NodeParts {
  readonly core: Core;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Counts the calls that a stop waits for. */
  readonly inFlight: CallGate;
  readonly work: ProgramWork;
  /** Undefined if the program declares no activities. */
  readonly activities: ActivityWorker | undefined;
  readonly counts: NodeCounts;
  /** null: nothing is traced. */
  readonly tracer: Tracer | null;
  readonly endpoint: PeerEndpoint;
  readonly route: NodeRoute | undefined;
  readonly http: ClientListener | undefined;
  /** Resources to close in reverse order when the node stops. */
  readonly opened: AsyncDisposableStack;
}

/** Options that only `hedgerow serve` sets. */
export type ServeOptions = Pick<NodeConfig, "demoHandlers" | "demoReplies" | "stepRunner"> &
  Pick<NodeDependencies, "createAttachServer"> & {
    /** Called before the first attempt to start, and after each that the store has failed, with `waitForStore`. */
    readonly onStoreWait?: (hasFailed: boolean) => void;
    /** Whether keys have owners even without state prefixes and `shards`. Default false. */
    readonly needsShards?: boolean;
  };

interface StartOptions extends CheckedOptions, ServeOptions {
  /** Whether to omit advice on settings that work: the library prints nothing at a healthy start. Default false. */
  readonly isQuiet?: boolean;
  /** Opens the listener of the option `http`. */
  readonly openHttp?: (clock: Clock) => Promise<ClientListener | undefined>;
  /** Loads the renewals of activities' locks. They are those of the client, which this folder may not import. */
  readonly loadAttemptLocks: () => Promise<OpenAttemptLocks>;
  /** Loads the protocol of Go's hedge. Absent without the option `hedgePeers`. */
  readonly openGoNodes?: ((options: GoNodesOptions) => Promise<GoNodes>) | undefined;
}

declare const HEDGEROW_UNPROTECTED: boolean | undefined;
/** false only in the tests' control binary: see scripts/build.ts. */
const PROTECTIONS = !(typeof HEDGEROW_UNPROTECTED !== "undefined" && HEDGEROW_UNPROTECTED);

/**
 * Starts a node of this process. `make` creates the node from its parts. `isolation` can cut the node off. Throws as
 * `Hedgerow.start`.
 */
export async function startNode<N extends HedgerowNode>(
  checked: StartOptions,
  call: CallOptions,
  make: (parts: NodeParts) => N,
  isolation?: Isolation,
): Promise<N> {
  checkArguments("start", {}, call, OPTIONS_OF.call);
  const runtime = systemRuntime();
  await using opening = new AsyncDisposableStack();
  const processNode = opening.use(new ProcessNode(runtime.clock));
  using starting = new Operation(runtime.clock, "start", call, Infinity, processNode.signal);
  await starting.race(processNode.replaceFormer());
  const http = opening.use(await checked.openHttp?.(runtime.clock));
  let node: N | null = null;
  const stopNode = async () => node?.stop();
  using program = new ProgramHandlers(checked, runtime, checked.logger);
  const { handlers } = program;
  const openLocks = program.activities.length > 0 ? await checked.loadAttemptLocks() : undefined;
  const loginThrottle = new LoginThrottle(runtime.clock);
  const context = { runtime, processNode, starting, isolation, stopNode, handlers, loginThrottle };
  const onStoreWait =
    checked.onStoreWait ?? ((hasFailed: boolean) => http?.reportStoreWait(hasFailed));
  const wait = { runtime, logger: checked.logger, starting, onStoreWait };
  let attempts = 0;
  const attempt = () => startParts(checked, { ...context, isRetry: attempts++ > 0 });
  const start = () =>
    checked.waitForStore && checked.store !== NO_STORE ? waitForStore(attempt, wait) : attempt();
  const parts = await start().catch((error: unknown) => {
    if (!isSelectedPortTaken(checked, error)) throw error;
    starting.check();
    checked.logger.info("another socket took the selected port: starting at another port");
    return start();
  });
  opening.use(parts.opened);
  const activities =
    openLocks &&
    libraryActivityWorker(parts.core, program, openLocks, {
      runtime,
      logger: checked.logger,
      graceMs: checked.activityGraceMs,
    });
  const { drainMs } = processNode;
  processNode.drainMs = () => drainMs() + (activities?.maxCloseMs ?? 0);
  node = make({ ...parts, http, work: program.work, activities, opened: opening.move() });
  program.started(node, parts.core);
  outsideTraces(() => activities?.start());
  return processNode.started(node);
}

interface StartContext {
  readonly runtime: Runtime;
  readonly processNode: ProcessNode;
  readonly starting: Operation;
  readonly isolation: Isolation | undefined;
  /** Called after a fatal error. */
  readonly stopNode: () => Promise<void>;
  readonly handlers: ProgramHandlers["handlers"];
  readonly loginThrottle: LoginThrottle;
  readonly isRetry: boolean;
}

/** Finds the node's address, and starts the parts that need the address. Closes the parts after an error. */
async function startParts(
  checked: StartOptions,
  {
    runtime,
    processNode,
    starting,
    isolation,
    stopNode,
    handlers,
    loginThrottle,
    isRetry,
  }: StartContext,
): Promise<Omit<NodeParts, "http" | "work" | "activities">> {
  const { logger, limits } = checked;
  const { signal } = starting;
  await using opening = new AsyncDisposableStack();
  using portReservation = new DisposableStack();
  const peerAddress = await findAddress(checked, portReservation);
  const { address } = peerAddress;
  const incarnation = Math.floor(runtime.clock.wallMicros() / 1e3);
  await checkSpillDir(checked.spillDir);
  if (!checked.isQuiet && !isRetry) await warnOfMemory(checked.spill, logger);
  const known = { ...checked, address, incarnation, runtime, signal };
  const tracer = await openTracer({ ...known, instance: address }, opening);
  const counts = new NodeCounts(runtime.clock, tracer);
  // Attached processes outlive this program, so a program that replaces it must not release its lease.
  const heldLocks = checked.createAttachServer === undefined ? processNode.locks : new Map();
  const store = await openNodeStore({ ...known, counts, heldLocks, isolation, loginThrottle });
  opening.defer(() => store?.close());
  const { settings, cluster } = await starting.race(findCluster(checked, store, runtime.clock));
  const migrate = await starting.race(findMigration(store, { ...known, ...settings }));
  const credentials = await openCredentials({ ...known, log: store?.log ?? null });
  opening.defer(() => credentials.close());
  /** Options for both requests to other nodes and requests from them. */
  const shared = {
    cluster,
    traffic: counts.traffic,
    streamLimits: limits,
    maxCallBytes: callBytesFor(limits.maxMessageBytes),
    isolation,
  };
  const { network } = checked;
  const tls = credentials.current;
  const peers = connectPeers({
    ...shared,
    clock: runtime.clock,
    tls,
    network,
  });
  opening.defer(() => peers.close());
  const config: NodeConfig = {
    ...known,
    ...settings,
    ...handlers,
    stepRunner: checked.stepRunner ?? handlers.stepRunner,
    name: checked.name ?? address,
    protections: PROTECTIONS,
    onLeaderChange: (leads) => {
      // If the database was lost and created again, this must run before a new node creates another CA.
      if (leads) void credentials.refresh();
      return checked.onLeaderChange?.(leads);
    },
    onFatal: async (error) => {
      await stopNode();
      await checked.onFatal?.(error);
    },
  };
  const { maxMessageBytes } = limits;
  const goNodes =
    store === null
      ? undefined
      : await checked.openGoNodes?.({ ...config, store, peers, maxMessageBytes });
  const containerBytes = checked.memoryLimit ?? containerMemoryBytes();
  const core = new Core(config, {
    runtime,
    store: goNodes?.store ?? store,
    peers: goNodes?.peers ?? peers,
    goNodes,
    migrate,
    resolve: network === undefined ? resolveAll : undefined,
    scratch: systemScratch(checked.spill.folder),
    limits: () => ({
      ...processLimits(),
      ...(checked.memoryLimit && { memoryLimitBytes: checked.memoryLimit }),
    }),
    containerBytes,
    createAttachServer: checked.createAttachServer,
    traceCall: tracer?.traceCall,
  });
  const { route } = checked;
  const nodeRoute = route && new NodeRoute({ ...known, route, owners: core.owners, peers });
  const inFlight = new CallGate();
  const serving = {
    ...shared,
    logger,
    routes: limitedRoutes(
      tracedRoutes(core.routes, tracer),
      inFlight,
      checked.maxCalls,
      core.clientMemory,
    ),
    streamRoutes: tracedStreamRoutes(
      [...core.streamRoutes, ...(nodeRoute?.streamRoutes ?? [])],
      tracer,
    ),
  };
  portReservation.dispose();
  // Listeners and timers keep the context of their creation, which may be a span of the program.
  const listener = outsideTraces(() =>
    openEndpoint(serving, checked, peerAddress, credentials, runtime, goNodes),
  );
  opening.defer(() => listener.stop());
  opening.defer(() => core.stop());
  if (!checked.memoryLimit)
    opening.defer(
      outsideTraces(() =>
        followMemoryLimit(core.clientMemory, containerBytes, runtime.clock, logger),
      ),
    );
  processNode.drainMs = () => {
    const workMs = (route?.drainMs ?? 0) + (store === null ? 0 : core.schedules.graceMs);
    return Math.max(workMs, core.spill.host.stores > 0 ? DEPARTURE_MS : 0);
  };
  if (nodeRoute !== undefined) {
    opening.use(nodeRoute);
    outsideTraces(() => nodeRoute.start());
  }
  if (!PROTECTIONS) logger.error("control binary: fence and deadline checks are off");
  if (checked.tls === "none" && network === undefined && !checked.isQuiet)
    logger.warn("peers speak plain text: use --tls none only in a network that you trust");
  await starting.race(outsideTraces(() => core.start()));
  // A node without shards needs the state prefixes too, since it checks the states that its users write.
  if (store?.log) await starting.race(outsideTraces(() => core.log.statePrefixes.load()));
  logger.info("started", { address, name: config.name, label: config.label });
  if (checked.passive && store !== null && core.members().length === 1) {
    const fix = "give it the store and the lock name of a running cluster";
    logger.warn(`this passive node has found no other node: ${fix}`, { lock: config.lockName });
  }
  const { endpoint } = listener;
  const opened = opening.move();
  return { core, runtime, logger, inFlight, counts, tracer, endpoint, route: nodeRoute, opened };
}
