import {
  create,
  type DescMessage,
  type DescMethod,
  type DescMethodStreaming,
  type DescMethodUnary,
  isMessage,
  type Message,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { durationMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import type { CallOptions, Transport } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import {
  AcquireLockRequestSchema,
  AcquireSemaphoreRequestSchema,
  GetRequestSchema,
  HedgerowService,
  SendToOwnerRequestSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf, timestampOf } from "../../rpc/timestamp.ts";
import { checkAcknowledgement } from "../../rpc/acknowledgement.ts";
import { CallLimiter } from "../../concurrency/call-limiter.ts";
import { MAX_STREAM_TIMEOUT_MS } from "../../rpc/limits.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import { inCurrentContext } from "../../runtime/async-context.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type Runtime } from "../../runtime/runtime.ts";
import { webRuntime } from "../../runtime/web.ts";
import {
  type NodeConnectionOptions,
  codecOf,
  connectionTo,
  failureOf,
  type PlainResponse,
  plainCall,
  plainStream,
} from "./connection.ts";
import { attemptError, fillVersions } from "./older-releases.ts";
import { withIdleTimeout } from "./idle-timeout.ts";
import { LogTime } from "./log-time.ts";
import type { CheckedClientOptions } from "../client-options.ts";
import { needsPages, wholeHistory } from "./pages.ts";
import {
  errorAfterUnknownOutcome,
  hasLastingEffect,
  type Idempotency,
  idempotencyOf,
  isOutcomeUnknownToClient,
  isWrite,
  lacksId,
  mayRepeat,
} from "./retry-rules.ts";
import { type BatchableCallOptions, batchMethodOf } from "./sharing/call-kinds.ts";
import { NotSent } from "./sharing/shared-attempt.ts";
import { SharedRequests } from "./sharing/shared-requests.ts";

/** Pauses between attempts, in milliseconds: doubled from the first to the longest. */
const PAUSE = { first: 50, longest: 1_000 };
/** Minimum milliseconds for an attempt that a retry can follow. */
const MIN_ATTEMPT_MS = 1_000;
/** Minimum milliseconds for a retry after a timeout. A shorter retry would time out too, and skip a working node. */
const MIN_RETRY_MS = 50;
/** Maximum milliseconds for an attempt of a write that a retry can follow. Later attempts need some of its valid time. */
const MAX_WRITE_ATTEMPT_MS = 15_000;
/** Maximum number of last valid times for one write. A write gets a new one only if no attempt had an effect. */
const MAX_VALID_TIMES = 3;
/** Maximum retries of a call without a deadline. */
const RETRIES_WITHOUT_DEADLINE = 20;
/** A stream that stayed open for this many milliseconds resets the retry count. */
const RECOVERED_MS = 5_000;
/** Timeout for finding the leader among the nodes, in milliseconds. */
const LOCATE_TIMEOUT_MS = 1_000;

/**
 * Methods with a limit on concurrent calls, since programs call them thousands of times at once. Lock and permit
 * methods have no limit: a renewal must not queue behind callers that wait for a permit.
 */
const LIMITED: ReadonlySet<DescMethodUnary> = new Set([
  HedgerowService.method.put,
  HedgerowService.method.transact,
  HedgerowService.method.delete,
  HedgerowService.method.purge,
  HedgerowService.method.get,
  HedgerowService.method.keys,
  HedgerowService.method.list,
  HedgerowService.method.send,
  HedgerowService.method.sendToOwner,
]);

/** Streams that always have heartbeats. */
const WITH_HEARTBEATS: ReadonlySet<DescMethod> = new Set([
  HedgerowService.method.watchLog,
  HedgerowService.method.watchPrefix,
  HedgerowService.method.watchAttachment,
]);

interface StreamCallOptions extends CallOptions {
  /** Milliseconds without a byte after which a stream with heartbeats is broken. Default 12,000. */
  readonly idleMs?: number;
}

/** How a call is repeated. */
interface AttemptRules {
  readonly idempotency: Idempotency;
  /** Maximum retries. */
  readonly retries: number;
  /** The request of a unary call. */
  readonly request?: Message;
  /** Whether an attempt that the caller interrupts may still take effect. Default false. */
  readonly hasEffect?: boolean;
  /** Maximum milliseconds of an attempt, if the call can be retried at another address. Default: no limit. */
  readonly maxAttemptMs?: number;
}

/** Makes calls to any node that responds. */
export class Calls {
  readonly #addresses: Addresses;
  readonly #limiters: ReadonlyMap<DescMethodUnary, CallLimiter>;
  readonly #connections: ReadonlyMap<string, Transport>;

  /** `shutdown` ends all calls and streams. */
  constructor(
    private readonly options: CheckedClientOptions,
    private readonly runtime: Runtime,
    private readonly shutdown?: AbortSignal,
    addresses = new Addresses(options.urls),
    // The clock of leases may jump ahead with the time of day.
    private readonly logTime = new LogTime(webRuntime().clock),
    private readonly shared = new SharedRequests(runtime.clock, shutdown),
  ) {
    this.#addresses = addresses;
    const { signal } = new AbortController(); // a queued call notices the shutdown in its turn
    this.#limiters = new Map(
      [...LIMITED].map((method) => [method, new CallLimiter(runtime.clock, signal)]),
    );
    this.#connections = new Map(
      options.urls.map((url) => [url, connectionTo({ ...options, url })]),
    );
  }

  /** URL of the node that gets the next call. */
  get currentUrl(): string {
    return this.#addresses.current;
  }

  /** Returns a `Calls` with other options. Unless `urls` differ, both call the same node. */
  with(changed: Partial<CheckedClientOptions>): Calls {
    const addresses = changed.urls === undefined ? this.#addresses : undefined;
    return new Calls(
      { ...this.options, ...changed },
      this.runtime,
      this.shutdown,
      addresses,
      this.logTime,
      this.shared,
    );
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    given: MessageInitShape<I>,
    options: CallOptions,
  ): Promise<MessageShape<O>> {
    const request = this.#withId(method, create(method.input, given));
    return this.#call(method, options, (send) => send(request), !isFromHandler(request));
  }

  /** Reads versions page by page, unless the caller asks for single pages. */
  get(given: MessageInitShape<typeof GetRequestSchema>, options: CallOptions) {
    const request = create(GetRequestSchema, given);
    return this.#call(HedgerowService.method.get, options, (send) =>
      needsPages(request) ? wholeHistory(request, send) : send(request),
    );
  }

  /** Calls `make` when the method's limiter admits it. All requests that it sends by `send` have one deadline. */
  async #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    options: CallOptions,
    make: (
      send: (request: MessageShape<I>) => Promise<MessageShape<O>>,
    ) => Promise<MessageShape<O>>,
    isLimited = true,
  ): Promise<MessageShape<O>> {
    using operation = this.#begin(method.name, options, this.options.timeoutMs);
    const send = (request: MessageShape<I>) =>
      isWrite(method)
        ? this.#write(method, request, options, operation)
        : this.#send(method, request, options, operation);
    const call = () => make(send);
    const limiter = isLimited ? this.#limiters.get(method) : undefined;
    // A token function or interceptor may read the caller's context.
    return await (limiter?.run(operation, 0, call, inCurrentContext) ?? call());
  }

  /**
   * Yields the messages of a stream. Leaving the loop ends the stream. A failed stream is retried only if no message
   * has arrived and `requests` can be sent again.
   */
  async *stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodStreaming<I, O>,
    requests: AsyncIterable<MessageInitShape<I>> | readonly MessageInitShape<I>[],
    options: StreamCallOptions,
    defaultRetries?: number,
  ): AsyncGenerator<MessageShape<O>, void, undefined> {
    const operation = this.#begin(method.name, options, Infinity);
    const { signal } = operation;
    const replayable = Symbol.asyncIterator in requests ? null : requests;
    const retries = replayable === null ? 0 : this.#retriesOf(operation, defaultRetries);
    const idempotency = replayable === null ? "twice" : idempotencyOf(method, replayable[0]);
    let url = "";
    const open = async (shared: Transport, _: number, opened: string) => {
      url = opened;
      const headers = new Headers(options.headers);
      // The node ends the stream by this deadline. Connect gets none: its timer would outlast a stream that is left.
      if (operation.deadline !== Infinity)
        headers.set("connect-timeout-ms", `${wireMs(operation.remainingMs())}`);
      const input = Symbol.asyncIterator in requests ? requests : fromArray(requests);
      const response = await (WITH_HEARTBEATS.has(method) && replayable?.[0] !== undefined
        ? this.#openWatch(url, method, replayable[0], signal, headers, options)
        : shared.stream(method, signal, undefined, headers, input));
      const messages = response.message[Symbol.asyncIterator]();
      return { ...response, messages, first: await messages.next() };
    };
    try {
      const opened = await this.#attempts(operation, open, { idempotency, retries });
      options.onHeader?.(opened.header);
      for (let next = opened.first; !next.done; next = await opened.messages.next()) {
        fillVersions(next.value);
        yield next.value;
      }
      if (opened.trailer) options.onTrailer?.(opened.trailer);
    } catch (error) {
      const failure = operation.ended ?? failureOf(error);
      if (mayRepeat(failure, "none")) this.#addresses.leave(url); // for the stream that continues this one
      const isInterrupted = operation.ended !== null && url !== "";
      throw isInterrupted && hasLastingEffect(method, idempotency)
        ? interruptedError(operation.what, failure)
        : failure;
    } finally {
      operation.abandon(); // also disposes the operation
    }
  }

  /** Opens a stream with heartbeats. Like a unary call, it skips Connect's transport if it can. */
  async #openWatch<I extends DescMessage, O extends DescMessage>(
    url: string,
    method: DescMethodStreaming<I, O>,
    request: MessageInitShape<I>,
    signal: AbortSignal,
    headers: Headers,
    options: StreamCallOptions,
  ): Promise<PlainResponse<AsyncIterable<MessageShape<O>>> & { trailer?: Headers }> {
    const http = withIdleTimeout(this.options.http, this.runtime.clock, options.idleMs);
    const connection = { ...this.options, url, http };
    if (!this.#isPlain(options)) {
      const input = fromArray([request]);
      return await connectionTo(connection).stream(method, signal, undefined, headers, input);
    }
    const message = create(method.input, request);
    const response = await plainStream(connection, method, message, signal, headers);
    return response as PlainResponse<AsyncIterable<MessageShape<O>>>;
  }

  #isPlain({ headers, onTrailer }: CallOptions): boolean {
    return this.options.interceptors.length === 0 && !headers && !onTrailer;
  }

  /** Sends a write with one last valid time for all its attempts, unless the caller has set one. */
  async #write<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    options: CallOptions,
    operation: Operation,
  ): Promise<MessageShape<O>> {
    if ((request as { validUntil?: Timestamp }).validUntil !== undefined)
      return await this.#send(method, request, options, operation);
    for (let times = 1; ; times++) {
      const micros = this.logTime.validUntil() ?? (await this.#fetchValidUntil(options, operation));
      const validUntil = micros === null ? undefined : timestampOf(micros);
      try {
        const response = await this.#send(method, { ...request, validUntil }, options, operation);
        this.logTime.update(microsOf((response as { timestamp?: Timestamp }).timestamp));
        return response;
      } catch (error) {
        // After an attempt with an unknown outcome the error is `outcome_unknown`.
        if (!HedgerowError.is(error, "expired") || times === MAX_VALID_TIMES) throw error;
        this.logTime.forget();
      }
    }
  }

  /** Reads the log's time. Returns null if the node reports none, as older releases do. */
  async #fetchValidUntil({ headers }: CallOptions, operation: Operation): Promise<number | null> {
    const { status } = HedgerowService.method;
    const request = create(status.input, { askLogTime: true });
    try {
      const { logTime } = await this.#send(status, request, headers ? { headers } : {}, operation);
      this.logTime.update(microsOf(logTime));
    } catch (error) {
      // A proxy may pass only writes. After other refusals the write has its own error.
      if (mayRepeat(failureOf(error), "none")) throw error;
    }
    return this.logTime.validUntil();
  }

  async #send<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    options: CallOptions,
    operation: Operation,
  ): Promise<MessageShape<O>> {
    const idempotency = idempotencyOf(method, request);
    const isPlain = this.#isPlain(options);
    const call = async (connection: Transport, timeoutMs: number, url: string) => {
      const ms = wireMs(timeoutMs);
      const response = await (isPlain
        ? this.#plainCall(url, method, request, ms, options, operation)
        : this.#connectCall(connection, method, request, ms, options, operation));
      // The node is about to stop: a call that comes too late would fail, and perhaps not be safe to repeat.
      if (response.header.get("connection") === "close") this.#addresses.leave(url);
      checkAcknowledgement(response.message);
      fillVersions(response.message);
      return response;
    };
    const retries = this.#retriesOf(operation);
    const hasEffect = hasLastingEffect(method, idempotency);
    const maxAttemptMs = isWrite(method) ? MAX_WRITE_ATTEMPT_MS : Infinity;
    const rules = { idempotency, retries, request, hasEffect, maxAttemptMs };
    const response = await this.#attempts(operation, call, rules);
    options.onHeader?.(response.header);
    if (response.trailer) options.onTrailer?.(response.trailer);
    return response.message;
  }

  async #plainCall<I extends DescMessage, O extends DescMessage>(
    url: string,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    timeoutMs: number,
    options: BatchableCallOptions,
    { what, callerSignal: signal }: Operation,
  ): Promise<PlainResponse<MessageShape<O>> & { trailer?: Headers }> {
    using attempt = new Operation(this.runtime.clock, what, { signal }, timeoutMs, this.shutdown);
    const { http, headers, graceMs, shareRequests } = this.options;
    const connection: NodeConnectionOptions = { url, http, headers, graceMs };
    const encoded = codecOf(method).request.serialize(request);
    const carrier = shareRequests && !options.onHeader && batchMethodOf(method, request, options);
    const response = carrier
      ? await this.shared.call(carrier, {
          connection,
          method,
          request: encoded,
          // Read here, since a token's function may depend on the caller's context.
          authorization: await this.options.authorization(),
          attempt,
          acquisition: options.acquisition,
        })
      : await plainCall(connection, method, encoded, attempt);
    return response as PlainResponse<MessageShape<O>>;
  }

  /** Makes an attempt through Connect's transport. Connect gets no deadline, since a test may fake its timer. */
  async #connectCall<I extends DescMessage, O extends DescMessage>(
    connection: Transport,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    timeoutMs: number,
    options: CallOptions,
    { what, signal }: Operation,
  ): Promise<PlainResponse<MessageShape<O>> & { trailer: Headers }> {
    using attempt = new Operation(this.runtime.clock, what, { signal }, timeoutMs);
    const headers = new Headers(options.headers);
    headers.set("connect-timeout-ms", `${timeoutMs}`);
    try {
      return await connection.unary(method, attempt.signal, undefined, headers, request);
    } catch (error) {
      throw attempt.ended ?? error;
    }
  }

  async #attempts<T>(
    operation: Operation,
    call: (connection: Transport, timeoutMs: number, url: string) => Promise<T>,
    { idempotency, retries, request, hasEffect = false, maxAttemptMs = Infinity }: AttemptRules,
  ): Promise<T> {
    const { clock } = this.runtime;
    let hadUnknownOutcome = false;
    for (let attempt = 0; ; attempt++) {
      const url = this.#addresses.current;
      const began = clock.now();
      let isSent = false;
      try {
        operation.check();
        isSent = true;
        const timeoutMs =
          attempt < retries
            ? this.#attemptMs(idempotency, operation, waitMsOf(request), maxAttemptMs)
            : operation.remainingMs();
        return await call(this.#connections.get(url) as Transport, timeoutMs, url);
      } catch (thrown) {
        if (thrown instanceof NotSent) isSent = false;
        const error =
          thrown instanceof NotSent
            ? thrown.reason
            : (operation.ended ?? attemptError(failureOf(thrown), request, url));
        const isRecovered = clock.now() - began > RECOVERED_MS && error.code !== "unavailable";
        if (operation.deadline === Infinity && isRecovered) attempt = 0;
        const pauseMs = this.#pauseMs(attempt, error);
        const remainingMs = Math.min(
          MAX_STREAM_TIMEOUT_MS,
          operation.remainingMs() - this.options.graceMs,
        );
        const neededMs = pauseMs + (error.code === "timeout" ? MIN_RETRY_MS : 0);
        const isOver = operation.ended !== null || neededMs >= remainingMs;
        if (isOver || attempt >= retries || !mayRepeat(error, idempotency)) {
          // The node may hang, or is about to stop. So the next call starts with another node.
          if (error.code === "timeout" || error.code === "stopped") this.#addresses.leave(url);
          if (hasEffect && isSent && operation.ended !== null)
            throw interruptedError(operation.what, error);
          throw hadUnknownOutcome ? errorAfterUnknownOutcome(error, request) : error;
        }
        hadUnknownOutcome ||= idempotency === "same" && isOutcomeUnknownToClient(error);
        this.options.onRetry(error);
        await this.#switchNode(url, error, operation);
        await sleep(clock, pauseMs, operation.signal).catch(() => {}); // the next attempt reports the end
      }
    }
  }

  #retriesOf({ deadline }: Operation, withoutDeadline = RETRIES_WITHOUT_DEADLINE): number {
    return this.options.retries ?? (deadline === Infinity ? withoutDeadline : Infinity);
  }

  /**
   * Timeout of one attempt: leaves time to call another node, if a retry is allowed. `waitMs`: how long the node may
   * wait before it responds.
   */
  #attemptMs(
    idempotency: Idempotency,
    operation: Operation,
    waitMs: number,
    maxMs: number,
  ): number {
    const remainingMs = operation.remainingMs();
    if (idempotency === "twice" || this.#addresses.urls.length === 1) return remainingMs;
    return Math.min(remainingMs, maxMs, Math.max(waitMs + MIN_ATTEMPT_MS, remainingMs / 2));
  }

  /** The first retries go to other nodes at once. Pauses begin when all nodes have been tried. */
  #pauseMs(attempt: number, { retryDelayMs = 0 }: HedgerowError): number {
    const round = attempt - (this.#addresses.urls.length - 1);
    if (round < 0) return retryDelayMs;
    return Math.max(
      retryDelayMs,
      backoffMs(this.runtime.random, round, PAUSE.first, PAUSE.longest),
    );
  }

  /** Moves to the leader that the error names, if the client has its URL, else to the next node. */
  async #switchNode(url: string, { leader }: HedgerowError, operation: Operation): Promise<void> {
    this.#addresses.leave(url);
    if (leader === undefined || leader.released || this.#addresses.urls.length === 1) return;
    const { byNode } = this.#addresses;
    if (!byNode.has(leader.address)) await this.#locate(operation);
    const leaderUrl = byNode.get(leader.address);
    if (leaderUrl !== undefined && leaderUrl !== url) this.#addresses.prefer(leaderUrl);
  }

  /** Asks all nodes for their peer addresses. */
  async #locate(operation: Operation): Promise<void> {
    const timeoutMs = wireMs(Math.min(LOCATE_TIMEOUT_MS, operation.remainingMs()));
    const { status } = HedgerowService.method;
    const request = create(status.input);
    const requests = [...this.#connections].map(async ([url, connection]) => {
      const { message } = await this.#connectCall(
        connection,
        status,
        request,
        timeoutMs,
        {},
        operation,
      );
      const { node, members } = message;
      const address = members.find(({ name }) => name === node)?.address ?? node;
      this.#addresses.byNode.set(address, url);
    });
    await Promise.allSettled(requests); // a node that does not respond cannot be the wanted leader
  }

  #begin(what: string, options: CallOptions, defaultMs: number): Operation {
    const timeoutMs = (options.timeoutMs ?? defaultMs) + this.options.graceMs;
    const { signal } = options;
    return new Operation(this.runtime.clock, what, { timeoutMs, signal }, defaultMs, this.shutdown);
  }

  /** Adds an id to a write, which makes the write safe to retry. */
  #withId<T extends Message>(method: DescMethodUnary, request: T): T {
    return lacksId(method, request) ? { ...request, id: this.runtime.random.id() } : request;
  }
}

