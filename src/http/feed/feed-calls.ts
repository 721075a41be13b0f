import type { MessageInitShape } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import type { HedgerowNode } from "../../api/node.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  ChangeFeedRequest,
  SubscribeRequest,
  SubscribeResponseSchema,
  WatchFeedRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { bearerToken } from "../access/access.ts";
import { type ClientLimits, clientOf, requiresTokens } from "../access/client-address.ts";
import type { RevocableCalls } from "../access/revocable-calls.ts";
import { isStop, throwIfEnded } from "../stream-terminator.ts";
import { FeedPacer } from "./feed-pacer.ts";
import { checkChange, Feed, type FeedParts } from "./feed.ts";
import { ItemLimits } from "./item-limits.ts";
import { type FeedResponse, ResponseQueue } from "./response-queue.ts";
import { TopicGroup } from "./topic-group.ts";

/** The handlers of WatchFeed and ChangeFeed, and of Subscribe, whose stream is like a feed with one topic. */
export class FeedCalls {
  readonly #parts: FeedParts;

  constructor(
    node: Pick<HedgerowNode, "watch">,
    clock: Clock,
    private readonly limits: ClientLimits,
    {
      feeds: directory,
      topics,
      logger,
      clientMemory: memory,
    }: Pick<ClientParts, "clientMemory" | "feeds" | "topics" | "logger">,
  ) {
    this.#parts = {
      limits: new ItemLimits(limits.maxStreams, memory),
      pacer: new FeedPacer(clock),
      memory,
      allStreams: { unsentBytes: 0 },
      node,
      clock,
      directory,
      topics,
      logger,
    };
  }

  /** `revocable`: null if the node requires no token. */
  watchFeed(
    request: WatchFeedRequest,
    context: HandlerContext,
    revocable: RevocableCalls | null = null,
  ): AsyncIterable<FeedResponse> {
    const { signal, requestHeader } = context;
    const change = { add: request.add, remove: [] };
    checkChange(change);
    checkOpen(signal);
    const scope = revocable?.beginStream(request, context, (later) => feed.restrictTo(later));
    const token = requiresTokens(this.limits) ? tokenOf(requestHeader) : null;
    const feed = new Feed(this.#parts, { client: clientOf(context, this.limits), token, signal });
    feed.restrictTo(scope ?? null);
    feed.change(change);
    return feed.responses;
  }

  async changeFeed(request: ChangeFeedRequest, call: ServedCall): Promise<void> {
    checkChange(request);
    await this.#parts.directory.change(request, tokenOf(call.headers), call);
  }

  async *subscribe(
    { topic, heartbeats, resumable, resumeToken = "" }: SubscribeRequest,
    { signal }: HandlerContext,
  ): AsyncIterable<MessageInitShape<typeof SubscribeResponseSchema>> {
    checkOpen(signal);
    const { clock, topics, allStreams, memory } = this.#parts;
    const queue = new ResponseQueue(clock);
    const stream = { topics, allStreams, memory, queue, unsentBytes: 0 };
    const group = new TopicGroup(topic, stream, { token: resumeToken });
    group.add(1, resumable);
    group.start();
    const end = () => {
      if (isStop(signal)) group.drain();
      else group.close();
      group.release();
      queue.end(signal);
    };
    signal.addEventListener("abort", end, { once: true });
    for await (const { event } of queue) {
      if (event?.case === "topic") yield event.value;
      else if (heartbeats) yield {};
    }
  }
}

function tokenOf(headers: Headers | undefined): string {
  return bearerToken(headers?.get("authorization") ?? null) ?? "";
}

/** Throws if the call has ended while its request arrived. No later event would end its items. */
function checkOpen(signal: AbortSignal): void {
  throwIfEnded(signal);
  if (signal.aborted) throw new HedgerowError("canceled", "the caller left");
}
