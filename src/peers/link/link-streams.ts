import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { HedgerowError, messageOf } from "../../errors.ts";
import { EventLoopBudget } from "../../concurrency/event-loop-budget.ts";
import type { StreamFrame, StreamFrameSchema, StreamOpen } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { currentTraceHeaders, inCurrentTrace, traceHeaders } from "../../observe/trace-context.ts";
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
import { StreamTraffic } from "../../rpc/traffic.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { canceledError } from "../call.ts";
import {
  DEFAULT_STREAM_LIMITS,
  maxWaitingBytes,
  type StreamLimits,
  windowBytes,
} from "./limits.ts";
import { MultiplexedStream, type StreamTransport } from "./stream.ts";

/** Maximum shown characters of a kind's name. */
const MAX_KIND = 64;

export interface LinkStreamsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The other side, for errors. */
  readonly peer: string;
  /** Streams that the other side may open, by kind. Absent on the side that opens streams. */
  readonly routes?: ReadonlyMap<string, StreamRoute>;
  readonly limits?: StreamLimits | undefined;
  /** Returns the number of streams that share the credit. Default: those of this link. */
  readonly countSharing?: (() => number) | undefined;
  /** Counts the streams. Default: not counted. */
  readonly traffic?: StreamTraffic | undefined;
}

/** The operations of a link that its streams need. */
export interface StreamsHost extends Pick<
  StreamTransport,
  "writable" | "sendMessage" | "sendFrame"
> {
  readonly endError: HedgerowError | null;
  readonly refusal: HedgerowError | null;
  onStarted(): void;
  onEnded(): void;
}

/** The streams of one link: opens or serves them, passes each frame to its stream, and shares the credit among them. */
export class LinkStreams implements StreamTransport {
  readonly limits: StreamLimits;
  readonly budget: EventLoopBudget;
  readonly #traffic: StreamTraffic;
  readonly #streams = new Map<number, MultiplexedStream>();
  /** Ids of the streams that count against `maxStreams`, by the name of their kind. Each kind has its own limit. */
  readonly #counted = new Map<string, Set<number>>();
  /** Streams that wait to send, in FIFO order. */
  readonly #queue = new Set<MultiplexedStream>();
  /** Streams that the other side has not accepted, and what to call when it does. */
  readonly #opening = new Map<number, () => void>();
  /** `allowedPauseMs` of the accepted streams that have this option. */
  readonly #pausable = new Map<number, () => number>();
  #lastId = 0;
  /** Unread bytes of all streams. */
  #waiting = 0;

  constructor(
    private readonly link: StreamsHost,
    private readonly options: LinkStreamsOptions,
  ) {
    this.limits = options.limits ?? DEFAULT_STREAM_LIMITS;
    this.budget = EventLoopBudget.ofStreams(options.clock);
    this.#traffic = options.traffic ?? new StreamTraffic();
  }

  get size(): number {
    return this.#streams.size;
  }

  get writable(): boolean {
    return this.link.writable;
  }

