import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError, messageOf } from "../errors.ts";
import { Deadlines } from "../concurrency/deadlines.ts";
import { DEFAULT_TIMEOUT_MS, MAX_CALL_BYTES, MAX_TIMEOUT_MS } from "../rpc/limits.ts";
import type {
  Address,
  Peers,
  Received,
  StreamCallOptions,
  PeerStreamInput,
  StreamKind,
  PeerCallOptions,
} from "../rpc/port.ts";
import { pathOf } from "../rpc/server.ts";
import { Traffic } from "../rpc/traffic.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { TlsMaterial } from "../tls/tls.ts";
import { Call, type Callee, type CallTarget, canceledError, encodeCallMessage } from "./call.ts";
import { ClusterId } from "./cluster-id.ts";
import { isContact } from "./contacts.ts";
import { isForwarded, maxBytesOf } from "./forwarded-calls.ts";
import { IdleConnections } from "./idle-connections.ts";
import type { Isolation } from "./isolation.ts";
import { LagMeter } from "./lag-meter.ts";
import { requestTooLargeError } from "./link/calls.ts";
import { ClientLink, type LinkContext, type LinkOwner } from "./link/client.ts";
import type { CallMessage } from "./link/frames.ts";
import { SMALL_CALL_BYTES, type StreamLimits } from "./link/limits.ts";
import type { ProcessNetwork } from "./memory-network.ts";
import {
  PeerSession,
  RENEWAL_MS,
  type RequestSender,
  type SessionContext,
} from "./peer-session.ts";
import { ReconnectPacer } from "./reconnect-pacer.ts";
import { UnaryCalls } from "./unary-calls.ts";

export interface PeersOptions {
  readonly clock: Clock;
  /** Called before each call, since the certificate may have been renewed. null: plain text. */
  readonly tls: () => TlsMaterial | null;
  /** Sent with every request. Replies from other clusters are rejected. Default: a cluster without a label. */
  readonly cluster?: ClusterId | undefined;
  /** Counts the calls. Default: not counted. */
  readonly traffic?: Traffic | undefined;
  readonly streamLimits?: StreamLimits | undefined;
  /** Maximum bytes of a request, and of a reply. Default 4 MiB + 64 KiB. */
  readonly maxCallBytes?: number | undefined;
  /** Replaces sockets. Default: none. */
  readonly network?: ProcessNetwork | undefined;
  /** Fails calls while the node is cut off. Default: it never is. */
  readonly isolation?: Isolation | undefined;
}

/** Creates the clients for all peers of a node. */
export function connectPeers(options: PeersOptions): PeerClients {
  return new PeerClients(options);
}

