import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import type { StreamFrame, StreamFrameSchema } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { PeerStreamInput, Received, StreamCallOptions, StreamKind } from "../../rpc/port.ts";
import type { Timer } from "../../runtime/runtime.ts";
import {
  type CallFrameFields,
  type CallMessage,
  FrameWriter,
  type Outgoing,
  type ReceivedCallFrame,
} from "./frames.ts";
import {
  CallerPause,
  type HeartbeatPause,
  type PauseHost,
  ServerPause,
} from "./heartbeat-pause.ts";
import {
  HEARTBEAT_MS,
  DEFAULT_STREAM_LIMITS,
  ENVELOPE_BYTES,
  FIRST_HEARTBEAT_MS,
  IDLE_HEARTBEATS,
  MAX_UNREAD_BYTES,
  MAX_UNSENT_BYTES,
  MISSED_HEARTBEATS,
} from "./limits.ts";
import { LinkReader, type LinkSink } from "./link-reader.ts";
import { LinkStreams, type LinkStreamsOptions, type StreamsHost } from "./link-streams.ts";

/** Microtasks to wait for a producer's next message. That is enough if the producer does no I/O. */
const GATHERING_MICROTASKS = 32;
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

interface LinkOptions extends LinkStreamsOptions {
  /** Headroom: bytes that the transport needs before each result of `next`. Default 0. */
  readonly headroom?: number | undefined;
  /** Disables heartbeats, for two ends in one process. Default false. */
  readonly isSilent?: boolean;
  /** On the serving side: maximum milliseconds for which the heartbeats pause. Default 30 s. */
  readonly maxPauseMs?: number | undefined;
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
 * `LinkStreams` has the streams, and `LinkCalls` the calls. Both write to one `FrameWriter`, and wait while it is full.
 * A link without `LinkCalls` has only streams, as within a process, and its heartbeats never stop.
 * A `HeartbeatPause` agrees with the other side on pauses between heartbeats, if all streams allow them.
 */
export class Link implements StreamsHost, PauseHost, LinkSink {
  readonly #writer: FrameWriter;
  readonly #reader: LinkReader;
  readonly #pause: HeartbeatPause;
  /** null until the first stream, since most links only have calls. */
  #streams: LinkStreams | null = null;
  #calls: LinkCalls | null = null;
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
  #isPaused = false;
  #isRetired = false;
  #refusal: HedgerowError | null = null;
  #end: HedgerowError | null = null;

