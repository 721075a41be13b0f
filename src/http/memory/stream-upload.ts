import { type Reservation, SMALL_TRANSFER_BYTES } from "../../concurrency/bulk-pool.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { deadlineError, type HedgerowError } from "../../errors.ts";
import type { Header } from "../../rpc/envelopes.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { ChunkSource } from "../connect/chunks.ts";

/** Share of the budget for the data that senders have sent ahead of their streams' handlers. */
const BACKLOG_SHARE = 0.4;
/** Share of the server's buffer that a stream reads ahead. A sender that is less far ahead is counted exactly. */
const READ_AHEAD_SHARE = 1 / 8;
/** Memory of a chunk beside its bytes. */
const CHUNK_BYTES = 256;
/** A message has stalled if less than these bytes arrive in these milliseconds. */
export const MIN_PROGRESS = { bytes: 64 * 1024, ms: 5_000 } as const;

export interface StreamUploadOptions {
  readonly chunks: ChunkSource;
  /** Bytes that the server buffers for a request that is not read. */
  readonly serverBufferBytes: number;
  /** Ends the call, also while its handler does not read. */
  readonly abort: (error: HedgerowError) => void;
}

/** The backlog of all uploads of a node. */
export interface UploadBacklog {
  bytes: number;
}

/** A large message, from its header until the handler asks for the next message. */
interface ReservedMessage {
  readonly header: Header;
  readonly reservation: Reservation;
  progressCheck: Timer | null;
}

/**
 * Keeps the body of a client stream within the budget. A large message waits until all its bytes are reserved, so partly received
 * messages never wait for each other. Waiting is not free, since the server buffers what the sender sends meanwhile. So this
 * backlog is counted too, and a stream that takes it beyond its share ends with `overloaded`.
 */
export class StreamUpload implements ChunkSource {
  readonly #ahead: Uint8Array[] = [];
  #aheadBytes = 0;
  /** Length of the last chunk that the reader took. The reader may hold it until it asks again. */
  #takenBytes = 0;
  /** Whether the server's buffer may be full. */
  #isBehind = false;
  #countedBytes = 0;
  #receivedBytes = 0;
  #message: ReservedMessage | null = null;
  #hasEnded = false;
  #failure: { readonly error: unknown } | null = null;
  /** From now on chunks are dropped. A sender that is reset could miss the response. */
  #isReleased = false;
  #resumeReader: (() => void) | null = null;
  #resumePump: (() => void) | null = null;

  constructor(
    private readonly memory: ClientMemory,
    private readonly backlog: UploadBacklog,
    private readonly clock: Clock,
    private readonly options: StreamUploadOptions,
  ) {
    void this.#pump();
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    this.#takenBytes = 0;
    while (this.#ahead.length === 0) {
      this.#isBehind = false;
      this.#countBacklog();
      if (this.#failure !== null) throw this.#failure.error;
      if (this.#hasEnded) return { done: true, value: undefined };
      await this.#nextEvent();
    }
    const value = this.#ahead.shift() as Uint8Array;
    this.#aheadBytes -= CHUNK_BYTES + value.length;
    this.#takenBytes = value.length;
    this.#countBacklog();
    this.#resumePump?.();
    return { done: false, value };
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wakeReader();
    this.options.chunks.fail(error);
  }

  /** Reserves the memory of the incomplete message. If this returns a promise, the reader must await it before it reads on. */
  reserveMessage(header: Header | null): Promise<void> | undefined {
    if (header === this.#message?.header) return undefined;
    this.releaseMessage();
    if (header === null || header.length <= SMALL_TRANSFER_BYTES || this.#isReleased)
      return undefined;
    const reservation = this.memory.uploads.reserve(header.length, () => this.#wakeReader());
    const message = { header, reservation, progressCheck: null };
    this.#message = message;
    if (!reservation.isGranted) return this.#awaitReservation(message);
    this.#checkProgressLater(message);
    return undefined;
  }

  /** Called when the handler asks for its next message. */
  releaseMessage(): void {
    if (this.#message === null) return;
    this.#message.progressCheck?.cancel();
    this.#message.reservation.release();
    this.#message = null;
  }

  /** Called at the end of the call. Idempotent. */
  release(error: unknown = new Error("the call has ended")): void {
    this.#isReleased = true;
    this.#failure ??= { error };
    this.releaseMessage();
    this.#ahead.length = this.#aheadBytes = this.#takenBytes = 0;
    this.#isBehind = false;
    this.#countBacklog();
    this.#wakeReader();
    this.#resumePump?.();
  }

  /** Reads ahead of the reader. Never rejects. */
  async #pump(): Promise<void> {
    try {
      while (this.#receive(await this.options.chunks.next())) {
        while (this.#isFull) await new Promise<void>((resolve) => (this.#resumePump = resolve));
        this.#resumePump = null;
      }
      this.#hasEnded = true;
    } catch (error) {
      this.#failure ??= { error };
    }
    this.#wakeReader();
  }

  get #isFull(): boolean {
    return this.#aheadBytes >= READ_AHEAD_SHARE * this.options.serverBufferBytes;
  }

  /** Returns false at the end of the body. */
  #receive({ done, value }: IteratorResult<Uint8Array, undefined>): boolean {
    if (done === true) return false;
    if (this.#isReleased) return true;
    this.#ahead.push(value);
    this.#aheadBytes += CHUNK_BYTES + value.length;
    this.#receivedBytes += value.length;
    if (this.#resumeReader !== null && this.#message?.reservation.isGranted !== false) {
      this.#wakeReader();
      return true;
    }
    // A stream that is counted with the server's buffer cannot grow much further, and so is not refused again.
    const isAdmitted = this.#isBehind || this.#aheadBytes <= SMALL_TRANSFER_BYTES;
    const otherBytes = this.backlog.bytes - this.#countedBytes;
    this.#isBehind ||= this.#isFull;
    if (isAdmitted || otherBytes < BACKLOG_SHARE * this.memory.limit) this.#countBacklog();
    else this.#end(this.memory.bulkRefusalError());
    return true;
  }

  #countBacklog(): void {
    const buffered = this.#isBehind ? this.options.serverBufferBytes : 0;
    const change = this.#takenBytes + this.#aheadBytes + buffered - this.#countedBytes;
    this.#countedBytes += change;
    this.backlog.bytes += change;
    this.memory.countBulk(change);
  }

  async #awaitReservation(message: ReservedMessage): Promise<void> {
    while (!message.reservation.isGranted) {
      if (this.#failure !== null) throw this.#failure.error;
      await this.#nextEvent();
    }
    this.#checkProgressLater(message);
  }

  /** Ends the stream if its sender stalls in the message while other messages wait for memory. */
  #checkProgressLater(message: ReservedMessage): void {
    const earlierBytes = this.#receivedBytes;
    message.progressCheck = this.clock.schedule(MIN_PROGRESS.ms, () => {
      const isStalled =
        this.#resumeReader !== null && this.#receivedBytes - earlierBytes < MIN_PROGRESS.bytes;
      if (isStalled && this.memory.uploads.hasWaiters)
        this.#end(deadlineError(MIN_PROGRESS.ms, "reading the rest of the stream's message"));
      else this.#checkProgressLater(message);
    });
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => (this.#resumeReader = resolve));
  }

  #wakeReader(): void {
    this.#resumeReader?.();
    this.#resumeReader = null;
  }

  #end(error: HedgerowError): void {
    this.release(error);
    this.options.abort(error);
  }
}
