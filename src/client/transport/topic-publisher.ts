import { Deadlines, type Expiring } from "../../concurrency/deadlines.ts";
import { HedgerowError } from "../../errors.ts";
import type { PublishRequest, TopicMessage } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_PUBLISH_BYTES, MAX_PUBLISH_MESSAGES } from "../../limits.ts";
import { interruptedError } from "../../rpc/refusals.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { afterTick } from "../../runtime/web.ts";
import type { Calls } from "./calls.ts";
import { headersWith } from "./http-client.ts";
import { isOutcomeUnknownToClient } from "./retry-rules.ts";
import { NotSent } from "./sharing/shared-attempt.ts";

/** Maximum bytes of the queued messages: 16 full requests. More would mean that the program outruns its node. */
const MAX_QUEUED_BYTES = 16 * 1024 * 1024;
/** Bytes that a message counts beside its topic and data, also in a request. A full request then stays below nginx's limit of 1 MiB. */
const QUEUED_OVERHEAD_BYTES = 64;

export interface TopicPublisherOptions {
  readonly runtime: Runtime;
  readonly calls: Calls;
  /** Default timeout of a call in milliseconds. */
  readonly timeoutMs: number;
  /** The header with the caller's token. */
  authorization(): Promise<string | undefined>;
}

/** One call of `publish`. */
interface PublishCall extends Expiring {
  readonly message: TopicMessage;
  /** Its share of the limits of the queue and of a request. */
  readonly bytes: number;
  readonly operation: Operation;
  readonly result: PromiseWithResolvers<void>;
  readonly unfollow: (() => void) | undefined;
  /** null until the token has been read. */
  token: { readonly authorization: string | undefined } | null;
}

/** The request in progress. */
interface SharedPublish {
  /** Its calls that have not ended, in their order. */
  readonly calls: Set<PublishCall>;
  /** The messages of its last attempt, also of calls that have ended since. */
  sent: readonly TopicMessage[];
  /** "in flight": a node may have it. An error: it pauses after an attempt that did nothing. */
  state: "unsent" | "in flight" | HedgerowError;
}

/** Sends a client's messages to topics in the order of its calls. Calls that come during a request share the next one. */
export class TopicPublisher {
  readonly #id: string;
  #sequence = 1n;
  readonly #queue = new Set<PublishCall>();
  #queuedBytes = 0;
  /** "collecting": the next request waits for the end of the event loop's tick. */
  #current: SharedPublish | "collecting" | null = null;
  readonly #deadlines: Deadlines<PublishCall>;
  /** The `Calls` with the last request's token. */
  #sender: { readonly authorization: string | undefined; readonly calls: Calls } | null = null;

  constructor(private readonly options: TopicPublisherOptions) {
    this.#id = options.runtime.random.id();
    this.#deadlines = new Deadlines(options.runtime.clock);
  }

  /**
   * Resolves when a node has the message. The caller has checked it, and does not change `data` any more. Throws
   * `canceled` and `overloaded` at once.
   */
  publish(topic: string, data: Uint8Array, options: CallOptions = {}): Promise<void> {
    const { runtime, timeoutMs, authorization } = this.options;
    const operation = new Operation(runtime.clock, "publish", options, timeoutMs);
    const bytes = Buffer.byteLength(topic) + data.length + QUEUED_OVERHEAD_BYTES;
    if (options.signal?.aborted) operation.check();
    if (this.#queuedBytes + bytes > MAX_QUEUED_BYTES) throw fullQueueError();
    const end = () => this.#end(call, this.#interruptionOf(call));
    const call: PublishCall = {
      message: { $typeName: "hedgerow.v1.TopicMessage", topic, data },
      bytes,
      operation,
      result: Promise.withResolvers(),
      deadline: operation.deadline,
      expire: end,
      unfollow: options.signal && onAbort(options.signal, end),
      token: null,
    };
    this.#queue.add(call);
    this.#queuedBytes += bytes;
    this.#deadlines.add(call);
    // Read here, since a token's function may depend on the caller's context.
    authorization().then(
      (authorization) => {
        call.token = { authorization };
        this.#sendIfFree();
      },
      (error: unknown) => this.#end(call, HedgerowError.from(error)),
    );
    return call.result.promise;
  }

  #sendIfFree(): void {
    if (this.#current !== null) return;
    this.#current = "collecting"; // a call that ends in `#take` must not start a request
    const calls = this.#take();
    this.#current = null;
    if (calls.size === 0) return;
    this.#current = { calls, sent: [], state: "unsent" };
    void this.#send(this.#current);
  }

  /** Takes the oldest calls, as far as they fit a request and have one token. */
  #take(): Set<PublishCall> {
    const now = this.options.runtime.clock.now();
    const calls = new Set<PublishCall>();
    let bytes = 0;
    let first: PublishCall["token"] = null;
    for (const call of this.#queue) {
      if (call.deadline <= now) {
        call.expire();
        continue;
      }
      const { token } = call;
      first ??= token;
      bytes += call.bytes;
      if (token === null || token.authorization !== first?.authorization) break;
      if (calls.size === MAX_PUBLISH_MESSAGES || bytes > MAX_PUBLISH_BYTES) break;
      this.#dequeue(call);
      calls.add(call);
    }
    return calls;
  }

