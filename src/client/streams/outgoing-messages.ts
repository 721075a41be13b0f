import type { StreamInput } from "../../api/messages.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { BatchBuilder, BatchItems, type WireBatch } from "../../rpc/byte-batch.ts";
import { itemBytesOf } from "../items/item-bytes.ts";
import { ItemPacer } from "../items/item-pacer.ts";
import type { StreamAccess } from "./stream-access.ts";

/** From this size on, a side offers its first message before it sends it. */
const MIN_OFFERED_BYTES = 1024 * 1024;

export interface OutgoingMessagesOptions {
  readonly access: StreamAccess;
  /** Names a message in errors. */
  readonly what: string;
  readonly maxMessageBytes: number;
  /** The node's advice for the size of the first batches; 0: none. */
  readonly batchBytes: number;
  /** Called when the input yields a message after the stream's end. */
  onLateMessage(): void;
  /** Called when a message begins or ceases to wait for the buffer. */
  onBlockedChange(isBlocked: boolean): void;
  /** Called when a call has failed for good. */
  onFailure(error: unknown): void;
}

/** Sends one side's messages by `WriteStream`. A message leaves at once, or with all that gather during the call in flight. */
export class OutgoingMessages {
  readonly #changed: ConditionVariable;
  #filling = new BatchBuilder();
  /** The node's latest advice; 0: none. */
  #batchBytes: number;
  #sequence = 0n;
  #isWriting = false;
  #isEndDue = false;
  #isStopped = false;
  /** Leaves the input that `sendAll` reads. */
  #leaveInput: (() => void) | null = null;

  constructor(private readonly options: OutgoingMessagesOptions) {
    this.#changed = new ConditionVariable(options.access.calls.clock);
    this.#batchBytes = options.batchBytes;
  }

  /**
   * Buffers the input's messages until it ends, or the other side takes no more. Resolves when the input has run its
   * `finally` blocks. Throws the input's error, `too_large` and `invalid_argument`.
   */
  async sendAll(input: StreamInput): Promise<void> {
    const pacer = new ItemPacer(this.options.access.calls.clock);
    const isAsync = Symbol.asyncIterator in input;
    const iterator = isAsync ? input[Symbol.asyncIterator]() : input[Symbol.iterator]();
    let leaving: Promise<unknown> | undefined;
    // `for await` would leave only after the next message, which may never come. A running generator cannot be left.
    const leave = () => {
      leaving ??= Promise.resolve()
        .then<unknown>(() => iterator.return?.())
        .catch(() => {}); // as in `for await`, the reason for leaving counts
    };
    this.#leaveInput = leave;
    try {
      while (!this.#isStopped) {
        const next = iterator.next();
        const { done, value } = isAsync ? await next : (next as IteratorResult<unknown>);
        if (done) {
          leaving ??= Promise.resolve();
          return;
        }
        if (this.#isStopped) this.options.onLateMessage();
        const pending = this.#tryAdd(value) ? pacer.pass() : this.#addLater(value);
        if (pending !== undefined) await pending;
      }
    } finally {
      leave();
      await leaving;
    }
  }

  /** Tells the other side that no message follows the buffered ones. */
  end(): void {
    this.#isEndDue = true;
    this.#startWriting();
  }

  /** Resolves with whether the node has accepted all messages. */
  async flush(): Promise<boolean> {
    while (this.#isWriting && !this.#isStopped) await this.#changed.wait(Infinity);
    return !this.#isStopped;
  }

  /** Drops the buffered messages, and leaves the input. */
  stop(): void {
    this.#isStopped = true;
    this.#leaveInput?.();
    this.#changed.wakeAll();
  }

  /** Returns false if the buffer is full. */
  #tryAdd(message: unknown): boolean {
    if (this.#isStopped) return true;
    const bytes = itemBytesOf(this.options.what, message, this.options.maxMessageBytes);
    const isAdvisedFull =
      this.#batchBytes > 0 &&
      this.#filling.length > 0 &&
      this.#filling.bytes + bytes.length > this.#batchBytes;
    if (isAdvisedFull || !this.#filling.fits(bytes.length)) return false;
    this.#filling.add(bytes);
    this.#startWriting();
    return true;
  }

  async #addLater(message: unknown): Promise<void> {
    this.options.onBlockedChange(true);
    try {
      do await this.#changed.wait(Infinity);
      while (!this.#tryAdd(message));
    } finally {
      this.options.onBlockedChange(false);
    }
  }

  #startWriting(): void {
    if (!this.#isWriting && !this.#isStopped) this.#writeAll().catch(this.options.onFailure);
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    let batch = new BatchBuilder();
    while (!this.#isStopped && (this.#filling.length > 0 || this.#isEndDue)) {
      [batch, this.#filling] = [this.#filling, batch];
      this.#changed.wakeAll();
      await this.#write(batch);
      batch.clear();
    }
    this.#isWriting = false;
    this.#changed.wakeAll();
  }

  async #write(batch: BatchBuilder): Promise<void> {
    const { calls, id: stream, signal } = this.options.access;
    const end = this.#isEndDue;
    const messages = batch.toWire();
    const request = { stream, sequence: ++this.#sequence, messages, end, offers: true };
    this.#isEndDue = false;
    if (request.sequence === 1n && firstBytesOf(messages) >= MIN_OFFERED_BYTES)
      await this.#offer(firstBytesOf(messages));
    for (;;) {
      const { accepted, closed, full, batchBytes } = await calls.call("writeStream", request, {
        signal,
      });
      if (closed) this.stop();
      if (accepted) this.#batchBytes = batchBytes;
      if (accepted || closed) return;
      if (full) await this.#offer(firstBytesOf(messages));
    }
  }

  /** Waits until the node can take a batch whose first message has this size. */
  async #offer(bytes: number): Promise<void> {
    const { calls, id: stream, signal } = this.options.access;
    const request = { stream, offeredBytes: Math.max(1, bytes) };
    while ((await calls.call("readStream", request, { signal })).full);
  }
}

/** The size of the batch's first message; 0 for an empty batch. */
function firstBytesOf(batch: WireBatch): number {
  const items = new BatchItems(batch);
  return items.length > 0 ? items.at(0).length : 0;
}
