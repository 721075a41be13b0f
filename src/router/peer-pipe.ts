import { HedgerowError } from "../errors.ts";
import { RouteOpeningSchema } from "../gen/hedgerow/v1/owners_pb.ts";
import type { Peers, Received, ServedStream, StreamKind } from "../rpc/port.ts";
import { Inbox } from "../peers/link/inbox.ts";
import type { Operation } from "../runtime/operation.ts";
import { BufferMeter, memoryOf } from "./buffer-budget.ts";
import { NO_SINK, type Pipe, type PipeSink } from "./pipe.ts";

export type RouteKind = StreamKind<typeof RouteOpeningSchema>;

/** Each stream stands for a client's request, so only the clients' connections limit their number. */
const ROUTE = { opening: RouteOpeningSchema, isExempt: true };
/** One request of HTTP/1.1 between two routers. */
export const HTTP1_ROUTE: RouteKind = { ...ROUTE, name: "route", isBytes: true };
/** One call of HTTP/2 between two routers. */
export const HTTP2_ROUTE: RouteKind = { ...ROUTE, name: "route http/2 v2" };

/** Maximum unsent bytes before the writer must wait. */
const MAX_UNSENT_BYTES = 64 * 1024;

/** The first message of a stream to the owner's router. */
export interface RouteOpeningInit {
  readonly key: string;
  /** Id of the client's connection, for HTTP/2. */
  readonly client?: string;
}

/** A stream between the routers of two nodes. When the owner ends its direction, both directions end. */
export class PeerPipe implements Pipe {
  sink: PipeSink = NO_SINK;
  isClosed = false;
  readonly isReused = false;
  readonly isBroken = false;
  /** The error with which the stream has failed, or null. */
  failure: HedgerowError | null = null;
  readonly meter = new BufferMeter(() => {
    this.fail(overloadedError());
    this.end();
  });
  /** Data that this side sends. */
  readonly output = new Inbox(
    (bytes) => {
      this.#unsentBytes -= bytes.length;
      this.#takenMemory = memoryOf(bytes);
    },
    () => {
      this.#isWritingOver = true;
      this.#unsentBytes = this.#takenMemory = 0;
      this.#count(-this.#outputMemory, 0);
    },
    () => {
      this.#count(-this.#takenMemory, 0);
      this.#takenMemory = 0;
      if (!this.#isFull || this.hasUnsent) return;
      this.#isFull = false;
      this.sink.drained(); // the sink may write at once
    },
  );
  #unsentBytes = 0;
  #outputMemory = 0;
  /** The part of `#outputMemory` that the link has taken. The link keeps it until it asks for the next message. */
  #takenMemory = 0;
  #inputMemory = 0;
  #isFull = false;
  #isWritingOver = false;
  /** Whether arriving data is ignored. */
  #isEnding = false;
  #resumed: PromiseWithResolvers<void> | null = null;

  /** `cut` may end the stream after the unsent data, `fail` drops that data. */
  private constructor(
    private readonly cut: (error: HedgerowError) => void,
    private readonly fail = cut,
  ) {}

  /** Resolves when the owner has accepted the request. The owner has only received the opening so far. */
  static async open(
    peers: Pick<Peers, "stream">,
    { address, kind, opening }: { address: string; kind: RouteKind; opening: RouteOpeningInit },
    operation: Operation,
  ): Promise<PeerPipe> {
    const end = new AbortController();
    const pipe = new PeerPipe((error) => end.abort(error));
    const options = { timeoutMs: operation.remainingMs(), signal: end.signal };
    let received: Received;
    try {
      received = await operation.race(peers.stream(address, kind, opening, pipe.output, options));
    } catch (error) {
      pipe.abort();
      throw error;
    }
    void pipe.#read(received).then(() => pipe.#close(pipe.failure !== null));
    return pipe;
  }

  /** The owner's side. An abort follows the data that was written before. */
  static accept(input: Received, stream: ServedStream): PeerPipe {
    const over = stream.signal;
    const pipe: PeerPipe = new PeerPipe(
      (error) => pipe.output.end(error),
      (error) => stream.fail(error),
    );
    let hasEnded = false;
    void pipe.#read(input).then(() => {
      hasEnded = !over.aborted;
      if (hasEnded) pipe.#receiveEnd();
    });
    // Does not wait for the reader, which may be paused.
    const close = () => queueMicrotask(() => pipe.#close(!hasEnded));
    if (over.aborted) close();
    else over.addEventListener("abort", close, { once: true });
    return pipe;
  }

  get hasUnsent(): boolean {
    return this.#unsentBytes > 0;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isWritingOver || bytes.length === 0) return true;
    this.#unsentBytes += bytes.length;
    this.#count(memoryOf(bytes), 0);
    this.output.push(bytes);
    this.#isFull ||= this.#unsentBytes >= MAX_UNSENT_BYTES;
    return !this.#isFull;
  }

  pause(): void {
    if (!this.#isEnding) this.#resumed ??= Promise.withResolvers();
  }

  resume(): void {
    this.#resumed?.resolve();
    this.#resumed = null;
  }

  endWriting(): void {
    this.#isWritingOver = true;
    this.output.end(null);
  }

  end(): void {
    this.#isEnding = true;
    this.resume();
    this.endWriting();
  }

  abort(error = abortedError()): void {
    this.cut(error);
    this.end();
  }

  #count(output: number, input: number): void {
    this.#outputMemory += output;
    this.#inputMemory += input;
    this.meter.set(this.#outputMemory + this.#inputMemory);
  }

  async #read(received: Received): Promise<void> {
    received.observeUnread((bytes, isUnread) => {
      this.#count(0, isUnread ? memoryOf(bytes) : -memoryOf(bytes));
    });
    try {
      for await (const bytes of received) {
        if (this.#isEnding) continue; // no reader is left
        this.sink.data(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
        if (this.#resumed !== null) await this.#resumed.promise;
      }
    } catch (error) {
      this.failure = HedgerowError.from(error);
    }
    this.#count(0, -this.#inputMemory);
  }

  #receiveEnd(): void {
    if (this.#isEnding) return;
    if (this.sink.ended === undefined) this.end();
    else this.sink.ended();
  }

  #close(isCut: boolean): void {
    this.end();
    this.isClosed = true;
    void this.output.return(); // the link reads no more
    this.sink.closed(isCut);
  }
}

function overloadedError(): HedgerowError {
  return new HedgerowError(
    "overloaded",
    "the router buffers too much for this client: read faster",
  );
}

function abortedError(): HedgerowError {
  return new HedgerowError("canceled", "the other side of the request has gone");
}
