import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { StreamFrame, StreamFrameSchema, StreamOpen } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { currentTraceHeaders, inPresentTrace, traceHeaders } from "../../observe/trace-context.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { canceledError } from "../call.ts";
import { decode } from "../../rpc/codec.ts";
import { publicError } from "../../rpc/errors.ts";
import { DEFAULT_TIMEOUT_MS } from "../../rpc/limits.ts";
import type {
  Received,
  StreamCallOptions,
  PeerStreamInput,
  StreamKind,
  StreamRoute,
  StreamRules,
} from "../../rpc/port.ts";
import {
  type CallFrameFields,
  type CallMessage,
  FrameWriter,
  LinkReader,
  type LinkSink,
  type Outgoing,
  type ReceivedCallFrame,
} from "./frames.ts";
import {
  HEARTBEAT_MS,
  DEFAULT_STREAM_LIMITS,
  ENVELOPE_BYTES,
  FIRST_HEARTBEAT_MS,
  IDLE_HEARTBEATS,
  MAX_UNREAD_BYTES,
  MAX_UNSENT_BYTES,
  maxWaitingBytes,
  MISSED_HEARTBEATS,
  type StreamLimits,
  windowBytes,
} from "./limits.ts";
import { StreamTraffic } from "../../rpc/traffic.ts";
import { EventLoopBudget } from "../../flow/event-loop-budget.ts";
import { MultiplexedStream, type StreamTransport } from "./stream.ts";

/** Number of promises to await for the producer's next message, if the producer itself waits for nothing. */
const GATHERING_TURNS = 32;
/** Maximum shown characters of a kind's name. */
const MAX_KIND = 64;
const UNUSED = new HedgerowError("unavailable", "the link was closed while it was idle");

/** The calls of a link: those of this node, or those of the other one. */
export interface LinkCalls {
  /** Number of calls that have not ended. */
  readonly size: number;
  /** Whether the calls keep too much memory to wait for a silent peer. */
  readonly isBacklogged: boolean;
  receive(frame: ReceivedCallFrame): void;
  /** Sends waiting messages while the link is writable. */
  flush(): void;
  /** Ends all calls, since the connection is broken. */
  cut(error: HedgerowError): void;
}

interface LinkOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The other side, for errors. */
  readonly peer: string;
  /** Streams that the other side may open, by kind. Absent on the side that opens streams. */
  readonly routes?: ReadonlyMap<string, StreamRoute>;
  readonly limits?: StreamLimits | undefined;
  /** Counts the streams. Default: not counted. */
  readonly traffic?: StreamTraffic | undefined;
  /** Free bytes that the transport needs before each result of `next`. Default 0. */
  readonly room?: number | undefined;
  /** Disables heartbeats, for two ends in one process. Default false. */
  readonly isSilent?: boolean;
  /**
   * Called once, when the link accepts no more streams. With `isCut` the transport must stop sending at once, since the
   * owner may reuse the memory of the last result of `next`.
   */
  readonly onEnd?: (isCut: boolean) => void;
  /** Called when the heartbeats of a link with calls stop since it is idle, and when they start again. */
  readonly onQuiet?: (isQuiet: boolean) => void;
}

/**
 * One side of a connection with many streams and calls. One side opens them, the other serves them. This class does no
 * I/O. A transport passes the results of `next`, in order, to `receive` of the other side. The transport is HTTP between
 * processes, and a simulated network in the simulation.
 *
 * Each stream is a `MultiplexedStream`, and `LinkCalls` has the calls. Both write to one `FrameWriter`, and wait while
 * it is full. A link without `LinkCalls` is one of the method Carry, whose heartbeats never stop.
 */
