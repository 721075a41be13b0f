import type { HedgerowNode } from "../../api/node.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  ChangeFeedRequest,
  FeedItem,
  SubscribeRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { isLastingOutage } from "../../keys/watch/lasting-outage.ts";
import type { FeedDirectory, ItemCounts, ListedFeed } from "../../node/feed-directory.ts";
import type { Logger } from "../../observe/logger.ts";
import { handlerError } from "../../rpc/errors.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { Scope } from "../access/scope.ts";
import { itemRefusal } from "../access/scoped-methods.ts";
import { PageBudget } from "../memory/page-budget.ts";
import { isStop } from "../stream-terminator.ts";
import { failureResponse, FeedNotices } from "./feed-notices.ts";
import type { FeedPacer, PacedWork } from "./feed-pacer.ts";
import type { ItemGroup } from "./item-group.ts";
import type { ItemLimits } from "./item-limits.ts";
import { ResponseQueue } from "./response-queue.ts";
import { TopicGroup, type TopicStream } from "./topic-group.ts";
import { KeyGroup, PrefixGroup, WatchGroup, type WatchHost } from "./watch-groups.ts";

/** Maximum items that one request adds, and that it removes. A change runs without a pause, in about a millisecond. */
export const MAX_ADDED_ITEMS = 1_000;
export const MAX_REMOVED_ITEMS = 10_000;
/** Milliseconds after which a feed without items ends. A client closes it at once, so its client has forgotten it. */
export const EMPTY_FEED_MS = 60_000;

const UNKNOWN_ITEM = new HedgerowError(
  "not_supported",
  "the item has no request that this node knows: give log, prefix or topic",
);

/** The parts that all feeds of a node share. */
export interface FeedParts {
  readonly node: Pick<HedgerowNode, "watch">;
  readonly topics: TopicStream["topics"];
  readonly allStreams: TopicStream["allStreams"];
  readonly directory: FeedDirectory;
  readonly limits: ItemLimits;
  readonly memory: ClientMemory;
  readonly pacer: FeedPacer;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The caller that opens a feed. */
export interface FeedCaller {
  /** Identifies the client for its limit. */
  readonly client: string;
  /** null if the node requires no token. */
  readonly token: string | null;
  /** Aborts at the end of the call, for any reason. */
  readonly signal: AbortSignal;
}

type Change = Pick<ChangeFeedRequest, "add" | "remove">;
type WatchRequest = Extract<FeedItem["request"], { case: "log" | "prefix" }>;

/** Throws `too_large`. */
export function checkChange({ add, remove }: Change): void {
  if (add.length <= MAX_ADDED_ITEMS && remove.length <= MAX_REMOVED_ITEMS) return;
  const problem = `the request adds ${add.length} items and removes ${remove.length}`;
  const limits = `the limits are ${MAX_ADDED_ITEMS} and ${MAX_REMOVED_ITEMS}`;
  throw new HedgerowError("too_large", `${problem}, ${limits}: send several changes`);
}

/**
 * One stream with many watches and subscriptions of a client. Each item belongs to an `ItemGroup`, which puts its responses
 * into the `ResponseQueue`. A change takes effect at once, but the `FeedPacer` starts and releases the groups.
 */
export class Feed implements ListedFeed, PacedWork {
  readonly responses: ResponseQueue;
  readonly token: string | null;
  readonly #id: string;
  readonly #client: string;
  readonly #notices: FeedNotices;
  readonly #watchHost: WatchHost;
  readonly #topicStream: TopicStream;
  /** The group of each item. An item that has failed stays until its failure is sent. */
  readonly #items = new Map<number, ItemGroup>();
  readonly #topics = new Map<string, TopicGroup>();
  /** Groups that send the messages that their items have missed, so no other item may join them. */
  readonly #resuming = new Set<TopicGroup>();
  readonly #toStart = new Set<ItemGroup>();
  readonly #toRelease: ItemGroup[] = [];
  /** The names that the items may read; null: all. */
  #scope: Scope | null = null;
  #lastId = 0;
  #emptyTimer: Timer | null = null;

