import type { Message } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import type { Deadlines, Expiring } from "../../flow/deadlines.ts";
import type { Logger } from "../../observe/logger.ts";
import { type TraceHeaders, traceHeaders } from "../../observe/trace-context.ts";
import { fromBatchError, handlerError, toBatchError } from "../../rpc/errors.ts";
import { MAX_TIMEOUT_MS } from "../../rpc/limits.ts";
import type { PeerRoute, ServedCall } from "../../rpc/port.ts";
import { pathOf, replyTooLarge } from "../../rpc/server.ts";
import type { MethodTraffic } from "../../rpc/traffic.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { type Call, type CallTarget, type CallTracker, tooManyCallsError } from "../call.ts";
import { decodeCallMessage, encodeCallMessage } from "../call-codec.ts";
import { type CallMessage, LENT_BYTES, NO_BYTES, type ReceivedCallFrame } from "./frames.ts";
import {
  MAX_CALLS,
  MAX_ENVELOPE_BYTES,
  maxPendingBytes,
  SILENCE_MS,
  SMALL_CALL_BYTES,
} from "./limits.ts";
import type { LinkCalls, Link } from "./link.ts";

// Both sides of the calls on a link. CallFrame in peer.proto describes their frames.

/** Calls after which a link is retired, since their ids have 32 bits. */
const MAX_ID = 2 ** 30;
/** Size of a part of a large reply. */
const PART_BYTES = LENT_BYTES;
/** Maximum bytes of parts that have not arrived. A small reply waits behind these in the system's buffers. */
const PARTS_WINDOW_BYTES = 512 * 1024;
/** Extra time for a handler to report its own timeout, before the call is ended. */
const LATE_MS = 50;
/** Milliseconds for which one scan of all calls finds the deadlines. */
const NEAR_MS = 50;
/** Maximum methods of one link. A node has about 30. */
const MAX_METHODS = 1_024;

interface OutgoingCallsOptions {
  /** The other side, for errors. */
  readonly peer: string;
  readonly maxCallBytes: number;
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  /** Takes a call that was not sent, since the server has asked for another link. */
  readonly redirect: (call: Call) => void;
}

/** A reply that arrives in parts. */
interface PartialReply {
  readonly bytes: Uint8Array;
  filled: number;
}

/** The calls of this node on one link. A call waits until the server has accepted the link, and the link is writable. */
export class OutgoingCalls implements LinkCalls, CallTracker {
  readonly isBacklogged = false;
  /** Calls that were not sent, in FIFO order. */
  readonly #waiting = new Set<Call>();
  readonly #sent = new Map<number, Call>();
  readonly #partial = new Map<number, PartialReply>();
  readonly #methods = new Map<CallTarget, number>();
  readonly #maxBytes: number;
  readonly #deadlines: DeferredDeadlines;
  /** Bytes of all requests. */
  #bytes = 0;
  #lastId = 0;
  #isAccepted = false;