/** Whether a key's handler sends this message. It must not queue behind calls that may be waiting for that handler. */
function isFromHandler(request: Message): boolean {
  return isMessage(request, SendToOwnerRequestSchema) && Boolean(request.callers);
}

/** Milliseconds that a request for a lock or permit lets the node wait. */
function waitMsOf(request: unknown): number {
  const isClaim =
    isMessage(request, AcquireLockRequestSchema) ||
    isMessage(request, AcquireSemaphoreRequestSchema);
  return isClaim && request.wait !== undefined ? durationMs(request.wait) : 0;
}

/** Milliseconds as a whole number that fits the protocol and timers. */
function wireMs(ms: number): number {
  return Math.min(Math.max(1, Math.ceil(ms)), 2 ** 31 - 1);
}

async function* fromArray<T>(items: readonly T[]): AsyncIterable<T> {
  yield* items;
}

/** URLs of the nodes that a client may call, and the URL of the next call. */
class Addresses {
  #current = 0;
  /** URL of each node whose peer address is known. */
  readonly byNode = new Map<string, string>();

  /** `urls`: HTTP listeners, minimum one. */
  constructor(readonly urls: readonly string[]) {}

  get current(): string {
    return this.urls[this.#current] as string;
  }

  /** Moves from `url` to the next URL, unless another call has already done so. */
  leave(url: string): void {
    if (url === this.current) this.#current = (this.#current + 1) % this.urls.length;
  }

  prefer(url: string): void {
    const index = this.urls.indexOf(url);
    if (index >= 0) this.#current = index;
  }
}
