import { type ErrorCode, HedgerowError } from "../../errors.ts";
import type { StreamFailure, StreamPart } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { warnOfLateMessage } from "../../portable/messages/late-message.ts";
import { BatchItems } from "../../rpc/byte-batch.ts";
import { STREAM_WAIT_MS } from "../../rpc/limits.ts";
import { onAbort } from "../../runtime/abort.ts";
import { failureFromWire } from "../cluster/from-wire.ts";
import { type ItemBatch, ItemIterator } from "../items/item-iterator.ts";
import type { TransferCalls } from "../transport/transfer-calls.ts";
import { IdleStreams } from "./idle-streams.ts";
import { OutgoingMessages } from "./outgoing-messages.ts";
import { StallTimer } from "./stall-timer.ts";
import type { StreamAccess } from "./stream-access.ts";
import { type ReceivedPart, UnreadMessages } from "./unread-messages.ts";

const MAX_UNREAD_BYTES = { sender: 16 * 1024 * 1024, handler: 1024 * 1024 };

/** Errors of a call that say more about the stream than `outcome_unknown`. */
const KEPT_CODES: readonly ErrorCode[] = [
  "not_supported",
  "unauthenticated",
  "forbidden",
  "too_large",
  "invalid_argument",
];

/** The reason of the signal of a side that has not failed. All share one error and its stack trace. */
const ENDED = new HedgerowError("canceled", "the stream has ended");

/** The sender's or the handler's side of a stream. It reads in the background, and `OutgoingMessages` writes. */
export class StreamSide {
  readonly #over = new AbortController();
  readonly #unread: UnreadMessages;
  readonly #stall: StallTimer;
  #outgoing: OutgoingMessages | null = null;
  #iterator: Pick<ItemIterator<unknown>, "skipBatch"> | null = null;
  #isSendBlocked = false;
  #isOver = false;

  /** `what` names the stream in errors. */
  constructor(
    private readonly calls: TransferCalls,
    private readonly role: "sender" | "handler",
    private readonly what: string,
  ) {
    this.#unread = new UnreadMessages(calls.clock, MAX_UNREAD_BYTES[role]);
    this.#stall = new StallTimer(calls.clock, () => this.fail(unreadRepliesError(what)));
  }

  /** Aborts when this side is over, for any reason. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Begins to read the stream with this id. Returns its other direction. `batchBytes` is the node's advice, or 0. */
  start(id: string, maxMessageBytes: number, batchBytes: number): OutgoingMessages {
    const access = { calls: this.calls, id, signal: this.signal };
    const onFailure = (error: unknown) => this.fail(this.#cutError(HedgerowError.from(error)));
    this.#outgoing = new OutgoingMessages({
      access,
      what: this.role === "sender" ? "message" : "reply",
      maxMessageBytes,
      batchBytes,
      onLateMessage: () => warnOfLateMessage(this.calls.warner, this.what),
      onFailure,
      onBlockedChange: (isBlocked) => {
        this.#isSendBlocked = isBlocked;
        this.#checkStall();
      },
    });
    this.#readAll(access).catch(onFailure);
    onAbort(this.signal, () => IdleStreams.of(this.calls).leave(id));
    return this.#outgoing;
  }

  /** The other side's messages, for one reader. `itemsOf` gives them their form. */
  read<T>(itemsOf: (part: ReceivedPart) => ItemBatch<T>): AsyncIterableIterator<T> {
    const done = { done: true, value: undefined } as const;
    const iterator = new ItemIterator<T>(this.calls.clock, {
      next: async () => {
        const part = await this.#unread.take();
        if (part === null) return done;
        this.#checkStall();
        const items = itemsOf(part);
        const at = (i: number) => {
          this.#stall.noteRead();
          return items.at(i);
        };
        return { done: false, value: { length: items.length, at } };
      },
      return: async () => {
        this.#unread.discard("complete");
        if (this.role === "sender") this.finish(); // a handler may still reply
        return done;
      },
    });
    this.#iterator = iterator;
    return iterator;
  }

  /** Ends this side. Its reader gets the error after the messages that have arrived. */
  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#unread.end({ error });
    this.#stall.update(false);
    this.#outgoing?.stop();
    this.#over.abort(error);
  }

  /** Like `fail`, but the reader gets the error at once. */
  abort(error: HedgerowError): void {
    this.#unread.discard({ error });
    this.#iterator?.skipBatch();
    this.fail(error);
  }

  /** Ends this side. A reader that has not got the other side's end gets `canceled`. */
  finish(): void {
    this.fail(ENDED);
  }

  async #readAll({ calls, id: stream, signal }: StreamAccess): Promise<void> {
    const idle = IdleStreams.of(calls);
    let spentMs = 0;
    for (let sequence = 1n; !this.#unread.hasEnded;) {
      if (this.#unread.isFull) {
        const isKeepAliveDue = await this.#waitForReader();
        if (isKeepAliveDue) await calls.call("readStream", { stream, sequence: 0n }, { signal });
        continue;
      }
      const response = await calls.call("readStream", { stream, sequence }, { signal, spentMs });
      if (!response.idle) idle.leave(stream);
      if (this.#unread.hasEnded) return;
      for (const part of response.parts) this.#unread.add(partOf(part));
      this.#checkStall();
      if (response.end) this.#onEnd(response.failure);
      else if (response.wantsReceipt && this.#unread.isFull)
        await calls.call("readStream", { stream, received: sequence }, { signal });
      spentMs = response.idle ? await idle.wait(stream, signal) : 0;
      sequence++;
    }
  }

  /** Waits while the buffer is full. Resolves with true if a sender must first show that it is alive. */
  async #waitForReader(): Promise<boolean> {
    const { clock } = this.calls;
    const dueAt = this.role === "sender" ? clock.now() + STREAM_WAIT_MS : Infinity;
    while (this.#unread.isFull && !this.#unread.hasEnded) {
      const remainingMs = dueAt - clock.now();
      if (remainingMs <= 0) return true;
      await this.#unread.changed.wait(remainingMs);
    }
    return false;
  }

  #onEnd(failure: StreamFailure | undefined): void {
    if (failure !== undefined) {
      this.fail(failureFromWire(failure));
      return;
    }
    this.#unread.end("complete");
    if (this.role === "sender") this.finish();
  }

  #checkStall(): void {
    if (this.role === "sender" && !this.#isOver)
      this.#stall.update(this.#isSendBlocked && this.#unread.isFull);
  }

  /** The stream's error after a call has failed for good. The other side may have got any part of the messages. */
  #cutError(cause: HedgerowError): HedgerowError {
    if (KEPT_CODES.includes(cause.code)) return cause;
    const message = `${this.what}: the stream was cut (${cause.message}): check which messages took effect`;
    return new HedgerowError("outcome_unknown", message, { cause });
  }
}

function partOf({ node, messages, failure }: StreamPart): ReceivedPart {
  try {
    return {
      node,
      messages: new BatchItems(messages),
      failure: failure ? failureFromWire(failure) : null,
    };
  } catch (cause) {
    throw new HedgerowError("internal", "a response has invalid offsets", { cause });
  }
}

function unreadRepliesError(what: string): HedgerowError {
  const problem = `over ${MAX_UNREAD_BYTES.sender / 2 ** 20} MiB of replies are unread`;
  return new HedgerowError("too_large", `${what}: ${problem}: read them while you send`);
}
