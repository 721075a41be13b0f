import type { Message } from "@bufbuild/protobuf";
import type { HedgerowError } from "../../../errors.ts";
import type { FeedItem } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Operation } from "../../../runtime/operation.ts";
import type { StreamFreshness } from "../stream-freshness.ts";
import type { WatchStream, WatchStreamEnd } from "../watch-stream.ts";
import type { ResponseReader, UnreadResponse, UnreadResponses } from "./unread-responses.ts";

/** Why an item has left its feed. */
export type ItemEnd = "reopen" | HedgerowError;

/** The part of a feed that its items use. */
export interface ItemCarrier {
  readonly header: Headers;
  readonly freshness: StreamFreshness;
  readonly unread: UnreadResponses;
  remove(item: ItemStream): void;
  avoid(): void;
}

/** The responses of one item of a feed. A waiting consumer gets a response at once, and for any other it is queued. */
export class ItemStream implements WatchStream, ResponseReader {
  /** Time of the response to its ChangeFeed. null if the delay of its `opened` does not measure the feed's backlog. */
  addedAt: number | null = null;
  #unread: UnreadResponse[] = [];
  #unreadBytes = 0;
  #consumer: PromiseWithResolvers<Message | WatchStreamEnd> | null = null;
  /** null while the item is in its feed. The consumer gets it after the unread responses. */
  #end: ItemEnd | null = null;

  /** The item ends with `operation`. */
  constructor(
    private readonly feed: ItemCarrier,
    readonly wire: FeedItem,
    private readonly maxUnreadBytes: number,
    private readonly operation: Operation,
  ) {}

  get header(): Headers {
    return this.feed.header;
  }

  get freshness(): StreamFreshness {
    return this.feed.freshness;
  }

  get oldestUnread(): UnreadResponse | undefined {
    return this.#unread[0];
  }

  next(): Message | WatchStreamEnd | Promise<Message | WatchStreamEnd> {
    const response = this.#unread.shift();
    if (response !== undefined) {
      this.#unreadBytes -= response.bytes;
      this.feed.unread.release(response);
      return response.message;
    }
    if (this.#end !== null) return this.#end === "reopen" ? "reopen" : Promise.reject(this.#end);
    this.#consumer = Promise.withResolvers();
    return this.#consumer.promise;
  }

  /** `isPartial`: the batch has more responses. The item stays for these, so each opening makes progress. */
  receive(response: UnreadResponse, isPartial: boolean): void {
    const consumer = this.#consumer;
    if (consumer !== null) {
      this.#consumer = null;
      consumer.resolve(response.message);
      return;
    }
    this.#unread.push(response);
    this.#unreadBytes += response.bytes;
    this.feed.unread.hold(response, this);
    if (this.#unreadBytes > this.maxUnreadBytes && !isPartial) this.end("reopen");
  }

  /** Leaves the feed, and keeps the unread responses. Does nothing after the first call. */
  end(end: ItemEnd): void {
    if (this.#end !== null) return;
    this.#end = end;
    this.feed.remove(this);
    if (end === "reopen") this.#consumer?.resolve(end);
    else this.#consumer?.reject(end);
    this.#consumer = null;
  }

  /** Like `end`, but drops the unread responses, and replaces an earlier end. */
  abort(end: ItemEnd): void {
    for (const response of this.#unread) this.feed.unread.release(response);
    this.#unread = [];
    this.#unreadBytes = 0;
    this.end(end);
    this.#end = end;
  }

  /** The position has not passed these responses, so the next stream has them again, and any error after them. */
  dropUnread(): void {
    this.abort("reopen");
  }

  avoidFeed(): void {
    this.feed.avoid();
  }

  close(): void {
    this.abort("reopen");
    this.operation[Symbol.dispose]();
  }
}