export class StreamLink implements StreamTransport, LinkSink {
  readonly limits: StreamLimits;
  readonly budget: EventLoopBudget;
  readonly #traffic: StreamTraffic;
  readonly #streams = new Map<number, MultiplexedStream>();
  /** Ids of the streams that do not count against `maxStreams`. */
  readonly #exempt = new Set<number>();
  /** Streams that wait to send, in FIFO order. */
  readonly #queue = new Set<MultiplexedStream>();
  /** Streams that the other side has not accepted, and what to call when it does. */
  readonly #opening = new Map<number, () => void>();
  readonly #writer: FrameWriter;
  readonly #reader: LinkReader;
  #calls: LinkCalls | null = null;
  #lastId = 0;
  /** Unread bytes of all streams. */
  #waiting = 0;
  /** Frames of calls in the last received data. */
  #receivedCalls = 0;
  #receipts = 0;
  /** `#receipts` at the last heartbeat. */
  #receiptsBefore = 0;
  #missedHeartbeats = 0;
  #idleHeartbeats = 0;
  #heartbeat: Timer | null = null;
  #wake: (() => void) | null = null;
  #isQuiet = false;
  #isRetired = false;
  #refusal: HedgerowError | null = null;
  #end: HedgerowError | null = null;

  constructor(private readonly options: LinkOptions) {
    this.limits = options.limits ?? DEFAULT_STREAM_LIMITS;
    this.budget = EventLoopBudget.of(options.clock);
    this.#traffic = options.traffic ?? new StreamTraffic();
    this.#reader = new LinkReader(options.peer, this);
    this.#writer = new FrameWriter(options.room);
    if (options.isSilent !== true) this.#scheduleHeartbeat(this.#firstHeartbeatMs);
  }

  /** Makes this a link with calls. */
  attach(calls: LinkCalls): void {
    this.#calls = calls;
  }

  /** Whether new calls and streams belong on another link. */
  get isRetired(): boolean {
    return this.#isRetired || this.#end !== null;
  }

  /** The error for new calls and streams after `drain`; null before. */
  get refusal(): HedgerowError | null {
    return this.#refusal;
  }

  /** A number that grows whenever data arrives. */
  get receipts(): number {
    return this.#receipts;
  }

  get hasStreams(): boolean {
    return this.#streams.size > 0;
  }

  /** Whether the link has been closed or cut. */
  get ended(): boolean {
    return this.#end !== null;
  }

