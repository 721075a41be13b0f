// The node's side of the feeds of one case. It presents each item as the request of its own stream.
import { create, type JsonObject, toBinary } from "@bufbuild/protobuf";
import {
  type WatchFeedResponse,
  WatchFeedResponseSchema,
} from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Method, NodeError, Response } from "./case.ts";
import type { ResponsePart } from "./runner-process.ts";
import { type DecodedRequest, failureOf, messageOf, methodNamed, streamOf } from "./wire.ts";

/** The method for which each field of `FeedItem.request` stands. */
const ITEM_METHODS = { log: "WatchLog", prefix: "WatchPrefix", topic: "Subscribe" } as const;

export function isItemMethod(method: Method): boolean {
  return Object.values<Method>(ITEM_METHODS).includes(method);
}

/** Maximum size of a request that adds items. */
const MAX_CHANGE_BYTES = 256 * 1_024;

/** `number` is that of the runner's request. */
export interface SentRequest extends DecodedRequest {
  readonly number: number;
}

export interface Item {
  readonly feed: Feed;
  readonly id: number;
  readonly kind: keyof typeof ITEM_METHODS;
  readonly request: DecodedRequest;
  state: "added" | "opened" | "ended";
}

/** Checks each `WatchFeed` and `ChangeFeed` against the protocol, in every case. */
export class Feeds {
  /** By the numbers of a feed's requests: its `WatchFeed`, and each `ChangeFeed`. */
  readonly #feeds = new Map<number, Feed>();

  constructor(private readonly isOver: (number: number) => boolean) {}

  /** Throws if the request breaks a rule. */
  receive({ number, method, address, fields, bytes }: SentRequest): void {
    if (method.name !== "WatchFeed" && method.name !== "ChangeFeed") return;
    if (bytes > MAX_CHANGE_BYTES) throw new Error("the request has over 256 KiB");
    const inFlight = [...this.#feeds].flatMap(([other, feed]) =>
      feed.address === address && !this.isOver(other)
        ? [{ feed, isFeed: other === feed.number }]
        : [],
    );
    if (method.name === "WatchFeed") {
      if (inFlight.some(({ feed, isFeed }) => isFeed && !feed.hasReportedOutage))
        throw new Error("the address has a feed already");
      this.#feeds.set(number, new Feed(number, address));
      return;
    }
    const feed = [...this.#feeds.values()].find(({ id }) => id === fields.feed);
    if (feed?.address !== address) throw new Error("the change names no feed of its address");
    if (inFlight.some((each) => each.feed === feed && !each.isFeed))
      throw new Error("another change of this feed is in flight");
    this.#feeds.set(number, feed);
  }

  /** The feed of a `WatchFeed` or `ChangeFeed`. */
  of({ number, method }: SentRequest): Feed {
    const feed = this.#feeds.get(number);
    if (feed === undefined) throw new Error(`${method.name} belongs to no feed`);
    return feed;
  }
}

export class Feed {
  readonly id: string;
  /** Whether an item has learned that the node lacks its database. The client may then open another feed. */
  hasReportedOutage = false;
  readonly #items = new Map<number, Item>();
  #lastItemId = 0;
  #hasResponded = false;

  constructor(
    readonly number: number,
    readonly address: string,
  ) {
    this.id = `feed-${number}`;
  }

  /** Makes the changes of a request. Returns the new items. */
  change(fields: JsonObject): Item[] {
    const { add = [], remove = [] } = fields as { add?: JsonObject[]; remove?: number[] };
    for (const item of remove.map((id) => this.#items.get(id))) if (item) item.state = "ended";
    return add.map(({ id, ...requests }) => {
      if (typeof id !== "number" || id <= this.#lastItemId)
        throw new Error(`the id ${id} is not greater than all earlier ids of its feed`);
      this.#lastItemId = id;
      const [kind, fields] = Object.entries(requests)[0] as [Item["kind"], JsonObject];
      const method = methodNamed(ITEM_METHODS[kind]);
      const request = { address: this.address, method, fields, batched: [], bytes: 0 };
      const item: Item = { feed: this, id, kind, request, state: "added" };
      this.#items.set(id, item);
      return item;
    });
  }

  heartbeat(): Promise<ResponsePart> {
    return this.#partOf([{ ids: [], event: { case: undefined } }], "nothing");
  }

  /** Encodes one response for these items. A fault of the connection hits the whole feed, and an error only the items. */
  async respond(items: readonly Item[], response: Response): Promise<ResponsePart> {
    this.hasReportedOutage ||= reportsOutage(response);
    if (response === "connection refused" && !this.#hasResponded) return { next: "refuse" };
    if (response === "connection refused" || response === "connection breaks")
      return { next: "break" };
    if (response === "opened") return this.#partOf(open(items), "nothing");
    if (typeof response === "object" && "error" in response)
      return this.#partOf([fail(items, response)], "nothing");
    if (typeof response !== "object" || !("message" in response))
      throw new Error("an item cannot get this response: give it to WatchFeed");
    const [{ kind, request }] = items as [Item];
    const event = { case: kind, value: messageOf(request.method, response) };
    const events = [...open(items), { ids: idsOf(items), event } as FeedEvent];
    const { next = "end" } = response;
    if (typeof next === "string") return this.#partOf(events, next);
    return this.#partOf([...events, fail(items, next)], "nothing");
  }

  /** The node names the feed with its first other response. Until then a case can refuse the connection. */
  #partOf(
    events: readonly FeedEvent[],
    next: "end" | "nothing" | "connection breaks",
  ): Promise<ResponsePart> {
    const naming: FeedEvent = { ids: [], event: { case: "feed", value: this.id } };
    const all = this.#hasResponded ? events : [naming, ...events];
    this.#hasResponded = true;
    const schema = WatchFeedResponseSchema;
    return streamOf(
      all.map((each) => toBinary(schema, create(schema, each))),
      next,
    );
  }
}

type FeedEvent = Pick<WatchFeedResponse, "ids" | "event">;

function reportsOutage(response: Response): boolean {
  if (typeof response !== "object") return false;
  if ("error" in response) return response.error === "unavailable";
  if (!("message" in response)) return false;
  return "outage" in response.message || reportsOutage(Object(response.next));
}

function open(items: readonly Item[]): FeedEvent[] {
  const added = items.filter(({ state }) => state === "added");
  for (const item of added) item.state = "opened";
  const event = { case: "opened", value: {} };
  return added.length === 0 ? [] : [{ ids: idsOf(added), event } as FeedEvent];
}

function fail(items: readonly Item[], error: NodeError): FeedEvent {
  for (const item of items) item.state = "ended";
  return { ids: idsOf(items), event: { case: "failure", value: failureOf(error) } } as FeedEvent;
}

function idsOf(items: readonly Item[]): number[] {
  return items.map(({ id }) => id);
}
