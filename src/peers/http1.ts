import { HedgerowError, messageOf } from "../errors.ts";
import { BodyReader, CR, LF } from "../rpc/body-reader.ts";
import { errorFromFetch } from "../rpc/errors.ts";
import type { Address } from "../rpc/port.ts";
import { freeBufferPart } from "../runtime/free-buffer.ts";
import { parseHostPort } from "../runtime/hosts.ts";
import { clientTls, type TlsMaterial } from "../tls/tls.ts";
import type { Outgoing } from "./link/frames.ts";

// An HTTP/1.1 client on Bun's sockets. Bun's fetch runs only 256 requests in a process, which the node would share with
// its program. It also passes all data between threads, which halves the throughput.

/** A POST request, and the receiver of its response. Both bodies may be sent at the same time. */
export interface HttpRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | BodySource;
  /** Receives the head of the response. Returns the receiver of its body. */
  onResponse(status: number, headers: Headers): BodySink;
  readonly signal: AbortSignal;
}

/** A body of unknown length. */
export interface BodySource {
  /** Resolves when the body may start. Default: at once. */
  readonly ready?: Promise<void> | undefined;
  /**
   * The next bytes, after the headroom that the session needs; null at the end. Called when the connection accepts more
   * data. The session then no longer uses the previous bytes.
   */
  next(): Promise<Outgoing | null>;
}

/** Receives bytes of a response's body without blocking. Returns whether their memory can be reused. */
export type BodySink = (bytes: Uint8Array) => boolean;

const NEW_LINE = "\r\n";
const LENGTH_DIGITS = 8;
const HEX_DIGITS = "0123456789abcdef";
/** Headroom before each piece of the body, for the chunk's head: CRLF, the length and CRLF. */
export const CHUNK_HEADROOM = NEW_LINE.length + LENGTH_DIGITS + NEW_LINE.length;
const LAST_CHUNK = "0\r\n\r\n";
const utf8 = new TextEncoder();

/** A request in progress. */
interface PendingRequest {
  readonly parser: Http1ResponseParser;
  readonly over: PromiseWithResolvers<void>;
}

/** One connection, with one request at a time. */
export class Http1Connection implements ConnectionSink {
  /** Called once, when the connection has closed. */
  onClose: (() => void) | null = null;
  #socket: SocketConnection | null = null;
  #pending: PendingRequest | null = null;
  /** Whether the receiver still uses the last received bytes. */
  #isKept = false;

  private constructor(private readonly address: Address) {}

  /** Throws like `connect`. */
  static async open(
    address: Address,
    tls: TlsMaterial | null,
    signal: AbortSignal,
    onAccepted?: () => void,
  ): Promise<Http1Connection> {
    const connection = new Http1Connection(address);
    connection.#socket = await connect(address, tls, connection, signal, onAccepted);
    return connection;
  }

  get isOpen(): boolean {
    return this.#socket !== null;
  }

  /** Resolves at the end of the response. The connection stays open only if it can take another request. */
  async send(path: string, request: HttpRequest): Promise<void> {
    const { signal, body } = request;
    const over = Promise.withResolvers<void>();
    let receive: BodySink = () => true;
    let isReusable = false;
    let isSent = false;
    const parser = new Http1ResponseParser({
      head: (status, headers) => {
        isReusable = body instanceof Uint8Array && headers.get("connection") !== "close";
        receive = request.onResponse(status, headers);
      },
      data: (bytes) => {
        if (!receive(bytes)) this.#isKept = true;
      },
      end: () => over.resolve(),
    });
    this.#pending = { parser, over };
    const abort = () => over.reject(signal.reason as Error);
    signal.addEventListener("abort", abort, { once: true });
    if (signal.aborted) abort();
    else this.#write(path, request).then(() => (isSent = true), over.reject);
    try {
      await over.promise;
      if (!isReusable || !isSent) this.close();
    } catch (error) {
      this.close();
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
      this.#pending = null;
    }
  }

  close(): void {
    this.#socket?.close();
    this.#socket = null;
  }

