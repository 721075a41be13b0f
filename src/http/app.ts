import { Hono } from "hono";
import { HedgerowError } from "../errors.ts";
import type { HedgerowNode } from "../api/node.ts";
import type { Logger } from "../observe/logger.ts";
import { continueTrace } from "../observe/trace-context.ts";
import { pathOfUrl } from "../rpc/base-route.ts";
import { connectHandlers } from "./connect/handlers.ts";
import { DEFAULT_TIMEOUT_MS } from "../rpc/limits.ts";
import { type IdleControl, NO_IDLE_LIMIT, unaryRoutes, type WireHandler } from "../rpc/server.ts";
import type { Clock } from "../runtime/runtime.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { accessRefusal, type ClientTokens } from "./access/access.ts";
import { withClientAddress } from "./access/client-address.ts";
import { connectBatches } from "./batch/connect-batches.ts";
import { drainBody, readText } from "./body.ts";
import type { ClientApi } from "./api/client-api.ts";
import { CONTROL_PATH, isForDashboard, relayControl } from "./dashboard/requests.ts";
import { demoRoutes } from "./demo.ts";
import { ATTACHMENT_HEADER } from "./dismissal.ts";
import { expose, guard, type GuardRules, isPreflight, preflight } from "./access/guard.ts";
import { healthRoutes } from "./health.ts";
import { apiBytesFor, textBytesFor } from "./limits.ts";
import {
  isMethodPath,
  loggedError,
  noSuchMethod,
  refuse,
  wrongMediaType,
} from "./error-responses.ts";
import { maxReplyBytesFor, reservationsByAddress } from "./reply-reservations.ts";
import { StreamTerminator } from "./stream-terminator.ts";
import { answerInText, isWebText } from "./connect/web-text.ts";
import { CLIENT_WIRES } from "./connect/wires.ts";

