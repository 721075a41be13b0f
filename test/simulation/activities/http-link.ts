import { create, type DescMethod, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import { bytesOf, type HttpClient } from "../../../src/client/transport/http-client.ts";
import type { HedgerowError } from "../../../src/errors.ts";
import { endOf } from "../../../src/http/connect/handlers.ts";
import { ATTACHMENT_HEADER } from "../../../src/http/dismissal.ts";
import type { Core } from "../../../src/node/core.ts";
import { CLIENT_METHODS } from "../../../src/rpc/client-services.ts";
import { envelope, HEADER_BYTES } from "../../../src/rpc/envelopes.ts";
import { publicError } from "../../../src/rpc/errors.ts";
import { DEFAULT_TIMEOUT_MS } from "../../../src/rpc/limits.ts";
import { pathOf, refusedAtStopError } from "../../../src/rpc/server.ts";
import { onAbort } from "../../../src/runtime/abort.ts";
import { isListening } from "../attach/node-endpoint.ts";
import { type FaultyLink, type LinkFaults, NO_LINK_FAULTS } from "../attach/node-link.ts";
import { NodeApi } from "../cuts/node-api.ts";
import { connectionError, Exchange } from "../feeds/client-network.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

const METHODS = new Map<string, DescMethod>(
  Object.values(CLIENT_METHODS).map((method) => [pathOf(method), method]),
);
const apis = new WeakMap<Core, NodeApi>();

/** A request on a connection of its own. */
interface Connection {
  readonly method: DescMethod;
  readonly exchange: Exchange;
  /** Simulated time at which the newest part of the response arrives. */
  arrivesAt: number;
}

/**
 * Carries all requests of a whole client to the nodes' handlers, in their real encoding and under the faults of a link. An
 * unknown host is a balancer without health checks.
 */
export class HttpLink implements FaultyLink {
  requests = NO_LINK_FAULTS;
  responses = NO_LINK_FAULTS;
  onRenewing: () => void = () => {};
  /** The errors that show a bug: of a node's handler, or of the client's request. */
  readonly bugs: string[] = [];
  readonly #open = new Set<Connection>();
  #stalledUntil = 0;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly process: { readonly name: string; readonly machine: Machine },
    private readonly prng: Prng,
  ) {}

  readonly send: HttpClient = async ({ url, header, body, signal }) => {
    const { host, pathname } = new URL(url);
    const method = METHODS.get(pathname) as DescMethod;
    const isUnary = method.methodKind === "unary";
    const bytes = await bytesOf(body as AsyncIterable<Uint8Array>);
    signal?.throwIfAborted();
    const request = fromBinary(method.input, bytes.subarray(isUnary ? 0 : HEADER_BYTES));
    const connection: Connection = { method, exchange: new Exchange(), arrivesAt: 0 };
    this.#open.add(connection);
    if (signal !== undefined) onAbort(signal, () => this.#close(connection, signal.reason));
    this.#carry(method.name, () => this.#accept(connection, host, request, header));
    if (method === CLIENT_METHODS.batchClaims) this.onRenewing();
    await connection.exchange.arrival();
    const type = isUnary ? "application/proto" : "application/connect+proto";
    const headers = { header: new Headers({ "content-type": type }), trailer: new Headers() };
    return { status: 200, ...headers, body: connection.exchange.body() };
  };

  /** Holds back all responses but those to renewals, as a proxy that buffers does. */
  stallStreams(ms: number): void {
    this.#stalledUntil = this.cluster.scheduler.now + ms;
  }

  /** Breaks all connections. Their responses in flight are lost. */
  breakStream(): void {
    this.process.machine.arrive(() => {
      for (const connection of this.#open) this.#close(connection, connectionError("ECONNRESET"));
    });
  }

  /** Tells the nodes that the connections have ended, as the kernel does when the process ends. */
  dropConnections(): void {
    for (const connection of this.#open) this.#close(connection, null);
  }

  #close(connection: Connection, error: Error | null): void {
    if (!this.#open.delete(connection)) return;
    this.#carry(`the end of ${connection.method.name}`, () => connection.exchange.served.abort());
    if (error !== null) connection.exchange.receive(error);
  }

  #accept(connection: Connection, host: string, request: Message, header: Headers): void {
    const { nodes } = this.cluster;
    const chosen =
      nodes.find(({ address }) => address === host) ?? this.prng.pick(nodes.filter(isListening));
    if (chosen === undefined || !isListening(chosen)) {
      this.#deliver(connection, [connectionError("ECONNREFUSED")]);
      return;
    }
    const node = { ...chosen };
    const reset = () => this.#deliver(connection, [connectionError("ECONNRESET")]);
    node.machine.onKilled.add(reset);
    node.machine.arrive(async () => {
      await this.#respond(connection, node, request, header);
      node.machine.onKilled.delete(reset);
    });
  }

  async #respond(
    connection: Connection,
    node: SimulatedNode,
    request: Message,
    header: Headers,
  ): Promise<void> {
    const { method, exchange } = connection;
    const { core, machine } = node;
    const isUnary = method.methodKind === "unary";
    const left = new AbortController();
    const leave = () => machine.arrive(() => left.abort());
    if (exchange.served.signal.aborted) leave();
    exchange.served.signal.addEventListener("abort", leave);
    const timeoutMs = Number(header.get("connect-timeout-ms") ?? DEFAULT_TIMEOUT_MS);
    const parts: (Uint8Array | Error | null)[] = [];
    let failure: HedgerowError | undefined;
    try {
      const isSpared = core.attachServer?.isAttached(header.get(ATTACHMENT_HEADER) ?? "");
      if (!core.running && !isSpared) throw refusedAtStopError();
      const api = apis.getOrInsertComputed(core, () => new NodeApi(node));
      for await (const response of api.serve(method, request, timeoutMs, left.signal)) {
        const bytes = toBinary(
          method.output,
          create(method.output, response as Record<string, unknown>),
        );
        if (isUnary) parts.push(bytes);
        else if (machine.alive) this.#deliver(connection, [envelope(bytes, 0)]);
      }
    } catch (error) {
      failure = publicError(error);
      if (["internal", "invalid_argument"].includes(failure.code))
        this.bugs.push(`${method.name}: ${error}`);
    }
    parts.push(isUnary ? (failure ?? null) : endOf("connect", new Headers(), failure));
    if (machine.alive) this.#deliver(connection, [...parts, null]);
  }

  /** The parts of a response keep their order. A connection is silent from its first loss on. */
  #deliver(connection: Connection, parts: readonly (Uint8Array | Error | null)[]): void {
    const { scheduler, trace } = this.cluster;
    const { method, exchange } = connection;
    exchange.isSilent ||= this.prng.chance(this.responses.loss);
    if (exchange.isSilent) return;
    const isHeldBack =
      method === CLIENT_METHODS.watchAttachment || method.name === "AcquireActivities";
    const arrivesAt = scheduler.now + this.#delayMs(this.responses);
    connection.arrivesAt = Math.max(
      connection.arrivesAt,
      arrivesAt,
      isHeldBack ? this.#stalledUntil : 0,
    );
    scheduler.at(connection.arrivesAt, () => {
      trace.add(scheduler.now, `${this.process.name}: ${method.name} response`);
      this.process.machine.arrive(() => {
        if (!this.#open.has(connection)) return;
        for (const part of parts) exchange.receive(part);
        if (!(parts.at(-1) instanceof Uint8Array)) this.#open.delete(connection);
      });
    });
  }

  #carry(what: string, arrive: () => void): void {
    const { scheduler, trace } = this.cluster;
    this.process.machine.arrive(() => {
      if (this.prng.chance(this.requests.loss)) return;
      scheduler.after(this.#delayMs(this.requests), () => {
        trace.add(scheduler.now, `${this.process.name}: ${what}`);
        arrive();
      });
    });
  }

  #delayMs({ minDelayMs, maxDelayMs }: LinkFaults): number {
    return this.prng.between(minDelayMs, maxDelayMs);
  }
}