  constructor(private readonly options: LinkOptions) {
    this.#reader = new LinkReader(options.peer, this);
    this.#writer = new FrameWriter(options.headroom);
    this.#pause = this.#opens ? new CallerPause(this) : new ServerPause(this, options.maxPauseMs);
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

  get streams(): LinkStreams {
    this.#streams ??= new LinkStreams(this, this.options);
    return this.#streams;
  }

  get hasStreams(): boolean {
    return this.#streams !== null && this.#streams.size > 0;
  }

  /** The reason for which the link was closed or cut, or null. */
  get endError(): HedgerowError | null {
    return this.#end;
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
    return !this.hasStreams && (this.#calls?.size ?? 0) === 0;
  }

  get writable(): boolean {
    return this.#writer.unsent < MAX_UNSENT_BYTES;
  }

  /** See `Peers.stream`. */
  open<H extends DescMessage>(
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    options?: StreamCallOptions,
  ): Promise<Received> {
    return this.streams.open(kind, opening, input, options);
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
    if (this.#calls === null || this.hasStreams) await this.streams.budget.waitIfSpent();
    const next = this.#writer.take();
    this.#calls?.flush();
    this.#streams?.flush();
    return next;
  }

  /** Receives bytes of the other side, cut anywhere. Returns whether their memory can be reused. */
  receive(bytes: Uint8Array): boolean {
    if (this.#end !== null) return true;
    this.#receipts++;
    this.#receivedCalls = 0;
    try {
      const isFree = this.#reader.push(bytes);
      if (this.#isQuiet && !this.#reader.isBetweenEnvelopes) this.onStarted();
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
    this.#streams?.fail(error);
  }

  /** Ends all streams and calls with `error`, and then the link. The other side receives all that was sent. */
  close(error: HedgerowError): void {
    this.failStreams(error);
    if (this.#end !== null) return;
    if (!this.#opens && this.#calls?.size === 0) this.sendCallNotice({ finished: true });
    this.#stop(error, false);
    this.#calls?.cut(error);
  }

  /** Ends all streams and calls, since the connection is broken. */
  cut(error: HedgerowError): void {
    this.#stop(error, true);
    this.#writer.end();
    this.#calls?.cut(error);
    this.#streams?.cut(error);
  }

  /** Called when a call or stream begins. Starts the heartbeats of a quiet or paused link. */
  onStarted(): void {
    if (this.#end !== null) return;
    this.#pause.request(0);
    if (!this.#isQuiet) return;
    this.#scheduleHeartbeat(this.#firstHeartbeatMs);
    this.#setQuiet(false);
  }

  /** Called when a call or stream has ended. Closes a retired link after the last one. */
  onEnded(): void {
    if (this.#end !== null) return;
    this.#pause.request(0);
    if (!this.#isRetired || !this.idle) return;
    if (this.#opens || this.#refusal !== null) this.close(UNUSED);
  }

  pauseHeartbeats(ms: number): void {
    if (this.#isQuiet || this.#end !== null) return;
    this.#isPaused = true;
    this.#heartbeat?.cancel();
    this.#heartbeat = this.options.clock.schedule(ms, () => {
      this.resumeHeartbeats();
      this.#sendHeartbeatOrRequest();
    });
  }

  resumeHeartbeats(): void {
    if (!this.#isPaused || this.#end !== null) return;
    this.#isPaused = false;
    this.#missedHeartbeats = 0;
    this.#receiptsBefore = this.#receipts;
    this.#heartbeat?.cancel();
    this.#scheduleHeartbeat(this.#firstHeartbeatMs);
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
    this.streams.onMessage(id, data);
  }

  beginsParts(id: number, bytes: number): boolean {
    return this.streams.beginsParts(id, bytes);
  }

  consumesAtOnce(id: number): boolean {
    return this.streams.consumesAtOnce(id);
  }

  onPart(id: number, data: Uint8Array): void {
    this.streams.onPart(id, data);
  }

  onFrame(frame: StreamFrame): void {
    this.#checkRead();
    if (frame.pauseMs === undefined) this.streams.onFrame(frame);
    else if (this.#end === null) this.#pause.receive(frame.pauseMs);
  }

  onEnvelope(): void {
    this.#checkRead();
  }

  sendMessage(stream: number, data: Uint8Array): Promise<void> | undefined {
    const lent = this.#writer.addMessage(stream, data);
    this.#ready();
    return lent;
  }

  sendFrame(frame: MessageInitShape<typeof StreamFrameSchema>): void {
    this.#writer.addFrame(frame);
    this.#ready();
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
      for (let i = 0; i < GATHERING_MICROTASKS; i++) await null;
    }
  }

  /**
   * Throws if the other side has sent much, and has read nothing. The opening side skips the check, since it may have
   * many unsent openings.
   */
  #checkRead(): void {
    if (this.#opens) return;
    const { maxMessageBytes } = this.options.limits ?? DEFAULT_STREAM_LIMITS;
    if (this.#writer.copied <= maxMessageBytes + MAX_UNREAD_BYTES) return;
    throw new HedgerowError("overloaded", "the other side does not read its responses");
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
    this.#sendHeartbeatOrRequest();
    this.#scheduleHeartbeat(HEARTBEAT_MS);
  }

  /** The request for a pause takes the place of a heartbeat. */
  #sendHeartbeatOrRequest(): void {
    const isBusy = this.#writer.unsent > 0 || (this.#calls?.size ?? 0) > 0;
    if (!isBusy) this.#pause.request(this.#streams?.allowedPauseMs() ?? 0);
    this.sendHeartbeat();
  }

  /** Streams end. Calls wait for their deadlines, since a paused process responds when it resumes. */
  #onSilence(): void {
    const error = silenceError(this.options.peer);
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

function silenceError(peer: string): HedgerowError {
  const ms = HEARTBEAT_MS * MISSED_HEARTBEATS;
  return new HedgerowError("outcome_unknown", `no data from ${peer} for ${ms} ms`);
}
