import { HedgerowError, isError, messageOf, rejectedError, rejectionIn } from "../errors.ts";
import type { StreamOpening } from "../gen/hedgerow/v1/peer_pb.ts";
import type { LeaderAccess } from "../leader/call-leader.ts";
import type { Replies, ServedCall, ServedStream, PeerStreamInput } from "../rpc/port.ts";
import { iteratorOf, type InputIterator } from "../peers/link/input.ts";
import { copyBytes } from "../runtime/copy-bytes.ts";
import { Operation } from "../runtime/operation.ts";
import { thenNow } from "../runtime/ready-value.ts";
import { kindOf } from "../runtime/value-kinds.ts";
import { checkBytes, MAX_MESSAGE_BYTES } from "../limits.ts";
import {
  AbandonedHandlers,
  type AbandonedHandlersOptions,
  type StuckObserver,
} from "../portable/messages/abandoned-handlers.ts";
import { demoId, DemoMessage } from "./demo-message.ts";
import { RelayError } from "./relay-error.ts";
import type { Bytes, MessageHandler, StreamHandler } from "../api/messages.ts";
import { SECOND_SERVICE_FIX } from "./second-service.ts";

/** A message between nodes. */
export interface Message {
  readonly data: Uint8Array;
  /** The same in all attempts, and for all members. */
  readonly id: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** Address of the sending node. */
  readonly from: string;
  /** Maximum bytes of the reply that the sender accepts; 0: 4 MiB. */
  readonly maxReplyBytes: number;
  /** Only for messages to the owner of a key. */
  readonly key?: string;
}

/** A resource that a handler holds until it has ended, even if its sender has left before. */
export interface HandlerGuard extends StuckObserver {
  /** Called once: when the handler has ended, or if it never starts. */
  release(): void;
}

interface HandlerRunnerOptions extends AbandonedHandlersOptions, Pick<LeaderAccess, "self"> {
  /** Name of the call in errors, as in "send". */
  readonly what: string;
  /** The option that sets the handler. */
  readonly option: string;
  /** Maximum bytes of a message, and of a reply. */
  readonly maxBytes: number;
  /**
   * Maximum running handlers, checked only while some are abandoned. The limit on calls bounds the others. Default: no
   * limit.
   */
  readonly maxCalls?: number | undefined;
  /** Whether `Rejected` is an ordinary failure, as for a broadcast, which other members may have handled. */
  readonly cannotReject?: boolean | undefined;
  /** Called when a message fails before it has reached the handler. */
  readonly onDropped?: (() => void) | undefined;
}

/** A message of this node's application, at its first attempt. Throws `too_large`. */
export function newMessage(
  data: Bytes,
  maxBytes: number,
  { runtime, self }: Pick<LeaderAccess, "runtime" | "self">,
): Message {
  const bytes = messageBytes("message", data, maxBytes);
  const id = runtime.random.id();
  return {
    data: bytes === data ? copyBytes("the message", bytes) : bytes,
    id: data instanceof DemoMessage ? demoId(id) : id,
    attempt: 1,
    from: self,
    maxReplyBytes: maxBytes === MAX_MESSAGE_BYTES ? 0 : maxBytes,
  };
}

export const REPLY_MARGIN = { share: 0.1, maxMs: 40 };

/** The end of a timeout that is left for the response. Only the handler's node knows what took the time. */
export function replyMarginMs(timeoutMs: number): number {
  return Math.min(REPLY_MARGIN.maxMs, REPLY_MARGIN.share * timeoutMs);
}

/** Runs the application's handler for one kind of messages. If it throws or hangs, only its sender gets an error. */
export class HandlerRunner {
  readonly #abandoned: AbandonedHandlers;
  /** Number of running handlers whose senders wait. */
  #awaited = 0;

  constructor(private readonly options: HandlerRunnerOptions) {
    this.#abandoned = new AbandonedHandlers(options);
  }

  /** Returns the reply. Throws as soon as the sender leaves, while the handler keeps `guard` until its own end. */
  async run(
    handler: MessageHandler | undefined,
    message: Message,
    call: ServedCall,
    guard?: HandlerGuard,
  ): Promise<Uint8Array> {
    const { what, runtime, shutdown } = this.options;
    const { data, id, attempt, from } = message;
    using operation = new Operation(
      runtime.clock,
      `${what} handler`,
      call,
      call.timeoutMs,
      shutdown,
    );
    const { signal } = operation;
    try {
      if (handler === undefined) throw this.#noHandlerError();
      this.#checkLimits(message);
      operation.check();
    } catch (error) {
      guard?.release();
      this.options.onDropped?.();
      throw error;
    }
    const context = { signal, timeoutMs: operation.remainingMs(), id, attempt, from };
    const work = (async () => copiedReply(handler(data, context)))();
    let reply: Bytes | undefined;
    this.#awaited++;
    try {
      reply = await operation.race(work);
    } catch (error) {
      // Even a HedgerowError that the handler throws is the handler's failure, and must not be retried.
      if (signal.aborted && error === signal.reason) throw error;
      const rejection = this.options.cannotReject === true ? null : rejectionIn(error);
      if (rejection !== null) throw rejectedError(rejection);
      throw handlerFailedError(error);
    } finally {
      this.#awaited--;
      if (signal.aborted) void this.#abandon(work, message, guard);
      else guard?.release();
    }
    return this.#replyBytes(reply, message);
  }