  /** Whether this side opens streams. */
  get #opens(): boolean {
    return this.options.routes === undefined;
  }

  get #firstHeartbeatMs(): number {
    return this.#opens ? HEARTBEAT_MS : FIRST_HEARTBEAT_MS;
  }

  /** Whether the transport may still read the last body that `next` returned. */
  get lends(): boolean {
    return this.#writer.lends;
  }

  get idle(): boolean {
    return this.#streams.size === 0 && (this.#calls?.size ?? 0) === 0;
  }

  get writable(): boolean {
    return this.#writer.unsent < MAX_UNSENT_BYTES;
  }

  /** See `Peers.stream`. */
  open<H extends DescMessage>(
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    { signal, timeoutMs = DEFAULT_TIMEOUT_MS, onEnd }: StreamCallOptions = {},
  ): Promise<Received> {
    const { peer, clock } = this.options;
    const what = `${kind.name} to ${peer}`;
    if (signal?.aborted) return Promise.reject(canceledError(what, signal));
    if (this.#end !== null) return Promise.reject(this.#end);
    if (!this.#allows(kind)) return Promise.reject(tooMany(this.limits));
    const stream = new MultiplexedStream(++this.#lastId, "client", this, { isBytes: kind.isBytes });
    this.#streams.set(stream.id, stream);
    if (kind.isExempt) this.#exempt.add(stream.id);
    this.#traffic.opened++;
    this.onBegun();
    const bytes = toBinary(kind.opening, create(kind.opening, opening));
    const open = { kind: kind.name, opening: bytes, ...currentTraceHeaders() };
    this.sendFrame({ stream: stream.id, open });
    const send = inPresentTrace(() => stream.send(input)); // another stream's trace may have opened the link
    stream.grant();
    return new Promise((resolve, reject) => {
      const abort = () => stream.fail(canceledError(what, signal as AbortSignal));
      const late = () =>
        stream.fail(
          new HedgerowError("timeout", `${what}: not accepted within ${Math.round(timeoutMs)} ms`),
        );
      const timer = clock.schedule(timeoutMs, late);
      signal?.addEventListener("abort", abort, { once: true });
      this.#opening.set(stream.id, () => {
        timer.cancel();
        this.#opening.delete(stream.id);
        if (onEnd !== undefined) stream.atEnd(() => onEnd(stream.reason));
        resolve(stream.messages);
        send();
      });
      stream.atEnd(() => {
        timer.cancel();
        signal?.removeEventListener("abort", abort);
        if (this.#opening.delete(stream.id)) reject(stream.reason ?? endedUntaken(what));
      });
    });
  }

  /** Returns the next bytes for the other side; null at the end. The previous bytes have been sent. */
  async next(): Promise<Outgoing | null> {
    this.#writer.passed();
    while (this.#writer.unsent === 0) {
      if (this.#end !== null) return null;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (!this.#isAlone) await this.#gather();
    if (this.#calls === null || this.hasStreams) await this.budget.over();
    const next = this.#writer.take();
    this.#calls?.flush();
    for (const stream of this.#queue) {
      if (!this.writable) break;
      this.#queue.delete(stream);
      stream.flush();
    }
    return next;
  }

  /** Receives bytes of the other side, cut anywhere. Returns whether their memory can be reused. */
  receive(bytes: Uint8Array): boolean {
    if (this.#end !== null) return true;
    this.#receipts++;
    this.#receivedCalls = 0;
    try {
      const isFree = this.#reader.push(bytes);
      if (this.#isQuiet && !this.#reader.isBetweenEnvelopes) this.onBegun();
      return isFree;
    } catch (error) {
      this.cut(HedgerowError.from(error));
      return false;
    }
  }

  /** Sends new calls and streams to another link. The opening side closes this link after the last one has ended. */
  retire(): void {
    if (this.isRetired) return;
    this.#isRetired = true;
    if (!this.#opens) this.sendCallNotice({ leaving: true });
    this.onEnded();
  }

  /** On the serving side: rejects new calls and streams with `error`, and closes after the last one has ended. */
  drain(error: HedgerowError): void {
    this.retire();
    this.#refusal = error;
    this.onEnded();
  }

  /** Ends all streams with `error`, which the other side receives. */
  failStreams(error: HedgerowError): void {
    for (const stream of [...this.#streams.values()]) stream.fail(error);
  }

  /** Ends all streams and calls with `error`, and then the link. The other side receives all that was sent. */
  close(error: HedgerowError): void {
    this.failStreams(error);
    if (this.#end !== null) return;
    if (!this.#opens && this.#calls?.size === 0) this.sendCallNotice({ finished: true });
    this.#stop(error, false);
    this.#calls?.cut(error);
  }

  /** Ends the streams that the other side has not accepted. */
  cutOpenings(error: HedgerowError): void {
    for (const id of [...this.#opening.keys()]) this.#streams.get(id)?.cut(error);
  }

  /** Ends all streams and calls, since the connection is broken. */
  cut(error: HedgerowError): void {
    this.#stop(error, true);
    this.#writer.end();
    this.#calls?.cut(error);
    for (const stream of [...this.#streams.values()]) stream.cut(error);
  }

  /** Called when a call or stream begins. Starts the heartbeats of a quiet link. */
  onBegun(): void {
    if (!this.#isQuiet || this.#end !== null) return;
    this.#scheduleHeartbeat(this.#firstHeartbeatMs);
    this.#setQuiet(false);
  }

  /** Called when a call or stream has ended. Closes a retired link after the last one. */
  onEnded(): void {
    if (!this.#isRetired || this.#end !== null || !this.idle) return;
    if (this.#opens || this.#refusal !== null) this.close(UNUSED);
  }

  onCall(frame: ReceivedCallFrame): void {
    this.#receivedCalls++;
    if (this.#end === null) this.#calls?.receive(frame);
  }

  /** See `FrameWriter.addCall`. */
  sendCall(
    id: number,
    method: number,
    timeoutMs: number,
    message: CallMessage,
    rare?: CallFrameFields,
  ): void {
    this.#writer.addCall(id, method, timeoutMs, message, rare);
    this.#ready();
  }

  sendCallNotice(fields: CallFrameFields): void {
    this.#writer.addCallNotice(fields);
    this.#ready();
  }

  /** Sends an envelope without frames, unless other data waits. */
  sendHeartbeat(): void {
    if (this.#writer.unsent > 0) return;
    this.#writer.addHeartbeat();
    this.#ready();
  }

  onMessage(id: number, data: Uint8Array): void {
    this.#traffic.rx.messages++;
    this.#traffic.rx.bytes += data.length;
    this.#streams.get(id)?.receiveMessage(data);
  }

  beginsParts(id: number, bytes: number): boolean {
    const stream = this.#streams.get(id);
    if (stream?.isBytes !== true) return false;
    this.#traffic.rx.messages++;
    stream.beginMessage(bytes);
    return true;
  }

  passesOn(id: number): boolean {
    return this.#streams.get(id)?.passesOn !== false;
  }

  onPart(id: number, data: Uint8Array): void {
    this.#traffic.rx.bytes += data.length;
    this.#streams.get(id)?.receivePart(data);
  }

  onEnvelope(): void {
    this.#checkRead();
  }

  onFrame(frame: StreamFrame): void {
    const { stream: id, open, taken } = frame;
    this.#checkRead();
    if (open !== undefined && this.#end === null) this.#take(id, open);
    if (taken) this.#opening.get(id)?.();
    this.#streams.get(id)?.receiveFrame(frame);
  }

  sendMessage(stream: number, data: Uint8Array): Promise<void> | undefined {
    this.#traffic.tx.messages++;
    this.#traffic.tx.bytes += data.length;
    const lent = this.#writer.addMessage(stream, data);
    this.#ready();
    return lent;
  }

  sendFrame(frame: MessageInitShape<typeof StreamFrameSchema>): void {
    this.#writer.addFrame(frame);
    this.#ready();
  }

  queue(stream: MultiplexedStream): void {
    this.#queue.add(stream);
  }

  window(): number {
    return windowBytes(this.limits, this.#streams.size);
  }

  keep(bytes: number): void {
    this.#waiting += bytes;
  }

  hasRoom(bytes: number): boolean {
    return this.#waiting + bytes <= maxWaitingBytes(this.limits);
  }

  remove(stream: MultiplexedStream): void {
    if (this.#streams.delete(stream.id)) this.#traffic.ended++;
    this.#exempt.delete(stream.id);
    this.#queue.delete(stream);
    this.onEnded();
  }

  /** Whether one more stream of this kind may be open. */
  #allows(kind: StreamKind | undefined): boolean {
    if (kind?.isExempt) return true;
    return this.#streams.size - this.#exempt.size < this.limits.maxStreams;
  }

  /** Whether the link carries one call at a time, so no other message is almost ready. */
  get #isAlone(): boolean {
    return (
      this.#calls !== null && !this.hasStreams && this.#calls.size <= 1 && this.#receivedCalls <= 1
    );
  }

  /** Waits for messages that are almost ready, up to a full envelope. This only awaits promises, and takes no time. */
  async #gather(): Promise<void> {
    let before = 0;
    while (before !== this.#writer.unsent && this.#writer.unsent < ENVELOPE_BYTES) {
      before = this.#writer.unsent;
      for (let i = 0; i < GATHERING_TURNS; i++) await null;
    }
  }

  /** Throws if the other side has sent much, and has read nothing. */
  #checkRead(): void {
    if (this.#writer.copied <= this.limits.maxMessageBytes + MAX_UNREAD_BYTES) return;
    throw new HedgerowError("overloaded", "the other side does not read its responses");
  }

  /** Serves a stream that the other side has opened. */
  #take(id: number, { kind, opening, traceparent, tracestate }: StreamOpen): void {
    if (this.#opens) {
      throw new HedgerowError("invalid_argument", "streams are opened by the other side");
    }
    if (id <= this.#lastId) {
      throw new HedgerowError("invalid_argument", "a stream was opened twice");
    }
    this.#lastId = id;
    const route = this.options.routes?.get(kind);
    const failure = (error: unknown) => this.#publicFailure(kind, route, error);
    const stream = new MultiplexedStream(id, "server", this, {
      ...route,
      isBytes: route?.kind.isBytes,
      trace: traceHeaders(traceparent, tracestate),
      failure,
    });
    const isAllowed = this.#allows(route?.kind);
    this.#streams.set(id, stream);
    if (route?.kind.isExempt) this.#exempt.add(id);
    this.#traffic.taken++;
    this.onBegun();
    if (this.#refusal !== null) stream.fail(this.#refusal);
    else if (!isAllowed) stream.fail(tooMany(this.limits));
    else if (route === undefined) stream.fail(noSuchKind(kind));
    else this.#serve(stream, route, opening);
  }

  #serve(stream: MultiplexedStream, route: StreamRoute, opening: Uint8Array): void {
    const taken = (async () => {
      route.check?.();
      return route.handle(decode(route.kind.opening, opening), stream.messages, stream);
    })();
    taken.then(
      (replies) => {
        if (!stream.over) {
          this.sendFrame({ stream: stream.id, taken: true });
          stream.grant();
        }
        stream.send(replies);
      },
      (error: unknown) => stream.fail(this.#publicFailure(route.kind.name, undefined, error)),
    );
  }

  /** Returns the error that the other side may see. Logs defects. */
  #publicFailure(kind: string, rules: StreamRules | undefined, error: unknown): HedgerowError {
    const seen = (rules?.failure ?? publicError)(error);
    if (seen.code === "internal") {
      this.options.logger.error("stream failed", { kind, error: messageOf(error) });
    }
    return seen;
  }

  #ready(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }

  #setQuiet(isQuiet: boolean): void {
    this.#isQuiet = isQuiet;
    this.options.onQuiet?.(isQuiet);
  }

  #scheduleHeartbeat(ms: number): void {
    this.#heartbeat = this.options.clock.schedule(ms, () => this.#onHeartbeat());
  }

  #onHeartbeat(): void {
    const isHeard = this.#receipts !== this.#receiptsBefore;
    this.#receiptsBefore = this.#receipts;
    this.#missedHeartbeats = isHeard ? 0 : this.#missedHeartbeats + 1;
    this.#idleHeartbeats = this.idle ? this.#idleHeartbeats + 1 : 0;
    const isSilent = this.#missedHeartbeats >= MISSED_HEARTBEATS;
    // A silent caller may only be paused. A server that has not responded to any call for so long is unreachable.
    const mayRest = this.idle && this.#reader.isBetweenEnvelopes && !(isSilent && this.#opens);
    if (this.#calls !== null && mayRest) {
      this.#setQuiet(true);
      return;
    }
    if (isSilent) this.#onSilence();
    else if (this.#calls === null && this.#opens && this.#idleHeartbeats >= IDLE_HEARTBEATS) {
      this.close(UNUSED);
    }
    if (this.#end !== null) return;
    this.sendHeartbeat();
    this.#scheduleHeartbeat(HEARTBEAT_MS);
  }

  /** Streams end. Calls wait for their deadlines, since a paused process responds when it resumes. */
  #onSilence(): void {
    const error = silent(this.options.peer);
    const calls = this.#calls;
    if (calls === null || calls.size === 0 || calls.isBacklogged) {
      this.cut(error);
      return;
    }
    this.failStreams(error);
    this.retire();
  }

  #stop(error: HedgerowError, isCut: boolean): void {
    if (this.#end !== null) return;
    this.#end = error;
    this.#heartbeat?.cancel();
    this.#ready();
    this.options.onEnd?.(isCut);
  }
}

function tooMany({ maxStreams }: StreamLimits): HedgerowError {
  return new HedgerowError("overloaded", `${maxStreams} streams are open to this node already`);
}

function noSuchKind(kind: string): HedgerowError {
  const shown = kind.slice(0, MAX_KIND);
  return new HedgerowError("not_supported", `no streams of the kind ${shown} here`);
}

function endedUntaken(what: string): HedgerowError {
  return new HedgerowError("outcome_unknown", `${what}: ended before the other node accepted it`);
}

function silent(peer: string): HedgerowError {
  const ms = HEARTBEAT_MS * MISSED_HEARTBEATS;
  return new HedgerowError("outcome_unknown", `no data from ${peer} for ${ms} ms`);
}
