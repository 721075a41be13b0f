import { messageOf } from "../errors.ts";
import { BodyReader } from "../rpc/body-reader.ts";
import { type Boundaries, closeFrame, EventBoundaries, FrameBoundaries } from "./boundaries.ts";
import { END_OF_HEAD, parseResponseHead, type RequestHead, type ResponseHead } from "./heads.ts";
import type { Movable } from "./owned-requests.ts";
import { NO_SINK, type Pipe, type PipeSink } from "./pipe.ts";
import {
  type ResponseEnding,
  endingOf,
  type Failure,
  MAX_HEAD_BYTES,
  waitsForEvents,
} from "./rules.ts";

interface ExchangeOptions {
  readonly client: Pipe;
  /** The connection to the application, or to another node's router. */
  readonly upstream: Pipe;
  readonly request: RequestHead;
  /** Whether `upstream` is another router. It ends the stream without a response when the key moves. */
  readonly isForwarded: boolean;
  /** Called when the connection has changed its protocol. */
  readonly onTunnel: () => void;
  /** Called at the end of an exchange with a response, with whether each side can be used again. */
  readonly onEnd: (keepsClient: boolean, keepsUpstream: boolean) => void;
  /** Called instead of `onEnd` if the client has received no response. `upstream` is closed. */
  readonly onFailure: (failure: Failure, detail?: string) => void;
}

/** Servers ignore an empty line between requests (RFC 9112, 2.2). */
const EMPTY_LINE = Buffer.from("\r\n");

/**
 * Maximum bytes of a request after which its connection is reused. An application may respond without reading a longer
 * body, and another client's request would wait behind the rest.
 */
const MAX_REUSED_BYTES = 64 * 1024;

/**
 * Relays a request of HTTP/1.1 to the application, and the response to the client.
 *
 * A `BodyReader` finds the end of each body. `EventBoundaries` and `FrameBoundaries` find the ends of events and
 * WebSocket frames in long-lived responses.
 */
export class Exchange implements PipeSink, Movable {
  /** `uploading`: the response has ended before the request. */
  #state: "head" | "body" | "uploading" | "tunnel" | "over" = "head";
  readonly #request: BodyReader;
  #response: ResponseHead | null = null;
  #ending: ResponseEnding = "drains";
  #body: BodyReader | null = null;
  /** Whether the router decodes the body, and writes its own chunks if the client gets chunks. */
  #decodesBody = false;
  #partOfHead: Buffer | null = null;
  /** Follows a response that resumes, to find where the response may be ended. */
  #boundaries: Boundaries | null = null;
  /** Follows the frames from a WebSocket's client. */
  #clientFrames: Boundaries | null = null;
  #sentBytes = 0;
  #hasReceived = false;
  #hasClientEnded = false;
  #isLeaving = false;
  #pausesClient = false;
  #pausesUpstream = false;

  constructor(private readonly options: ExchangeOptions) {
    this.#request = new BodyReader(options.request.body);
    options.upstream.sink = this;
  }

  /** Whether the client has received the head of a final response. */
  get hasResponded(): boolean {
    return this.#response !== null;
  }

  /** Sends the head and the first part of the body. Returns the bytes after the request. Throws for an invalid body. */
  begin(head: string, bytes: Buffer | null): Buffer | null {
    const bodyBytes = bytes === null ? 0 : this.#request.read(bytes);
    const message = Buffer.allocUnsafe(head.length + bodyBytes);
    message.write(head, 0, "latin1");
    bytes?.copy(message, head.length, 0, bodyBytes);
    this.#toUpstream(message);
    return bytes === null || bodyBytes === bytes.length ? null : bytes.subarray(bodyBytes);
  }

