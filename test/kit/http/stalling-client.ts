import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { EnvelopeReader, envelope } from "../../../src/rpc/envelopes.ts";

export interface WireError {
  readonly code: string;
  readonly message: string;
}

/** The fields of responses in JSON that tests read. */
export interface JsonResponse {
  readonly feed?: string;
  readonly ids?: number[];
  readonly failure?: { readonly message: string; readonly detail: { readonly code: string } };
  readonly entry?: { readonly key: string; readonly value: string };
  readonly log?: JsonResponse;
  /** The failure of a call, or the end of a stream. */
  readonly error?: WireError;
}

/** A client on its own HTTP/2 connection. It reads a stream only on demand, and retries nothing. */
export class StallingClient implements Disposable {
  readonly session: ClientHttp2Session;

  constructor(
    url: string,
    private readonly token?: string,
  ) {
    this.session = connect(url, { maxSessionMemory: 2_000 });
    this.session.on("error", () => {}); // its streams get the error
  }

  /** Begins a call or stream, without its body. */
  request(method: string, headers: Readonly<Record<string, string>> = {}): ClientHttp2Stream {
    const stream = this.session.request({
      ":method": "POST",
      ":path": `/hedgerow.v1.HedgerowService/${method}`,
      "content-type": "application/json",
      ...(this.token !== undefined && { authorization: `Bearer ${this.token}` }),
      ...headers,
    });
    return stream.on("error", () => {}); // a reader gets the error
  }

  async call(method: string, request: object): Promise<JsonResponse> {
    const stream = this.request(method, { "connect-timeout-ms": "60000" });
    stream.end(JSON.stringify(request));
    const response = JSON.parse(Buffer.concat(await stream.toArray()).toString());
    return "code" in response ? { error: response } : response;
  }

  /** Sends the request at once. */
  open(method: string, request: object): AsyncGenerator<JsonResponse, undefined> {
    return responsesOf(this.#openStream(method, request));
  }

  /** Opens a stream, and drops its responses. Resolves after the first `bytes`. */
  discard(method: string, request: object, bytes: number): Promise<void> {
    let left = bytes;
    return new Promise((resolve, reject) => {
      const stream = this.#openStream(method, request);
      stream.on("close", () => reject(new Error("the stream has ended")));
      stream.on("data", ({ length }) => {
        left -= length;
        if (left <= 0) resolve();
      });
    });
  }

  #openStream(method: string, request: object): ClientHttp2Stream {
    const stream = this.request(method, { "content-type": "application/connect+json" });
    return stream.end(envelope(Buffer.from(JSON.stringify(request))));
  }

  [Symbol.dispose](): void {
    this.session.destroy();
  }
}

async function* responsesOf(stream: ClientHttp2Stream): AsyncGenerator<JsonResponse, undefined> {
  const reader = new EnvelopeReader(Infinity);
  for await (const chunk of stream) {
    reader.push(chunk);
    for (let next = reader.next(); next !== null; next = reader.next())
      yield JSON.parse(Buffer.from(next.data).toString());
  }
}
