import type { MessageContext } from "../api/messages.ts";
import type { OwnedKey } from "../api/owners.ts";
import type { StepRequest, StepRunner } from "../api/step-runner.ts";
import { HedgerowError, isRejected, Rejected } from "../errors.ts";
import { REPLY_MARGIN } from "../messaging/handler-runner.ts";
import { RelayError } from "../messaging/relay-error.ts";
import { MAX_ERROR_CHARACTERS } from "../messaging/service-bounds.ts";
import { currentTraceHeaders } from "../observe/trace-context.ts";
import { isLoopbackUrl } from "../runtime/hosts.ts";
import { CALLERS_HEADER, currentCallersHeader, currentDepth } from "../owners/callers.ts";
import type { Logger } from "../observe/logger.ts";
import { readBody } from "../rpc/read-body.ts";
import { errorFromFetch, isRefusedConnection } from "../rpc/errors.ts";
import { onAbort } from "../runtime/abort.ts";
import { Operation, sleepWithBackoff } from "../runtime/operation.ts";
import type { Runtime, Timer } from "../runtime/runtime.ts";
import { decodeUtf8 } from "../runtime/utf8.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { stepOutcomeOf, stepRequestJson } from "./step-json.ts";
import { sign, SIGNATURE_HEADER } from "./signature.ts";
import { type RequestKind, RequestShares } from "./request-shares.ts";

export interface CallbackOptions {
  readonly kind: "send" | "broadcast" | "key";
  readonly url: URL;
  /** The current keys. Without keys, requests are not signed. */
  readonly keys: () => readonly string[];
  /** Returns the header values that describe this node. Resolves when the node has started. */
  readonly nodeHeaders: () => Promise<Readonly<Record<"label" | "node" | "token", string>>>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Maximum concurrent requests. */
  readonly concurrency: number;
  /** The cluster's state prefixes, which share the requests. Default: none. */
  readonly statePrefixes?: (() => readonly string[]) | undefined;
  /** Milliseconds for which a request stays open after its signal has aborted. */
  readonly graceMs: number;
  /** Maximum bytes of a reply. Default 4 MiB. */
  readonly maxReplyBytes?: number | undefined;
}

/** Messages to the owner of a key also have the key and the owner's claim. */
type Context = MessageContext & Partial<Pick<OwnedKey, "key" | "name" | "token">>;

/** One message on its way to the service. */
interface Delivery {
  /** `step` and `alarm` are for keys with a state. Their request and response are JSON. */
  readonly kind: CallbackOptions["kind"] | "step" | "alarm";
  readonly data: Uint8Array;
  readonly context: Context;
  /** When the sender stops waiting. */
  readonly deadline: number;
  /** Value of CALLERS_HEADER, for messages to the owner of a key. */
  readonly callers: string | undefined;
  /** The step's time, in milliseconds since the epoch. It is a header, since a service may refuse new fields of the JSON. */
  readonly stepTimeMs: number | undefined;
}

/** Maximum retries after a refused connection, in case the service is restarting. */
const RETRIES = 4;
const PAUSE_MS = { first: 50, longest: 400 };
/**
 * Maximum idle time of a connection, in milliseconds. Servers close idle ones after 2 s or more, and no request
 * should meet a closing connection.
 */
const MAX_IDLE_MS = 1_000;
/** The header with which a service rejects a message. Its value is the rejection's code. */
const REJECTED_HEADER = "hedgerow-rejected";
/** Bytes of a step's response beside its reply: a state of 64 KiB, even with escapes and indentation. */
const STEP_RESPONSE_BYTES = 1024 * 1024;
const MAX_ERROR_BYTES = 64 * 1024;
/** Minimum milliseconds between warnings about the service. */
export const WARN_EVERY_MS = 30_000;

