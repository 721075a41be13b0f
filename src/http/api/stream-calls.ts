import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import type { HedgerowNode } from "../../api/node.ts";
import { BulkTurnstile } from "../../concurrency/bulk-turnstile.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import {
  HedgerowService,
  type OpenStreamRequest,
  type OpenStreamResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_MESSAGE_BYTES } from "../../limits.ts";
import { LongPoll } from "../../messaging/endpoint/long-poll.ts";
import type { ReadResponse } from "../../messaging/endpoint/read-responses.ts";
import type { StreamEndpoint } from "../../messaging/endpoint/stream-endpoint.ts";
import { checkMetadata } from "../../messaging/streams.ts";
import { addressIn } from "../../node/call-forwarder.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { currentTraceRunner } from "../../observe/trace-context.ts";
import { MAX_STREAM_TIMEOUT_MS } from "../../rpc/limits.ts";
import { type PeerRoute, type Replies, serve, type ServedCall } from "../../rpc/port.ts";
import { pathOf, refusedAtStopError, stoppedError } from "../../rpc/server.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { type ClientLimits, clientOfCall, type StreamGate } from "../access/client-address.ts";
import { ATTACHMENT_HEADER } from "../dismissal.ts";
import type { StreamTerminator } from "../stream-terminator.ts";
import { SenderStream } from "./sender-stream.ts";

const { openStream, writeStream, readStream, awaitStreams, closeStream } = HedgerowService.method;

/** A read and a write of the sender, and of the handler. */
const CALLS_PER_STREAM = 4;
const MAX_AWAITED_STREAMS = 1_024;
/** Milliseconds between the resends of clients whose batches were dropped on arrival. All at once would be dropped again. */
const RESEND_INTERVAL_MS = 10;

interface StreamCallsOptions {
  readonly node: HedgerowNode;
  readonly clock: Clock;
  readonly limits: ClientLimits;
  readonly parts: Pick<ClientParts, "attachServer" | "clientMemory" | "forwarder">;
  /** Limits each client's open streams. */
  readonly gate: StreamGate;
  readonly ends: StreamTerminator;
}

/** Serves OpenStream and the calls that name streams, for senders and for the handlers of attached processes. */
export class StreamCalls {
  readonly routes: readonly PeerRoute[];
  readonly #senders = new Map<string, SenderStream>();
  /** The long polls have their own gate, so they keep out no other call. */
  readonly #polls: CallGate;
  #lastResendAt = -Infinity;

