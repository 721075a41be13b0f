import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from "node:http2";
import type { UniversalClientResponse } from "@connectrpc/connect/protocol";
import { onAbort } from "../../runtime/abort.ts";

export interface NodeHttp2RequestOptions {
  readonly signal: AbortSignal | undefined;
  /** Called for each chunk of the response, which shows that the connection is alive. */
  onChunk(): void;
  /** Converts an error that breaks off the response's body. */
  bodyError(reason: unknown): unknown;
}

/**
 * One request with a whole body on an HTTP/2 stream, and the chunks of its response. It replaces connect-node's client,
 * which creates an error and several promises for each request.
 */
export class NodeHttp2Request implements AsyncIterableIterator<Uint8Array> {
  readonly #response = Promise.withResolvers<UniversalClientResponse>();
  /** Chunks that have not been read. The stream pauses while there are any. */
  readonly #chunks: Uint8Array[] = [];
  #reader: PromiseWithResolvers<IteratorResult<Uint8Array>> | null = null;
  #unfollow: (() => void) | undefined;
  #hasResponse = false;
  /** Bytes of the announced length that have not arrived; NaN without a length. */
  #missing = Number.NaN;
  #end: "complete" | { readonly error: unknown } | null = null;

  constructor(
    private readonly stream: ClientHttp2Stream,
    private readonly options: NodeHttp2RequestOptions,
  ) {}

  /** Resolves with the response's headers. Throws the runtime's error, or the signal's reason. */
  send(body: Uint8Array): Promise<UniversalClientResponse> {
    const { stream } = this;
    const { signal } = this.options;
    stream.on("error", (error) => this.#break(error));
    stream.on("response", (headers) => this.#begin(headers));
    stream.on("data", (chunk: Uint8Array) => this.#push(chunk));
    stream.on("end", () => this.#complete());
    stream.on("close", () => {
      if (this.#end === null) this.#break(closedError(stream));
    });
    this.#unfollow = signal && onAbort(signal, () => this.#abort());
    if (signal?.aborted) this.#abort();
    else stream.end(body);
    return this.#response.promise;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    const value = this.#chunks.shift();
    if (value !== undefined) {
      if (this.#chunks.length === 0) this.stream.resume();
      return Promise.resolve({ done: false, value });
    }
    if (this.#end === "complete") return Promise.resolve({ done: true, value: undefined });
    if (this.#end !== null) return Promise.reject(this.#end.error);
    this.#reader = Promise.withResolvers();
    return this.#reader.promise;
  }

  /** Connect's transport ends a response in this way. */
  throw(error: unknown): Promise<never> {
    this.#fail(error);
    return Promise.reject(error);
  }

  #begin(headers: IncomingHttpHeaders): void {
    const header = new Headers();
    for (const [name, values] of Object.entries(headers)) {
      if (name.startsWith(":") || values === undefined) continue;
      if (Array.isArray(values)) for (const value of values) header.append(name, value);
      else header.append(name, values);
    }
    this.#hasResponse = true;
    this.#missing = Number(headers["content-length"]);
    // Connect's protocol has its trailers in the headers or the body.
    const status = Number(headers[":status"]);
    this.#response.resolve({ status, header, body: this, trailer: new Headers() });
  }

  #push(chunk: Uint8Array): void {
    if (this.#end !== null) return;
    this.options.onChunk();
    this.#missing -= chunk.length;
    this.#chunks.push(chunk);
    if (this.#reader === null) this.stream.pause();
    else this.#wakeReader();
  }

  /** A stream also ends when it is reset, or its connection breaks. */
  #complete(): void {
    const isWhole = this.#missing === 0 || (Number.isNaN(this.#missing) && !this.stream.rstCode);
    if (this.#hasResponse && isWhole) this.#finish("complete");
    else this.#break(closedError(this.stream));
  }

  #abort(): void {
    this.#chunks.length = 0;
    this.#fail(this.options.signal?.reason);
  }

  #break(reason: unknown): void {
    if (this.#end === null) this.#fail(this.#hasResponse ? this.options.bodyError(reason) : reason);
  }

  #fail(error: unknown): void {
    this.#response.reject(error);
    this.#finish({ error });
    if (!this.stream.closed) this.stream.close(constants.NGHTTP2_CANCEL);
    this.stream.resume(); // a stream with unread data never closes
  }

  #finish(end: "complete" | { readonly error: unknown }): void {
    this.#end ??= end;
    this.#unfollow?.();
    this.#wakeReader();
  }

  #wakeReader(): void {
    const reader = this.#reader;
    this.#reader = null;
    reader?.resolve(this.next());
  }
}

function closedError({ rstCode }: ClientHttp2Stream): Error {
  return new Error(
    rstCode ? `the stream was reset with HTTP/2 code ${rstCode}` : "the response is incomplete",
  );
}
