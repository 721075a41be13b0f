import { HedgerowError, usageError } from "../errors.ts";
import { FeedService } from "../gen/hedgerow/v1/feeds_pb.ts";
import type { ChangeFeedRequest } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { type Address, type PeerRoute, type Peers, serve } from "../rpc/port.ts";
import type { CallOptions, Random } from "../runtime/runtime.ts";

const { forwardChangeFeed } = FeedService.method;

/** Separates the random part of a feed's id from the address of its node. */
const AT = "@";

export interface ItemCounts {
  readonly items: number;
  /** Items that use the watch of another item, so the log does not count them as watchers. */
  readonly sharedWatches: number;
}

/** The numbers of all feeds of a node. */
export interface FeedCounts extends ItemCounts {
  readonly open: number;
  readonly refusals: number;
}

/** A feed of this node. */
export interface ListedFeed {
  /** The token that opened the feed; null if the node requires none. */
  readonly token: string | null;
  change(request: ChangeFeedRequest): void;
  countItems(): ItemCounts;
}

export interface FeedDirectoryOptions {
  readonly self: Address;
  readonly peers: Peers;
  readonly random: Random;
  /** Addresses of all other members. */
  readonly others: () => readonly Address[];
}

/** Finds a client's feed by its id, at this node or at another member. Behind a load balancer a change reaches any node. */
export class FeedDirectory {
  readonly routes: readonly PeerRoute[] = [
    serve(forwardChangeFeed, async ({ change, tokenDigest }) => {
      if (change === undefined) throw usageError("the request has no change: give one");
      this.#changeHere(change, tokenDigest);
      return {};
    }),
  ];
  /** Items that were refused at a limit. */
  refusals = 0;
  readonly #feeds = new Map<string, ListedFeed>();

  constructor(private readonly options: FeedDirectoryOptions) {}

  count(): FeedCounts {
    const total = { open: this.#feeds.size, refusals: this.refusals, items: 0, sharedWatches: 0 };
    for (const feed of this.#feeds.values()) {
      const { items, sharedWatches } = feed.countItems();
      total.items += items;
      total.sharedWatches += sharedWatches;
    }
    return total;
  }

  /** Lists a feed until `remove`. Returns its id, which has 120 random bits and names this node. */
  add(feed: ListedFeed): string {
    const { random, self } = this.options;
    const id = `${random.id()}${random.id()}${AT}${self}`;
    this.#feeds.set(id, feed);
    return id;
  }

  remove(id: string): void {
    this.#feeds.delete(id);
  }

  /** Throws `unavailable` if the feed has ended, belongs to another token, or is out of reach. */
  async change(change: ChangeFeedRequest, token: string, call: CallOptions): Promise<void> {
    const { self, peers, others } = this.options;
    const tokenDigest = digestOf(change.feed, token);
    const address = change.feed.slice(change.feed.indexOf(AT) + 1);
    if (address === self) return this.#changeHere(change, tokenDigest);
    // The id comes from a client, which must not make this node call any other address.
    if (!others().includes(address)) throw noFeedError("the feed's node is not a member");
    const options = { timeoutMs: call.timeoutMs, signal: call.signal, what: "ChangeFeed" };
    try {
      await peers.unary(address, forwardChangeFeed, { change, tokenDigest }, options);
    } catch (error) {
      if (HedgerowError.is(error, "unavailable", "overloaded", "too_large", "timeout", "canceled"))
        throw error;
      // Other codes would describe this node. After `not_supported`, for example, a client avoids feeds.
      const { code } = HedgerowError.from(error);
      throw noFeedError(`the feed's node ${address} did not take the change (${code})`, error);
    }
  }

  #changeHere(change: ChangeFeedRequest, tokenDigest: Uint8Array): void {
    const feed = this.#feeds.get(change.feed);
    if (feed === undefined || !isOwner(change.feed, feed, tokenDigest))
      throw noFeedError("the feed has ended, or belongs to another token");
    feed.change(change);
  }
}

function digestOf(id: string, token: string): Uint8Array {
  return new Bun.CryptoHasher("sha256").update(`${id} ${token}`).digest();
}

function isOwner(id: string, { token }: ListedFeed, shown: Uint8Array): boolean {
  if (token === null) return true;
  const digest = digestOf(id, token);
  return shown.length === digest.length && crypto.timingSafeEqual(digest, shown);
}

function noFeedError(problem: string, cause?: unknown): HedgerowError {
  return new HedgerowError("unavailable", `${problem}: open a new feed`, { cause });
}
