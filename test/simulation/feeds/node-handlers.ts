import type { DescMethod, Message } from "@bufbuild/protobuf";
import { createContextValues, type HandlerContext } from "@connectrpc/connect";
import type { HedgerowNode } from "../../../src/api/node.ts";
import type { PrefixWatchOptions, WatchOptions } from "../../../src/api/watches.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { entryToWire } from "../../../src/http/api/log-reads.ts";
import { watchLog, watchPrefix } from "../../../src/http/api/watches.ts";
import { FeedCalls } from "../../../src/http/feed/feed-calls.ts";
import type { TopicStream } from "../../../src/http/feed/topic-group.ts";
import type { Core } from "../../../src/node/core.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { ServedCall } from "../../../src/rpc/port.ts";
import type { TopicListener } from "../../../src/topics/subscribers.ts";
import type { Topics } from "../../../src/topics/topics.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";

const LIMITS = { maxCalls: 4_096, maxStreams: 4_096 };
const TIMEOUT_MS = 5_000;

/** The nodes' side of the calls of watches and topics. Only the HTTP server is missing. */
export class NodeHandlers {
  /** Texts of the messages that were published at a node that some other node did not list. The promise excepts these. */
  readonly unlisted = new Set<string>();
  /** The texts that each process has delivered to its feeds. */
  readonly #delivered: Set<string>[] = [];
  readonly #feeds = new WeakMap<Core, FeedCalls>();

  constructor(private readonly cluster: SimulatedCluster) {}

  /** Yields the responses of a call. */
  async *serve(
    { core, machine }: SimulatedNode,
    { name }: DescMethod,
    request: Message,
    signal: AbortSignal,
  ): AsyncGenerator<object> {
    const watch = (target: string | PrefixWatchOptions, options?: WatchOptions) =>
      typeof target === "string"
        ? core.log.watch(target, options)
        : core.log.reader.watchPrefix(target);
    const node = { watch } as HedgerowNode;
    const feeds = this.#feeds.getOrInsertComputed(
      core,
      () => new FeedCalls(node, machine, LIMITS, this.#partsOf(core)),
    );
    const values = createContextValues();
    const context = { signal, requestHeader: new Headers(), values } as HandlerContext;
    const call = { signal, timeoutMs: TIMEOUT_MS };
    switch (name) {
      case "WatchFeed":
        return yield* feeds.watchFeed(request as wire.WatchFeedRequest, context);
      case "Subscribe":
        return yield* feeds.subscribe(request as wire.SubscribeRequest, context);
      case "WatchLog":
        return yield* watchLog(node, machine, request as wire.WatchLogRequest, context);
      case "WatchPrefix":
        return yield* watchPrefix(node, machine, request as wire.WatchPrefixRequest, context);
      case "ChangeFeed":
        await feeds.changeFeed(request as wire.ChangeFeedRequest, call as ServedCall);
        return yield {};
      case "Publish":
        this.#publish(core, request as wire.PublishRequest);
        return yield {};
      case "Get": {
        const { key, limit } = request as wire.GetRequest;
        const entries = await core.log.get(key, { ...call, limit: Number(limit) });
        return yield { entries: entries.map(entryToWire) };
      }
      default:
        throw new HedgerowError("not_supported", `${name} is not simulated`);
    }
  }

  /** Whether a node has delivered `later` without `text`. Its gap may follow seconds later. */
  hasSkipped(text: string, later: string): boolean {
    return this.#delivered.some((texts) => texts.has(later) && !texts.has(text));
  }

  #partsOf({ feeds, topics, logger, clientMemory }: Core) {
    const texts = new Set<string>();
    this.#delivered.push(texts);
    const recording: TopicStream["topics"] = {
      stats: topics.stats,
      issueResumeToken: () => topics.issueResumeToken(),
      subscribe: (topic, listener, resumeToken) => {
        const record: TopicListener = (delivery) => {
          for (const data of delivery.data) texts.add(textOf(data));
          listener(delivery);
        };
        return topics.subscribe(topic, record, resumeToken);
      },
    };
    return { feeds, logger, clientMemory, topics: recording as Topics };
  }

  #publish(origin: Core, request: wire.PublishRequest): void {
    const { address } = origin.config;
    const own = origin.members().find((member) => member.address === address);
    const lists = ({ core, machine }: SimulatedNode) =>
      !machine.alive ||
      core
        .members()
        .some((each) => each.address === address && each.incarnation === own?.incarnation);
    if (!this.cluster.nodes.every(lists))
      for (const { data } of request.messages) this.unlisted.add(textOf(data));
    origin.topics.publish(request);
  }
}
