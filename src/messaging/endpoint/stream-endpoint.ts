import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type { ReadStreamRequest, WriteStreamRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkBytes } from "../../limits.ts";
import { BatchItems, checkBatchBytes } from "../../rpc/byte-batch.ts";
import { freeKept } from "../../rpc/kept-encoding.ts";
import type { Replies, ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { LongPoll } from "./long-poll.ts";
import { type ReadMessage, type ReadResponse, ReadResponses } from "./read-responses.ts";
import { type WriteResult, WrittenMessages } from "./written-messages.ts";

export interface StreamEndpointOptions {
  readonly clock: Clock;
  readonly memory: ClientMemory;
  readonly maxMessageBytes: number;
  /** Called once, at the client's first call, with the messages that the client writes. Returns the messages that it reads. */
  readonly start: (written: Replies) => AsyncIterator<ReadMessage>;
  /** The end of a sender's reads also ends its writes. A handler may still reply. */
  readonly role: "sender" | "handler";
}

/** The node's end of a stream that a sender or a handler carries with WriteStream and ReadStream. */
export class StreamEndpoint {
  readonly written: WrittenMessages;
  readonly #responses: ReadResponses;
  readonly #leaveMemory: () => void;
  #hasStarted = false;
  #isCut = false;

  /** Counts as an open stream until `cut`. Throws `overloaded`. */
  constructor(private readonly options: StreamEndpointOptions) {
    const { clock, memory, role } = options;
    const pools = role === "sender" ? memory.senders : memory.handlers;
    this.#leaveMemory = memory.openStream(pools);
    this.written = new WrittenMessages(clock, pools.outgoing);
    this.#responses = new ReadResponses(clock, pools.incoming);
  }

  /** Whether the client has made a call. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  async write(request: WriteStreamRequest, call: ServedCall): Promise<WriteResult> {
    const { sequence, messages, end, offers = false } = request;
    if (sequence === 0n) throw usageError("the batch has no sequence: number the batches from 1");
    const items = new BatchItems(messages);
    this.#checkSizes(items);
    this.#start();
    call.releaseRequest?.(); // the stream's pool counts the batch from now on
    const poll = new LongPoll(this.options.clock, call);
    const result = await this.written.write({ sequence, items, end }, poll);
    if (result.full !== true || offers || poll.isOver) return result;
    // This client sends the batch again at once, so the node waits in its place.
    freeKept(request);
    return (await this.written.awaitCapacity(0, poll)) ? {} : result;
  }

  async read(request: ReadStreamRequest, call: ServedCall): Promise<ReadResponse> {
    const { sequence, received = 0n, offeredBytes = 0 } = request;
    const { clock, maxMessageBytes } = this.options;
    this.#start();
    const poll = new LongPoll(clock, call);
    if (sequence !== 0n) return await this.#responses.read(sequence, poll);
    this.#responses.confirm(received);
    if (offeredBytes === 0) return {};
    const bytes = Math.min(offeredBytes, maxMessageBytes);
    return (await this.written.awaitCapacity(bytes, poll)) ? {} : { full: true };
  }

  /** Whether a read would not wait. */
  get isReadable(): boolean {
    return this.#responses.isReadable;
  }

  /** See `ReadResponses.watch`. */
  watch(onReadable: () => void): () => void {
    this.#start();
    return this.#responses.watch(onReadable);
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
    this.#leaveMemory();
  }

  #start(): void {
    if (this.#hasStarted || this.#isCut) return;
    this.#hasStarted = true;
    this.#drain().catch((error: unknown) => this.cut(HedgerowError.from(error)));
  }

  async #drain(): Promise<void> {
    const { start, role } = this.options;
    await this.#responses.drain(start(this.written));
    if (role === "sender") await this.written.return();
  }

  /** Throws `too_large`. */
  #checkSizes(items: BatchItems): void {
    const { maxMessageBytes } = this.options;
    checkBatchBytes("messages", items);
    if (items.values.length <= maxMessageBytes) return;
    for (const message of items) checkBytes("message", message, maxMessageBytes);
  }
}