/** Sends messages of one kind to a service, as POST requests. */
export class Callback {
  readonly #session: Bun.FetchSession;
  readonly #requests: RequestShares;
  readonly #closed = new AbortController();
  /** The service's name in errors. */
  readonly #service: string;
  readonly #url: URL;
  /** Start of the idle time of the open connections. */
  #idleSince = 0;
  /** Number of failures since the last warning. */
  #failures = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: CallbackOptions) {
    const url = new URL(options.url);
    if (url.search === "") url.search = ""; // drops a lone "?", which would be sent but is missing in pathname and search
    this.#url = url;
    this.#service = `the service at ${url.origin}${url.pathname}`;
    const { runtime, concurrency, statePrefixes = () => [] } = options;
    this.#requests = new RequestShares(runtime.clock, concurrency, statePrefixes);
    this.#session = new Bun.FetchSession({
      ...(isLoopbackUrl(url) && { proxy: false }),
      keepAlive: { idleTimeout: MAX_IDLE_MS / 1_000, maxIdleSockets: options.concurrency },
    });
  }

  /**
   * Handles a message for MessageHandler and KeyHandler. The sender gets thrown errors as `handler_failed`. Settles
   * only when the request has ended, even if the signal aborts before, since the service still works until then.
   */
  readonly handle = (data: Uint8Array, context: Context): Promise<Uint8Array> =>
    this.#call(this.options.kind, data, context);

  /** Runs a step. A `RelayError` says that the service never got the step, or that it ended without a result. */
  readonly runStep: StepRunner["run"] = async (request, context) => {
    const kind = request.data === null ? "alarm" : "step";
    const body = stepRequestJson(context.key, request);
    const response = await this.#call(kind, body, context, request).catch((error: unknown) => {
      const isRelayed = HedgerowError.is(error, "unavailable", "overloaded", "outcome_unknown");
      throw isRelayed ? new RelayError(error) : error;
    });
    return this.#warnIfThrows(() => stepOutcomeOf(response, request.state));
  };

  async #call(
    kind: Delivery["kind"],
    data: Uint8Array,
    context: Context,
    step?: Pick<StepRequest, "prefix" | "timeMs" | "isQueued">,
  ): Promise<Uint8Array> {
    const { clock } = this.options.runtime;
    const deadline = clock.now() + context.timeoutMs;
    const callers = context.key === undefined ? undefined : currentCallersHeader();
    const depth = context.key === undefined ? 0 : currentDepth();
    const isAttempt = kind === "alarm" || step?.isQueued === true;
    const queue: RequestKind = {
      prefix: step?.prefix ?? "",
      depth: isAttempt ? "alarm" : depth,
    };
    // A waiting message fails shortly before its timeout, so its sender gets the cause.
    const waitMs = isAttempt ? Infinity : context.timeoutMs;
    using operation = new Operation(clock, "service", { signal: context.signal }, waitMs);
    const problem = () =>
      `${this.#requests.describeWait(queue)}: end the handlers that hang, or raise --callback-concurrency`;
    let hasStarted = false;
    try {
      return await this.#requests.run(queue, operation, data.length, () => {
        // Its handler would be charged for the time in the queue.
        if (isAttempt && deadline - clock.now() < context.timeoutMs / 2)
          throw new HedgerowError("overloaded", problem());
        hasStarted = true;
        return this.#deliver({ kind, data, context, deadline, callers, stepTimeMs: step?.timeMs });
      });
    } catch (error) {
      if (hasStarted) throw error;
      this.#warn(problem());
      if (isAttempt) throw new HedgerowError("overloaded", problem());
      const restMs = operation.remainingMs();
      const hasWaited = HedgerowError.is(error, "overloaded") && restMs < waitMs / 2;
      if (!hasWaited) throw error;
      // The service has not seen the message. The delay exceeds the sender's time, since a retry would end in `timeout`.
      const retryDelayMs = Math.ceil(restMs) + REPLY_MARGIN.maxMs;
      throw new RelayError(
        new HedgerowError("unavailable", `not started, ${problem()}`, { retryDelayMs }),
      );
    }
  }

  #warnIfThrows<Result>(read: () => Result): Result {
    try {
      return read();
    } catch (error) {
      this.#warn("invalid response to a step");
      throw error;
    }
  }

  /** Closes all connections, including those of open requests. */
  close(): void {
    this.#closed.abort(new HedgerowError("stopped", "the node is stopping"));
    this.#session.close();
  }

  async #deliver(delivery: Delivery): Promise<Uint8Array> {
    const { signal } = delivery.context;
    using request = this.#requestLifetime(signal);
    let status: number | null = null;
    try {
      const response = await this.#post(delivery, request.signal);
      if (!response.ok || response.headers.has(REJECTED_HEADER)) status = response.status;
      return await this.#reply(delivery, response);
    } catch (thrown) {
      request.signal.throwIfAborted();
      if (isRejected(thrown) && delivery.kind !== "broadcast") throw thrown;
      if (signal.aborted && thrown === signal.reason) throw thrown;
      const error = isRejected(thrown) ? thrown : errorFromFetch(thrown, this.#service);
      // The service's own text may contain users' values, which are never logged.
      this.#warn(status === null ? error.message : `status ${status}`);
      throw error;
    }
  }

  /** The signal that ends a request: at the end of the grace period after `sender` has aborted, or at `close`. */
  #requestLifetime(sender: AbortSignal): Disposable & { readonly signal: AbortSignal } {
    const { runtime, graceMs } = this.options;
    const request = new AbortController();
    let grace: Timer | null = null;
    const unfollowSender = onAbort(sender, () => {
      if (HedgerowError.is(sender.reason, "timeout")) this.#warn("no response in time");
      grace = runtime.clock.schedule(graceMs, () => {
        if (graceMs > 0) this.#warn("no response within --callback-grace: request closed");
        request.abort(sender.reason);
      });
    });
    const { signal: closed } = this.#closed;
    const unfollowClose = onAbort(closed, () => request.abort(closed.reason));
    return {
      signal: request.signal,
      [Symbol.dispose]() {
        unfollowSender();
        unfollowClose();
        grace?.cancel();
      },
    };
  }

  /** Logs the first failure at once, then their number at intervals. */
  #warn(problem: string): void {
    const { kind, runtime, logger } = this.options;
    this.#failures++;
    const now = runtime.clock.now();
    if (now - this.#warnedAt < WARN_EVERY_MS) return;
    const url = this.#url.origin + this.#url.pathname;
    const fields = { kind, url, problem, failures: this.#failures };
    logger.warn("the service did not accept a message", fields);
    this.#warnedAt = now;
    this.#failures = 0;
  }

  /** Sends the request. Retries only if the connection was refused, since then nothing was sent. */
  async #post(delivery: Delivery, signal: AbortSignal): Promise<Response> {
    const sender = delivery.context.signal;
    for (let attempt = 0; ; attempt++) {
      try {
        const request = await this.#request(delivery, signal);
        sender.throwIfAborted();
        this.#closeOldConnections();
        return await this.#session.fetch(this.#url, request);
      } catch (error) {
        if (!isRefusedConnection(error) || attempt >= RETRIES) throw error;
        await sleepWithBackoff(this.options.runtime, attempt, PAUSE_MS, sender);
      }
    }
  }

  /** Closes idle connections. The session's own idle timeout may be 8 s late. */
  #closeOldConnections(): void {
    const now = this.options.runtime.clock.now();
    if (now - this.#idleSince < MAX_IDLE_MS) return;
    this.#idleSince = now;
    this.#session.close(); // closes only idle connections
  }

  async #request(delivery: Delivery, signal: AbortSignal): Promise<BunFetchRequestInit> {
    const body = delivery.data;
    const headers = await this.#headers(delivery);
    const target = this.#url.pathname + this.#url.search;
    const signingKeys = this.options.keys();
    if (signingKeys.length > 0) {
      headers[SIGNATURE_HEADER] = sign({ method: "POST", target, headers, body }, signingKeys);
    }
    return {
      method: "POST",
      headers,
      body: body as Uint8Array<ArrayBuffer>,
      signal,
      redirect: "manual",
      timeout: false, // no timeout of fetch's own: the signal ends the request
      decompress: false, // a small reply could become a large one
    };
  }

  async #headers(delivery: Delivery): Promise<Record<string, string>> {
    const { kind, context, deadline, callers, stepTimeMs } = delivery;
    const { clock } = this.options.runtime;
    const { id, attempt, from, key, name = "" } = context;
    const { label, node, token: leaderToken } = await this.options.nodeHeaders();
    const { token = leaderToken } = context;
    return {
      "content-type": isStep(kind) ? "application/json" : "application/octet-stream",
      "accept-encoding": "identity",
      "user-agent": "hedgerow",
      ...currentTraceHeaders(),
      "hedgerow-attempt": String(attempt),
      ...(callers !== undefined && { [CALLERS_HEADER]: callers }),
      "hedgerow-from": from,
      "hedgerow-id": id,
      "hedgerow-kind": kind,
      ...(key !== undefined && {
        "hedgerow-key": encodeURIComponent(key),
        "hedgerow-lock": name,
      }),
      "hedgerow-label": encodeURIComponent(label),
      "hedgerow-node": node,
      ...(stepTimeMs !== undefined && { "hedgerow-step-time-ms": String(stepTimeMs) }),
      "hedgerow-timeout-ms": String(Math.max(1, Math.floor(deadline - clock.now()))),
      "hedgerow-timestamp": String(Math.floor(clock.wallMicros() / 1e6)),
      "hedgerow-token": token,
    };
  }

  async #reply({ kind }: Delivery, response: Response): Promise<Uint8Array> {
    const { maxReplyBytes = MAX_MESSAGE_BYTES } = this.options;
    const encoding = response.headers.get("content-encoding") ?? "identity";
    const code = response.headers.get(REJECTED_HEADER);
    if (code !== null) throw new Rejected(code, await errorText(response, encoding));
    if (!response.ok) throw await badStatusError(this.#service, response, encoding);
    // Base64 takes a third more.
    const maxBytes = isStep(kind) ? 2 * maxReplyBytes + STEP_RESPONSE_BYTES : maxReplyBytes;
    if (encoding === "identity") return readBody(response, "reply", maxBytes);
    await response.body?.cancel();
    const message = `${this.#service} responded in ${encoding}: respond without content-encoding`;
    throw new HedgerowError("handler_failed", message);
  }
}

/** The error for a bad status, with the first line of the response. */
async function badStatusError(
  service: string,
  response: Response,
  encoding: string,
): Promise<HedgerowError> {
  const plain = `${service} responded with ${response.status}`;
  if (response.status >= 300 && response.status < 400) {
    await response.body?.cancel();
    return new HedgerowError("handler_failed", `${plain}: redirects are not followed`);
  }
  const [line = ""] = (await errorText(response, encoding)).split(/\s*[\r\n]/, 1);
  return new HedgerowError("handler_failed", line.slice(0, MAX_ERROR_CHARACTERS) || plain);
}

/** Empty for a body that is too long or unreadable. The error then has only its status or code. */
async function errorText(response: Response, encoding: string): Promise<string> {
  const body = await readBody(response, "reply", MAX_ERROR_BYTES).catch(() => new Uint8Array());
  return encoding === "identity" ? decodeUtf8(body).trim() : "";
}

function isStep(kind: Delivery["kind"]): boolean {
  return kind === "step" || kind === "alarm";
}
