import { createContextKey, type HandlerContext } from "@connectrpc/connect";
import { HedgerowError } from "../errors.ts";
import type { ClientMemory } from "../concurrency/client-memory.ts";
import { WaitingList } from "../concurrency/waiting-list.ts";
import { freeLargeMessage } from "../runtime/free-buffer.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions, Clock, Timer } from "../runtime/runtime.ts";

/** Limits for the replies to unary calls that clients have not read yet. */
interface UnsentLimits {
  readonly connectionBytes: number;
  /** Limit for all connections together. */
  readonly totalBytes: number;
}

const DEFAULT_UNSENT_LIMITS: UnsentLimits = {
  connectionBytes: 32 * 1024 * 1024,
  totalBytes: 128 * 1024 * 1024,
};

/** Milliseconds between two checks of the clients' progress. */
export const CHECK_INTERVAL_MS = 1_000;

/** A client that reads fewer than `bytes` bytes between two checks, `checks` times in a row, is disconnected. */
interface MinimumProgress {
  readonly bytes: number;
  readonly checks: number;
}

/** A client may trickle a few bytes to keep its connection open. That does not count as reading. */
const DEFAULT_PROGRESS: MinimumProgress = { bytes: 1024, checks: 30 };
/** Used while other calls wait for memory. */
const CONTENDED_PROGRESS: MinimumProgress = { bytes: 16 * 1024, checks: 4 };
/** Factor by which the replies of finished calls may exceed the limits. */
const FINISHED_FACTOR = 2;

/** Smaller replies are counted only where that needs no extra work. */
export const SMALL_BYTES = 64 * 1024;
/** Larger replies are sent in pieces of this size, so little data remains if a reply is aborted. */
export const PIECE_BYTES = 256 * 1024;

type WaitOptions = CallOptions & { readonly timeoutMs: number };

/** A call that waits for memory for its reply. */
interface Waiter {
  readonly reply: ReplyReservation;
  readonly bytes: number;
}

/** The replies of one client's connection. Only `UnsentReplies` changes it. */
class ClientConnection {
  unsent = 0;
  reserved = 0;
  readonly replies = new Set<ReplyReservation>();
  readonly waiters = new WaitingList<Waiter>();
  /** Bytes of replies that the client has read. Used if the connection does not count sent bytes. */
  readBytes = 0;
  readBefore = 0;
  stalledChecks = 0;

  constructor(
    readonly key: unknown,
    private readonly bytesSent?: () => number,
  ) {}

  /** Bytes that the client has read, as far as known. */
  get totalRead(): number {
    return this.bytesSent?.() ?? this.readBytes;
  }
}

/**
 * Limits the memory for replies to unary calls that clients have not read yet, across all client listeners. Streams
 * have back-pressure, but a unary reply is complete at once, and a client may request thousands without reading any.
 *
 * So calls with large replies reserve memory before they start, and wait if necessary. Replies of finished calls cannot
 * wait, and are only dropped far above the limits. A client that reads nothing is disconnected, as NATS does with slow
 * consumers, and nginx with send_timeout.
 */
