import type { FeedItem } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";

/** Limits of one request, as the protocol has them. The bytes stay below the body limits of proxies. */
const MAX_ADDS = 1_000;
const MAX_REMOVALS = 10_000;
const MAX_CHANGE_BYTES = 256 * 1024;
/** Maximum bytes of a request beside its items: the id of the feed. */
const REQUEST_OVERHEAD_BYTES = 1_024;
/** Maximum bytes that an item adds to a request beside its own request, and that a removal adds. */
const ADD_OVERHEAD_BYTES = 16;
const REMOVAL_BYTES = 5;

/** The changes of a feed that its node has not been sent. */
export class PendingChanges {
  /** By id, in rising order. */
  readonly #adds = new Map<number, { readonly item: FeedItem; readonly bytes: number }>();
  readonly #removals: number[] = [];

  get isEmpty(): boolean {
    return this.#adds.size === 0 && this.#removals.length === 0;
  }

  /** `requestBytes`: the encoded length of the item's request. */
  add(item: FeedItem, requestBytes: number): void {
    this.#adds.set(item.id, { item, bytes: requestBytes + ADD_OVERHEAD_BYTES });
  }

  remove(id: number): void {
    if (!this.#adds.delete(id)) this.#removals.push(id);
  }

  /** Takes the changes of the next request. */
  take(): { add: FeedItem[]; remove: number[] } {
    const remove = this.#removals.splice(0, MAX_REMOVALS);
    const add: FeedItem[] = [];
    let freeBytes = MAX_CHANGE_BYTES - REQUEST_OVERHEAD_BYTES - remove.length * REMOVAL_BYTES;
    for (const { item, bytes } of this.#adds.values()) {
      freeBytes -= bytes;
      if (add.length === MAX_ADDS || freeBytes < 0) break;
      add.push(item);
      this.#adds.delete(item.id);
    }
    return { add, remove };
  }
}
