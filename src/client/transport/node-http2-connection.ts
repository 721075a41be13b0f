import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type OutgoingHttpHeaders,
} from "node:http2";
import { HedgerowError } from "../../errors.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { afterTurn } from "../../runtime/web.ts";
import type { ConnectTls } from "../connect-options.ts";

/** Maximum calls of one connection. Nodes take 256, and proxies as few as 100. */
const MAX_CALLS = 100;
/** Milliseconds without a byte after which a connection needs a ping. */
const QUIET_MS = 5_000;
/** Milliseconds within which a server must respond to a connection or a ping. */
export const RESPONSE_MS = 5_000;
/** Milliseconds after which a connection without calls closes. */
const IDLE_MS = 15 * 60_000;
/** Megabytes of a connection's buffers. Node's default of 10 refuses streams beside large messages. */
const MAX_SESSION_MEMORY = 1_000;

/**
 * An HTTP/2 connection that finds a silent server by pings. It replaces connect-node's session manager, which removes
 * its listener for `error` too early, and uses the global timers. Without calls it does not keep a process alive.
 */
export class NodeHttp2Connection {
  readonly #session: ClientHttp2Session;
  /** Calls that have a stream, or wait for one. */
  #calls = 0;
  #hasConnected = false;
  /** Whether the server has sent GOAWAY. The open streams may finish. */
  #isDraining = false;
  #error: Error | null = null;
  #aliveAt = 0;
  /** Exists while a response to the connection or a ping is due. Resolves at that response, or at the connection's end. */
  #check: PromiseWithResolvers<void> | null = null;
  /** The deadline of the check, or else the time of the next ping. */
  #timer: Timer | null = null;

  /** `onEnd` is called once, when the connection has failed or closed. */
  constructor(
    private readonly clock: Clock,
    private readonly origin: string,
    tls: ConnectTls,
    private readonly onEnd: () => void,
  ) {
    const session = connect(origin, { ...tls, maxSessionMemory: MAX_SESSION_MEMORY });
    this.#session = session;
    // This listener stays for good. Node emits the error when the socket closes, which a frozen server delays.
    session.on("error", (error) => this.destroy(error));
    session.on("close", () => this.destroy(new Error("the server has closed it")));
    session.on("connect", () => {
      this.#hasConnected = true;
      this.noteAlive();
    });
    session.on("goaway", () => {
      this.#isDraining = true;
      this.noteAlive();
      this.#closeIfUnused();
    });
    session.on("timeout", () => this.#closeIfUnused()).setTimeout(IDLE_MS);
    this.#beginCheck();
  }

  get takesCalls(): boolean {
    return this.#calls < MAX_CALLS && this.#isOpen;
  }

  /**
   * Opens a stream, after a ping if the connection has been quiet. Returns null if the connection has turned out to be
   * dead. Another connection must then take the call. Throws if a new connection fails, or if `signal` has aborted meanwhile.
   */
  async openStream(
    headers: OutgoingHttpHeaders,
    signal: AbortSignal | undefined,
  ): Promise<ClientHttp2Stream | null> {
    const isNew = !this.#hasConnected;
    this.#addCall();
    let stream: ClientHttp2Stream | null = null;
    try {
      if (this.#check === null && this.#quietMs >= QUIET_MS) this.#ping();
      if (this.#check !== null) await this.#check.promise;
      if (signal?.aborted) throw signal.reason;
      if (!this.#hasConnected) throw this.#error;
      if (!this.#isOpen && isNew) throw closedAtOnceError(this.origin);
      if (!this.#isOpen) return null;
      stream = this.#session.request(headers);
      stream.on("error", () => {}); // the request reports errors, but may be over before the last one
      stream.on("response", () => this.noteAlive());
      return stream.on("close", () => this.#removeCall());
    } finally {
      if (stream === null) this.#removeCall();
    }
  }

  /** Records that a byte has arrived. */
  noteAlive(): void {
    this.#aliveAt = this.clock.now();
    if (this.#check === null) return;
    this.#endCheck();
    this.#schedulePing();
  }

  /** Ends the connection and its streams with this error. Does nothing if the connection has ended. */
  destroy(error: Error): void {
    if (this.#error !== null) return;
    this.#error = error;
    this.#endCheck();
    if (!this.#session.destroyed) {
      this.#session.unref(); // the socket stays until a frozen server has read its data
      this.#session.destroy(error, constants.NGHTTP2_CANCEL);
    }
    this.onEnd();
  }

  get #isOpen(): boolean {
    const { closed, destroyed } = this.#session;
    return !(this.#isDraining || closed || destroyed);
  }

  get #quietMs(): number {
    return this.clock.now() - this.#aliveAt;
  }

  #addCall(): void {
    if (++this.#calls > 1) return;
    this.#session.ref();
    this.#schedulePing();
  }

  #removeCall(): void {
    if (--this.#calls > 0 || this.#error !== null) return;
    this.#session.unref();
    this.#endCheck();
    if (this.#isDraining) this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#calls === 0) this.destroy(new Error("it has no calls"));
  }

  #schedulePing(): void {
    if (this.#check !== null || this.#calls === 0) return;
    this.#setTimer(QUIET_MS - this.#quietMs, () => {
      if (this.#quietMs >= QUIET_MS) this.#ping();
      else this.#schedulePing();
    });
  }

  #ping(): void {
    if (!this.#isOpen) return; // after GOAWAY Node sends no ping, and the streams have only their deadlines
    this.#beginCheck();
    this.#session.ping((error) => {
      if (!error) this.noteAlive(); // without a response the check fails
    });
  }

  #beginCheck(): void {
    const check = Promise.withResolvers<void>();
    this.#check = check;
    const fail = () => {
      if (this.#check !== check) return;
      const silence = `no response to a ping within ${RESPONSE_MS / 1_000} s`;
      this.destroy(this.#hasConnected ? new Error(silence) : silentServerError(this.origin));
    };
    // If this process was blocked, the response waits in the socket, and timers run first.
    this.#setTimer(RESPONSE_MS, () => afterTurn(fail));
  }

  #endCheck(): void {
    this.#check?.resolve();
    this.#check = null;
    this.#timer?.cancel();
  }

  #setTimer(ms: number, run: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.clock.schedule(ms, run);
  }
}

export function silentServerError(origin: string): HedgerowError {
  const problem = `${origin} does not respond to a connection`;
  return new HedgerowError("unavailable", `${problem}: check the address and the network`);
}

function closedAtOnceError(origin: string): HedgerowError {
  const problem = `${origin} has closed a new connection`;
  return new HedgerowError("unavailable", `${problem}: check the node, or the proxy there`);
}