export class UnsentReplies {
  #unsent = 0;
  #reserved = 0;
  /** Connections with unread or reserved replies. */
  readonly #connections = new Map<unknown, ClientConnection>();
  readonly #sending = new Set<ClientConnection>();
  readonly #waiting = new Set<ClientConnection>();
  #checkTimer: Timer | null = null;
  #stopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly limits: UnsentLimits = DEFAULT_UNSENT_LIMITS,
    /** Also counts the replies, and may allow fewer bytes than `limits`. */
    private readonly memory?: ClientMemory,
  ) {}

  /** The listener chooses the keys. `bytesSent` counts what the connection has sent. Default: `readBytes`. */
  connection(key: unknown, bytesSent?: () => number): ClientConnection {
    const connection = this.#connections.get(key) ?? new ClientConnection(key, bytesSent);
    this.#connections.set(key, connection);
    return connection;
  }

  /** Throws `overloaded` if no call with a reply of unknown size may start. */
  checkCapacity({ connection }: ReplyReservation): void {
    const { connectionBytes, totalBytes } = this.limits;
    if (connection.unsent >= connectionBytes || this.#unsent >= totalBytes)
      throw unreadRepliesError();
  }

  /**
   * Reserves memory for a reply as soon as there is enough. Earlier calls of the same connection go first. Throws
   * `overloaded` after `timeoutMs`.
   */
  async reserve(reply: ReplyReservation, bytes: number, call: WaitOptions): Promise<void> {
    const { connection } = reply;
    const { waiters } = connection;
    if (this.tryReserve(reply, bytes)) return;
    this.#waiting.add(connection);
    using operation = new Operation(this.clock, "reserve memory", call, call.timeoutMs);
    try {
      await waiters.wait(operation, { reply, bytes });
    } catch (error) {
      this.release(reply); // the call may have been admitted in the same moment
      if (!HedgerowError.is(error, "timeout")) throw error;
      throw this.memory?.hasCapacity("responses") === false
        ? this.memory.refusalError()
        : unreadRepliesError();
    }
  }

  /** Reserves memory for a reply if that needs no waiting. */
  tryReserve(reply: ReplyReservation, bytes: number): boolean {
    const { connection } = reply;
    if (connection.waiters.size > 0 || !this.#fits(connection, bytes)) return false;
    this.#count(reply, bytes, 0);
    return true;
  }

  /** Replaces the reply's reservation by its size. Throws `outcome_unknown` if the reply must be dropped. */
  settle(reply: ReplyReservation, bytes: number): void {
    const { connection, reserved } = reply;
    if (reserved === 0 && bytes >= SMALL_BYTES) this.#checkDone(connection, bytes);
    this.#count(reply, -reserved, bytes);
    if (connection.replies.size === 0) connection.stalledChecks = -1; // the first check may be too early
    connection.replies.add(reply);
    this.#sending.add(connection);
    if (!this.#stopped) this.#checkTimer ??= this.#scheduleCheck();
    if (reserved > bytes) this.#admit();
  }

  /** Releases the memory of a reply that was sent or aborted. `keptBytes` stay reserved. */
  release(reply: ReplyReservation, keptBytes = 0): void {
    const { connection } = reply;
    this.#count(reply, keptBytes - reply.reserved, -reply.unsent);
    connection.replies.delete(reply);
    if (connection.replies.size === 0) this.#sending.delete(connection);
    this.#admit();
    const { key, unsent, reserved, waiters } = connection;
    const isIdle = unsent + reserved + waiters.size === 0;
    if (isIdle && this.#connections.get(key) === connection) this.#connections.delete(key);
  }

  /** Ends the checks. The remaining replies end with their connections. */
  stop(): void {
    this.#stopped = true;
    this.#checkTimer?.cancel();
  }

  /** Throws `outcome_unknown` if the reply of a finished call must be dropped. */
  #checkDone({ unsent }: ClientConnection, bytes: number): void {
    const connectionBytes = FINISHED_FACTOR * this.limits.connectionBytes;
    const totalBytes = Math.min(
      FINISHED_FACTOR * this.limits.totalBytes,
      this.memory?.limit ?? Infinity,
    );
    if (isWithin(totalBytes, this.#unsent, bytes) && isWithin(connectionBytes, unsent, bytes)) {
      return;
    }
    throw droppedReplyError(bytes);
  }

  #fits(connection: ClientConnection, bytes: number): boolean {
    const used = this.#unsent + this.#reserved;
    if (used > 0 && this.memory?.hasCapacity("responses") === false) return false;
    const totalBytes = Math.min(this.limits.totalBytes, this.memory?.replyBytes ?? Infinity);
    return this.#fitsConnection(connection, bytes) && isWithin(totalBytes, used, bytes);
  }

  #fitsConnection({ unsent, reserved }: ClientConnection, bytes: number): boolean {
    return isWithin(this.limits.connectionBytes, unsent + reserved, bytes);
  }

  #count(reply: ReplyReservation, reserved: number, unsent: number): void {
    for (const each of [reply, reply.connection]) {
      each.reserved += reserved;
      each.unsent += unsent;
    }
    this.#reserved += reserved;
    this.#unsent += unsent;
    this.memory?.change("responses", reserved + unsent);
  }

  /** Admits the connections' calls round-robin, so a connection with many calls does not block others. */
  #admit(): void {
    // A connection that was served moves to the end, and this loop reaches it again.
    for (const connection of this.#waiting) {
      const { first } = connection.waiters;
      if (first !== undefined && !this.#fits(connection, first.bytes)) continue;
      this.#waiting.delete(connection);
      if (first === undefined) continue;
      this.#count(first.reply, first.bytes, 0);
      connection.waiters.admitFirst();
      if (connection.waiters.size > 0) this.#waiting.add(connection);
    }
  }

  #scheduleCheck(): Timer {
    return this.clock.schedule(CHECK_INTERVAL_MS, () => {
      const minimum = this.#isWaitedFor() ? CONTENDED_PROGRESS : DEFAULT_PROGRESS;
      for (const connection of this.#sending) this.#checkProgress(connection, minimum);
      this.#checkTimer = this.#sending.size > 0 ? this.#scheduleCheck() : null;
    });
  }

  /** Counts stalled checks instead of time, since this process may have been suspended between two checks. */
  #checkProgress(connection: ClientConnection, { bytes, checks }: MinimumProgress): void {
    const { totalRead, readBefore } = connection;
    const isStalled = totalRead - readBefore < bytes;
    connection.stalledChecks = isStalled ? connection.stalledChecks + 1 : 0;
    connection.readBefore = totalRead;
    if (connection.stalledChecks < checks) return;
    for (const reply of connection.replies) reply.cut();
  }

  /** Whether a call waits for memory that other clients' unread replies hold. */
  #isWaitedFor(): boolean {
    if (this.memory?.wasShortWithin(CHECK_INTERVAL_MS) === true) return true;
    for (const connection of this.#waiting) {
      const { first } = connection.waiters;
      if (first !== undefined && this.#fitsConnection(connection, first.bytes)) return true;
    }
    return false;
  }
}