  constructor(
    private readonly link: Link,
    private readonly options: OutgoingCallsOptions,
  ) {
    this.#maxBytes = maxPendingBytes(options.maxCallBytes);
    const calls = () => [...this.#waiting, ...this.#sent.values()];
    this.#deadlines = new DeferredDeadlines(options, calls);
    link.attach(this);
  }

  get size(): number {
    return this.#waiting.size + this.#sent.size;
  }

  /** The call fails with `overloaded` if the link has too many. */
  add(call: Call): void {
    if (this.size >= MAX_CALLS || this.#bytes + call.request.length > this.#maxBytes) {
      call.fail(tooManyCallsError(call.target.desc));
      return;
    }
    this.#bytes += call.request.length;
    call.tracker = this;
    this.#deadlines.add(call);
    this.link.onBegun();
    if (this.#isAccepted && this.#waiting.size === 0 && this.link.writable) this.#send(call);
    else this.#waiting.add(call);
  }

  /** Starts sending, since the server has accepted the link. */
  start(): void {
    this.#isAccepted = true;
    this.flush();
  }

  flush(): void {
    if (this.#waiting.size === 0 || !this.#isAccepted) return;
    for (const call of this.#waiting) {
      if (!this.link.writable) return;
      this.#waiting.delete(call);
      this.#send(call);
    }
  }

  receive(frame: ReceivedCallFrame): void {
    if (frame.id === 0) {
      this.#onNotice(frame);
      return;
    }
    const { message, totalBytes, error } = frame;
    if (totalBytes) this.link.sendCallNotice({ credit: message.length });
    const call = this.#sent.get(frame.id);
    if (call === undefined) return; // the caller has left
    const reply = totalBytes ? this.#addPart(call.id, message, totalBytes) : message;
    if (reply === null) return;
    this.#remove(call);
    if (error === undefined) call.succeed(reply);
    else call.fail(fromBatchError(error));
    this.link.onEnded();
  }

  abandoned(call: Call): void {
    this.#remove(call);
    if (call.id !== 0) {
      this.link.sendCallNotice({ id: call.id, cancel: true });
      const isSilent = this.link.receipts === call.receiptsBefore && call.elapsedMs >= SILENCE_MS;
      if (isSilent) this.link.retire(); // the connection may be broken, as after a partition
    }
    this.link.onEnded();
  }

  /** Removes the calls that were not sent. */
  takeWaiting(): Call[] {
    const calls = [...this.#waiting];
    for (const call of calls) this.#remove(call);
    return calls;
  }

  cut(error: HedgerowError): void {
    this.#deadlines.stop();
    const { code, message, cause } = error;
    const isUnknown = code === "outcome_unknown";
    const unsent = isUnknown ? new HedgerowError("unavailable", message, { cause }) : error;
    for (const call of this.takeWaiting()) call.fail(unsent);
    this.#failSent(isUnknown ? error : new HedgerowError("outcome_unknown", message, { cause }));
  }

  #send(call: Call): void {
    const { target, trace } = call;
    call.id = ++this.#lastId;
    call.receiptsBefore = this.link.receipts;
    this.#sent.set(call.id, call);
    const known = this.#methods.get(target);
    const method = known ?? this.#methods.size + 1;
    if (known === undefined) this.#methods.set(target, method);
    const rare = known === undefined ? { name: target.path, ...trace } : trace;
    this.link.sendCall(call.id, method, call.remainingMs, call.request, rare);
    if (call.id === MAX_ID) this.link.retire();
  }

  #onNotice({ leaving, finished }: ReceivedCallFrame): void {
    if (!leaving && !finished) return;
    const waiting = this.takeWaiting();
    if (finished) {
      const message = `${this.options.peer} closed the link before the request arrived`;
      const error = new HedgerowError("unavailable", message);
      this.#failSent(error);
      this.link.streams.cutOpenings(error);
    }
    this.link.retire();
    for (const call of waiting) this.options.redirect(call);
    this.link.onEnded();
  }

  /** Returns the reply when it is complete. Throws `invalid_argument` for parts that do not fit. */
  #addPart(id: number, part: Uint8Array, totalBytes: number): Uint8Array | null {
    if (totalBytes > MAX_ENVELOPE_BYTES) throw malformedPartError();
    const reply = this.#partial.get(id) ?? { bytes: uninitialized(totalBytes), filled: 0 };
    this.#partial.set(id, reply);
    if (reply.filled + part.length > reply.bytes.length) throw malformedPartError();
    reply.bytes.set(part, reply.filled);
    reply.filled += part.length;
    return reply.filled === reply.bytes.length ? reply.bytes : null;
  }

  #failSent(error: HedgerowError): void {
    for (const call of this.#sent.values()) {
      this.#remove(call);
      call.fail(error);
    }
  }

  #remove(call: Call): void {
    this.#bytes -= call.request.length;
    if (call.id === 0) this.#waiting.delete(call);
    else this.#sent.delete(call.id);
    if (this.#partial.size > 0) this.#partial.delete(call.id);
  }
}

interface CountedRoute extends PeerRoute {
  readonly traffic: MethodTraffic;
}

/** Data that the links of a server share. */
export interface CallService {
  readonly clock: Clock;
  readonly logger: Logger;
  /** By path. */
  readonly routes: ReadonlyMap<string, CountedRoute>;
  readonly deadlines: Deadlines;
  /** Maximum bytes of a request, and of a reply. */
  readonly maxCallBytes: number;
}

/**
 * The calls of the other node on one link. A call ends when its reply is sent, its caller leaves, or its deadline
 * passes. Small replies are sent first. Large ones follow in parts, as fast as the caller confirms them.
 */
export class IncomingCalls implements LinkCalls {
  readonly #calls = new Map<number, IncomingCall>();
  /** Calls whose replies wait, in FIFO order. */
  readonly #small = new Set<IncomingCall>();
  readonly #large = new Set<IncomingCall>();
  /** Paths by the caller's numbers. */
  readonly #methods = new Map<number, string>();
  readonly #maxBytes: number;
  readonly #deadlines: DeferredDeadlines;
  #requestBytes = 0;
  #replyBytes = 0;
  /** Bytes of parts that may still be sent. */
  #credit = PARTS_WINDOW_BYTES;
  #lastId = 0;