  /** Milliseconds for which all streams allow the heartbeats to pause; 0 without streams. */
  allowedPauseMs(): number {
    if (this.size === 0 || this.#pausable.size < this.size) return 0;
    return Math.min(...this.#pausable.values().map((allowedMs) => allowedMs()));
  }

  /** See `Peers.stream`. */
  open<H extends DescMessage>(
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    {
      signal,
      timeoutMs = DEFAULT_TIMEOUT_MS,
      onEnd,
      allowedPauseMs,
      pools,
      onLateMessage,
      onMemoryWait,
    }: StreamCallOptions = {},
  ): Promise<Received> {
    const { peer, clock } = this.options;
    const what = `${kind.name} to ${peer}`;
    if (signal?.aborted) return Promise.reject(canceledError(what, signal));
    if (this.link.endError !== null) return Promise.reject(this.link.endError);
    if (!this.#allows(kind)) return Promise.reject(tooManyStreamsError(kind.name, this.limits));
    const stream = new MultiplexedStream(++this.#lastId, "client", this, {
      ...kind,
      pools,
      onLateMessage,
      onMemoryWait,
    });
    this.#streams.set(stream.id, stream);
    this.#count(kind, stream.id);
    this.#traffic.opened++;
    this.link.onStarted();
    const bytes = toBinary(kind.opening, create(kind.opening, opening));
    const open = { kind: kind.name, opening: bytes, ...currentTraceHeaders() };
    this.sendFrame({ stream: stream.id, open, ...strictField(stream) });
    const send = inCurrentTrace(() => stream.send(input)); // another stream's trace may have opened the link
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
        if (allowedPauseMs !== undefined) this.#pausable.set(stream.id, allowedPauseMs);
        if (onEnd !== undefined) stream.atEnd(() => onEnd(stream.reason));
        resolve(stream.messages);
        send();
      });
      stream.atEnd(() => {
        timer.cancel();
        signal?.removeEventListener("abort", abort);
        if (this.#opening.delete(stream.id)) reject(stream.reason ?? endedEarlyError(what));
      });
    });
  }

  /** Ends all streams with `error`, which the other side receives. */
  fail(error: HedgerowError): void {
    for (const stream of [...this.#streams.values()]) stream.fail(error);
  }

  /** Ends all streams, since the connection is broken. */
  cut(error: HedgerowError): void {
    for (const stream of [...this.#streams.values()]) stream.cut(error);
  }

  /** Ends the streams that the other side has not accepted. */
  cutOpenings(error: HedgerowError): void {
    for (const id of [...this.#opening.keys()]) this.#streams.get(id)?.cut(error);
  }

  /** Lets waiting streams send while the link is writable. */
  flush(): void {
    for (const stream of this.#queue) {
      if (!this.writable) return;
      this.#queue.delete(stream);
      stream.flush();
    }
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

  consumesAtOnce(id: number): boolean {
    return this.#streams.get(id)?.consumesAtOnce !== false;
  }

  onPart(id: number, data: Uint8Array): void {
    this.#traffic.rx.bytes += data.length;
    this.#streams.get(id)?.receivePart(data);
  }

  onFrame(frame: StreamFrame): void {
    const { stream: id, open, taken } = frame;
    if (open !== undefined && this.link.endError === null) this.#take(id, open);
    const stream = this.#streams.get(id);
    if (frame.strict) stream?.followStrictCredit();
    if (taken) this.#opening.get(id)?.();
    stream?.receiveFrame(frame);
  }

  sendMessage(stream: number, data: Uint8Array): Promise<void> | undefined {
    this.#traffic.tx.messages++;
    this.#traffic.tx.bytes += data.length;
    return this.link.sendMessage(stream, data);
  }

  sendFrame(frame: MessageInitShape<typeof StreamFrameSchema>): void {
    this.link.sendFrame(frame);
  }

  queue(stream: MultiplexedStream): void {
    this.#queue.add(stream);
  }

  window(): number {
    return windowBytes(this.limits, this.options.countSharing?.() ?? this.#streams.size);
  }

  keep(bytes: number): void {
    this.#waiting += bytes;
  }

  hasCapacity(bytes: number): boolean {
    return this.#waiting + bytes <= maxWaitingBytes(this.limits);
  }

  remove(stream: MultiplexedStream): void {
    if (this.#streams.delete(stream.id)) this.#traffic.ended++;
    for (const ids of this.#counted.values()) ids.delete(stream.id);
    this.#queue.delete(stream);
    this.#pausable.delete(stream.id);
    this.link.onEnded();
  }

  /** Whether one more stream of this kind may be open. */
  #allows({ name }: StreamKind): boolean {
    return (this.#counted.get(name)?.size ?? 0) < this.limits.maxStreams;
  }

  #count({ name, isExempt = false }: StreamKind, id: number): void {
    if (!isExempt) this.#counted.set(name, (this.#counted.get(name) ?? new Set<number>()).add(id));
  }

  /** Serves a stream that the other side has opened. */
  #take(id: number, { kind, opening, traceparent, tracestate }: StreamOpen): void {
    if (this.options.routes === undefined) {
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
      hasFixedLimit: route?.kind.hasFixedLimit,
      trace: traceHeaders(traceparent, tracestate),
      failure,
    });
    const isAllowed = route === undefined || this.#allows(route.kind);
    this.#streams.set(id, stream);
    if (route !== undefined) this.#count(route.kind, id);
    this.#traffic.taken++;
    this.link.onStarted();
    if (this.link.refusal !== null) stream.fail(this.link.refusal);
    else if (!isAllowed) stream.fail(tooManyStreamsError(kind, this.limits));
    else if (route === undefined) stream.fail(noSuchKindError(kind));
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
          this.sendFrame({ stream: stream.id, taken: true, ...strictField(stream) });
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
}

function strictField({ isStrict }: MultiplexedStream): { strict?: true } {
  return isStrict ? { strict: true } : {};
}

function tooManyStreamsError(kind: string, { maxStreams }: StreamLimits): HedgerowError {
  const problem = `${kind}: ${maxStreams} streams are open to this node already`;
  return new HedgerowError(
    "overloaded",
    `${problem}: end one, or raise maxStreams (--max-streams)`,
  );
}

function noSuchKindError(kind: string): HedgerowError {
  const shown = kind.slice(0, MAX_KIND);
  return new HedgerowError("not_supported", `no streams of the kind ${shown} here`);
}

function endedEarlyError(what: string): HedgerowError {
  return new HedgerowError("outcome_unknown", `${what}: ended before the other node accepted it`);
}
