import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type { ReadStreamRequest, WriteStreamRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkBytes } from "../../limits.ts";
import { BatchItems, checkBatchBytes } from "../../rpc/byte-batch.ts";
import type { Replies, ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { LongPoll } from "./long-poll.ts";
import { type ReadMessage, type ReadResponse, ReadResponses } from "./read-responses.ts";
import { type WriteResult, WrittenMessages } from "./written-messages.ts";

/** Memory of an open stream, with a small batch in each direction. */
const ENDPOINT_BYTES = 32 * 1024;

export interface StreamEndpointOptions {
  readonly clock: Clock;
  readonly memory: ClientMemory;
  readonly maxMessageBytes: number;
  /** Called once, at the client's first call, with the messages that the client writes. Returns the messages that it reads. */
  readonly start: (written: Replies) => AsyncIterator<ReadMessage>;
  /** Whether the end of the client's reads also ends its writes, as for a sender. A handler may still reply. */
  readonly endsWithReads: boolean;
}

/** The node's end of a stream that a sender or a handler carries with WriteStream and ReadStream. */
export class StreamEndpoint {
  readonly written: WrittenMessages;
  readonly #responses: ReadResponses;
  #hasStarted = false;
  #isCut = false;

  /** Counts as an open stream until `cut`. Throws `overloaded`. */
  constructor(private readonly options: StreamEndpointOptions) {
    const { clock, memory } = options;
    if (!memory.hasCapacity("streams")) throw memory.refusalError();
    memory.take("streams", ENDPOINT_BYTES);
    this.written = new WrittenMessages(clock, memory);
    this.#responses = new ReadResponses(clock, memory);
  }

  /** Whether the client has made a call. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  write({ sequence, messages, end }: WriteStreamRequest, call: ServedCall): Promise<WriteResult> {
    if (sequence === 0n) throw usageError("the batch has no sequence: number the batches from 1");
    const items = new BatchItems(messages);
    this.#checkSizes(items);
    this.#start();
    return this.written.write({ sequence, items, end }, new LongPoll(this.options.clock, call));
  }

  async read({ sequence }: ReadStreamRequest, call: ServedCall): Promise<ReadResponse> {
    this.#start();
    if (sequence === 0n) return {};
    return await this.#responses.read(sequence, new LongPoll(this.options.clock, call));
  }

  /** Fails the client's reads. The messages that it has written remain. */
  cutReads(error: HedgerowError): void {
    this.#responses.cut(error);
  }

  /** Fails both directions, and frees their memory. Idempotent. */
  cut(error: HedgerowError): void {
    if (this.#isCut) return;
    this.#isCut = true;
    this.written.cut(error);
    this.#responses.cut(error);
    this.options.memory.release("streams", ENDPOINT_BYTES);
  }

  #start(): void {
    if (this.#hasStarted || this.#isCut) return;
    this.#hasStarted = true;
    this.#drain().catch((error: unknown) => this.cut(HedgerowError.from(error)));
  }

  async #drain(): Promise<void> {
    const { start, endsWithReads } = this.options;
    await this.#responses.drain(start(this.written));
    if (endsWithReads) await this.written.return();
  }

  /** Throws `too_large`. */
  #checkSizes(items: BatchItems): void {
    const { maxMessageBytes } = this.options;
    checkBatchBytes("messages", items);
    if (items.values.length <= maxMessageBytes) return;
    for (const message of items) checkBytes("message", message, maxMessageBytes);
  }
}
