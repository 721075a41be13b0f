import type { Message } from "@bufbuild/protobuf";

/** Bytes that a response counts for each item that has not read it: its slots in the item's queue and in `readers`. */
const READER_BYTES = 16;

/** An item whose consumer has not taken all responses. */
export interface ResponseReader {
  /** The oldest response that the consumer has not taken. */
  readonly oldestUnread: UnreadResponse | undefined;
  /** Releases all unread responses. */
  dropUnread(): void;
}

/** A response that one or more items have queued. */
export class UnreadResponse {
  /** The items that queued the response. Some may have taken it since. */
  readonly readers: ResponseReader[] = [];
  /** Number of the items that have not taken it. */
  waiting = 0;
  /** Its share of the client's limit. */
  countedBytes = 0;
  /** Neighbours in the list of all unread responses. */
  older: UnreadResponse | null = null;
  newer: UnreadResponse | null = null;

  /** `bytes`: its share of each item's limit. */
  constructor(
    readonly message: Message,
    readonly bytes: number,
  ) {}
}

/** The unread responses of all feeds of a client, oldest first. A response counts once, however many items share it. */
export class UnreadResponses {
  #oldest: UnreadResponse | null = null;
  #newest: UnreadResponse | null = null;
  #bytes = 0;

  constructor(private readonly maxBytes: number) {}

  /** Counts a response that `reader` has queued. Each call needs a `release`. */
  hold(response: UnreadResponse, reader: ResponseReader): void {
    const isFirst = response.waiting++ === 0;
    if (isFirst) this.#append(response);
    const bytes = READER_BYTES + (isFirst ? response.bytes : 0);
    response.readers.push(reader);
    response.countedBytes += bytes;
    this.#bytes += bytes;
  }

  release(response: UnreadResponse): void {
    if (--response.waiting > 0) return;
    const { older, newer } = response;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    this.#bytes -= response.countedBytes;
  }

  /** While the responses exceed the limit, drops all those of the items with the oldest one. */
  dropOldest(): void {
    while (this.#bytes > this.maxBytes) {
      const oldest = this.#oldest as UnreadResponse;
      for (const reader of oldest.readers) if (reader.oldestUnread === oldest) reader.dropUnread();
    }
  }

  #append(response: UnreadResponse): void {
    response.older = this.#newest;
    if (this.#newest === null) this.#oldest = response;
    else this.#newest.newer = response;
    this.#newest = response;
  }
}
