import { errorFields, HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { connectPipe, type HostPort } from "../router/application.ts";
import { SOCKET_HANDLERS, SocketPipe } from "../router/pipe.ts";
import { bindError, IDLE_SECONDS } from "../rpc/bind.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { type LineBudget, LineConnection } from "./line-connection.ts";
import { COMMAND_BYTES, errorLine, isCommand } from "./protocol.ts";

/** Maximum milliseconds for a caller to send a line, to read one, and to close. */
export const CALLER_TIMEOUT_MS = 30_000;
/** Maximum connections that wait for their caller, and maximum idle ones. Beyond this, the oldest of its kind is closed. */
export const MAX_WAITING = 2_048;
/** Bytes of all lines in progress, as a multiple of the longest line. */
const BUDGET_LINES = 8;
/** Milliseconds for connections to close at a stop. */
const CLOSE_MS = 500;

export interface SharedPortOptions extends HostPort {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The node's own peer listener. */
  readonly inner: HostPort;
  readonly maxLineBytes: number;
  /** Returns the response to a line; null: close the connection. `from` is the caller's IP address. Never rejects. */
  readonly respond: (line: string, from: string) => Promise<string | null>;
}

/**
 * The peer port, for both protocols. A connection that begins with a command of hedge is served line by line. All others
 * are relayed to the node's own listener, which checks their certificates.
 */
export class SharedPort {
  readonly #listener: Bun.TCPSocketListener<SocketPipe>;
  /** Open connections, each with a promise that resolves when it has been served. */
  readonly #open = new Map<SocketPipe, Promise<void>>();
  /** The longest waiting connection first. */
  readonly #waiting = new Set<SocketPipe>();
  /** Connections in the pools of Go nodes, the longest idle one first. */
  readonly #idle = new Set<SocketPipe>();
  readonly #budget: LineBudget;
  readonly #warner: RateLimitedWarner;

  /** Throws like `bind`. */
  constructor(private readonly options: SharedPortOptions) {
    const { host, port, clock, logger, maxLineBytes } = options;
    this.#budget = { remainingBytes: BUDGET_LINES * maxLineBytes };
    this.#warner = new RateLimitedWarner(clock, logger);
    const open = (socket: Bun.Socket<SocketPipe>) => {
      const pipe = new SocketPipe(socket);
      socket.data = pipe;
      const served = this.#serve(pipe).finally(() => this.#open.delete(pipe));
      this.#open.set(pipe, served);
    };
    try {
      this.#listener = Bun.listen<SocketPipe>({
        hostname: host,
        port,
        exclusive: true,
        allowHalfOpen: true,
        socket: { ...SOCKET_HANDLERS, open },
      });
    } catch (error) {
      throw bindError(host, port, error);
    }
  }

  /** Closes the port. Open connections continue. */
  stopAccepting(): void {
    this.#listener.stop();
  }

  /** Gives the connections CLOSE_MS to deliver their last bytes, then aborts those that remain. */
  async close(): Promise<void> {
    this.stopAccepting();
    for (const pipe of this.#waiting.union(this.#idle)) if (!pipe.hasUnsent) pipe.end();
    using closing = new Operation(this.options.clock, "close", {}, CLOSE_MS);
    await closing.race(Promise.all(this.#open.values())).catch(() => {
      for (const pipe of this.#open.keys()) pipe.abort();
    });
  }

  async #serve(pipe: SocketPipe): Promise<void> {
    const connection = new LineConnection(pipe, this.options.maxLineBytes, this.#budget);
    const from = pipe.remoteAddress;
    try {
      const start = await this.#awaitCaller(pipe, (wait) => connection.peek(COMMAND_BYTES, wait));
      if (start !== null && !isCommand(start)) return await this.#relay(connection);
      for (;;) {
        const command = await this.#awaitCaller(pipe, (wait) =>
          connection.peek(COMMAND_BYTES, wait),
        );
        if (command === null || !(await this.#serveLine(connection, command, from))) break;
        connection.refund();
        if (command === "ALL") await this.#awaitReuse(connection);
      }
      connection.discard();
      pipe.end();
      await this.#awaitCaller(pipe, (wait) => wait.race(connection.closed));
    } catch (error) {
      this.options.logger.debug("closed a connection", { from, ...errorFields(error) });
      pipe.abort();
      connection.discard();
    }
  }

  async #relay(connection: LineConnection): Promise<void> {
    const { clock, inner: address } = this.options;
    const { pipe } = connection;
    const inner = await connectPipe(clock, address);
    if (pipe.isClosed) return inner.abort();
    const relayed = relay(clock, pipe, inner, connection.unread);
    connection.discard();
    if (connection.hasEnded) pipe.end();
    await relayed;
  }

  /** Reads a request and writes its response. Returns whether another request may follow. */
  async #serveLine(connection: LineConnection, command: string, from: string): Promise<boolean> {
    const { pipe } = connection;
    const write = (line: string) => this.#awaitCaller(pipe, (wait) => connection.write(line, wait));
    try {
      const line = await this.#awaitCaller(pipe, (wait) => connection.read(wait));
      const response = line === null ? null : await this.options.respond(line, from);
      if (response === null) return false;
      await write(response);
      // A Go leader never closes the connection of its ping.
      return line !== "HEY";
    } catch (error) {
      if (!HedgerowError.is(error, "too_large", "overloaded")) throw error;
      this.#warner.warn(error.code, "refused a call of hedge", { from, ...errorFields(error) });
      const refusal = errorLine(command, error.message);
      if (refusal !== null) await write(refusal);
      return false;
    }
  }

  /**
   * Waits for the next byte after a broadcast. hedge pools such connections without a time limit, and its broadcast fails
   * if it finds two closed ones. TCP's keep-alive ends those of a vanished node.
   */
  async #awaitReuse(connection: LineConnection): Promise<void> {
    const step = (wait: Operation) => connection.peek(1, wait);
    await this.#awaitCaller(connection.pipe, step, this.#idle, Infinity);
  }

  /** Runs a step that the caller can delay, within the limits of time and of waiting connections. */
  async #awaitCaller<T>(
    pipe: SocketPipe,
    step: (wait: Operation) => Promise<T>,
    waiting = this.#waiting,
    timeoutMs = CALLER_TIMEOUT_MS,
  ): Promise<T> {
    using wait = new Operation(this.options.clock, "wait for the caller", {}, timeoutMs);
    waiting.add(pipe);
    if (waiting.size > MAX_WAITING) this.#closeLongestWaiting(waiting);
    try {
      return await step(wait);
    } finally {
      waiting.delete(pipe);
    }
  }

  #closeLongestWaiting(waiting: Set<SocketPipe>): void {
    const pipe = waiting.values().next().value as SocketPipe; // the set is full
    waiting.delete(pipe);
    this.#warner.warn("waiting", "too many silent connections at the peer port: closing some", {});
    pipe.abort();
  }
}

/**
 * Copies bytes between two connections, after sending `head` to `inner`. The slower side sets the pace. A side that
 * reads nothing is disconnected after the peer listener's idle time. Resolves when both connections are closed.
 */
async function relay(
  clock: Clock,
  outer: SocketPipe,
  inner: SocketPipe,
  head: Buffer,
): Promise<void> {
  const closed = [forward(clock, outer, inner), forward(clock, inner, outer)];
  outer.resume();
  outer.sink.data(head);
  await Promise.all(closed);
}

/** Forwards the data and the end of `from`. Resolves when `from` is closed. */
function forward(clock: Clock, from: SocketPipe, to: SocketPipe): Promise<void> {
  const closed = Promise.withResolvers<void>();
  let stall: Timer | null = null;
  from.sink = {
    data(bytes) {
      if (to.write(bytes)) return;
      from.pause();
      stall?.cancel();
      stall = clock.schedule(IDLE_SECONDS * 1e3, () => to.hasUnsent && to.abort());
    },
    drained: () => to.resume(),
    closed(isCut) {
      if (isCut) to.abort();
      else to.end();
      if (!to.hasUnsent) stall?.cancel();
      closed.resolve();
    },
  };
  return closed.promise;
}