/** One call is always allowed, since its reply may be larger than the limit. */
function isWithin(limit: number, used: number, bytes: number): boolean {
  return used === 0 || used + bytes <= limit;
}

export function droppedReplyError(bytes: number): HedgerowError {
  const message = `the call succeeded, but its reply of ${bytes} bytes was dropped: read the waiting replies`;
  return new HedgerowError("outcome_unknown", message);
}

function unreadRepliesError(): HedgerowError {
  const message = "too many bytes of replies wait to be read: read them, then try again";
  return new HedgerowError("overloaded", message);
}

/** Tracks the memory for the reply of one unary call, until the client has read the reply. */
export class ReplyReservation {
  /** Bytes that are reserved, and bytes that the client has not read. Only `UnsentReplies` changes them. */
  reserved = 0;
  unsent = 0;
  #connection: ClientConnection | null = null;
  #released = false;
  #cutBody = () => {};
  #kept: Disposable | null = null;

  /** `connectionOf` is called at first use. `onCut` aborts the reply or its connection. */
  constructor(
    private readonly all: UnsentReplies,
    private readonly connectionOf: () => ClientConnection,
    private readonly onCut: () => void,
  ) {}

  get connection(): ClientConnection {
    this.#connection ??= this.connectionOf();
    return this.#connection;
  }

  /** A reservation for another reply in the same response. */
  createSibling(): ReplyReservation {
    return new ReplyReservation(this.all, () => this.connection, this.onCut);
  }

  /** Reserves memory for a reply before the call starts. Throws `overloaded` if that takes longer than `timeoutMs`. */
  async reserve(bytes: number, call: WaitOptions): Promise<void> {
    await this.all.reserve(this, bytes, call);
    if (!this.#released) return;
    this.all.release(this);
    throw new HedgerowError("canceled", "the caller left");
  }

  /** Reserves more memory, and returns true, if that needs no waiting. */
  tryReserve(bytes: number): boolean {
    return !this.#released && this.all.tryReserve(this, bytes);
  }

  /** For a reply in several parts: reports that the client has read the settled bytes. */
  markRead(): void {
    if (this.#released || this.unsent === 0) return;
    this.connection.readBytes += this.unsent;
    this.all.release(this, this.reserved);
    if (this.reserved === 0) this.#connection = null; // an idle connection is forgotten
  }

  /** For long calls with replies of unknown size. Throws `overloaded` if too many bytes are waiting. */
  check(): void {
    if (!this.#released) this.all.checkCapacity(this);
  }

  /** Counts `bytes` as waiting to be sent. Throws `outcome_unknown` if that is far over the limit. */
  settle(bytes: number): void {
    if (!this.#released) this.all.settle(this, bytes);
  }

  /** Disposes `resource` at the release of the reply. */
  keep(resource: Disposable): void {
    if (this.#released) resource[Symbol.dispose]();
    else this.#kept = resource;
  }

  /** Releases the memory, after the reply was sent or the caller has left. Idempotent. */
  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.#kept?.[Symbol.dispose]();
    if (this.#connection !== null) this.all.release(this);
  }

  /** Aborts the reply, since its client reads nothing. */
  cut(): void {
    this.#cutBody();
    this.onCut();
    this.release();
  }

  /** The body of a response with a complete reply, whose memory it may free. Throws like `settle`. */
  bodyOf(
    reply: Uint8Array<ArrayBuffer>,
    caller: Pick<Request, "signal">,
  ): ReadableStream<Uint8Array> | Uint8Array<ArrayBuffer> {
    if (reply.length < SMALL_BYTES) {
      this.release();
      return reply;
    }
    this.settle(reply.length);
    const { connection } = this;
    caller.signal.addEventListener("abort", () => this.release(), { once: true });
    let rest: Uint8Array | null = reply;
    let sent = 0;
    return new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#cutBody = () => {
            rest = null; // Bun keeps the stream until the connection closes
            controller.error(unreadRepliesError());
          };
        },
        pull: (controller) => {
          connection.readBytes += sent; // the client has read the previous piece
          const left = rest;
          if (left === null) {
            this.release();
            return controller.close();
          }
          const isLast = left.length <= PIECE_BYTES;
          const piece =
            left === reply && isLast ? left : new Uint8Array(left.subarray(0, PIECE_BYTES));
          if (isLast && piece !== reply) freeLargeMessage(reply);
          rest = isLast ? null : left.subarray(PIECE_BYTES);
          sent = piece.length;
          controller.enqueue(piece);
        },
        cancel: () => this.release(),
      },
      { highWaterMark: 0 },
    );
  }
}

/** Passes the ReplyReservation to handlers of Connect's type. */
export const REPLY_RESERVATION = createContextKey<ReplyReservation | undefined>(undefined, {
  description: "memory for the reply",
});

/** undefined if replies have no limit. */
export function replyReservationOf({ values }: HandlerContext): ReplyReservation | undefined {
  return values.get(REPLY_RESERVATION);
}
