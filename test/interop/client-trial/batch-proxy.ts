import {
  createServer as createHttp1Server,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import {
  createServer as createHttp2Server,
  type Http2ServerResponse,
  type Http2ServerRequest,
} from "node:http2";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { encodeEnvelope } from "@connectrpc/connect/protocol";
import {
  type BatchedResult,
  BatchWritesResponseSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

const END_STREAM_FLAG = 2;
const ENVELOPE_HEAD_BYTES = 5;
/** Delay of a call that travels alone. Calls that come meanwhile queue in the client. */
const DELAY_MS = 30;
/** Time for a client to read the results that precede a break. */
const READ_MS = 50;

export interface ProxiedRequest {
  readonly isBatch: boolean;
  /** The body, as Latin-1. */
  readonly text: string;
}

/** How a batch's response ends. `cut` breaks the connection. `short` ends it in order, as if all results were sent. */
export type BatchEnd = "cut" | "short";

export interface BatchResponse {
  readonly results: readonly BatchedResult[];
  readonly end: BatchEnd;
}

type Reply = ServerResponse | Http2ServerResponse;

/** A proxy of HTTP/1.1 and HTTP/2 that can refuse requests, and change the results of batches. It carries no watches. */
export class BatchProxy implements AsyncDisposable {
  /** The requests that have passed to the node. */
  readonly passed: ProxiedRequest[] = [];
  /** Returns the HTTP status with which the proxy refuses a request; null passes it on. */
  refuse: (request: ProxiedRequest) => number | null = () => null;
  /** Gets all results of a batch when the node has ended it. Returns the response for the client. */
  respond: (request: ProxiedRequest, results: readonly BatchedResult[]) => Promise<BatchResponse> =
    async (_, results) => ({ results, end: "short" });
  readonly #sockets = new Set<Socket>();
  /** The clients' connections, by the port from which they reach the server of their protocol. */
  readonly #clients = new Map<number | undefined, Socket>();
  readonly #http1 = createHttp1Server((request, reply) => this.#serve(request, reply));
  readonly #http2 = createHttp2Server((request, reply) => this.#serve(request, reply));
  readonly #front = createServer((socket) => this.#join(socket));

  private constructor(private readonly target: string) {}

  /** `target` is host:port. */
  static async before(target: string): Promise<BatchProxy> {
    const proxy = new BatchProxy(target);
    for (const server of proxy.#servers)
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  /** host:port */
  get host(): string {
    return `127.0.0.1:${portOf(this.#front)}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    for (const server of this.#servers) server.close();
  }

  get #servers(): Server[] {
    return [this.#http1, this.#http2, this.#front];
  }

  /** Pipes a connection to the server of its protocol. */
  #join(client: Socket): void {
    this.#sockets.add(client);
    client.on("error", () => {}); // "close" follows
    client.once("data", (first: Buffer) => {
      client.pause();
      const isHttp2 = first.toString("latin1").startsWith("PRI ");
      const server = connect(portOf(isHttp2 ? this.#http2 : this.#http1), "127.0.0.1");
      server.on("connect", () => {
        this.#clients.set(server.localPort, client);
        server.write(first);
        client.setNoDelay(true).pipe(server.setNoDelay(true)).pipe(client);
      });
      server.on("error", () => client.destroy());
      client.on("close", () => server.destroy());
    });
  }

  /** A client or node that has gone breaks the request, as at any proxy. */
  #serve(incoming: IncomingMessage | Http2ServerRequest, reply: Reply): void {
    const client = this.#clients.get(incoming.socket.remotePort);
    const cut = (): void => void client?.destroy();
    this.#forward(incoming, reply, cut).catch(cut);
  }

  async #forward(
    incoming: IncomingMessage | Http2ServerRequest,
    either: Reply,
    cut: () => void,
  ): Promise<void> {
    const reply = either as ServerResponse; // the two types do not unify their overloads
    const body = await buffer(incoming);
    const request = {
      isBatch: /\/Batch\w+$/.test(incoming.url ?? ""),
      text: body.toString("latin1"),
    };
    const status = this.refuse(request);
    if (status !== null) {
      reply.writeHead(status, { "content-type": "text/html" }).end("<p>refused by the proxy</p>");
      return;
    }
    this.passed.push(request);
    const headers = Object.entries(incoming.headers).flatMap(([name, value]) =>
      /^(content-type|authorization|connect-(timeout-ms|protocol-version))$/.test(name)
        ? [[name, `${value}`] as [string, string]]
        : [],
    );
    const response = await fetch(`http://${this.target}${incoming.url}`, {
      method: "POST",
      headers,
      body,
    });
    const bytes = Buffer.from(await response.arrayBuffer());
    const head = { "content-type": response.headers.get("content-type") ?? "" };
    const all = request.isBatch && response.ok ? resultsIn(bytes) : [];
    if (all.length === 0) {
      await Bun.sleep(DELAY_MS);
      reply.writeHead(response.status, head).end(bytes);
      return;
    }
    const { results, end } = await this.respond(request, all);
    reply.writeHead(response.status, head);
    if (results.length > 0) {
      const message = create(BatchWritesResponseSchema, { results: [...results] });
      reply.write(encodeEnvelope(0, toBinary(BatchWritesResponseSchema, message)));
    }
    if (end === "short") {
      reply.end(encodeEnvelope(END_STREAM_FLAG, Buffer.from("{}")));
      return;
    }
    await Bun.sleep(READ_MS);
    cut();
  }
}

function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

/** The responses of the three batch methods have the same fields. */
function resultsIn(stream: Buffer): BatchedResult[] {
  const results: BatchedResult[] = [];
  for (let at = 0; at < stream.length && stream[at] !== END_STREAM_FLAG;) {
    const start = at + ENVELOPE_HEAD_BYTES;
    at = start + stream.readUInt32BE(at + 1);
    results.push(...fromBinary(BatchWritesResponseSchema, stream.subarray(start, at)).results);
  }
  return results;
}