  /** Goes on even if all its calls have ended, since an abort would cause a gap. Never rejects. */
  async #send(request: SharedPublish): Promise<void> {
    const calls = [...request.calls];
    const deadline = Math.max(...calls.map((call) => call.deadline));
    const sender = this.#senderWith(calls[0]?.token?.authorization);
    let failure: HedgerowError | null;
    do {
      try {
        await sender.publish(() => this.#beginAttempt(request), deadline);
        failure = null;
      } catch (error) {
        failure = HedgerowError.from(error);
      }
    } while (failure !== null && this.#endForbidden(request, failure));
    if (request.state === "in flight" && (failure === null || mayBeDone(failure))) this.#sequence++;
    for (const call of request.calls) this.#end(call, failure);
    this.#current = "collecting";
    const sendNext = () => {
      this.#current = null;
      this.#sendIfFree();
    };
    // The callers make their next calls in one tick. The first would leave without the others.
    if (calls.length > 1) afterTick(sendNext);
    else sendNext();
  }

  /** Ends the calls whose topic is outside the token's scope. Returns whether the others must be sent again. */
  #endForbidden(request: SharedPublish, failure: HedgerowError): boolean {
    if (failure.code !== "forbidden") return false;
    if (!request.sent.some(({ topic }) => topic === failure.key)) return false;
    for (const call of request.calls) {
      if (call.message.topic === failure.key) this.#end(call, failure);
    }
    request.state = "unsent";
    return request.calls.size > 0;
  }

  #beginAttempt(request: SharedPublish): PublishRequest {
    if (request.calls.size === 0)
      throw new NotSent(new HedgerowError("canceled", "publish: no caller waits any more"));
    request.state = "in flight";
    const messages = Array.from(request.calls, ({ message }) => message);
    request.sent = messages;
    const $typeName = "hedgerow.v1.PublishRequest";
    return { $typeName, publisher: this.#id, sequence: this.#sequence, messages };
  }

  #senderWith(authorization: string | undefined): Calls {
    if (this.#sender !== null && this.#sender.authorization === authorization)
      return this.#sender.calls;
    const calls = this.options.calls.with({
      graceMs: 0, // no node waits in this call, so it has no better error than a timeout
      headers: async () => headersWith(authorization),
      onRetry: (error) => {
        (this.#current as SharedPublish).state = error;
      },
    });
    this.#sender = { authorization, calls };
    return calls;
  }

  /** The error of a call whose signal has aborted, or whose deadline has passed. */
  #interruptionOf(call: PublishCall): HedgerowError {
    const { operation } = call;
    const reason = operation.ended as HedgerowError;
    const request = this.#queue.has(call) ? null : (this.#current as SharedPublish);
    if (request?.state === "in flight") return interruptedError("publish", reason);
    return operation.callerSignal?.aborted ? reason : unsentError(request, operation.timeoutMs);
  }

  /** Settles a call. `failure`: null after a success. */
  #end(call: PublishCall, failure: HedgerowError | null): void {
    this.#deadlines.delete(call);
    call.unfollow?.();
    if (failure === null) call.result.resolve();
    else call.result.reject(failure);
    if (this.#dequeue(call)) this.#sendIfFree();
    else if (typeof this.#current === "object") this.#current?.calls.delete(call);
  }

  /** Returns whether the call was queued. */
  #dequeue(call: PublishCall): boolean {
    const wasQueued = this.#queue.delete(call);
    if (wasQueued) this.#queuedBytes -= call.bytes;
    return wasQueued;
  }
}

/** Whether a node may have taken a request whose attempt has failed with this error. */
function mayBeDone(error: HedgerowError): boolean {
  return isOutcomeUnknownToClient(error) || error.code === "internal";
}

/** The error of a call that no node got within its timeout. It is not `timeout`, which would mean an unknown outcome. */
function unsentError(request: SharedPublish | null, timeoutMs: number): HedgerowError {
  if (typeof request?.state === "object") return request.state;
  const problem = `publish: not sent within ${Math.round(timeoutMs)} ms`;
  return new HedgerowError("overloaded", `${problem}: check the node, or publish less at once`);
}

function fullQueueError(): HedgerowError {
  const problem = `publish: ${MAX_QUEUED_BYTES / 2 ** 20} MiB of messages are waiting to be sent`;
  return new HedgerowError("overloaded", `${problem}: await earlier calls, or publish less`);
}
