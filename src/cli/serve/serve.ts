import { fullGC } from "bun:jsc";
import { hostname } from "node:os";
import { HedgerowError, usageError } from "../../errors.ts";
import { ClientListeners, type DevelopmentRoutes } from "../../http/client-listeners.ts";
import { FLAG_NAMES } from "../../http/setting-names.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { Core } from "../../node/core.ts";
import { optionsOf } from "../../node/options/settings.ts";
import { startLog } from "../../node/start-log.ts";
import { boundedWrite, createLogger } from "../../observe/format.ts";
import { durationText } from "../../node/options/setting-kinds.ts";
import type { Logger } from "../../observe/logger.ts";
import { DEFAULT_KEY_HEADER } from "../../router/key-source.ts";
import { isPortInUse } from "../../rpc/bind.ts";
import { Isolation } from "../../peers/isolation.ts";
import { EventLoopBudget } from "../../concurrency/event-loop-budget.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { processUsage } from "../../runtime/system.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { CONTROL_VARIABLE, runNodeCommands } from "../dev/node-commands.ts";
import { stoppable } from "../exit.ts";
import { flagName } from "../flag.ts";
import { CLIENT_FLAGS, SERVE_FLAGS, type ServeConfig, typedFlags, values } from "../flags.ts";
import { awaitAttachedProcesses, loadAttachServer } from "./attach.ts";
import { collectUnderStreams, collectAfterBursts } from "./garbage-collection.ts";
import { haveKeysOwners, impliedFlags } from "./implied-flags.ts";
import { checkListenerAccess, checkListeners } from "./listeners.ts";
import { openSidecar } from "./sidecar.ts";
import { keepSpareDescriptors } from "./spare-descriptors.ts";
import { checkMistypedVariables, variableWarnings } from "./variable-warnings.ts";

export default command({
  flags: {
    ...SERVE_FLAGS,
    ...typedFlags("Process", {
      stopWithStdin: {
        ...values.SWITCH,
        hidden: true,
        help: "stop when stdin ends, that is, when the parent process exits",
      },
      temporaryStore: {
        ...values.SWITCH,
        hidden: true,
        help: "the parent process deletes the store at its end, so attached processes need no flags",
      },
      queueFunctions: {
        ...values.SWITCH,
        hidden: true,
        help: "create the SQL function of each state prefix, as dev does",
      },
    }),
  },
  warn: (context, config, warning) => stderrLog(context, config).warn(warning),
  run: stoppable(async (context, config) => {
    const ended = endOf(context);
    const stdin = config.stopWithStdin ? context.stdin().getReader() : null;
    const isolation = stdin === null ? undefined : new Isolation();
    if (stdin !== null && isolation !== undefined)
      void runNodeCommands(stdin, isolation).then(ended.resolve, ended.resolve);
    try {
      const { temporaryStore: isStoreTemporary, queueFunctions: addsQueueFunctions } = config;
      await serve(context, config, { ended, isolation, isStoreTemporary, addsQueueFunctions });
    } finally {
      await stdin?.cancel(); // an open reader would keep the process
    }
  }),
});

/** Milliseconds after which the start, including its first probes, is over. */
const SETTLED_MS = 200;

/** The end of a running node: resolved by a stop, rejected by a fatal error. */
type End = PromiseWithResolvers<void>;

/** Called when the node takes calls at `url`. A rejection stops the node. */
type OnServing = (url: string, node: Pick<HedgerowNode, "ready">) => Promise<void>;

/** The additions of `hedgerow test-node` to a node. */
export interface TestNodeHooks {
  /** Whether the store is deleted at the end. */
  readonly isStoreTemporary: boolean;
  readonly onServing: OnServing;
  readonly testRoutesOf: (parts: ClientParts, logger: Logger) => DevelopmentRoutes["testRoutes"];
}

interface Controls extends Partial<TestNodeHooks> {
  readonly ended: End;
  readonly isolation?: Isolation | undefined;
  /** Whether each state prefix gets the SQL function that queues its calls, also without `--inbox`. */
  readonly addsQueueFunctions: boolean;
}

/** Runs a node for another command, until `context.stop` aborts. */
export function runNode(
  context: CliContext,
  config: ServeConfig,
  hooks: TestNodeHooks,
): Promise<void> {
  return serve(context, config, { ...hooks, ended: endOf(context), addsQueueFunctions: true });
}