  data(bytes: Buffer): void {
    const pending = this.#pending;
    if (pending === null) {
      this.close(); // no request has asked for these bytes
      return;
    }
    this.#isKept = false;
    try {
      pending.parser.push(bytes);
      if (!this.#isKept) freeBufferPart(bytes);
    } catch (error) {
      pending.over.reject(error);
    }
  }

  failed(error: Error): void {
    this.#pending?.over.reject(errorFromFetch(error, this.address));
  }

  closed(): void {
    this.#socket = null;
    if (this.#pending?.parser.mayEnd) this.#pending.over.resolve();
    else this.#pending?.over.reject(closedError(this.address));
    this.onClose?.();
  }

  async #write(path: string, { headers, body }: HttpRequest): Promise<void> {
    const socket = this.#socket;
    if (socket === null) throw new HedgerowError("unavailable", closedError(this.address).message);
    const isWhole = body instanceof Uint8Array;
    const framing = isWhole ? `content-length: ${body.length}` : "transfer-encoding: chunked";
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const text = `POST ${path} HTTP/1.1\r\nhost: ${this.address}\r\n${lines.join("")}${framing}\r\n\r\n`;
    const head = utf8.encode(text);
    if (isWhole) return socket.write(Buffer.concat([head, body]));
    await socket.write(head);
    await body.ready;
    let isFirst = true;
    for (let piece = await body.next(); piece !== null; piece = await body.next()) {
      await socket.write(chunkHead(piece, isFirst));
      if (piece.body !== null) await socket.write(piece.body);
      isFirst = false;
    }
    await socket.write(utf8.encode(isFirst ? LAST_CHUNK : NEW_LINE + LAST_CHUNK));
  }
}

/** Writes the chunk's head into the headroom, so both are sent together. */
function chunkHead({ head, body }: Outgoing, isFirst: boolean): Uint8Array<ArrayBuffer> {
  const length = head.length - CHUNK_HEADROOM + (body?.length ?? 0);
  for (let i = 0; i < LENGTH_DIGITS; i++) {
    const digit = (length >>> (4 * (LENGTH_DIGITS - 1 - i))) & 0xf;
    head[NEW_LINE.length + i] = HEX_DIGITS.charCodeAt(digit);
  }
  head[0] = head[CHUNK_HEADROOM - 2] = CR;
  head[1] = head[CHUNK_HEADROOM - 1] = LF;
  return isFirst ? head.subarray(NEW_LINE.length) : head; // the first new line ends the previous chunk
}

function closedError(address: Address): HedgerowError {
  return new HedgerowError("outcome_unknown", `the connection to ${address} was closed`);
}

/** Receives the events of an open connection. */
export interface ConnectionSink {
  data(bytes: Buffer): void;
  failed(error: Error): void;
  /** Called once, also after `failed`. */
  closed(): void;
}

export interface SocketConnection {
  /** Returns a promise if the system does not accept all bytes at once. A closed connection also resolves it. */
  write(bytes: Uint8Array): Promise<void> | undefined;
  /** Drops unsent bytes. */
  close(): void;
}

/**
 * Opens a connection with TCP or mutual TLS. Uses Bun's own sockets, since those of node:net copy unsent data and pass
 * received data through another stream. That would add a third to the cost of a stream between nodes. Throws
 * `unavailable` if nothing was sent, or the signal's reason. Calls `onAccepted` before the handshake of TLS.
 */
export async function connect(
  address: Address,
  tls: TlsMaterial | null,
  sink: ConnectionSink,
  signal: AbortSignal,
  onAccepted?: () => void,
): Promise<SocketConnection> {
  signal.throwIfAborted();
  const target = parseHostPort(address);
  if (target === null) throw new HedgerowError("unavailable", `${address} is not host:port`);
  const ready = Promise.withResolvers<SocketConnection>();
  const unreachable = (error: Error) => {
    const { message } = errorFromFetch(error, address);
    ready.reject(new HedgerowError("unavailable", message, { cause: error }));
  };
  let opened: Bun.Socket | null = null;
  const abort = () => {
    ready.reject(signal.reason as Error);
    opened?.terminate();
  };
  signal.addEventListener("abort", abort, { once: true });
  let drained: (() => void) | null = null;
  let isReady = false;
  const drain = () => {
    drained?.();
    drained = null;
  };
  const begin = (socket: Bun.Socket) => {
    socket.setNoDelay(true);
    isReady = true;
    ready.resolve({
      write: (bytes) => write(socket, bytes, (resolve) => (drained = resolve)),
      close: () => socket.terminate(),
    });
  };
  const options: Bun.TCPSocketConnectOptions<undefined> = {
    hostname: target.host,
    port: target.port,
    ...(tls !== null && { tls: clientTls(tls) }),
    socket: {
      open(socket) {
        opened = socket;
        onAccepted?.();
        if (signal.aborted) socket.terminate();
        else if (tls === null) begin(socket);
      },
      handshake(socket, success, error) {
        if (success) return begin(socket);
        unreachable(error ?? new Error("the handshake of TLS failed"));
        socket.terminate();
      },
      data: (_, bytes) => sink.data(bytes),
      drain,
      error: (_, error) => (isReady ? sink.failed(error) : unreachable(error)),
      close() {
        drain();
        if (isReady) sink.closed();
        else unreachable(new Error("it closed the connection"));
      },
    },
  };
  // An invalid port or certificate throws at once.
  Promise.try(() => Bun.connect(options)).catch(unreachable);
  try {
    return await ready.promise;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

function write(
  socket: Bun.Socket,
  bytes: Uint8Array,
  onDrain: (resolve: () => void) => void,
): Promise<void> | undefined {
  const written = socket.write(bytes);
  return written < 0 || written === bytes.length
    ? undefined
    : writeRest(socket, bytes, written, onDrain);
}

async function writeRest(
  socket: Bun.Socket,
  bytes: Uint8Array,
  written: number,
  onDrain: (resolve: () => void) => void,
): Promise<void> {
  for (let at = written; at < bytes.length;) {
    await new Promise<void>(onDrain);
    const more = socket.write(bytes, at, bytes.length - at);
    if (more < 0) return;
    at += more;
  }
}

/** Maximum bytes of the head, including interim responses. */
const MAX_HEAD_BYTES = 16 * 1024;
/** Maximum bytes of the line with a chunk's length. */
const MAX_SIZE_LINE = 64;
const HEAD_END = "\r\n\r\n";

export interface ResponseSink {
  head(status: number, headers: Headers): void;
  data(bytes: Uint8Array): void;
  end(): void;
}

/**
 * Parses an HTTP/1.1 response (RFC 9112) while it arrives. The body may be chunked, have a length, or last until the
 * connection closes. Throws `outcome_unknown` for other data.
 */
export class Http1ResponseParser {
  #head = Buffer.alloc(0);
  #headBytes = 0;
  /** null until the head is complete. */
  #body: BodyReader | null = null;

  constructor(private readonly sink: ResponseSink) {}

  /** Whether the response is complete if the connection closes now. */
  get mayEnd(): boolean {
    return this.#body !== null && (this.#body.isDone || this.#body.length === "until close");
  }

  push(bytes: Buffer): void {
    let at = 0;
    while (this.#body === null && at < bytes.length) at = this.#readHead(bytes, at);
    const body = this.#body;
    if (body === null || body.isDone) return;
    try {
      body.read(at === 0 ? bytes : bytes.subarray(at));
    } catch (error) {
      throw error instanceof HedgerowError ? error : malformedError(messageOf(error));
    }
    if (body.isDone) this.sink.end();
  }

  #readHead(bytes: Buffer, at: number): number {
    const before = this.#head.length;
    this.#head = Buffer.concat([this.#head, bytes.subarray(at, at + MAX_HEAD_BYTES)]);
    const end = this.#head.indexOf(HEAD_END);
    const length = end === -1 ? this.#head.length : end + HEAD_END.length;
    if (this.#headBytes + length > MAX_HEAD_BYTES) throw malformedError("the head is too long");
    if (end === -1) return at + length - before;
    this.#headBytes += length;
    const [first = "", ...lines] = this.#head.toString("latin1", 0, end).split("\r\n");
    this.#head = Buffer.alloc(0);
    const status = /^HTTP\/1\.[01] (\d{3})/.exec(first)?.[1];
    if (status === undefined) throw malformedError("no status line");
    // 1xx is an interim response.
    if (!status.startsWith("1")) this.#begin(Number(status), headersOf(lines));
    return at + length - before;
  }

  #begin(status: number, headers: Headers): void {
    const hasNoBody = status === 204 || status === 304;
    const length = hasNoBody ? "0" : headers.get("content-length");
    if (length !== null && !/^\d+$/.test(length)) throw malformedError("no such length");
    const isChunked = !hasNoBody && headers.get("transfer-encoding")?.toLowerCase() === "chunked";
    const ending = isChunked ? "chunked" : length === null ? "until close" : Number(length);
    this.#body = new BodyReader(ending, (data) => this.sink.data(data), MAX_SIZE_LINE);
    this.sink.head(status, headers);
    if (this.#body.isDone) this.sink.end();
  }
}

function headersOf(lines: readonly string[]): Headers {
  const headers = new Headers();
  for (const line of lines) {
    const colon = line.indexOf(":");
    if (colon < 1) throw malformedError("no header");
    try {
      headers.append(line.slice(0, colon), line.slice(colon + 1).trim());
    } catch {
      throw malformedError("no header"); // invalid name or value
    }
  }
  return headers;
}

function malformedError(what: string): HedgerowError {
  return new HedgerowError("outcome_unknown", `the response is not HTTP/1.1: ${what}`);
}
