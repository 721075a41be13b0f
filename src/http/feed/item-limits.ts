import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError } from "../../errors.ts";
import { DEFAULT_LIMITS } from "../../node/config.ts";

/**
 * Items that a client may have for each stream of `maxStreams`. Operators have set that limit to restrict or to permit watches, so
 * it still does both. By default a client gets 65,536 items, over three times the 20,000 browsers of a large service.
 */
export const ITEMS_PER_STREAM = 16;
/** Clients at their limit that fill a node. The limit of watched names may be reached earlier. */
export const FULL_CLIENTS_PER_NODE = 4;

/** Memory of an item, without its group. */
const ITEM_BYTES = 128;
/** A feed with fewer items may add one beyond the share of watches. */
const SMALL_FEED_ITEMS = 100;
const SETTING = "maxStreams (--max-streams)";

/** Limits the items of all feeds, for each client and for the node. */
export class ItemLimits {
  readonly #maxOfClient: number;
  readonly #maxOfNode: number;
  readonly #clientError: HedgerowError;
  readonly #nodeError: HedgerowError;
  readonly #ofClients = new Map<string, number>();
  #ofNode = 0;

  constructor(
    maxStreams: number,
    private readonly memory: ClientMemory,
  ) {
    this.#maxOfClient = ITEMS_PER_STREAM * maxStreams;
    // A low limit for each client says nothing about the number of clients.
    const streams = Math.max(maxStreams, DEFAULT_LIMITS.maxStreams);
    this.#maxOfNode = FULL_CLIENTS_PER_NODE * ITEMS_PER_STREAM * streams;
    this.#clientError = limitError(this.#maxOfClient, "this client", "end one");
    this.#nodeError = limitError(this.#maxOfNode, "this node's clients", "use another node");
  }

  /** Counts an item until `leave`. Returns the error with which the item is refused instead, or null. */
  enter(client: string, itemsOfFeed: number): HedgerowError | null {
    const count = this.#ofClients.get(client) ?? 0;
    if (count >= this.#maxOfClient) return this.#clientError;
    if (this.#ofNode >= this.#maxOfNode) return this.#nodeError;
    const fits =
      itemsOfFeed < SMALL_FEED_ITEMS
        ? this.memory.hasCapacityForSmallFeed()
        : this.memory.hasCapacity("watches");
    if (!fits) return this.memory.refusalError();
    this.memory.take("watches", ITEM_BYTES);
    this.#ofClients.set(client, count + 1);
    this.#ofNode++;
    return null;
  }

  leave(client: string, items: number): void {
    const left = (this.#ofClients.get(client) ?? 0) - items;
    if (left > 0) this.#ofClients.set(client, left);
    else this.#ofClients.delete(client);
    this.#ofNode -= items;
    this.memory.release("watches", items * ITEM_BYTES);
  }
}

function limitError(items: number, whose: string, fix: string): HedgerowError {
  const problem = `${items} watches, mirrors and subscriptions of ${whose} are open already`;
  return new HedgerowError("overloaded", `${problem}: ${fix}, or raise ${SETTING}`);
}
