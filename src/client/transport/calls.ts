import {
  create,
  type DescMessage,
  type DescMethodStreaming,
  type DescMethodUnary,
  isMessage,
  type Message,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { durationMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import {
  GetRequestSchema,
  HedgerowService,
  type PublishRequest,
  SendToOwnerOnceRequestSchema,
  TransactRequestSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf, timestampOf } from "../../rpc/timestamp.ts";
import { checkAcknowledgement } from "../../rpc/acknowledgement.ts";
import { retryWindowMs } from "../../portable/actors/call-id.ts";
import { WatchStarts } from "../../portable/keys/watch-starts.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { webRuntime } from "../../runtime/web.ts";
import type { CheckedClientOptions } from "../client-options.ts";
import { AttemptSender, type ClientStreamOptions, type StreamInputOf } from "./attempt-sender.ts";
import { CallLimiters } from "./call-limiters.ts";
import { sendCallWithId } from "./call-with-id.ts";
import { failureOf } from "./connection.ts";
import type { ClientFeeds } from "./feed/client-feeds.ts";
import { LogTime } from "./log-time.ts";
import { NodeAddresses } from "./node-addresses.ts";
import { needsPages, wholeHistory } from "./pages.ts";
import { PositionReads } from "./position-reads.ts";
import { Retrier } from "./retrier.ts";
import {
  hasLastingEffect,
  idempotencyOf,
  isOutcomeUnknownToClient,
  isWrite,
  lacksId,
  mayRepeat,
  type SlowAttemptRule,
  slowAttemptRuleOf,
} from "./retry-rules.ts";
import { acquisitionAfter, type BatchableCallOptions } from "./sharing/call-kinds.ts";
import { type EncodedCall, sendBatchOfOne } from "./sharing/batch-of-one.ts";
import { NotSent } from "./sharing/shared-attempt.ts";
import { SharedRequests } from "./sharing/shared-requests.ts";
import { WatchOpener } from "./watch-opener.ts";

/** Maximum milliseconds for an attempt of a write that a retry can follow. Later attempts need some of its valid time. */
const MAX_WRITE_ATTEMPT_MS = 15_000;
/** Maximum number of last valid times for one write. A write gets a new one only if no attempt had an effect. */
const MAX_VALID_TIMES = 3;

export interface UnaryCallOptions extends BatchableCallOptions {
  /** The address of the call's only attempt, which gets the whole timeout. Default: the call is retried. */
  readonly onlyAt?: string;
}

/** The parts that all `Calls` of one client share. */
export interface SharedCallParts {
  readonly addresses: NodeAddresses;
  readonly logTime: LogTime;
  readonly requests: SharedRequests;
  /** null: each watch gets a stream of its own. */
  readonly feeds: ClientFeeds | null;
  readonly watchStarts: WatchStarts;
}

/**
 * Makes calls to any node that responds. It gives a call its deadline, its slot among concurrent calls, and a write its
 * id and last valid time. The `Retrier` repeats the call's attempts, and the `AttemptSender` sends each.
 */
export class Calls {
  readonly watches: WatchOpener;
  readonly watchStarts: WatchStarts;
  readonly #shared: SharedCallParts;
  readonly addresses: NodeAddresses;
  readonly #limiters: CallLimiters;
  /** null before the first watch of a key. */
  #positionReads: PositionReads | null = null;
  readonly #sender: AttemptSender;
  readonly #retrier: Retrier;

  /** `shutdown` ends all calls and streams. */
  constructor(
    private readonly options: CheckedClientOptions,
    readonly runtime: Runtime,
    private readonly shutdown?: AbortSignal,
    {
      addresses = new NodeAddresses(options.urls),
      // The clock of leases may jump ahead with the time of day.
      logTime = new LogTime(webRuntime().clock),
      requests = new SharedRequests(runtime, shutdown),
      feeds = null,
      watchStarts = new WatchStarts(runtime.clock),
    }: Partial<SharedCallParts> = {},
  ) {
    const { clock } = runtime;
    this.#shared = { addresses, logTime, requests, feeds, watchStarts };
    this.addresses = addresses;
    this.watchStarts = watchStarts;
    this.#limiters = new CallLimiters(clock);
    const sender = new AttemptSender(options, clock, requests, feeds, shutdown);
    const retrier = new Retrier(options, runtime, addresses, sender);
    this.#sender = sender;
    this.#retrier = retrier;
    const { graceMs } = options;
    this.watches = new WatchOpener({ clock, graceMs, shutdown, addresses, retrier, sender });
  }

  /** Returns a `Calls` with other options. Unless `urls` differ, both call the same node. */
  with(changed: Partial<CheckedClientOptions>): Calls {
    const addresses = changed.urls === undefined ? this.addresses : new NodeAddresses(changed.urls);
    const shared = { ...this.#shared, addresses };
    return new Calls({ ...this.options, ...changed }, this.runtime, this.shutdown, shared);
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    given: MessageInitShape<I>,
    options: UnaryCallOptions,
  ): Promise<MessageShape<O>> {
    const request = this.#withId(method, create(method.input, given));
    if (options.onlyAt) return this.#attemptOnce(options.onlyAt, method, request, options);
    return this.#call(method, request, options, (send) => send(request));
  }

  /** Reads versions page by page, unless the caller asks for single pages. */
  get(given: MessageInitShape<typeof GetRequestSchema>, options: CallOptions) {
    const request = create(GetRequestSchema, given);
    return this.#call(HedgerowService.method.get, request, options, (send) =>
      needsPages(request) ? wholeHistory(request, send) : send(request),
    );
  }

  get positionReads(): PositionReads {
    const { http, shareRequests } = this.options;
    this.#positionReads ??= new PositionReads({
      clock: this.runtime.clock,
      reader: this,
      readerWith: shareRequests ? (wrap) => this.with({ http: wrap(http) }) : null,
    });
    return this.#positionReads;
  }

  /**
   * Sends the request that `requestOf` creates for each attempt. That function may throw `NotSent`. No attempt is planned for
   * after `retryUntil`. Each has the client's timeout: an earlier abort would cause a gap, and later messages wait for it.
   * After an unknown outcome the next call starts with another node.
   */
  async publish(requestOf: () => PublishRequest, retryUntil: number): Promise<void> {
    const { publish } = HedgerowService.method;
    using operation = this.#begin("publish", {}, Infinity);
    const attempt = async (url: string) => {
      const request = requestOf();
      try {
        await this.#attempt(url, publish, request, this.options.timeoutMs, {}, operation);
      } catch (thrown) {
        const error = failureOf(thrown);
        if (isOutcomeUnknownToClient(error)) this.addresses.leave(url, error);
        throw error;
      }
    };
    const rules = { idempotency: "at most once", retries: Infinity, hasEffect: true } as const;
    await this.#retrier.run(operation, attempt, { ...rules, retryUntil });
  }

  /** Makes one attempt at `url`. See `sendBatchOfOne`. */
  async callInBatch(url: string, call: EncodedCall): Promise<Uint8Array | null> {
    const { clock } = this.runtime;
    const { http, headers, interceptors } = this.options;
    const timeoutMs = Math.ceil(call.timeoutMs);
    using attempt = new Operation(clock, call.method, {}, timeoutMs, this.shutdown);
    const authorization = await attempt.race(this.options.authorization());
    const options = { connection: { url, http, headers, interceptors }, authorization, attempt };
    return await sendBatchOfOne(clock, this.shutdown, options, { ...call, timeoutMs }, (header) => {
      if (header.get("connection") === "close") this.addresses.leave(url); // the node is about to stop
    });
  }

  async #attemptOnce<I extends DescMessage, O extends DescMessage>(
    url: string,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    options: CallOptions,
  ): Promise<MessageShape<O>> {
    using operation = this.#begin(method.name, options, this.options.timeoutMs);
    try {
      return (await this.#attempt(url, method, request, operation.timeoutMs, options, operation))
        .message;
    } catch (thrown) {
      throw thrown instanceof NotSent ? thrown.reason : failureOf(thrown);
    }
  }

  /** Calls `make` when the limiter of its `first` request admits it. All requests that it sends by `send` have one deadline. */
  async #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    first: MessageShape<I>,
    options: CallOptions,
    make: (
      send: (request: MessageShape<I>) => Promise<MessageShape<O>>,
    ) => Promise<MessageShape<O>>,
  ): Promise<MessageShape<O>> {
    using operation = this.#begin(method.name, options, this.options.timeoutMs);
    const send = (request: MessageShape<I>) =>
      isWrite(method) || method.localName === "eraseActor"
        ? this.#write(method, request, options, operation)
        : this.#send(method, request, options, operation);
    const call = () => make(send);
    const { watchStarts } = this;
    const started = watchStarts.isEmpty || !isWrite(method) ? null : awaitedBy(first, watchStarts);
    if (started !== null) await operation.race(started);
    return await this.#limiters.run(method, first, operation, call);
  }

  /**
   * Yields the messages of a stream. Leaving the loop ends the stream. A failed stream is retried only if no message
   * has arrived and `requests` can be sent again.
   */
  async *stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodStreaming<I, O>,
    requests: StreamInputOf<I>,
    options: ClientStreamOptions,
    defaultRetries?: number,
  ): AsyncGenerator<MessageShape<O>, void, undefined> {
    const operation = this.#begin(method.name, options, Infinity);
    const replayable = Symbol.asyncIterator in requests ? null : requests;
    const retries = replayable === null ? 0 : this.#retrier.retriesOf(operation, defaultRetries);
    const idempotency = replayable === null ? "at most once" : idempotencyOf(method, replayable[0]);
    let url = "";
    const open = async (opened: string) => {
      url = opened;
      const response = await this.#sender.stream(url, method, requests, options, operation);
      const messages = response.message[Symbol.asyncIterator]();
      return { ...response, messages, first: await messages.next() };
    };
    try {
      const opened = await this.#retrier.run(operation, open, { idempotency, retries });
      options.onHeader?.(opened.header);
      for (let next = opened.first; !next.done; next = await opened.messages.next()) {
        yield next.value;
      }
      if (opened.trailer) options.onTrailer?.(opened.trailer);
    } catch (error) {
      const failure = operation.ended ?? failureOf(error);
      if (mayRepeat(failure, "read")) this.addresses.leave(url); // for the stream that continues this one
      const isInterrupted = operation.ended !== null && url !== "";
      throw isInterrupted && hasLastingEffect(method, idempotency)
        ? interruptedError(operation.what, failure)
        : failure;
    } finally {
      operation.abandon(); // also disposes the operation
    }
  }

  /** Sends a write or an erasure with one last valid time for all its attempts, unless the caller has set one. */
  async #write<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    options: CallOptions,
    operation: Operation,
  ): Promise<MessageShape<O>> {
    if ((request as { validUntil?: Timestamp }).validUntil !== undefined)
      return await this.#send(method, request, options, operation);
    for (let times = 1; ; times++) {
      const micros =
        this.#shared.logTime.validUntil() ?? (await this.#fetchValidUntil(options, operation));
      const validUntil = micros === null ? undefined : timestampOf(micros);
      try {
        const response = await this.#send(method, { ...request, validUntil }, options, operation);
        this.#shared.logTime.update(microsOf((response as { timestamp?: Timestamp }).timestamp));
        return response;
      } catch (error) {
        // After an attempt with an unknown outcome the error is `outcome_unknown`.
        if (!HedgerowError.is(error, "expired") || times === MAX_VALID_TIMES) throw error;
        this.#shared.logTime.forget();
      }
    }
  }

  /** Reads the log's time. Returns null if the node reports none. */
  async #fetchValidUntil({ headers }: CallOptions, operation: Operation): Promise<number | null> {
    const { status } = HedgerowService.method;
    const request = create(status.input, { askLogTime: true });
    try {
      const { logTime } = await this.#send(status, request, headers ? { headers } : {}, operation);
      this.#shared.logTime.update(microsOf(logTime));
    } catch (error) {
      // A proxy may pass only writes. After other refusals the write has its own error.
      if (mayRepeat(failureOf(error), "read")) throw error;
    }
    return this.#shared.logTime.validUntil();
  }

  async #send<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    options: BatchableCallOptions,
    operation: Operation,
  ): Promise<MessageShape<O>> {
    const idempotency = idempotencyOf(method, request);
    const requestNow = () =>
      options.acquisition?.mayWait === true
        ? acquisitionAfter(request, Math.floor(operation.timeoutMs - operation.remainingMs()))
        : request;
    const hasId = isMessage(request, SendToOwnerOnceRequestSchema);
    const senderWithin =
      (within: Operation) =>
      (url: string, timeoutMs: number, isDuplicate = false) => {
        // The duplicate of an actor's call goes alone: it must not share the fate of other calls, or wait for them.
        const given = hasId && isDuplicate ? { ...options, isAlone: true } : options;
        return this.#attempt(url, method, requestNow(), timeoutMs, given, within);
      };
    const retries = this.#retrier.retriesOf(operation);
    const hasEffect = hasLastingEffect(method, idempotency);
    const maxAttemptMs = isWrite(method) ? MAX_WRITE_ATTEMPT_MS : Infinity;
    const rules = {
      idempotency,
      retries,
      request,
      hasEffect,
      maxAttemptMs,
      ifSlow: slowAttemptRuleOf(method, idempotency, request),
    };
    const run = (
      within: Operation,
      send: ReturnType<typeof senderWithin>,
      ifSlow?: SlowAttemptRule,
    ) => this.#retrier.run(within, send, ifSlow === undefined ? rules : { ...rules, ifSlow });
    const response = await (hasId && retries > 0
      ? sendCallWithId({
          operation,
          retryUntil:
            this.runtime.clock.now() + retryWindowMs(request.idTtl && durationMs(request.idTtl)),
          run,
          senderWithin,
          onNodeFailed: this.#leaveFailedNode,
        })
      : run(operation, senderWithin(operation)));
    options.onHeader?.(response.header);
    if (response.trailer) options.onTrailer?.(response.trailer);
    return response.message;
  }

  async #attempt<I extends DescMessage, O extends DescMessage>(
    url: string,
    method: DescMethodUnary<I, O>,
    request: MessageShape<I>,
    timeoutMs: number,
    options: UnaryCallOptions,
    operation: Operation,
  ) {
    const response = await this.#sender.unary(url, method, request, timeoutMs, options, operation);
    // The node is about to stop: a call that comes too late would fail, and perhaps not be safe to repeat.
    if (response.header.get("connection") === "close") this.addresses.leave(url);
    checkAcknowledgement(response.message);
    return response;
  }

  readonly #leaveFailedNode = (url: string, error: HedgerowError): void => {
    this.options.onRetry(error);
    this.addresses.leave(url, error);
  };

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

/** The starts of watches for which a request of Put, Transact, Delete or Purge must wait. */
function awaitedBy(write: Message, starts: WatchStarts): Promise<unknown> | null {
  if (isMessage(write, TransactRequestSchema))
    return starts.before([...write.puts.map(({ key }) => key), ...write.deletes]);
  const { key, prefix } = write as Message & { readonly key: string; readonly prefix?: string };
  return starts.before([key], prefix);
}