function endOf({ stop }: CliContext): End {
  const ended = Promise.withResolvers<void>();
  ended.promise.catch(() => {}); // thrown where it is awaited, which may be later
  stop.addEventListener("abort", () => ended.resolve(), { once: true });
  if (stop.aborted) ended.resolve();
  return ended;
}

function stderrLog({ runtime, stderr }: CliContext, config: ServeConfig): Logger {
  const { logLevel: level, logFormat: format } = config;
  return createLogger({ clock: runtime.clock, level, format, write: boundedWrite(stderr) });
}

/** Binds the users' port first, so nothing has started if the port is taken. */
async function serve(
  context: CliContext,
  given: ServeConfig,
  {
    ended,
    isolation,
    onServing,
    testRoutesOf,
    isStoreTemporary = false,
    addsQueueFunctions,
  }: Controls,
): Promise<void> {
  const { clock } = context.runtime;
  const isAttachSet = Boolean(context.environment.HEDGEROW_ATTACH);
  const { attachMode, ...implied } = impliedFlags(given, { isStoreTemporary, isAttachSet });
  const config = { ...given, ...implied };
  await checkListeners(config);
  checkListenerAccess(config);
  checkMistypedVariables(context.argv, context.environment);
  await using closing = new AsyncDisposableStack();
  const lines = stderrLog(context, config);
  const logger = startLog({ ...config, isDefaultStore: !isStoreGiven(context) }, lines);
  const listeners = closing.use(
    await ClientListeners.open(config, { clock, logger, names: FLAG_NAMES }),
  );
  const { Hedgerow, demoHandlers } = await loadParts(clock);
  const known = { ...SERVE_FLAGS, ...CLIENT_FLAGS };
  for (const warning of variableWarnings(context.environment, known)) logger.warn(warning);
  const started = Promise.withResolvers<HedgerowNode>();
  const createAttachServer = await loadAttachServer(config, { ...attachMode, addsQueueFunctions });
  let statePrefixes: Core["statePrefixes"] = null;
  const sidecar = await openSidecar(config, started.promise, {
    runtime: context.runtime,
    logger,
    statePrefixes: () => statePrefixes?.all() ?? [],
  });
  closing.defer(() => sidecar.close());
  const host = hostname();
  let address = config.peerAddr;
  const demo =
    config.passive || (config.attach && !attachMode.isOptional)
      ? {}
      : demoHandlers({ hostname: host, address: () => address, clock }, haveKeysOwners(given));
  const options = {
    ...optionsOf(config),
    route: routeOf(config, logger),
    tls: tlsOf(config),
    passive: config.passive,
    sharder: config.sharder ?? undefined,
    ...demo,
    ...sidecar.handlers,
    logger,
    onFatal: ended.reject,
  };
  // If the store does not respond, a canceled start cannot close its resources. The end of the process does.
  using starting = new Operation(clock, "serve", { signal: context.stop }, Infinity);
  const demoNames = Object.keys(demo).filter((name) => !(name in sidecar.handlers));
  const serveOptions = {
    demoHandlers: demoNames,
    demoReplies: config.demoReplies,
    createAttachServer,
    needsShards: config.workers,
    stepRunner: sidecar.stepRunner,
    onStoreWait: (hasFailed: boolean) => listeners.reportStoreWait(hasFailed),
  };
  const start = Hedgerow.startIsolable(options, { signal: context.stop }, isolation, serveOptions);
  const node = await starting.race(start).catch((error: unknown) => {
    throw withPeerFlag(error, config.peerAddr);
  });
  address = node.address;
  statePrefixes = node.core.statePrefixes;
  started.resolve(node);
  closing.defer(() => node.stop());
  if (addsQueueFunctions) await node.core.inboxAdmin.addFunctions(statePrefixes?.all() ?? []);

  // Drains the listeners before the node stops, so a load balancer sends calls to other nodes instead of getting
  // rejections. The node's stop ends calls that take longer, for example because of a silent store.
  closing.defer(() => listeners.drain());
  closing.defer(() => awaitAttachedProcesses(node.core, listeners));
  // Releases the lease before slow calls have ended, so the other nodes need not wait for a new leader. The node's
  // stop reports failures.
  closing.defer(() => void node.core.resign().catch(() => {}));
  // Runs first: the node still accepts every call that arrives meanwhile.
  closing.defer(() => listeners.askClientsToClose());
  listeners.serve(node, node.core, {
    controlUrl: isolation && context.environment[CONTROL_VARIABLE],
    testRoutes: testRoutesOf?.(node.core, logger),
  });
  // Frees 2 MB that only the start needed. This takes 5 ms at a time when no caller waits.
  let settled = clock.schedule(SETTLED_MS, () => {
    Bun.shrink();
    // `shrink` would also drop the compiled code, so each burst would cost twice the processor time.
    settled = collectAfterBursts(clock, processUsage, () => Bun.gc(true));
  });
  closing.defer(() => settled.cancel());
  const spare = keepSpareDescriptors(clock, listeners.all, logger);
  closing.defer(() => spare.cancel());
  closing.use(collectUnderStreams(EventLoopBudget.ofStreams(clock), processUsage, fullGC));
  onServing?.(listeners.url, node.core).catch(ended.reject);
  await ended.promise;
  logger.info("stopping");
}

