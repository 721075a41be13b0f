import { HedgerowError } from "../../errors.ts";
import { errorDetailOf } from "../../rpc/errors.ts";
import type { FeedResponse, NoticeSource } from "./response-queue.ts";

/** Maximum refusals that wait for a client. A client that reads its feed has few, and these take under 1 MiB. */
export const MAX_UNSENT_REFUSALS = 100_000;
/** Maximum errors that wait for a client, and each name their item. Later items outside the scope share one error. */
export const MAX_NAMED_REFUSALS = 256;

const OUTSIDE_SCOPE = new HedgerowError(
  "forbidden",
  "the token's scope may not read this key, prefix or topic: use a name of that scope",
);

/** The responses about a feed itself: its id, and which items were started or refused. */
export class FeedNotices implements NoticeSource {
  /** null after the first response. */
  #feedId: string | null;
  readonly #opened = new Set<number>();
  readonly #refused = new Map<HedgerowError, number[]>();

  constructor(feedId: string) {
    this.#feedId = feedId;
  }

  addOpened(id: number): void {
    this.#opened.add(id);
  }

  /** Called when the client has removed the item. */
  dropOpened(id: number): void {
    this.#opened.delete(id);
  }

  /** Items with the same object as their error share a response. */
  addRefused(id: number, error: HedgerowError): void {
    this.#refused.getOrInsert(error, []).push(id);
  }

  /** For an item outside the token's scope, which has an error of its own. */
  addForbidden(id: number, error: HedgerowError): void {
    this.addRefused(id, this.#refused.size < MAX_NAMED_REFUSALS ? error : OUTSIDE_SCOPE);
  }

  /** Throws `overloaded` if the client keeps adding items without reading their refusals. */
  checkRefusalsAreRead(): void {
    let unsent = 0;
    for (const ids of this.#refused.values()) unsent += ids.length;
    if (unsent < MAX_UNSENT_REFUSALS) return;
    throw new HedgerowError("overloaded", `${unsent} refusals wait in this feed: read the feed`);
  }

  takeNotice(): FeedResponse | null {
    if (this.#feedId !== null) {
      const value = this.#feedId;
      this.#feedId = null;
      return { event: { case: "feed", value } };
    }
    if (this.#opened.size > 0) {
      const ids = [...this.#opened];
      this.#opened.clear();
      return { ids, event: { case: "opened", value: {} } };
    }
    if (this.#refused.size === 0) return null;
    const [error, ids] = this.#refused.entries().next().value as [HedgerowError, number[]];
    this.#refused.delete(error);
    return failureResponse(ids, error);
  }
}

export function failureResponse(ids: number[], error: HedgerowError): FeedResponse {
  const value = { message: error.message, detail: errorDetailOf(error) };
  return { ids, event: { case: "failure", value } };
}
