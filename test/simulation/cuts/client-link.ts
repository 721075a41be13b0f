import {
  create,
  type DescMethod,
  fromBinary,
  isMessage,
  type Message,
  toBinary,
} from "@bufbuild/protobuf";
import { bytesOf, type HttpClient } from "../../../src/client/transport/http-client.ts";
import type { HedgerowError } from "../../../src/errors.ts";
import { endOf } from "../../../src/http/connect/handlers.ts";
import type { Core } from "../../../src/node/core.ts";
import { CLIENT_METHODS } from "../../../src/rpc/client-services.ts";
import { envelope, HEADER_BYTES } from "../../../src/rpc/envelopes.ts";
import { publicError } from "../../../src/rpc/errors.ts";
import { pathOf } from "../../../src/rpc/server.ts";
import { onAbort } from "../../../src/runtime/abort.ts";
import { connectionError, Exchange } from "../feeds/client-network.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { LeaseChecker } from "./lease-checker.ts";
import { NodeApi } from "./node-api.ts";

/** Milliseconds one way. */
const DELAY_MS = 0.5;
const METHODS = new Map<string, DescMethod>(
  Object.values(CLIENT_METHODS).map((method) => [pathOf(method), method]),
);

const apis = new WeakMap<Core, NodeApi>();

/** A request on a connection of its own. */
export interface SentRequest {
  readonly method: DescMethod;
  readonly bytes: Uint8Array;
  readonly message: Message;
  readonly sentAt: number;
  /** The process that had the address when the request was sent. */
  readonly node: SimulatedNode;
  readonly exchange: Exchange;
}

/** A message, encoded data or an error. null is the response's end. */
type ResponsePart = Message | Uint8Array | Error | null;

/** Carries one client's requests to the nodes' handlers, in their real encoding. */
export class ClientLink {
  /** Called just before a request reaches its node. */
  onRequest: (request: SentRequest) => void = () => {};
  /** Called just before a response reaches the client. */
  onResponse: (request: SentRequest) => void = () => {};
  /** Number of times that the client has asked for new connections. */
  reconnects = 0;
  /** Milliseconds by which each response is late. It may only grow, so the parts of a stream keep their order. */
  responseDelayMs = 0;
  /** Whether new requests are lost. Earlier ones still get their responses. */
  losesRequests = false;
  readonly leases = new LeaseChecker();
  readonly #open = new Set<SentRequest>();

  constructor(
    readonly cluster: SimulatedCluster,
    private readonly name: string,
  ) {}

  readonly send: HttpClient = async ({ url, header, body, signal }) => {
    const { host, pathname } = new URL(url);
    const method = METHODS.get(pathname) as DescMethod;
    const isUnary = method.methodKind === "unary";
    const bytes = (await bytesOf(body as AsyncIterable<Uint8Array>)).subarray(
      isUnary ? 0 : HEADER_BYTES,
    );
    signal?.throwIfAborted();
    const node = { ...this.cluster.nodes.find(({ address }) => address === host) } as SimulatedNode;
    // A stopping node still serves its attached processes.
    const isListening =
      node.machine.alive && (node.core.running || node.core.attachServer !== null);
    if (!isListening) throw connectionError("ECONNREFUSED");
    const message = fromBinary(method.input, bytes);
    const sentAt = this.cluster.scheduler.now;
    const request = { method, bytes, message, sentAt, node, exchange: new Exchange() };
    this.onSent(request);
    this.#open.add(request);
    if (signal !== undefined) onAbort(signal, () => this.#close(request, signal.reason)());
    const timeoutMs = Number(header.get("connect-timeout-ms"));
    if (!this.losesRequests)
      this.#carry(`${method.name} reaches ${host}`, () => {
        this.onRequest(request);
        node.machine.arrive(() => void this.#respond(request, timeoutMs));
      });
    await request.exchange.arrival();
    const type = isUnary ? "application/proto" : "application/connect+proto";
    const headers = { header: new Headers({ "content-type": type }), trailer: new Headers() };
    return { status: 200, ...headers, body: request.exchange.body() };
  };

  /** Shows a request to the checker. A negative control adds requests here. */
  onSent(request: SentRequest): void {
    this.leases.onSent(request);
  }

  /** Encodes a response that the checker has read. A negative control changes it here, as a faulty client would misread it. */
  encode({ method }: SentRequest, response: Message): Uint8Array {
    const encoded = toBinary(method.output, response);
    return method.methodKind === "unary" ? encoded : envelope(encoded, 0);
  }

  /** Breaks all connections, and loses their responses. The nodes notice that only when the returned function is called. */
  break(): () => void {
    const notices = [...this.#open].map((each) => this.#close(each, connectionError("ECONNRESET")));
    return () => {
      for (const notify of notices) notify();
    };
  }

  /** Breaks the connections of processes that have ended, as their kernels do. */
  breakDead(): void {
    for (const request of this.#open)
      if (!request.node.machine.alive) this.#close(request, connectionError("ECONNRESET"));
  }

  /** Ends a request for the client. Returns a function that tells the node. */
  #close(request: SentRequest, error: Error): () => void {
    const { exchange, node, method } = request;
    if (!this.#open.delete(request)) return () => {};
    exchange.receive(error);
    return () =>
      this.#carry(`the end of ${method.name} reaches ${node.address}`, () =>
        node.machine.arrive(() => exchange.served.abort()),
      );
  }

  async #respond(request: SentRequest, timeoutMs: number): Promise<void> {
    const { method, message, node, exchange } = request;
    const api = apis.getOrInsertComputed(node.core, () => new NodeApi(node));
    const isUnary = method.methodKind === "unary";
    const parts: ResponsePart[] = [];
    let failure: HedgerowError | undefined;
    try {
      for await (const response of api.serve(method, message, timeoutMs, exchange.served.signal)) {
        const part = create(method.output, response as Record<string, unknown>);
        if (isUnary) parts.push(part);
        else this.#deliver(request, [part]);
      }
    } catch (error) {
      failure = publicError(error);
    }
    parts.push(isUnary ? (failure ?? null) : endOf("connect", new Headers(), failure));
    this.#deliver(request, [...parts, null]);
  }

  #deliver(request: SentRequest, parts: readonly ResponsePart[]): void {
    const arrive = (): void => {
      this.onResponse(request);
      if (!this.#open.has(request)) return;
      for (const part of parts) {
        if (isMessage(part)) this.leases.onReceived(request, part);
        request.exchange.receive(isMessage(part) ? this.encode(request, part) : part);
      }
      if (parts.at(-1) === null) this.#open.delete(request);
    };
    this.#carry(`${request.method.name} responds`, arrive, this.responseDelayMs);
  }

  #carry(what: string, arrive: () => void, lateMs = 0): void {
    const { scheduler, trace } = this.cluster;
    scheduler.after(DELAY_MS + lateMs, () => {
      trace.add(scheduler.now, `${this.name}: ${what}`);
      arrive();
    });
  }
}