  /** Relays data from the client. Returns the bytes after the request. Throws for an invalid body. */
  fromClient(bytes: Buffer): Buffer | null {
    let end = bytes.length;
    if (this.#state === "tunnel") this.#clientFrames?.pass(bytes);
    else end = this.#request.read(bytes);
    if (end > 0) this.#toUpstream(bytes.subarray(0, end));
    return end === bytes.length ? null : bytes.subarray(end);
  }

  /** Called after `fromClient`. Ends the exchange if it only waited for the rest of the request. */
  endIfUploaded(): void {
    if (this.#state !== "uploading" || !this.#request.isDone) return;
    this.#end(this.#response?.keepsClient === true, false);
  }

  /** Called when the client has read everything that was sent. */
  clientDrained(): void {
    if (this.#pausesUpstream) this.options.upstream.resume();
    this.#pausesUpstream = false;
  }

  /** Called when the client sends no more. It may have gone, or may still read: the application decides. */
  clientEnded(): void {
    this.#hasClientEnded = true;
    this.options.upstream.endWriting();
  }

  clientClosed(isCut: boolean): void {
    if (this.#state === "over") return;
    if (this.#state === "tunnel" && !isCut) this.#end(false, false);
    else this.#leaveUpstream(false);
  }

  move(): void {
    if (this.#state === "head" && waitsForEvents(this.options.request)) this.#fail("moved");
    else this.endStream();
  }

  /** Ends a response that resumes, after a complete message. Other responses continue. */
  endStream(): void {
    this.#isLeaving = true;
    if (this.#state !== "over" && this.#boundaries?.isAt) this.#endAtBoundary();
  }

  cut(): void {
    if (this.#state === "head") this.#fail("moved");
    else if (this.#state === "uploading") this.#leaveUpstream(false);
    else if (this.#state === "body" && this.#ending === "resumes")
      this.#endAtBoundary(); // clients ignore an incomplete event
    else if (this.#ending !== "completes") this.abort();
  }

  /** Resets both connections, which shows that the request or the response is incomplete. */
  abort(): void {
    if (!this.#finish()) return;
    this.options.upstream.abort();
    this.options.client.abort();
    this.options.onEnd(false, false);
  }

  data(bytes: Buffer): void {
    this.#hasReceived = true;
    if (this.#state === "head") this.#readHead(bytes);
    else if (this.#state === "body") this.#readBody(bytes);
    else if (this.#state === "tunnel") this.#passMessages(bytes);
  }

  drained(): void {
    if (this.#pausesClient) this.options.client.resume();
    this.#pausesClient = false;
  }

  ended(): void {
    // A WebSocket has its own end. Other protocols may continue in the other direction.
    if (this.#state === "tunnel" && this.#ending !== "resumes") this.options.client.endWriting();
    else this.closed(false);
  }

  closed(isCut: boolean): void {
    if (this.#state === "head") {
      this.#fail(this.#failureAtClose(isCut), this.options.upstream.failure?.message);
    } else if (isCut && this.#state !== "uploading") {
      this.abort();
    } else if (this.#state === "body" && this.#response?.body === "until close") {
      this.#writeLastChunk();
      this.#end(this.#response.keepsClient && this.#request.isDone, false);
    } else {
      this.#end(false, false); // the client sees that a body lacks bytes, or its last chunk
    }
  }

  #failureAtClose(isCut: boolean): Failure {
    const { upstream, isForwarded } = this.options;
    // A request whose client has ended is not sent to the next owner.
    if (isForwarded) return isCut || this.#hasClientEnded ? "ownerLost" : "moved";
    if (!upstream.isReused || this.#hasReceived || this.#hasClientEnded) return "closed";
    // The kernel has answered the request with a reset if the connection was closed before. Then this write fails.
    if (!this.options.request.hasBody) upstream.write(EMPTY_LINE);
    return upstream.isBroken ? "undelivered" : "stale";
  }

  #readHead(part: Buffer): void {
    const bytes = this.#partOfHead === null ? part : Buffer.concat([this.#partOfHead, part]);
    const end = bytes.indexOf(END_OF_HEAD) + END_OF_HEAD.length;
    if (end < END_OF_HEAD.length) {
      this.#partOfHead = bytes;
      if (bytes.length > 4 * MAX_HEAD_BYTES) this.#fail("invalid", "its head is too long");
      return;
    }
    this.#partOfHead = null;
    let head: ResponseHead;
    try {
      const text = bytes.toString("latin1", 0, end);
      head = parseResponseHead(text, this.options.request, this.#request.isDone);
    } catch (error) {
      this.#fail("invalid", messageOf(error));
      return;
    }
    if (head.status >= 200) {
      this.#beginBody(head, bytes, end);
      return;
    }
    this.#toClient(head.text === null ? bytes.subarray(0, end) : Buffer.from(head.text, "latin1"));
    if (head.status === 101) this.#openTunnel(head);
    if (end < bytes.length) this.data(bytes.subarray(end));
  }

  #beginBody(head: ResponseHead, bytes: Buffer, end: number): void {
    const { text, body } = head;
    this.#state = "body";
    this.#response = head;
    if (bytes.length - end === body) {
      // The usual case: the whole response is here.
      this.#toClient(text === null ? bytes : joined(text, bytes.subarray(end)));
      this.#endResponse(true);
      return;
    }
    this.#ending = endingOf(this.options.request, head);
    if (this.#ending === "resumes") this.#boundaries = new EventBoundaries();
    this.#decodesBody = this.#ending === "resumes" || body === "until close";
    const passData = (data: Uint8Array) => this.#passMessages(data);
    this.#body = new BodyReader(body, this.#decodesBody ? passData : undefined);
    this.#toClient(text === null ? bytes.subarray(0, end) : Buffer.from(text, "latin1"));
    if (this.#isLeaving) this.endStream();
    this.#readBody(bytes.subarray(end));
  }

  #readBody(bytes: Buffer): void {
    const body = this.#body as BodyReader;
    let end = 0;
    try {
      end = body.read(bytes);
    } catch {
      this.abort();
    }
    if (this.#state !== "body") return; // ended meanwhile
    if (this.#decodesBody && body.isDone) this.#writeLastChunk(body.trailers);
    else if (!this.#decodesBody && end > 0) this.#toClient(bytes.subarray(0, end));
    if (body.isDone) this.#endResponse(end === bytes.length);
  }

  #openTunnel(head: ResponseHead): void {
    this.#state = "tunnel";
    this.#response = head;
    this.#ending = endingOf(this.options.request, head);
    if (this.#ending === "resumes") {
      this.#boundaries = new FrameBoundaries();
      this.#clientFrames = new FrameBoundaries();
    }
    this.options.onTunnel();
    if (this.#isLeaving) this.endStream();
  }

  /** Relays decoded data. When a response that resumes must end, stops after the current message. */
  #passMessages(bytes: Uint8Array): void {
    const boundaries = this.#boundaries;
    if (this.#state === "over") return;
    if (boundaries === null || !this.#isLeaving) {
      boundaries?.pass(bytes);
      this.#writeData(bytes);
      return;
    }
    const end = boundaries.passOne(bytes);
    this.#writeData(end < 0 ? bytes : bytes.subarray(0, end));
    if (end >= 0) this.#endAtBoundary();
  }

  #writeData(bytes: Uint8Array): void {
    const isChunked = this.#response?.isChunked === true;
    this.#toClient(isChunked ? joined(`${bytes.length.toString(16)}\r\n`, bytes, "\r\n") : bytes);
  }

  #writeLastChunk(trailers = ""): void {
    if (this.#response?.isChunked) this.#toClient(Buffer.from(`0\r\n${trailers}\r\n`, "latin1"));
  }

  #endAtBoundary(): void {
    const { client, upstream } = this.options;
    if (this.#state === "tunnel") {
      client.write(closeFrame(false));
      if (this.#clientFrames?.isAt) upstream.write(closeFrame(true));
      this.#end(false, false);
    } else {
      this.#writeLastChunk();
      this.#leaveUpstream(this.#response?.keepsClient === true && this.#request.isDone);
    }
  }

  #toClient(bytes: Uint8Array): void {
    if (this.options.client.write(bytes)) return;
    this.#pausesUpstream = true;
    this.options.upstream.pause();
  }

  #toUpstream(bytes: Uint8Array): void {
    this.#sentBytes += bytes.length;
    if (this.options.upstream.write(bytes)) return;
    this.#pausesClient = true;
    this.options.client.pause();
  }

  /**
   * Ends the response. `isLast`: nothing follows the response. Only then the application's connection is reused, since
   * the next request would take the following data as its response.
   */
  #endResponse(isLast: boolean): void {
    const { keepsClient, keepsAlive } = this.#response as ResponseHead;
    if (this.#request.isDone) {
      const isRead = this.#sentBytes <= MAX_REUSED_BYTES && !this.options.upstream.hasUnsent;
      this.#end(keepsClient, keepsAlive && isLast && isRead && !this.#hasClientEnded);
      return;
    }
    this.#state = "uploading";
    this.#boundaries = null;
    this.clientDrained();
  }

  #fail(failure: Failure, detail?: string): void {
    if (!this.#finish()) return;
    this.options.upstream.abort();
    this.options.onFailure(failure, detail);
  }

  /** Ends the exchange with a reset of the upstream. */
  #leaveUpstream(keepsClient: boolean): void {
    if (!this.#finish()) return;
    this.options.upstream.abort();
    this.options.onEnd(keepsClient, false);
  }

  #end(keepsClient: boolean, keepsUpstream: boolean): void {
    if (this.#finish()) this.options.onEnd(keepsClient, keepsUpstream);
  }

  /** Returns false if the exchange was over already. */
  #finish(): boolean {
    if (this.#state === "over") return false;
    this.#state = "over";
    this.drained();
    this.clientDrained();
    this.options.upstream.sink = NO_SINK;
    return true;
  }
}

function joined(before: string, bytes: Uint8Array, after = ""): Buffer {
  const all = Buffer.allocUnsafe(before.length + bytes.length + after.length);
  all.write(before, 0, "latin1");
  all.set(bytes, before.length);
  all.write(after, before.length + bytes.length, "latin1");
  return all;
}