  constructor(
    private readonly link: Link,
    private readonly service: CallService,
  ) {
    this.#maxBytes = maxPendingBytes(service.maxCallBytes);
    this.#deadlines = new DeferredDeadlines(service, () => this.#calls.values());
    link.attach(this);
  }

  get size(): number {
    return this.#calls.size;
  }

  get isBacklogged(): boolean {
    return this.#replyBytes > this.#maxBytes;
  }

  receive(frame: ReceivedCallFrame): void {
    if (frame.method !== 0) {
      this.#serve(frame);
      return;
    }
    if (frame.credit) {
      this.#credit = Math.min(PARTS_WINDOW_BYTES, this.#credit + frame.credit);
      this.flush();
    }
    const call = frame.cancel ? this.#calls.get(frame.id) : undefined;
    if (call === undefined) return;
    this.#abort(call, callerLeftError());
    this.link.onEnded();
  }

  flush(): void {
    if (this.#small.size + this.#large.size === 0) return;
    for (const call of this.#small) {
      if (!this.link.writable) return;
      this.link.sendCall(call.id, 0, 0, call.unsentReply as CallMessage);
      this.#remove(call);
    }
    for (const call of this.#large) if (!this.#sendParts(call)) return;
    this.link.onEnded();
  }

  cut(): void {
    this.#deadlines.stop();
    for (const call of this.#calls.values()) this.#abort(call, callerLeftError());
  }

  /** Fails the calls whose handlers still run. */
  failRunning(error: HedgerowError): void {
    for (const call of this.#calls.values()) if (call.unsentReply === null) this.fail(call, error);
  }

  /** Sends the error, unless the call has ended. */
  fail(call: IncomingCall, thrown: unknown): void {
    const error = handlerError(thrown, pathOf(call.route.method), this.service.logger);
    if (!this.#calls.has(call.id)) return;
    this.link.sendCallNotice({ id: call.id, error: toBatchError(error) });
    this.#abort(call, error);
    this.link.onEnded();
  }

  #serve({
    id,
    method,
    name,
    timeoutMs,
    message,
    traceparent,
    tracestate,
  }: ReceivedCallFrame): void {
    if (id <= this.#lastId || method > MAX_METHODS) {
      throw new HedgerowError("invalid_argument", "a call has an invalid id or method");
    }
    this.#lastId = id;
    if (name) this.#methods.set(method, name.slice(0, 256));
    const { routes, clock } = this.service;
    const path = this.#methods.get(method) ?? "";
    const route = routes.get(path);
    if (route === undefined) {
      const error = new HedgerowError("not_supported", `nothing is served at ${path}`);
      this.link.sendCallNotice({ id, error: toBatchError(error) });
      return;
    }
    route.traffic.begun++;
    route.traffic.requestBytes += message.length;
    const refusal = this.link.refusal ?? this.#limitError(route, message.length);
    const allowedMs = Math.min(timeoutMs, MAX_TIMEOUT_MS);
    const deadline = clock.now() + allowedMs + LATE_MS;
    const trace = traceHeaders(traceparent, tracestate);
    const call = new IncomingCall(this, id, route, message.length, allowedMs, deadline, trace);
    this.#calls.set(id, call);
    this.#requestBytes += message.length;
    if (refusal !== null) {
      this.fail(call, refusal);
      return;
    }
    this.#deadlines.add(call);
    this.link.onBegun();
    try {
      route.handle(decodeCallMessage(route.method.input, message), call).then(
        (reply) => this.#succeed(call, reply as Message),
        (error: unknown) => this.fail(call, error),
      );
    } catch (error) {
      this.fail(call, error);
    }
  }

  /** Returns the error for a request that exceeds a limit, or null. */
  #limitError({ method }: CountedRoute, bytes: number): HedgerowError | null {
    const { maxCallBytes } = this.service;
    if (bytes > maxCallBytes) return requestTooLargeError(maxCallBytes);
    if (this.isBacklogged) {
      const message = `${method.name}: too many replies to this caller are unread: try again later`;
      return new HedgerowError("overloaded", message);
    }
    const isFull = this.size >= MAX_CALLS || this.#requestBytes + bytes > this.#maxBytes;
    return isFull ? tooManyCallsError(method) : null;
  }

  #succeed(call: IncomingCall, message: Message): void {
    if (!this.#calls.has(call.id)) return;
    const { maxCallBytes } = this.service;
    let reply: CallMessage;
    try {
      reply = encodeCallMessage(call.route.method.output, message);
      if (reply.length > maxCallBytes) throw replyTooLarge(maxCallBytes);
    } catch (error) {
      this.fail(call, error);
      return;
    }
    call.route.traffic.succeeded(reply.length);
    const isSmall = reply.length <= SMALL_CALL_BYTES;
    if (isSmall && this.link.writable) {
      this.link.sendCall(call.id, 0, 0, reply);
      this.#remove(call);
      this.link.onEnded();
      return;
    }
    call.unsentReply = reply;
    this.#replyBytes += reply.length;
    (isSmall ? this.#small : this.#large).add(call);
    this.flush();
  }

  /** Returns whether the whole reply has been sent. */
  #sendParts(call: IncomingCall): boolean {
    const { prefix, body, length: totalBytes } = call.unsentReply as CallMessage;
    while (call.sentBodyBytes < body.length) {
      if (this.#credit <= 0 || !this.link.writable) return false;
      const first = call.sentBodyBytes === 0 ? prefix : NO_BYTES;
      const rest = body.subarray(call.sentBodyBytes, call.sentBodyBytes + PART_BYTES);
      const part = { prefix: first, body: rest, length: first.length + rest.length };
      this.link.sendCall(call.id, 0, 0, part, { totalBytes });
      call.sentBodyBytes += rest.length;
      this.#credit -= part.length;
    }
    this.#remove(call);
    return true;
  }

  #abort(call: IncomingCall, error: HedgerowError): void {
    if (call.unsentReply === null) call.route.traffic.failed(error.code);
    this.#remove(call);
    call.abort(error);
  }

  #remove(call: IncomingCall): void {
    this.#calls.delete(call.id);
    this.#requestBytes -= call.requestBytes;
    if (call.unsentReply === null) return;
    this.#replyBytes -= call.unsentReply.length;
    this.#small.delete(call);
    this.#large.delete(call);
  }
}

class IncomingCall implements ServedCall, Expiring {
  /** Set while the reply waits to be sent. */
  unsentReply: CallMessage | null = null;
  sentBodyBytes = 0;
  #controller: AbortController | null = null;
  #reason: HedgerowError | null = null;

