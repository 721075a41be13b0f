import { ConnectError } from "@connectrpc/connect";
import { trailerFlag } from "@connectrpc/connect/protocol-grpc-web";
import { HedgerowError } from "../../errors.ts";
import type { StreamUpload } from "../memory/stream-upload.ts";
import type { ChunkSource } from "./chunks.ts";
import { COMPRESSED_FLAG, END_OF_STREAM_FLAG, EnvelopeReader } from "../../rpc/envelopes.ts";
import type { BodyMeter } from "../../rpc/read-body.ts";
import type { EventLoopBudget } from "../../concurrency/event-loop-budget.ts";

/** Decodes the messages in a request's body. */
export class StreamRequests<T> implements AsyncIterableIterator<T, undefined, undefined> {
  readonly #reader: EnvelopeReader;
  /** Whether the body has ended, or its reader has left. */
  #isOver = false;

  constructor(
    private readonly chunks: ChunkSource,
    /** Maximum bytes of one message. */
    maxBytes: number,
    private readonly read: (data: Uint8Array) => T,
    private readonly budget: EventLoopBudget,
    /** Counts a single request. */
    private readonly meter?: BodyMeter,
    /** Counts a stream of requests. */
    private readonly upload?: StreamUpload,
  ) {
    this.#reader = new EnvelopeReader(maxBytes);
  }

  /** For one reader that awaits each step. */
  next(): Promise<IteratorResult<T, undefined>> {
    try {
      this.upload?.releaseMessage();
      const value = this.#isOver ? null : this.#take();
      if (value !== null) {
        const nextTick = this.budget.waitIfSpent();
        const result = { done: false as const, value };
        return nextTick === undefined ? Promise.resolve(result) : nextTick.then(() => result);
      }
    } catch (error) {
      this.#isOver = true;
      return Promise.reject(error as Error);
    }
    return this.#more();
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.#isOver = true;
    return { done: true, value: undefined };
  }

  /** Cancels the body. Its reader gets the error. */
  async throw(error: unknown): Promise<IteratorResult<T, undefined>> {
    this.chunks.fail(error);
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #more(): Promise<IteratorResult<T, undefined>> {
    try {
      this.meter?.countBody(this.#reader.unread);
      while (!this.#isOver) {
        const reserved = this.upload?.reserveMessage(this.#reader.coming);
        if (reserved !== undefined) await reserved;
        const { done, value: chunk } = await this.chunks.next();
        if (this.#isOver) break; // the reader has left
        if (done === true) {
          this.#isOver = true;
          if (!this.#reader.empty) throw malformedError("the last message is incomplete");
          break;
        }
        this.#reader.push(chunk);
        this.meter?.countBody(this.#reader.unread);
        const value = this.#take();
        if (value === null) continue;
        await this.budget.waitIfSpent();
        return { done: false, value };
      }
      return { done: true, value: undefined };
    } catch (error) {
      this.#isOver = true;
      if (error instanceof HedgerowError || error instanceof ConnectError) throw error;
      throw new HedgerowError("canceled", "the caller left", { cause: error });
    }
  }

  /** Decodes the next message if it is complete. */
  #take(): T | null {
    let next = this.#reader.next();
    // A gRPC-Web client may send trailers, which no handler reads.
    while (next !== null && next.flags & trailerFlag) next = this.#reader.next();
    if (next === null) return null;
    if (next.flags & COMPRESSED_FLAG) throw malformedError("a message is compressed");
    if (next.flags & END_OF_STREAM_FLAG) throw malformedError("a request has no end of stream");
    return this.read(next.data);
  }
}

function malformedError(what: string): HedgerowError {
  return new HedgerowError("invalid_argument", `the request is malformed: ${what}`);
}