const ADDRESS = /^[^\s/?#@\\]+:\d{1,5}$/;
/** Maximum known addresses. Beyond this, idle ones are forgotten. */
const MAX_PEERS = 1024;

/**
 * The calls and streams of this node to all other nodes.
 *
 * Each address has a `Peer`, which chooses the transport of each `Call`: a `ClientLink`, or a request of `UnaryCalls`.
 * Both connect through the peer's `PeerSession`. `PeerEndpoint` is the other side.
 */
export class PeerClients implements Peers {
  readonly #peers = new Map<Address, Peer>();
  /** Forgotten peers with calls in progress. */
  readonly #retired = new Set<Peer>();
  readonly #targets = new Map<DescMethodUnary, CallTarget>();
  readonly #context: PeerContext;
  #closed = false;

  constructor(private readonly options: PeersOptions) {
    const { clock, tls, streamLimits, maxCallBytes = MAX_CALL_BYTES } = options;
    const lag = new LagMeter(clock);
    this.#context = {
      clock,
      tls,
      traffic: options.traffic ?? new Traffic(),
      cluster: options.cluster ?? new ClusterId(),
      streamLimits,
      maxCallBytes,
      deadlines: new Deadlines(clock),
      idleLinks: new IdleConnections(clock),
      idleSockets: new IdleConnections(clock),
      lag,
      reconnects: new ReconnectPacer(clock, lag),
    };
  }

  /** Default timeout 10 s, maximum one hour. */
  unary<I extends DescMessage, O extends DescMessage>(
    to: Address,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    { timeoutMs: wanted, signal, what = method.name, marginMs }: PeerCallOptions = {},
  ): Promise<MessageShape<O>> {
    return new Promise((resolve, reject) => {
      const target = this.#targets.get(method) ?? this.#addTarget(method);
      const peer = this.#peerAt(to);
      if (target.isContact) this.#context.lag.start();
      if (signal?.aborted) throw canceledError(`${what} to ${to}`, signal);
      const timeoutMs = Math.min(wanted ?? DEFAULT_TIMEOUT_MS, MAX_TIMEOUT_MS);
      const maxBytes = maxBytesOf(method, this.#context.maxCallBytes);
      const message = encodeRequest(method.input, request, maxBytes);
      peer.send(
        new Call(peer, target, message, timeoutMs, signal, resolve, reject, what, marginMs),
      );
    });
  }

  async stream<H extends DescMessage>(
    to: Address,
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    options: StreamCallOptions = {},
  ): Promise<Received> {
    return this.#peerAt(to).stream(kind, opening, input, options);
  }

  lastReplyAt(address: Address): number | undefined {
    return this.#peers.get(address)?.lastReplyAt;
  }

  lagGraceMs(): number {
    return this.#context.lag.graceMs;
  }

  isForeign(address: Address): boolean {
    return this.#context.cluster.isForeign(address);
  }

  forget(address: Address): void {
    const peer = this.#peers.get(address);
    if (peer !== undefined) this.#retire(peer, `${address} is no longer a member`);
  }

  /**
   * Fails waiting calls and streams with `stopped`, and calls in progress with `outcome_unknown`. Resolves when the
   * other nodes have been informed of the streams' end. Idempotent.
   */
  async close(): Promise<void> {
    this.#closed = true;
    this.#context.lag.stop();
    const error = new HedgerowError("stopped", "the node is stopping");
    const all = [...this.#peers.values(), ...this.#retired];
    this.#peers.clear();
    await Promise.all(all.map((peer) => peer.close(error)));
  }

  #peerAt(address: Address): Peer {
    if (this.#closed) throw new HedgerowError("stopped", "the node is stopping");
    const known = this.#peers.get(address);
    if (known !== undefined) return known;
    if (!ADDRESS.test(address)) {
      throw new HedgerowError("invalid_argument", `${address} is not an address: give host:port`);
    }
    if (this.#peers.size >= MAX_PEERS) this.#retireIdle();
    const peer = new Peer(address, this.#openSession(address), this.#context);
    this.#peers.set(address, peer);
    return peer;
  }

  /** Later calls to the address use a new Peer, and do not wait for this one. */
  #retire(peer: Peer, why: string): void {
    this.#peers.delete(peer.address);
    this.#retired.add(peer);
    void peer.retire(new HedgerowError("unavailable", why)).then(() => this.#retired.delete(peer));
  }

  #retireIdle(): void {
    for (const peer of this.#peers.values()) if (peer.idle) this.#retire(peer, "the peer is idle");
  }

  #openSession(address: Address): RequestSender {
    const { network, isolation, clock } = this.options;
    const session = network?.session(address, clock) ?? new PeerSession(address, this.#context);
    return isolation?.guard(session) ?? session;
  }

  #addTarget(desc: DescMethodUnary): CallTarget {
    const target = {
      desc,
      path: pathOf(desc),
      isContact: isContact(desc),
      traffic: this.#context.traffic.asked(desc),
    };
    this.#targets.set(desc, target);
    return target;
  }
}

/** Data that all peers of a node share. */
type PeerContext = SessionContext & LinkContext;

/** `calls` carries small requests. `bulk` carries streams, large requests and clients' forwarded calls. */
type LinkPurpose = "calls" | "bulk";

/** A link, and the credentials with which it was opened. */
interface CurrentLink {
  readonly client: ClientLink;
  readonly material: TlsMaterial | null;
  readonly clusterHeaders: object;
}

/** One other node. Each of its links is opened when it is needed. */
class Peer implements Callee, LinkOwner {
  readonly clock: Clock;
  lastReplyAt = Number.NEGATIVE_INFINITY;
  readonly #unary: UnaryCalls;
  /** The links for new calls and streams. `#links` also has the retired ones. */
  readonly #current: Record<LinkPurpose, CurrentLink | null> = { calls: null, bulk: null };
  readonly #links = new Set<ClientLink>();
  /** Set when the peer is retired or closed. */
  #endError: HedgerowError | null = null;

  constructor(
    readonly address: Address,
    private readonly session: RequestSender,
    private readonly context: PeerContext,
  ) {
    this.clock = context.clock;
    this.#unary = new UnaryCalls(address, session, context);
  }

  get idle(): boolean {
    return this.#unary.idle && this.#links.values().every(({ link }) => link.idle);
  }

  send(call: Call): void {
    if (call.target.isContact) {
      this.#unary.add(call);
      return;
    }
    const isBulk = call.request.length > SMALL_CALL_BYTES || isForwarded(call.target.desc);
    this.#link(isBulk ? "bulk" : "calls").calls.add(call);
  }

  /** See `Peers.stream`. */
  async stream<H extends DescMessage>(
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    options: StreamCallOptions,
  ): Promise<Received> {
    const open = async (): Promise<Received> => {
      if (this.#endError !== null) throw this.#endError;
      return await this.#link("bulk").link.open(kind, opening, input, options);
    };
    try {
      return await open();
    } catch (error) {
      if (!HedgerowError.is(error, "unavailable")) throw error;
      await sleep(this.clock, RENEWAL_MS, options.signal); // the peer may have closed the link, or its port briefly
      return open();
    }
  }

  /** Fails waiting calls with `error`, and ends streams. Resolves when the calls in progress have ended. */
  async retire(error: HedgerowError): Promise<void> {
    this.#end(error);
    const streamError = new HedgerowError("outcome_unknown", error.message);
    for (const link of this.#links) link.retire(streamError, error);
    await Promise.all([this.#unary.ended, ...this.#links.values().map(({ ended }) => ended)]);
  }

  /**
   * Fails waiting calls and streams with `error`, and calls in progress with `outcome_unknown`. Closes the connections.
   * Resolves when the other node has been informed of the streams' end.
   */
  async close(error: HedgerowError): Promise<void> {
    this.#end(error);
    this.#unary.cut();
    for (const { link } of this.#links) link.close(error);
    await Promise.all(this.#links.values().map(({ ended }) => ended));
  }

  #end(error: HedgerowError): void {
    this.#endError = error;
    this.#unary.failWaiting(error);
    this.session.close();
  }

  /** Returns a link with the current certificate and cluster id. */
  #link(purpose: LinkPurpose): ClientLink {
    const material = this.context.tls();
    const clusterHeaders = this.context.cluster.headers;
    const known = this.#current[purpose];
    const isCurrent = known?.material === material && known.clusterHeaders === clusterHeaders;
    if (isCurrent && !known.client.link.isRetired) return known.client;
    known?.client.link.retire();
    const client = new ClientLink(this.address, this.session, this.context, this);
    this.#current[purpose] = { client, material, clusterHeaders };
    this.#links.add(client);
    void client.ended.then(() => {
      this.#links.delete(client);
      if (this.#current[purpose]?.client === client) this.#current[purpose] = null;
    });
    return client;
  }
}

function encodeRequest<I extends DescMessage>(
  input: I,
  request: MessageInitShape<I>,
  maxBytes: number,
): CallMessage {
  let message: CallMessage;
  try {
    message = encodeCallMessage(input, request);
  } catch (cause) {
    throw new HedgerowError("invalid_argument", `${input.name}: ${messageOf(cause)}`, { cause });
  }
  if (message.length > maxBytes) throw requestTooLargeError(maxBytes);
  return message;
}