  constructor(private readonly options: StreamCallsOptions) {
    const { forwarder } = options.parts;
    const { maxCalls, maxStreams } = options.limits;
    this.#polls = new CallGate(Math.max(maxCalls, CALLS_PER_STREAM * maxStreams));
    const turnstile = new BulkTurnstile(options.clock);
    const byId = { noun: "stream", idOf: ({ stream }: { readonly stream: string }) => stream };
    const write = forwarder.route({
      ...byId,
      method: writeStream,
      handle: async (request, call) => {
        if (request.end && this.#findHandler(request.stream)) throw handlerEndsError();
        const bytes = request.messages?.values.length ?? 0;
        const result = await this.#serve(request.stream, (to) => to.write(request, call));
        await turnstile.pass(bytes);
        return result;
      },
    });
    const reads = [
      forwarder.route({
        ...byId,
        method: awaitStreams,
        idOf: ({ streams }) => firstOfOneNode(streams),
        handle: async ({ streams }, call) => ({ ready: await this.#awaitReady(streams, call) }),
      }),
      forwarder.route({
        ...byId,
        method: readStream,
        handle: async (request, call) => {
          const response = await this.#serve(request.stream, (from) => from.read(request, call));
          await turnstile.pass(bytesOf(response));
          return response;
        },
      }),
    ];
    const close = forwarder.route({
      ...byId,
      method: closeStream,
      handle: async ({ stream }) => {
        if (this.#findHandler(stream)) throw handlerEndsError();
        this.#senders.get(stream)?.close();
        return {};
      },
    });
    this.routes = [
      serve(openStream, async (request, call) => this.#open(request, call)),
      { ...this.#limited(write), handleDropped: (call) => this.#deferWrite(call) },
      ...reads.map((route) => this.#limited(route)),
      ignoringGone(close),
    ];
  }

  /** Ends all streams, and with them the calls that wait. */
  stop(): void {
    this.options.ends.stop();
    for (const sender of this.#senders.values()) sender.close();
    this.options.parts.attachServer?.streams.cutAll(stoppedError());
  }

  #open(
    request: OpenStreamRequest,
    call: ServedCall,
  ): MessageInitShape<typeof OpenStreamResponseSchema> {
    const { clock, limits, parts, gate, ends } = this.options;
    checkMetadata(request.metadata);
    const acceptTimeoutMs = acceptTimeoutMsOf(request);
    const ended = ends.signalFor(
      { path: pathOf(openStream), authorization: call.headers?.get("authorization") ?? null },
      call.headers?.get(ATTACHMENT_HEADER),
    );
    if (ended.aborted) throw refusedAtStopError();
    const stream = parts.forwarder.newId();
    const maxMessageBytes = limits.maxMessage ?? MAX_MESSAGE_BYTES;
    const leave = gate.open(clientOfCall(call, limits));
    const onClosed = () => {
      this.#senders.delete(stream);
      leave();
    };
    try {
      const open = this.#openerOf(request);
      const shared = { clock, memory: parts.clientMemory, maxMessageBytes };
      const sender = new SenderStream({ ...shared, open, acceptTimeoutMs, ended, onClosed });
      this.#senders.set(stream, sender);
      return { stream, maxMessageBytes, ...sender.endpoint.written.batchAdvice };
    } catch (error) {
      leave();
      throw error;
    }
  }

  /** The library's stream opens at a later call, but belongs to the trace of OpenStream. */
  #openerOf({ metadata, members }: OpenStreamRequest) {
    const { node } = this.options;
    const inTrace = currentTraceRunner();
    return (input: Replies, signal: AbortSignal) =>
      inTrace(() => {
        if (members === undefined) return node.streamToLeader(input, { metadata, signal });
        const { skipSelf, onlySendTo } = members;
        const targets = { skipSelf, ...(onlySendTo.length > 0 && { onlySendTo }) };
        return node.streamBroadcast(input, { ...targets, metadata, signal });
      });
  }

  async #serve<Response>(
    id: string,
    call: (endpoint: StreamEndpoint) => Promise<Response>,
  ): Promise<Response> {
    const endpoint = this.#find(id);
    if (endpoint === undefined) {
      const problem = "the stream has ended, or got no call for too long";
      throw new HedgerowError("not_found", `${problem}: open a new one`);
    }
    const leave = this.#senders.get(id)?.enterCall();
    try {
      return await call(endpoint);
    } finally {
      leave?.();
    }
  }

  /** Resolves with the ids of the streams whose reads would not wait. */
  async #awaitReady(ids: readonly string[], call: ServedCall): Promise<string[]> {
    const { clock } = this.options;
    const poll = new LongPoll(clock, call);
    const changed = new ConditionVariable(clock);
    using watches = new DisposableStack();
    for (const id of ids) {
      const leave = this.#senders.get(id)?.enterCall();
      if (leave !== undefined) watches.defer(leave);
      const unwatch = this.#find(id)?.watch(() => changed.wakeAll());
      if (unwatch !== undefined) watches.defer(unwatch);
    }
    for (;;) {
      const ready = ids.filter((id) => this.#find(id)?.isReadable ?? true);
      if (ready.length > 0 || poll.isOver) return ready;
      await poll.waitFor(changed);
    }
  }

  /** Responds to a write whose batch the node has dropped on arrival, once that client may send it again. */
  async #deferWrite(call: ServedCall): Promise<{ full: true }> {
    const { clock } = this.options;
    const queueMs = Math.max(0, this.#lastResendAt - clock.now()) + RESEND_INTERVAL_MS;
    const waitMs = Math.min(queueMs, new LongPoll(clock, call).remainingMs);
    this.#lastResendAt = Math.max(this.#lastResendAt, clock.now() + waitMs);
    await sleep(clock, waitMs);
    return { full: true };
  }

  #find(id: string): StreamEndpoint | undefined {
    return this.#senders.get(id)?.endpoint ?? this.#findHandler(id);
  }

  #findHandler(id: string): StreamEndpoint | undefined {
    return this.options.parts.attachServer?.streams.find(id);
  }

  /** Counts a client's call. The stop does not wait for a call that this node has forwarded: its client retries. */
  #limited({ method, handle }: PeerRoute): PeerRoute {
    const { stopped } = this.options.ends;
    return {
      method,
      handle: (request, call) =>
        this.#polls.run(async () => {
          const { timeoutMs, releaseRequest } = call;
          const { signal, leave } = anySignal(call.signal ?? stopped, stopped);
          try {
            return await handle(request, { timeoutMs, signal, releaseRequest });
          } catch (error) {
            throw stopped.aborted ? refusedAtStopError() : error;
          } finally {
            leave();
          }
        }),
    };
  }
}

/** Makes a call succeed if its stream has ended with its node. */
function ignoringGone({ method, handle }: PeerRoute): PeerRoute {
  const ignore = (error: unknown) => {
    if (!HedgerowError.is(error, "not_found")) throw error;
    return {};
  };
  return { method, handle: (request, call) => handle(request, call).catch(ignore) };
}

function bytesOf({ parts = [] }: ReadResponse): number {
  return parts.reduce((sum, { messages }) => sum + (messages?.values?.length ?? 0), 0);
}

/** Throws `invalid_argument`. */
function firstOfOneNode(ids: readonly string[]): string {
  const [first] = ids;
  if (first === undefined || ids.length > MAX_AWAITED_STREAMS)
    throw usageError(`the call names ${ids.length} streams: give 1 to ${MAX_AWAITED_STREAMS}`);
  const ending = `@${addressIn(first)}`;
  if (!ids.every((id) => id === first || id.endsWith(ending)))
    throw usageError("the streams are at several nodes: make a call for each text after the @");
  return first;
}

function handlerEndsError(): HedgerowError {
  return usageError("a handler cannot end its stream by this call: report the delivery's result");
}

function acceptTimeoutMsOf({ acceptTimeout }: OpenStreamRequest): number | undefined {
  if (acceptTimeout === undefined) return undefined;
  const ms = durationMs(acceptTimeout);
  if (ms < 0) throw usageError("accept_timeout is negative: omit it");
  return Math.min(ms, MAX_STREAM_TIMEOUT_MS);
}