  constructor(
    private readonly calls: IncomingCalls,
    readonly id: number,
    readonly route: CountedRoute,
    readonly requestBytes: number,
    readonly timeoutMs: number,
    readonly deadline: number,
    readonly trace: TraceHeaders | undefined,
  ) {}

  /** Created at first use, since most handlers do not need it. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== null) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  abort(reason: HedgerowError): void {
    this.#reason = reason;
    this.#controller?.abort(reason);
  }

  expire(): void {
    this.calls.fail(this, new HedgerowError("timeout", `not done within ${this.timeoutMs} ms`));
  }
}

/**
 * Passes the calls of a link to `Deadlines` only when their deadline is near. Most calls end long before, and then cost
 * one comparison. A call that has ended ignores its deadline.
 */
class DeferredDeadlines {
  #timer: Timer | null = null;
  #firesAt = Number.POSITIVE_INFINITY;
  /** Deadlines up to this time have been passed on. */
  #passedUntil = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly context: { readonly clock: Clock; readonly deadlines: Deadlines },
    private readonly calls: () => Iterable<Expiring>,
  ) {}

  add(call: Expiring): void {
    if (call.deadline <= this.#passedUntil) this.context.deadlines.add(call);
    else if (call.deadline < this.#firesAt) this.#arm(call.deadline);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#firesAt = Number.POSITIVE_INFINITY;
  }

  #arm(at: number): void {
    const { clock } = this.context;
    this.#timer?.cancel();
    this.#firesAt = at;
    this.#timer = clock.schedule(at - clock.now(), () => {
      this.stop();
      this.#passedUntil = clock.now() + NEAR_MS;
      for (const call of this.calls()) this.add(call);
    });
  }
}

function uninitialized(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length);
}

export function requestTooLargeError(maxBytes: number): HedgerowError {
  return new HedgerowError("too_large", `the request is over ${maxBytes} bytes: shorten it`);
}

function malformedPartError(): HedgerowError {
  return new HedgerowError("invalid_argument", "the parts of a reply do not fit its length");
}

function callerLeftError(): HedgerowError {
  return new HedgerowError("canceled", "the caller left");
}
