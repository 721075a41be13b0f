import { HedgerowError } from "../errors.ts";
import type { Deadlines } from "../concurrency/deadlines.ts";
import { checkAcknowledgement } from "../rpc/acknowledgement.ts";
import { errorFromFetch } from "../rpc/errors.ts";
import type { Address } from "../rpc/port.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { Call, CallTarget, CallTracker } from "./call.ts";
import type { ClusterId } from "./cluster-id.ts";
import { MAX_CALLS, maxPendingBytes, tooManyCallsError } from "./link/limits.ts";
import type { RequestSender } from "./peer-session.ts";
import { type PeerResponse, replyError } from "./reply-error.ts";

const MESSAGE_TYPE = "application/proto";
/** Maximum requests of one method to one peer, since each takes a connection. */
export const MAX_REQUESTS = 64;

/** Data that all unary requests of a node share. */
export interface UnaryContext {
  readonly clock: Clock;
  readonly cluster: ClusterId;
  readonly deadlines: Deadlines;
  /** Maximum bytes of a request, and of a reply. */
  readonly maxCallBytes: number;
}

/** The calls of one method. */
interface MethodCalls {
  running: number;
  /** In FIFO order. */
  readonly waiting: Set<Call>;
}

/** The calls to one peer that each have their own Connect request: gossip and announcements. */
export class UnaryCalls implements CallTracker {
  readonly #methods = new Map<CallTarget, MethodCalls>();
  /** Calls in progress, what cancels their requests, and the requests' ends. */
  readonly #running = new Map<Call, { abort: AbortController; ended: Promise<void> }>();
  #waitingBytes = 0;

  constructor(
    private readonly address: Address,
    private readonly session: RequestSender,
    private readonly context: UnaryContext,
  ) {}

  get idle(): boolean {
    return this.#running.size === 0;
  }

  /** Resolves when the requests in progress have ended. */
  get ended(): Promise<unknown> {
    return Promise.all(this.#running.values().map(({ ended }) => ended));
  }

  /** The call fails with `unavailable` if too many wait. */
  add(call: Call): void {
    const method = this.#methods.getOrInsertComputed(call.target, () => ({
      running: 0,
      waiting: new Set(),
    }));
    call.tracker = this;
    if (method.running < MAX_REQUESTS) {
      this.#start(call, method);
      return;
    }
    const bytes = this.#waitingBytes + call.request.length;
    if (method.waiting.size >= MAX_CALLS || bytes > maxPendingBytes(this.context.maxCallBytes)) {
      call.fail(tooManyCallsError(call.target.desc));
      return;
    }
    this.#waitingBytes = bytes;
    method.waiting.add(call);
    this.context.deadlines.add(call);
  }

  abandoned(call: Call): void {
    this.#stopWaiting(call);
    this.#running.get(call)?.abort.abort();
  }

  /** Fails the calls that were not sent. */
  failWaiting(error: HedgerowError): void {
    for (const { waiting } of this.#methods.values()) {
      for (const call of waiting) {
        this.#stopWaiting(call);
        call.fail(error);
      }
    }
  }

  /** Cancels the requests in progress. Their calls may have been executed. */
  cut(): void {
    const message = `the connection to ${this.address} was closed`;
    for (const [call, { abort }] of this.#running) {
      call.fail(new HedgerowError("outcome_unknown", message));
      abort.abort();
    }
  }

  #stopWaiting(call: Call): void {
    if (this.#methods.get(call.target)?.waiting.delete(call)) {
      this.#waitingBytes -= call.request.length;
      this.context.deadlines.delete(call);
    }
  }

  #start(call: Call, method: MethodCalls): void {
    method.running++;
    this.context.deadlines.add(call);
    const abort = new AbortController();
    const ended = this.#run(call, abort.signal).then(() => {
      this.#running.delete(call);
      this.context.deadlines.delete(call);
      method.running--;
      const [next] = method.waiting;
      if (next === undefined) return;
      this.#stopWaiting(next);
      this.#start(next, method);
    });
    this.#running.set(call, { abort, ended });
  }

  /** Settles the call. Never rejects. */
  async #run(call: Call, signal: AbortSignal): Promise<void> {
    const { clock, cluster } = this.context;
    const sentAt = clock.now();
    if (call.deadline <= sentAt) return call.expire();
    try {
      const response = await this.#request(call, signal);
      await cluster.verify(response.headers);
      const error = replyError(cluster, MESSAGE_TYPE, response);
      if (error === null) call.succeed(response.body, checkAcknowledgement);
      else call.fail(error);
    } catch (error) {
      if (signal.aborted) this.session.closeIfSilent(sentAt);
      else call.fail(errorFromFetch(error, this.address));
    }
  }

  async #request(call: Call, signal: AbortSignal): Promise<PeerResponse> {
    const { cluster, maxCallBytes } = this.context;
    const { prefix, body } = call.request;
    const chunks: Uint8Array[] = [];
    let head = { status: 0, headers: new Headers() };
    let bytes = 0;
    const checkSize = (size: number) => {
      if (size <= maxCallBytes) return;
      const message = `the response of ${this.address} is over ${maxCallBytes} bytes`;
      throw new HedgerowError("outcome_unknown", message);
    };
    await this.session.send(call.target.path, {
      headers: {
        ...cluster.headers,
        "content-type": MESSAGE_TYPE,
        "connect-timeout-ms": String(call.remainingMs),
        ...call.trace,
      },
      body: prefix.length === 0 ? body : Buffer.concat([prefix, body]),
      signal,
      isContact: call.target.isContact,
      onResponse(status, headers) {
        head = { status, headers };
        checkSize(Number(headers.get("content-length")));
        return (chunk) => {
          bytes += chunk.length;
          checkSize(bytes);
          chunks.push(chunk);
          return false;
        };
      },
    });
    const reply = Bun.concatArrayBuffers(chunks, bytes, true);
    return { from: this.address, ...head, body: reply };
  }
}
