import { HedgerowError } from "../../errors.ts";
import type { Deadlines } from "../../concurrency/deadlines.ts";
import { silentLogger } from "../../observe/logger.ts";
import { errorFromFetch } from "../../rpc/errors.ts";
import type { Address } from "../../rpc/port.ts";
import type { Traffic } from "../../rpc/traffic.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { Call } from "../call.ts";
import type { ClusterId } from "../cluster-id.ts";
import type { BodySink } from "../http1.ts";
import type { IdleConnections } from "../idle-connections.ts";
import type { RequestSender } from "../peer-session.ts";
import { type PeerResponse, replyError } from "../reply-error.ts";
import { OutgoingCalls } from "./calls.ts";
import type { StreamLimits } from "./limits.ts";
import { linkClosedError } from "./link-reader.ts";
import { Link } from "./link.ts";
import { LINK_PATH, STREAM_TYPE } from "./server.ts";

/** Milliseconds for sending the reason, after a link was closed. */
const CLOSE_GRACE_MS = 200;
/** Maximum bytes of a response that rejects the request. */
const MAX_REFUSAL_BYTES = 64 * 1024;

/** Data that all links of a node share. */
export interface LinkContext {
  readonly clock: Clock;
  readonly cluster: ClusterId;
  readonly streamLimits?: StreamLimits | undefined;
  /** Maximum bytes of a request, and of a reply. */
  readonly maxCallBytes: number;
  readonly traffic: Traffic;
  readonly deadlines: Deadlines;
  readonly idleLinks: IdleConnections;
}

/** Handles the calls that a link cannot carry. */
export interface LinkOwner {
  /** Reroutes a call that this link has not sent. */
  send(call: Call): void;
}

/**
 * The request that carries a link to another node. Nothing is sent before a node of this cluster has accepted the
 * request, so the calls of a link that fails to open were not executed.
 */
export class ClientLink {
  readonly link: Link;
  readonly calls: OutgoingCalls;
  /** Resolves at the end of the request. */
  readonly ended: Promise<void>;
  readonly #abort = new AbortController();
  readonly #accepted = Promise.withResolvers<void>();
  #closeTimer: Timer | null = null;
  /** Whether frames may have reached the other node. */
  #hasSent = false;
  /** A response that does not accept the link. */
  #refusal: PeerResponse | null = null;

  constructor(
    private readonly address: Address,
    session: RequestSender,
    private readonly context: LinkContext,
    owner: LinkOwner,
  ) {
    const { clock, streamLimits: limits, traffic, maxCallBytes, deadlines, idleLinks } = context;
    const closeIdle = () => this.link.retire();
    this.link = new Link({
      clock,
      logger: silentLogger,
      peer: address,
      limits,
      traffic: traffic.streams,
      headroom: session.headroom,
      onQuiet: (isQuiet) => (isQuiet ? idleLinks.add(closeIdle) : idleLinks.delete(closeIdle)),
      onEnd: (isCut) => {
        idleLinks.delete(closeIdle);
        const abort = () => this.#abort.abort();
        if (isCut || !this.#hasSent) abort();
        else this.#closeTimer = clock.schedule(CLOSE_GRACE_MS, abort);
      },
    });
    const redirect = (call: Call) => owner.send(call);
    this.calls = new OutgoingCalls(this.link, {
      peer: address,
      clock,
      maxCallBytes,
      deadlines,
      redirect,
    });
    this.ended = this.#run(session);
  }

  /** Fails unsent calls and streams with `unsentError`, and other streams with `error`. Sent calls continue. */
  retire(error: HedgerowError, unsentError: HedgerowError): void {
    if (!this.#hasSent) {
      this.link.cut(unsentError);
      return;
    }
    for (const call of this.calls.takeWaiting()) call.fail(unsentError);
    this.link.failStreams(error);
    this.link.retire();
    this.link.onEnded();
  }

  async #run(session: RequestSender): Promise<void> {
    const { link, address } = this;
    try {
      await session.send(LINK_PATH, {
        headers: {
          ...this.context.cluster.headers,
          "content-type": STREAM_TYPE,
          "connect-protocol-version": "1",
        },
        signal: this.#abort.signal,
        body: { ready: this.#accepted.promise, next: link.next.bind(link) },
        onResponse: (status, headers) => this.#onHead(status, headers),
      });
      this.#end(linkClosedError(address));
    } catch (error) {
      this.#end(errorFromFetch(error, address));
    } finally {
      this.#closeTimer?.cancel();
      this.#abort.abort();
    }
  }

  #onHead(status: number, headers: Headers): BodySink {
    const response = { from: this.address, status, headers, body: new Uint8Array() };
    if (status !== 200) {
      this.#refusal = response; // its body has the reason
      return (bytes) => {
        response.body = Buffer.concat([response.body, bytes]).subarray(0, MAX_REFUSAL_BYTES);
        return true;
      };
    }
    const verified = this.context.cluster.verify(headers);
    if (verified === null) this.#accept(response);
    else void verified.then(() => this.#accept(response));
    return this.link.receive.bind(this.link);
  }

  #accept(response: PeerResponse): void {
    if (replyError(this.context.cluster, STREAM_TYPE, response) !== null) {
      this.#refusal = response;
      this.#end(linkClosedError(this.address));
      return; // its body may never end
    }
    if (this.link.ended) return;
    this.#hasSent = true;
    this.calls.start();
    this.#accepted.resolve();
  }

  /** Cuts the link, with the reason of the response if that has one. */
  #end(fallback: HedgerowError): void {
    const refusal = this.#refusal;
    const error = (refusal && replyError(this.context.cluster, STREAM_TYPE, refusal)) ?? fallback;
    const isUnsent = !this.#hasSent && error.code === "outcome_unknown";
    const { message, cause } = error;
    this.link.cut(isUnsent ? new HedgerowError("unavailable", message, { cause }) : error);
  }
}