/** Loads the modules after the port is bound. That blocks the event loop for milliseconds, so probes are served first. */
async function loadParts(clock: Clock) {
  await sleep(clock, 0);
  const { Hedgerow } = await import("../../hedgerow.ts");
  const { demoHandlers } = await import("../../http/demo.ts");
  return { Hedgerow, demoHandlers };
}

/** Adds the flag to the error for a used peer port, as the HTTP listener does. */
function withPeerFlag(error: unknown, peerAddr: string): unknown {
  if (!isPortInUse(error)) return error;
  const { cause, code, message } = error;
  return new HedgerowError(code, `--peer-addr ${peerAddr}: ${message}`, { cause });
}

function isStoreGiven({ argv, environment }: CliContext): boolean {
  return (
    environment.HEDGEROW_STORE !== undefined || argv.some((word) => /^--store(=|$)/.test(word))
  );
}

function tlsOf({ tls, tlsCert: cert, tlsKey: key, tlsCa: ca }: ServeConfig) {
  if (tls === "files") {
    if (cert !== null && key !== null && ca !== null) return { cert, key, ca };
    throw usageError("--tls files needs --tls-cert, --tls-key and --tls-ca");
  }
  if (cert === null && key === null && ca === null) return tls;
  throw usageError(
    `--tls ${tls} reads no files: give --tls files, or leave --tls-cert, --tls-key and --tls-ca out`,
  );
}

/** Throws `invalid_argument` if a part is missing. */
function routeOf(config: ServeConfig, logger: Logger) {
  const { route, routeTo, routeKey, routeHeader, routeHealth, routeDrain } = config;
  if (route === null && routeTo === null) {
    refuseRouteDetails(config, logger);
    return undefined;
  }
  if (route === null || routeTo === null) {
    const message = "--route is where clients connect, --route-to your service: give both";
    throw usageError(message);
  }
  if (!haveKeysOwners(config)) {
    const message = `--route ${route}: keys have no owners: give all nodes --shards, such as 251`;
    throw usageError(message);
  }
  return {
    listen: route,
    to: routeTo,
    key: routeKey ?? undefined,
    header: routeHeader ?? undefined,
    health: routeHealth ?? undefined,
    drain: routeDrain ?? undefined,
  };
}

/** Throws `invalid_argument` for a flag that has no effect without `--route`. */
function refuseRouteDetails(config: ServeConfig, logger: Logger): void {
  const { routeKey, routeHeader, routeHealth, routeDrain } = config;
  const problem = "this node routes no requests: give --route and --route-to, or leave it out";
  // Only a warning, since 0.11.0 starts with this flag alone.
  if (routeHeader !== null && routeHeader !== DEFAULT_KEY_HEADER)
    logger.warn(`--route-header ${routeHeader}: ${problem}`);
  const details = {
    routeKey,
    routeHealth,
    routeDrain: routeDrain === null ? null : durationText(routeDrain),
  };
  for (const [key, value] of Object.entries(details)) {
    if (value !== null) throw usageError(`${flagName(key)} ${value}: ${problem}`);
  }
}
