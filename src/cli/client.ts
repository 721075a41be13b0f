import type { DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import type { CallOptions, Interceptor } from "@connectrpc/connect";
import { clientOf, createClient, type HedgerowClient } from "../client/client.ts";
import { protocolClientOf } from "../client/protocol-client.ts";
import { FetchFailure, isBareTimeout } from "../client/transport/connection.ts";
import { checkClientOptions, type ClientOptions } from "../client/client-options.ts";
import { Renewer } from "../client/lease/renewer.ts";
import { Calls as ClientCalls } from "../client/transport/calls.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import type { StatusRequestSchema, StatusResponse } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { openTracer } from "../node/metrics/tracing.ts";
import { silentLogger } from "../observe/logger.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import { isUnknownMethod } from "../rpc/errors.ts";
import { DEFAULT_TIMEOUT_MS, MAX_STREAM_TIMEOUT_MS } from "../rpc/limits.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { webRuntime } from "../runtime/web.ts";
import type { CliContext } from "./context.ts";
import { retryLine } from "./exit.ts";
import { findToken, type TokenChoice } from "./find-token.ts";
import { isLocalTlsListener } from "./local-listener.ts";

/** Milliseconds added to a timeout, to receive the node's own error, which is more specific. */
const GRACE_MS = 500;
/** Milliseconds of failures after which one line explains why the command is waiting. */
const REPORT_AFTER_MS = 2_000;
/** Milliseconds without a failure after which earlier failures no longer count. */
const RECOVERED_MS = 5_000;
/** Maximum milliseconds of a call that only serves a hint. */
const HINT_TIMEOUT_MS = 3_000;

export type { HedgerowClient };

/** The servers, with paths of files for credentials; null: none. */
export interface ServerChoice extends TokenChoice {
  readonly ca?: string | null;
  /** Accepts any certificate. Default: only that of the local node at a loopback address, without `ca`. */
  readonly insecure?: boolean;
}

interface Calls extends ServerChoice {
  /** Timeout in milliseconds that all calls share; Infinity: no limit. */
  readonly timeout: number;
  /** Calls only the first server that responds, and repeats nothing. Default false. */
  readonly once?: boolean;
}

/**
 * A command's work. `hints` is for calls that the command can do without. It tries each once, and briefly, since a proxy
 * may never pass it on.
 */
type Work<T> = (client: HedgerowClient, hints: HedgerowClient) => Promise<T>;

/**
 * Calls `use` with a client of the servers, and returns the result. By default the client's calls end by the timeout,
 * and at Ctrl-C. Errors name the fix.
 */
export async function withClient<T>(
  context: CliContext,
  { timeout, once = false, ...choice }: Calls,
  use: Work<T>,
): Promise<T> {
  const { clock } = context.runtime;
  const deadline = clock.now() + timeout;
  const settings = (maxMs = MAX_STREAM_TIMEOUT_MS) => ({
    timeoutMs: Math.min(maxMs, Math.max(1, deadline - clock.now())),
    signal: context.stop,
  });
  await using servers = await OpenServers.open(context, choice);
  try {
    const client = servers.client();
    // Finds a server that responds, since a hanging server would use up the time of a call that must not be repeated.
    if (once || choice.server.length > 1) await client.status({}, settings(DEFAULT_TIMEOUT_MS));
    const only = { retries: 0, addresses: servers.url };
    const hints = servers.hintClient(() => settings(HINT_TIMEOUT_MS));
    const calls = use(withSettings(once ? servers.client(only) : client, settings), hints);
    return await calls.catch((error: unknown) => {
      // Other errors may name the time of something else, such as a call of the application's handler.
      const isLate = timeout < Infinity && HedgerowError.is(error, "timeout");
      if (!isLate) throw error;
      const shown = withWholeTime(error, `not done within ${timeout} ms`);
      if (!isBareTimeout(error)) throw shown;
      throw new HedgerowError("timeout", `${messageOf(shown)}${TIMEOUT_FIX}`, { cause: error });
    });
  } catch (error) {
    throw servers.explained(error);
  }
}

/**
 * Like `withClient`, for any number of calls. Each call has the whole timeout. Concurrent calls share requests, and so
 * are not traced.
 */
export async function withBulkClient<T>(
  context: CliContext,
  { timeout, ...choice }: Omit<Calls, "once">,
  use: Work<T>,
): Promise<T> {
  const settings = { timeoutMs: Math.min(timeout, MAX_STREAM_TIMEOUT_MS), signal: context.stop };
  await using servers = await OpenServers.open(context, choice);
  try {
    await servers
      .client()
      .status({}, { ...settings, timeoutMs: Math.min(timeout, DEFAULT_TIMEOUT_MS) });
    // Begins with the server that has responded.
    const addresses = [servers.url, ...servers.urls.filter((url) => url !== servers.url)];
    const client = withSettings(servers.client({ addresses, interceptors: [] }), () => settings);
    const timeoutMs = Math.min(timeout, HINT_TIMEOUT_MS);
    const hints = servers.hintClient(() => ({ ...settings, timeoutMs }));
    return await use(client, hints);
  } catch (error) {
    throw servers.explained(error);
  }
}

const TIMEOUT_FIX = ": see `hedgerow doctor`, or raise --timeout";

/** Replaces the timeout of one call in an error's message by `whole`, the text for the command's timeout. */
export function withWholeTime(error: unknown, whole: string): unknown {
  if (!HedgerowError.is(error)) return error;
  const message = error.message.replace(/not done within \d+ ms/, whole);
  return message === error.message
    ? error
    : new HedgerowError(error.code, message, { cause: error });
}

/** Returns a client that uses these settings as defaults for its calls. */
function withSettings(client: HedgerowClient, settings: () => CallOptions): HedgerowClient {
  const callOf = ({ localName }: DescMethod) => {
    const call = client[localName as "status"];
    return (request: object, options?: CallOptions) => call(request, { ...settings(), ...options });
  };
  return protocolClientOf(callOf);
}

/** Status of the server; null if no node responds in time. Throws `unauthenticated`. */
export async function readStatus(
  context: CliContext,
  choice: ServerChoice,
  timeoutMs: number,
  request: MessageInitShape<typeof StatusRequestSchema> = {},
): Promise<StatusResponse | null> {
  await using server = await OpenServers.open(context, choice);
  try {
    return await server.client({ retries: 0 }).status(request, { timeoutMs, signal: context.stop });
  } catch (error) {
    if (HedgerowError.is(error, "unauthenticated")) throw error;
    return null;
  }
}

/** Servers with the credentials that a command was given. */
export class OpenServers implements AsyncDisposable {
  /** URL of the server that was called last. */
  url = "";
  #failingSince = Number.NEGATIVE_INFINITY;
  #failedAt = Number.NEGATIVE_INFINITY;
  #isReported = false;

  private constructor(
    private readonly context: CliContext,
    readonly urls: readonly string[],
    private readonly options: Partial<ClientOptions>,
    private readonly opened: AsyncDisposableStack,
  ) {}

  /** Throws `invalid_argument` for unreadable files. */
  static async open(context: CliContext, choice: ServerChoice): Promise<OpenServers> {
    const { server, ca = null } = choice;
    const insecure =
      choice.insecure ?? (ca === null && isLocalTlsListener(server, context.environment));
    await using opened = new AsyncDisposableStack();
    const token = await findToken(context.environment, choice);
    const tls = {
      ...(ca !== null && { ca: await readAuthorities(ca) }),
      ...(insecure && { rejectUnauthorized: false }),
    };
    const noteUrl: Interceptor = (next) => (request) => {
      servers.url = new URL(request.url).origin;
      return next(request);
    };
    const interceptors = [noteUrl, ...(await tracing(context.runtime, opened))];
    const options = { token, tls, interceptors };
    const servers = new OpenServers(context, server, options, opened.move());
    return servers;
  }

  /** The client for the renewals and releases of claims, and its renewer. It reports no retry, since a command owns the output by then. */
  holdingClient(): { holding: HedgerowClient; renewer: Renewer } {
    const options = checkClientOptions({ addresses: this.urls, graceMs: 0, ...this.options });
    const calls = new ClientCalls(options, webRuntime());
    const holding = clientOf(calls, calls.runtime.clock);
    const { clock, random } = this.context.runtime;
    return { holding, renewer: new Renewer(clock, random, calls.addresses) };
  }

  client(options: Partial<ClientOptions> = {}): HedgerowClient {
    return createClient({
      addresses: this.urls,
      graceMs: GRACE_MS,
      onRetry: (error) => this.noteRetry(error),
      ...this.options,
      ...options,
    });
  }

  /** A client that retries nothing, and calls the server that was called last. */
  hintClient(settings: () => CallOptions): HedgerowClient {
    return protocolClientOf(({ localName }) => (request: object) => {
      const client = this.client({ retries: 0, addresses: this.url || this.urls });
      return client[localName as "status"](request, settings());
    });
  }

  /** Records a retry. Writes one line to stderr once calls have failed for `REPORT_AFTER_MS`. */
  noteRetry(error: HedgerowError): void {
    const now = this.context.runtime.clock.now();
    if (now - this.#failedAt > RECOVERED_MS) {
      this.#failingSince = now;
      this.#isReported = false;
    }
    this.#failedAt = now;
    if (this.#isReported || now - this.#failingSince < REPORT_AFTER_MS) return;
    this.#isReported = true;
    this.context.stderr.write(retryLine(error));
  }

  /** Adds a fix for the command line to the error of a call. */
  explained(error: unknown): unknown {
    if (!(error instanceof HedgerowError)) return error;
    const { code, message, cause } = error;
    const say = (text: string) => new HedgerowError(code, text, { cause: error });
    if (isUnknownMethod(error)) {
      const fix = "update that node, or check that --server names its http listener";
      return say(`${this.url} does not know ${error.facts?.method}: ${fix}`);
    }
    if (!(cause instanceof FetchFailure)) return error;
    if (code === "outcome_unknown") {
      const fix = `if this repeats, check that the URL names a node's HTTP listener, with https if it uses TLS`;
      return say(`${message}: ${fix}`);
    }
    if (code !== "unavailable" || cause.origin !== this.url) return error;
    const fix = this.url.startsWith("https:")
      ? `${message}: check that it runs, and that --ca names its authority`
      : `no server answers at ${this.url}: start one with "hedgerow dev", or name another with --server`;
    const others = this.urls.filter((url) => url !== this.url);
    return say(others.length === 0 ? fix : `${fix}; tried before it: ${others.join(", ")}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.opened.disposeAsync();
  }
}

/** Shorter than the exporter's first back-off, so a collector that is down delays no command. */
const EXPORT_TIMEOUT_MS = 750;

/** Traces calls where OpenTelemetry's variables name a collector, until `opened` is disposed of. */
async function tracing(runtime: Runtime, opened: AsyncDisposableStack): Promise<Interceptor[]> {
  const options = { otlpEndpoint: null, instance: "cli", runtime, logger: silentLogger };
  const tracer = await openTracer({ ...options, exportTimeoutMs: EXPORT_TIMEOUT_MS }, opened);
  if (tracer === null) return [];
  const trace: Interceptor = (next) => (request) => {
    if (request.stream) return next(request);
    return tracer.traceRequest(request.method.name, [], () => {
      for (const [name, value] of Object.entries(currentTraceHeaders() ?? {}))
        request.header.set(name, value);
      return next(request);
    });
  };
  return [trace];
}

async function readAuthorities(path: string): Promise<string> {
  const { readCertificates } = await import("../tls/pem.ts");
  return (await readCertificates({ flag: "--ca", path })).join("");
}
