import { HedgerowError } from "../../errors.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { PeerPipe } from "../peer-pipe.ts";
import type { PipeSink } from "../pipe.ts";
import { CODE, words } from "./frames.ts";
import { encodeFields, HpackDecoder } from "./hpack.ts";
import {
  type CloseReason,
  NO_STREAM_SINK,
  type Part,
  type Stream,
  type StreamSink,
} from "./stream.ts";

/** First byte of a message between routers. */
const KIND = { data: 0, fields: 1, lastFields: 2, lastData: 3, reset: 4 };
/** Maximum milliseconds that a reset waits behind data that the application does not read. */
const RESET_TIMEOUT_MS = 1_000;

interface PeerStreamOptions {
  readonly pipe: PeerPipe;
  readonly clock: Clock;
  /** Whether this node owns the key, and sends the response. */
  readonly isOwner: boolean;
}

/**
 * One call between two routers. Each message is a part or a reset. The client's router ends the pipe when the call is
 * over, so a stopping owner knows that its response has arrived.
 */
export class PeerStream implements Stream, PipeSink {
  sink: StreamSink = NO_STREAM_SINK;
  isClosed: boolean;
  #hasSentLast = false;
  #hasReceivedLast = false;
  #resetTimer: Timer | null = null;

  constructor(private readonly options: PeerStreamOptions) {
    options.pipe.sink = this;
    this.isClosed = options.pipe.isClosed;
  }

  send({ content, isLast }: Part): boolean {
    if (this.isClosed || this.#hasSentLast) return true;
    this.#hasSentLast = isLast;
    const mayContinue =
      content instanceof Uint8Array
        ? this.#write(isLast ? KIND.lastData : KIND.data, content)
        : this.#write(
            isLast ? KIND.lastFields : KIND.fields,
            Buffer.from(encodeFields(content), "latin1"),
          );
    this.#endIfComplete();
    return mayContinue;
  }

  pause(): void {
    this.options.pipe.pause();
  }

  resume(): void {
    this.options.pipe.resume();
  }

  reset(code: number): void {
    if (this.isClosed) return;
    const { pipe, clock, isOwner } = this.options;
    this.#write(KIND.reset, words(code));
    if (isOwner) {
      pipe.resume(); // the other router ends the pipe
      return;
    }
    pipe.end();
    this.#resetTimer = clock.schedule(RESET_TIMEOUT_MS, () => pipe.abort());
    this.#close(code);
  }

  /** Notifies the client's router that the key has moved. */
  returnRequest(): void {
    this.options.pipe.abort(
      new HedgerowError("moved", "the key moved to another node: call again"),
    );
  }

  data(message: Buffer): void {
    const kind = message[0];
    const payload = message.subarray(1);
    if (kind === KIND.reset) {
      this.options.pipe.end();
      this.#close(payload.readUInt32BE(0));
    } else {
      const isData = kind === KIND.data || kind === KIND.lastData;
      const isLast = kind === KIND.lastData || kind === KIND.lastFields;
      this.#receive({ content: isData ? payload : new HpackDecoder().decode(payload), isLast });
      this.#endIfComplete();
    }
  }

  drained(): void {
    this.sink.drained();
  }

  closed(): void {
    this.#resetTimer?.cancel();
    if (this.#hasSentLast && this.#hasReceivedLast) this.#close(null);
    else if (this.options.isOwner) this.#close(CODE.cancel);
    else this.#close(this.options.pipe.failure?.code === "moved" ? "moved" : "ownerLost");
  }

  #write(kind: number, payload: Uint8Array): boolean {
    const message = new Uint8Array(1 + payload.length); // a view of the pool of small buffers would keep all of it
    message[0] = kind;
    message.set(payload, 1);
    return this.options.pipe.write(message);
  }

  #receive(part: Part): void {
    if (this.isClosed) return;
    this.#hasReceivedLast = part.isLast;
    this.sink.receive(part);
  }

  #close(reason: CloseReason): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.sink.closed(reason);
  }

  #endIfComplete(): void {
    if (!this.options.isOwner && this.#hasSentLast && this.#hasReceivedLast)
      this.options.pipe.end();
  }
}