  /** The signal must not have aborted. */
  constructor(
    private readonly parts: FeedParts,
    { client, token, signal }: FeedCaller,
  ) {
    const { node, topics, allStreams, clock, directory, memory } = parts;
    this.token = token;
    this.#client = client;
    this.#id = directory.add(this);
    this.#notices = new FeedNotices(this.#id);
    const queue = new ResponseQueue(clock, this.#notices);
    this.responses = queue;
    this.#topicStream = { topics, allStreams, memory, queue, unsentBytes: 0 };
    this.#watchHost = {
      node,
      clock,
      queue,
      memory,
      pages: new PageBudget(memory),
      beganAt: clock.now(),
      onSamePosition: (from, into) => {
        this.#moveItems(from, into);
        parts.pacer.run(this);
      },
      onFailure: (group, error) => {
        // Behind a balancer only a new feed can reach another node. But subscriptions would lose messages.
        if (isLastingOutage(error) && this.#topics.size + this.#resuming.size === 0)
          this.#end(error);
        else this.#fail(group, error);
        parts.pacer.run(this);
      },
    };
    signal.addEventListener("abort", () => this.#end(signal), { once: true });
  }

  countItems(): ItemCounts {
    let sharedWatches = 0;
    for (const group of new Set(this.#items.values())) {
      if (group instanceof WatchGroup) sharedWatches += group.sharingItems;
    }
    return { items: this.#items.size, sharedWatches };
  }

  /** Fails the items outside the scope, and refuses such items from now on. null: the token has no scope. */
  restrictTo(scope: Scope | null): void {
    this.#scope = scope;
    if (scope === null) return;
    for (const group of new Set(this.#items.values())) {
      const refusal = group.refusalBy(scope);
      if (refusal !== null) this.#fail(group, refusal);
    }
    this.parts.pacer.run(this);
  }

  /** Throws `too_large` or `overloaded`, and then changes nothing. */
  change(change: Change): void {
    checkChange(change);
    this.#notices.checkRefusalsAreRead();
    for (const id of change.remove) this.#remove(id);
    const added = new Map<string, ItemGroup>();
    for (const item of change.add) this.#add(item, added);
    this.#endLaterIfEmpty();
    this.parts.pacer.run(this);
    this.responses.wake();
  }

  /** Releases come first, so a client that adds and removes items without a pause cannot pile them up. */
  takeSteps(maxSteps: number): number {
    const released = this.#toRelease.splice(-maxSteps);
    for (const group of released) group.release();
    let steps = released.length;
    for (const group of this.#toStart) {
      if (steps === maxSteps) break;
      steps++;
      this.#start(group);
    }
    return steps;
  }

  /** `added` has the groups of this change by their request. Equal requests start at the same position. */
  #add({ id, request }: FeedItem, added: Map<string, ItemGroup>): void {
    if (id <= this.#lastId) return;
    this.#lastId = id;
    if (request.case === undefined) {
      this.#notices.addRefused(id, UNKNOWN_ITEM);
      return;
    }
    const forbidden = this.#scope && itemRefusal(this.#scope, request);
    if (forbidden !== null) {
      this.#notices.addForbidden(id, forbidden);
      return;
    }
    const refusal = this.parts.limits.enter(this.#client, this.#items.size);
    if (refusal !== null) {
      this.parts.directory.refusals++;
      this.#notices.addRefused(id, refusal);
    } else if (request.case === "topic") {
      if (request.value.resumeToken) this.#resume(id, request.value, added);
      else this.#subscribe(id, request.value);
    } else {
      this.#watch(id, request, added);
    }
  }

  #watch(id: number, request: WatchRequest, added: Map<string, ItemGroup>): void {
    const host = this.#watchHost;
    const group = added.getOrInsertComputed(requestKeyOf(request), () =>
      request.case === "log"
        ? new KeyGroup(host, request.value)
        : new PrefixGroup(host, request.value),
    );
    group.ids.add(id);
    this.#items.set(id, group);
    this.#toStart.add(group);
  }

  #subscribe(id: number, { topic, resumable }: SubscribeRequest): void {
    let group = this.#topics.get(topic);
    if (group === undefined) {
      group = new TopicGroup(topic, this.#topicStream);
      this.#topics.set(topic, group);
      this.#toStart.add(group);
    }
    if (!this.#toStart.has(group)) this.#notices.addOpened(id);
    group.add(id, resumable);
    this.#items.set(id, group);
  }

  #resume(id: number, request: SubscribeRequest, added: Map<string, ItemGroup>): void {
    const { topic, resumable, resumeToken: token = "" } = request;
    const onIdle = (): void => this.#endResumption(group);
    const group = added.getOrInsertComputed(
      JSON.stringify({ topic, token }),
      () => new TopicGroup(topic, this.#topicStream, { token, onIdle }),
    ) as TopicGroup;
    group.add(id, resumable);
    this.#items.set(id, group);
    this.#resuming.add(group);
    this.#toStart.add(group);
  }

  /** Joins a group that has caught up with its topic's other items. Otherwise each message would be sent to both. */
  #endResumption(group: TopicGroup): void {
    if (!this.#resuming.has(group)) return;
    const shared = this.#topics.getOrInsert(group.topic, group);
    if (shared === group) this.#resuming.delete(group);
    else if (shared.isIdle) {
      shared.takeResumable(group);
      this.#moveItems(group, shared);
      this.parts.pacer.run(this);
    }
  }

  #start(group: ItemGroup): void {
    for (const id of group.ids) this.#notices.addOpened(id);
    this.responses.wake();
    try {
      group.start();
    } catch (error) {
      this.#fail(group, error);
    }
    this.#toStart.delete(group); // not earlier: a group that fails to start needs no release
  }

  #remove(id: number): void {
    const group = this.#items.get(id);
    if (group === undefined) return;
    this.#items.delete(id);
    this.parts.limits.leave(this.#client, 1);
    this.#notices.dropOpened(id);
    group.ids.delete(id);
    if (group.ids.size === 0) this.#close(group);
    else if (group instanceof TopicGroup) group.forget(id);
  }

  /** The caller must run the pacer, unless the group has not started. */
  #close(group: ItemGroup): void {
    group.close();
    if (group instanceof TopicGroup && !this.#resuming.delete(group))
      this.#topics.delete(group.topic);
    if (!this.#toStart.delete(group)) this.#toRelease.push(group);
  }

  #moveItems(from: ItemGroup, into: ItemGroup): void {
    for (const id of from.ids) {
      into.ids.add(id);
      this.#items.set(id, into);
    }
    this.#close(from);
  }

  #fail(group: ItemGroup, thrown: unknown): void {
    const error = handlerError(thrown, "WatchFeed", this.parts.logger);
    const failed: ItemGroup = {
      ids: new Set(),
      refusalBy: () => null,
      start: () => {},
      close: () => this.responses.delete(failed),
      release: () => {},
      takeResponse: () => {
        for (const id of failed.ids) this.#items.delete(id);
        this.parts.limits.leave(this.#client, failed.ids.size);
        this.#endLaterIfEmpty();
        return failureResponse([...failed.ids], error);
      },
    };
    this.#moveItems(group, failed);
    this.responses.add(failed);
  }

  #endLaterIfEmpty(): void {
    if (this.#items.size > 0) {
      this.#emptyTimer?.cancel();
      this.#emptyTimer = null;
      return;
    }
    this.#emptyTimer ??= this.parts.clock.schedule(EMPTY_FEED_MS, () => {
      const problem = `the feed has had no items for ${EMPTY_FEED_MS / 1e3} s`;
      this.#end(new HedgerowError("unavailable", `${problem}: open a new feed`));
    });
  }

  /** A watch resumes at its position, but the messages of a topic would be lost. So a stop still sends those that wait. */
  #end(cause: AbortSignal | HedgerowError): void {
    const { directory, limits, pacer } = this.parts;
    directory.remove(this.#id);
    this.#emptyTimer?.cancel();
    const sendsMessages = cause instanceof AbortSignal && isStop(cause);
    for (const group of new Set(this.#items.values())) {
      if (sendsMessages && group instanceof TopicGroup) group.drain();
      else group.close();
      if (!this.#toStart.has(group)) this.#toRelease.push(group);
    }
    limits.leave(this.#client, this.#items.size);
    this.#items.clear();
    this.#topics.clear();
    this.#resuming.clear();
    this.#toStart.clear();
    this.responses.end(cause);
    pacer.run(this);
  }
}

/** A text that is the same only for requests with the same responses. */
function requestKeyOf(request: WatchRequest): string {
  const { case: kind, value } = request;
  return JSON.stringify(
    kind === "log"
      ? [value.key, value.fromId ?? null, value.lastVersion ?? null]
      : [value.prefix, value.cursor, value.timed === true],
  );
}