  async #abandon(work: Promise<unknown>, message: Message, guard?: HandlerGuard): Promise<void> {
    const { id, from, key } = message;
    const fields = { handler: this.options.option, ...(key !== undefined && { key }), id, from };
    await this.#abandoned.track(work, fields, guard);
    guard?.release();
  }

  #noHandlerError(): HedgerowError {
    const { what, self, option } = this.options;
    const message = `${what}: no message handler on ${self}: start it with ${option}, or ${SECOND_SERVICE_FIX}`;
    return new HedgerowError("no_handler", message);
  }

  #checkLimits({ data }: Message): void {
    const { what, self, maxBytes, maxCalls = Infinity } = this.options;
    checkBytes("message", data, maxBytes);
    const { count } = this.#abandoned;
    if (count === 0 || count + this.#awaited < maxCalls) return;
    const problem = `${count} handlers on ${self} still run although their senders have left`;
    throw new HedgerowError("overloaded", `${what}: ${problem}: try again later`);
  }

  #replyBytes(reply: Bytes | undefined, { maxReplyBytes }: Message): Uint8Array {
    const { what, maxBytes } = this.options;
    if (reply !== undefined && typeof reply !== "string" && !(reply instanceof Uint8Array)) {
      const message = `the handler of ${what} returned ${kindOf(reply)}: return a string, a Uint8Array or nothing`;
      throw new HedgerowError("handler_failed", message);
    }
    return messageBytes(
      "reply",
      reply ?? "",
      Math.min(maxBytes, maxReplyBytes || MAX_MESSAGE_BYTES),
    );
  }
}

/** Copies a reply at once, since the handler may reuse its buffer. */
export function copiedReply(given: ReturnType<MessageHandler>): ReturnType<MessageHandler> {
  const copy = (reply: Bytes | undefined) =>
    reply instanceof Uint8Array ? copyBytes("the reply", reply) : reply;
  return given instanceof Promise ? thenNow(given, copy) : copy(given);
}

const utf8 = new TextEncoder();

/** The bytes of a message, with text as UTF-8. Throws `too_large`. `what` names the message in errors. */
export function messageBytes(what: string, data: Bytes, maxBytes: number): Uint8Array {
  const bytes = typeof data === "string" ? utf8.encode(data) : data;
  checkBytes(what, bytes, maxBytes);
  return bytes;
}

interface StreamHandlerRunnerOptions extends AbandonedHandlersOptions {
  readonly what: "streamToLeader" | "streamBroadcast";
  readonly handler: StreamHandler | undefined;
  /** Maximum handlers that still run after the end of their streams. Open streams have a limit of their own. */
  readonly maxAbandoned: number;
}

/** Runs the application's handler for one kind of streams. */
export class StreamHandlerRunner {
  readonly #abandoned: AbandonedHandlers;

  constructor(private readonly options: StreamHandlerRunnerOptions) {
    this.#abandoned = new AbandonedHandlers(options);
  }

  /** Returns the handler's replies. Throws `no_handler` and `overloaded`. */
  run({ metadata, from }: StreamOpening, messages: Replies, stream: ServedStream): PeerStreamInput {
    const { what, handler, maxAbandoned } = this.options;
    const option = what === "streamToLeader" ? "onStream" : "onStreamBroadcast";
    if (handler === undefined) {
      const message = `${what}: no stream handler on this node: start it with ${option}`;
      throw new HedgerowError("no_handler", message);
    }
    const { count } = this.#abandoned;
    if (count >= maxAbandoned) {
      const problem = `${count} handlers on this node still run although their streams have ended`;
      throw new HedgerowError("overloaded", `${what}: ${problem}: try again later`);
    }
    const id = metadata.id ?? "";
    const context = {
      id,
      metadata,
      from,
      get signal() {
        return stream.signal;
      },
    };
    const onAbandoned = (work: Promise<unknown>) =>
      this.#abandoned.track(work, { handler: option, id, from });
    // The handler may await messages before it replies. They only arrive once it is running.
    return {
      [Symbol.asyncIterator]: () =>
        new HandlerReplies(() => handler(messages, context), onAbandoned),
    };
  }
}

/** Wraps any error of a user's handler, since it must not look like one of Hedgerow's own. */
export function handlerFailedError(error: unknown): HedgerowError {
  if (isError(error) && error instanceof RelayError) return error.error;
  return new HedgerowError("handler_failed", messageOf(error), { cause: error });
}

type Step = IteratorResult<Uint8Array | string, unknown>;

/** Runs the handler when the first reply is requested, and then passes its replies through. */
class HandlerReplies implements AsyncIterator<Uint8Array | string> {
  #source: InputIterator | null = null;
  /** Settles when the handler has returned; null before it runs. */
  #started: Promise<void> | null = null;
  #left = false;

  /** `onAbandoned` gets the remaining work of a handler whose stream has ended. */
  constructor(
    private readonly run: () => ReturnType<StreamHandler>,
    private readonly onAbandoned: (work: Promise<unknown>) => Promise<void>,
  ) {}

  next(): Promise<Step> {
    return this.#source === null ? this.#first() : (this.#source.next() as Promise<Step>);
  }

  async return(): Promise<Step> {
    this.#left = true;
    if (this.#started !== null) {
      await this.onAbandoned(this.#started.then(() => this.#source?.return?.()));
    }
    return { done: true, value: undefined };
  }

  async #first(): Promise<Step> {
    this.#started = this.#start();
    await this.#started;
    if (this.#source === null || this.#left) return { done: true, value: undefined };
    return this.#source.next();
  }

  async #start(): Promise<void> {
    const given = await this.run();
    if (given !== undefined && given !== null) this.#source = iteratorOf(given);
  }
}
