import type { DescMethod, Message } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import {
  type FeedItem,
  HedgerowService,
  type SubscribeRequest,
  type WatchLogRequest,
  type WatchPrefixRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { StreamFreshness } from "./stream-freshness.ts";

/**
 * How a stream ends without an error. "ended": the node has ended the watch. "reopen": the client has ended the stream, and
 * the next one must open at the same address, without a pause.
 */
export type WatchStreamEnd = "ended" | "reopen";

/** The responses of one attempt of a watch or subscription: a request of its own, or an item of a feed. */
export interface WatchStream<Response = Message> {
  /** The headers of the response that carries the stream. */
  readonly header: Headers;
  /** The estimate that the items of a feed share. A single stream has none. */
  readonly freshness?: StreamFreshness;
  /** Takes the next response, which other streams may share. Call it one at a time. Rejects if the stream has failed. */
  next(): Response | WatchStreamEnd | Promise<Response | WatchStreamEnd>;
  /** Keeps later watches out of this stream's feed, since its node lacks the database. A single stream has no feed. */
  avoidFeed?(): void;
  /** Ends the stream and its operation. */
  close(): void;
}

export interface WatchCallOptions extends CallOptions {
  /** Called before the first response of each stream. */
  onStream?(stream: Pick<WatchStream, "freshness">): void;
}

/** A stream with a request of its own. */
export class SingleStream implements WatchStream {
  readonly #messages: AsyncIterator<Message>;

  /** `operation` has the signal of the request. */
  constructor(
    readonly header: Headers,
    messages: AsyncIterable<Message>,
    private readonly operation: Operation,
    private readonly onEnded: () => void,
  ) {
    this.#messages = messages[Symbol.asyncIterator]();
  }

  async next(): Promise<Message | WatchStreamEnd> {
    const { done, value } = await this.#messages.next();
    if (done) {
      this.onEnded();
      return "ended";
    }
    return value;
  }

  close(): void {
    this.operation.abandon();
  }
}

/** The request of WatchLog, WatchPrefix or Subscribe, as an item of a feed has it. */
export function itemRequestOf(method: DescMethod, request: Message): FeedItem["request"] {
  const { watchLog, watchPrefix } = HedgerowService.method;
  if (method === watchLog) return { case: "log", value: request as WatchLogRequest };
  if (method === watchPrefix) return { case: "prefix", value: request as WatchPrefixRequest };
  return { case: "topic", value: request as SubscribeRequest };
}
