import type { MessageInitShape } from "@bufbuild/protobuf";
import { ConnectError, type HandlerContext } from "@connectrpc/connect";
import type { BroadcastReply } from "../../api/messages.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  StreamBroadcastOpen,
  StreamBroadcastRequest,
  StreamBroadcastResponseSchema,
  StreamToLeaderOpen,
  StreamToLeaderRequest,
  StreamToLeaderResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { asInputOfClient } from "../../messaging/streams.ts";
import { thenNow } from "../../runtime/ready-value.ts";

export function streamToLeader(
  node: HedgerowNode,
  requests: AsyncIterable<StreamToLeaderRequest>,
  context: HandlerContext,
): AsyncIterable<MessageInitShape<typeof StreamToLeaderResponseSchema>> {
  const begin = async () => {
    const { open, messages } = await opened<StreamToLeaderOpen>(requests);
    return node.streamToLeader(asInputOfClient(messages), {
      metadata: open?.metadata,
      ...callOf(context),
    });
  };
  return new WireReplies(begin, (data) => ({ data }), context);
}

export function streamBroadcast(
  node: HedgerowNode,
  requests: AsyncIterable<StreamBroadcastRequest>,
  context: HandlerContext,
): AsyncIterable<MessageInitShape<typeof StreamBroadcastResponseSchema>> {
  const begin = async () => {
    const { open, messages } = await opened<StreamBroadcastOpen>(requests);
    const only = open?.onlySendTo ?? [];
    return node.streamBroadcast(asInputOfClient(messages), {
      metadata: open?.metadata,
      skipSelf: open?.skipSelf,
      ...(only.length > 0 && { onlySendTo: only }),
      ...callOf(context),
    });
  };
  return new WireReplies(begin, replyToWire, context);
}

function callOf(context: HandlerContext) {
  return { signal: context.signal, timeoutMs: context.timeoutMs() };
}

interface Request<Open> {
  readonly part:
    | { readonly case: "data"; readonly value: Uint8Array }
    | { readonly case: "open"; readonly value: Open }
    | { readonly case: undefined; readonly value?: undefined };
}

const EMPTY = new Uint8Array();

/** Waits for the first message, which may contain the stream's options. */
async function opened<Open>(requests: AsyncIterable<Request<Open>>) {
  const rest = requests[Symbol.asyncIterator]();
  const first = await rest.next();
  const part = first.done === true ? undefined : first.value.part;
  if (part?.case === "open") return { open: part.value, messages: new Messages(rest, null) };
  return { open: undefined, messages: new Messages(rest, first) };
}

type Step<T> = IteratorResult<T, undefined>;

const DONE = { done: true, value: undefined } as const;

// Iterators written by hand, since a node runs thousands of these two at once. An async generator takes a kilobyte,
// and three promises per message.

/** The data of a stream's requests. */
class Messages<Open> implements AsyncIterableIterator<Uint8Array, undefined, undefined> {
  readonly #read = (next: IteratorResult<Request<Open>>): Step<Uint8Array> => {
    if (next.done === true) return DONE;
    const { part } = next.value;
    if (part.case !== "open") return { done: false, value: part.value ?? EMPTY };
    this.rest.return?.().catch(() => {}); // the error below is enough
    throw new HedgerowError("invalid_argument", "only the first message may have `open`");
  };

  constructor(
    private readonly rest: AsyncIterator<Request<Open>>,
    private first: IteratorResult<Request<Open>> | null,
  ) {}

  next(): Promise<Step<Uint8Array>> {
    const { first } = this;
    if (first === null) return thenNow(this.rest.next(), this.#read);
    this.first = null;
    return Promise.resolve(this.#read(first));
  }

  async return(): Promise<Step<Uint8Array>> {
    await this.rest.return?.();
    return DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Converts replies for the client. Throws the reason if the server's stop or the caller's deadline ends the stream. */
class WireReplies<Reply, WireReply> implements AsyncIterableIterator<
  WireReply,
  undefined,
  undefined
> {
  #replies: AsyncIterator<Reply> | null = null;
  #left = false;

  readonly #convert = (next: IteratorResult<Reply>): Step<WireReply> =>
    next.done === true ? DONE : { done: false, value: this.toWire(next.value) };

  readonly #fail = (error: unknown): never => {
    const { reason } = this.context.signal;
    throw reason instanceof ConnectError ? reason : error;
  };

  constructor(
    private readonly begin: () => Promise<AsyncIterable<Reply>>,
    private readonly toWire: (reply: Reply) => WireReply,
    private readonly context: HandlerContext,
  ) {}

  next(): Promise<Step<WireReply>> {
    return thenNow(this.#replies?.next() ?? this.#first(), this.#convert, this.#fail);
  }

  async return(): Promise<Step<WireReply>> {
    this.#left = true;
    await this.#replies?.return?.();
    return DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #first(): Promise<IteratorResult<Reply>> {
    const replies = await this.begin();
    this.#replies = replies[Symbol.asyncIterator]();
    if (this.#left) await this.#replies.return?.();
    return await this.#replies.next();
  }
}

function replyToWire(
  reply: BroadcastReply,
): MessageInitShape<typeof StreamBroadcastResponseSchema> {
  const { node } = reply;
  if ("data" in reply) return { node, outcome: { case: "data", value: reply.data } };
  const { code, message } = HedgerowError.from(reply.error);
  return { node, outcome: { case: "failure", value: { code, message } } };
}
