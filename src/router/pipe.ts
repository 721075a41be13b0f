import { BufferMeter } from "./buffer-budget.ts";
import { ByteQueue } from "./byte-queue.ts";

/** Events of a pipe for its user. */
export interface PipeSink {
  data(bytes: Buffer): void;
  /** Called after `write` returned false, when all data has been sent. */
  drained(): void;
  /** Called when the other side sends no more, and may still read. Without this method the pipe closes then. */
  ended?(): void;
  /** Called once, when the other side has gone. `isCut`: the connection failed instead of closing. */
  closed(isCut: boolean): void;
}

/** One side of a relay: a connection, or a stream to another node's router. */
export interface Pipe {
  sink: PipeSink;
  /** Counts the data that waits in the pipe. The pipe's user chooses the account. */
  readonly meter: BufferMeter;
  /** Whether no more data can be sent. */
  readonly isClosed: boolean;
  /** Whether the pipe was kept idle before its current request. */
  readonly isReused: boolean;
  /** Whether data was written after the other side had closed. */
  readonly isBroken: boolean;
  /** The error that ended a stream to another node. */
  readonly failure?: Error | null;
  /** Whether some written data has not been sent yet. */
  readonly hasUnsent: boolean;
  /**
   * Writes the bytes, which must not change afterwards. Returns false if the other side is slow: wait for `drained`.
   */
  write(bytes: Uint8Array): boolean;
  /** Stops the incoming data until `resume`. */
  pause(): void;
  resume(): void;
  /** Ends the sending direction after all written data. Data still arrives. */
  endWriting(): void;
  /** Closes the pipe after all written data has been sent. */
  end(): void;
  /** Resets the pipe: the other side sees a failure, not a regular end. */
  abort(): void;
}

/** The sink of a pipe without a user. */
export const NO_SINK: PipeSink = { data() {}, drained() {}, closed() {} };

/** Seconds in which the other side must read the rest of an ended connection, and close the connection. */
const LINGER_SECONDS = 120;

/** Milliseconds without data after which a connection is probed. */
const KEEP_ALIVE_MS = 60_000;

type Socket = Bun.Socket<SocketPipe>;

export class SocketPipe implements Pipe {
  sink: PipeSink = NO_SINK;
  isReused = false;
  isBroken = false;
  readonly meter = new BufferMeter(() => this.abort());
  readonly #unsent = new ByteQueue();
  #isWritingOver = false;
  /** Whether arriving data is ignored. */
  #isEnding = false;
  #isClosed = false;

  constructor(private readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.timeout(0); // Bun ends accepted connections after 120 s, busy or not
    socket.setKeepAlive(true, KEEP_ALIVE_MS); // a client may vanish while its stream is quiet
  }

  /** Empty if the other side has reset the connection already. */
  get remoteAddress(): string {
    const address: string | undefined = this.socket.remoteAddress;
    return (address ?? "").replace(/^::ffff:(?=\d+\.)/, ""); // an IPv4 client at an IPv6 listener
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#isEnding;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isClosed || this.#isWritingOver) return true;
    if (this.#unsent.length === 0) {
      const written = this.#send(bytes);
      if (written === bytes.length || written < 0) return true;
      bytes = bytes.subarray(written);
    }
    this.#unsent.push(bytes);
    this.meter.set(this.#unsent.memory);
    return false;
  }

  pause(): void {
    if (!this.#isClosed) this.socket.pause();
  }

  resume(): void {
    if (!this.#isClosed) this.socket.resume();
  }

  endWriting(): void {
    if (this.#isClosed || this.#isWritingOver) return;
    this.#isWritingOver = true;
    if (this.#unsent.length === 0) this.socket.shutdown();
  }

  /**
   * Reads until the other side closes. Closing while data arrives would reset the connection, and the other side could
   * lose data that it has not read yet.
   */
  end(): void {
    if (this.#isClosed || this.#isEnding) return;
    this.#isEnding = true;
    this.socket.resume();
    if (this.#unsent.length === 0) this.socket.timeout(LINGER_SECONDS);
    this.endWriting();
  }

  abort(): void {
    this.#dropUnsent();
    this.#isEnding = true;
    this.#isWritingOver = true;
    if (!this.#isClosed) this.socket.terminate();
  }

  /** Called only by the socket's handlers. Ignores data after the end. */
  receive(bytes: Buffer): void {
    if (!this.#isEnding) this.sink.data(bytes);
  }

  /** Called only by the socket's handlers. */
  receiveEnd(): void {
    if (this.#isEnding) return;
    if (this.isBroken)
      this.abort(); // the write has taken the socket's error, so a reset looks like an end
    else if (this.sink.ended === undefined) this.end();
    else this.sink.ended();
  }

  /** Called only by the socket's handlers. */
  drain(): void {
    if (this.#unsent.length === 0) return;
    for (let bytes = this.#unsent.peek(); bytes !== null; bytes = this.#unsent.peek()) {
      const written = this.#send(bytes);
      if (written < 0) return;
      this.#unsent.skip(written);
      this.meter.set(this.#unsent.memory);
      if (written < bytes.length) return;
    }
    if (this.#isWritingOver) this.socket.shutdown();
    if (this.#isEnding) this.socket.timeout(LINGER_SECONDS);
    else this.sink.drained();
  }

  /** Called only by the socket's handlers. */
  close(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.isBroken ||= (error as NodeJS.ErrnoException | undefined)?.code === "EPIPE";
    this.#isClosed = true;
    this.#dropUnsent();
    this.sink.closed(error !== undefined || this.isBroken);
  }

  #dropUnsent(): void {
    this.#unsent.clear();
    this.meter.set(0);
  }

  /** Returns the number of sent bytes; -1 if the connection is broken. */
  #send(bytes: Uint8Array): number {
    const written = this.socket.write(bytes);
    if (written < 0) this.isBroken = true;
    return written;
  }
}

/** Socket handlers, for both accepted and opened connections. They need `allowHalfOpen`. */
export const SOCKET_HANDLERS = {
  data: ({ data }: Socket, bytes: Buffer) => data.receive(bytes),
  end: ({ data }: Socket) => data?.receiveEnd(),
  drain: ({ data }: Socket) => data?.drain(),
  timeout: (socket: Socket) => socket.terminate(),
  error: ({ data }: Socket, error: Error) => data?.close(error),
  close: ({ data }: Socket, error?: Error) => data?.close(error),
} satisfies Bun.SocketHandler<SocketPipe>;