export interface HttpAppOptions {
  readonly node: HedgerowNode;
  readonly api: ClientApi;
  /** The machine's name, for the texts of the demo endpoints. */
  readonly hostname: string;
  readonly rules: GuardRules;
  /** Default: no token is required. */
  readonly tokens?: ClientTokens | undefined;
  /** Maximum bytes of a message. Default 4 MiB. */
  readonly maxMessageBytes?: number | undefined;
  /** URL of the `hedgerow dev` that started this node. Absent: the dashboard has no buttons. */
  readonly controlUrl?: string | undefined;
  /** The routes of `hedgerow test-node`. Absent on every other node. */
  readonly testRoutes?: Hono<Env> | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** The HTTP listener's handler. Tests call `fetch` directly. */
export interface HttpApp {
  fetch(request: Request, server?: IdleControl): Response | Promise<Response>;
  /** Fails current and later streams, and incomplete requests, with `stopped`. */
  stop(): void;
}

const ROUTES =
  "there are /put /get /send /broadcast /streamsend /streambroadcast /sos /livez /readyz /servingz /metrics and POST /hedgerow.v1.HedgerowService/METHOD";

/** Demo paths with side effects. */
const ACTING_PATHS = ["/put", "/send", "/broadcast", "/streamsend", "/streambroadcast", "/sos"];

/** Demo paths by the limit of concurrent calls towards which they count. */
const KEY_PATHS = ["/get", "/put"];
const MESSAGE_PATHS = ACTING_PATHS.filter((path) => !KEY_PATHS.includes(path));

/** Demo paths with large replies. */
const BULKY_PATHS = ["/get", "/send", "/broadcast"];

/** Full names of the services for tools and load balancers: health and reflection. */
const TOOLS = [
  "grpc.health.v1.Health",
  "grpc.reflection.v1.ServerReflection",
  "grpc.reflection.v1alpha.ServerReflection",
];

interface Env {
  Bindings: IdleControl;
}

export function createHttpApp(options: HttpAppOptions): HttpApp {
  const { node, api, logger, clock, rules, tokens = null, controlUrl } = options;
  const app = new Hono<Env>();
  const { maxMessageBytes = MAX_MESSAGE_BYTES } = options;
  const ends = new StreamTerminator(tokens, api.dismissal);
  const shutdown = ends.stopped;
  const shared = {
    logger,
    clock,
    shutdown,
    maxBytes: apiBytesFor(maxMessageBytes),
    wires: CLIENT_WIRES,
    contextOf: (request: Request, server: IdleControl) =>
      withClientAddress(server.requestIP?.(request)?.address),
    meterOf: api.meterOf,
    reservationOf: reservationsByAddress(api.unsent),
    endOf: ({ headers, url }: Request) =>
      ends.signalFor(
        { path: pathOfUrl(url), authorization: headers.get("authorization") },
        headers.get(ATTACHMENT_HEADER),
      ),
  };
  const streams = connectHandlers(api.register, shared);
  const { routes, timeoutMs } = api;
  const unary = unaryRoutes({ ...shared, routes, timeoutMs, next: streams });
  const batches = connectBatches(api.batches, shared);
  let tools: Promise<WireHandler> | null = null;
  const loadTools = async (): Promise<WireHandler> => {
    const { createTools } = await import("./grpc/tools.ts");
    const { routes, register } = createTools(node, clock);
    const next = connectHandlers(register, shared);
    // Callers need no token, so they cannot extend the timeout, and their small replies reserve no memory.
    const limits = { maxTimeoutMs: DEFAULT_TIMEOUT_MS, reservationOf: undefined };
    const unary = unaryRoutes({ ...shared, ...limits, routes, next });
    return (request, server) => unary(request, server) ?? next(request, server);
  };

  app.use(async (c, next) => {
    const started = clock.now();
    await continueTrace(c.req.raw.headers, next);
    await drainBody(c.req.raw, clock, shutdown);
    // Logs neither bodies nor queries, since they contain users' values.
    logger.debug("http request", {
      method: c.req.method,
      path: c.req.path,
      status: c.res.status,
      ms: Math.round(clock.now() - started),
    });
  });

  app.use(async (c, next) => {
    const request = c.req.raw;
    const refusal = guard(rules, request, ACTING_PATHS.includes(c.req.path));
    if (refusal !== null) {
      return refuse(request, new HedgerowError("forbidden", refusal.reason), refusal.status);
    }
    if (isForDashboard(request)) {
      const { serveDashboard } = await import("./dashboard/serve.ts");
      return serveDashboard(request, tokens, controlUrl !== undefined) ?? c.notFound();
    }
    if (controlUrl !== undefined && c.req.path === CONTROL_PATH)
      return relayControl(request, controlUrl, clock);
    const origin = request.headers.get("origin");
    const listed = origin !== null && rules.origins.includes(origin);
    if (listed && isPreflight(request)) return preflight(origin);
    const authorization = request.headers.get("authorization");
    const denied =
      accessRefusal(tokens, { path: c.req.path, authorization }) ??
      api.dismissal.refusal(c.req.path, request.headers.get(ATTACHMENT_HEADER));
    if (denied === null) await next();
    else c.res = refuse(request, denied);
    if (listed) expose(c.res, origin);
    return undefined;
  });

  for (const path of BULKY_PATHS) {
    app.use(path, async (c, next) => {
      const reservation = shared.reservationOf(c.req.raw, c.env);
      try {
        const { signal } = c.req.raw;
        if (path === "/get")
          await reservation.reserve(maxReplyBytesFor(1), { signal, timeoutMs: DEFAULT_TIMEOUT_MS });
        else reservation.check();
        await next();
        c.res = new Response(reservation.bodyOf(await c.res.bytes(), c.req.raw), c.res);
      } catch (error) {
        reservation.release();
        throw error;
      }
    });
  }
  for (const path of KEY_PATHS) app.use(path, (_, next) => api.calls.keys.run(next));
  for (const path of MESSAGE_PATHS) app.use(path, (_, next) => api.calls.messages.run(next));
  app.route("/", healthRoutes(node, clock));
  if (options.testRoutes !== undefined) app.route("/", options.testRoutes);
  app.get("/metrics", async (c) => {
    const { metricsPage } = await import("./metrics-page.ts");
    return metricsPage(node, c.req.header("accept"));
  });
  for (const path of ["/livez", "/readyz", "/servingz", "/metrics"]) {
    app.all(path, (c) =>
      c.text(`${path} takes no ${c.req.method}: use GET\n`, 405, { allow: "GET, HEAD" }),
    );
  }
  const bodyOf = (request: Request): Promise<string> => {
    const meter = api.meterOf?.(pathOfUrl(request.url));
    const maxBytes = textBytesFor(maxMessageBytes);
    return readText(request, clock, maxBytes, shutdown, meter).finally(() => meter?.release());
  };
  app.route("/", demoRoutes(node, options.hostname, logger, clock, bodyOf));
  const apiPaths = api.services.map(({ typeName }) => `/${typeName}/*`);
  for (const path of apiPaths)
    app.all(path, async (c) => {
      const request = c.req.raw;
      const response = await (unary(request, c.env) ??
        batches(request, c.env) ??
        streams(request, c.env) ??
        noSuchMethod(request));
      // `streams` rejects a content type without a body.
      if (response.status !== 415) return response;
      return wrongMediaType(c.req.path, request.headers.get("content-type"));
    });
  for (const service of TOOLS) {
    app.all(`/${service}/*`, async (c) => {
      tools ??= loadTools(); // at first use, since few callers need them
      const serve = await tools;
      return await (serve(c.req.raw, c.env) ?? noSuchMethod(c.req.raw));
    });
  }
  app.notFound((c) =>
    isMethodPath(c.req.path)
      ? noSuchMethod(c.req.raw)
      : refuse(c.req.raw, new HedgerowError("not_found", `no route ${c.req.path}: ${ROUTES}`)),
  );
  app.onError((error, c) => refuse(c.req.raw, loggedError(error, logger)));
  return {
    fetch: (request, server = NO_IDLE_LIMIT) =>
      isWebText(request) ? answerInText(request, server, app.fetch) : app.fetch(request, server),
    stop() {
      ends.stop();
      api.stop();
    },
  };
}
