import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import type { Cluster } from "../../api/cluster.ts";
import type { LogEntry } from "../../api/keys.ts";
import { untilLeft, withLeaveSignal } from "../../runtime/iteration.ts";
import type { CallOptions } from "../../runtime/runtime.ts";

// The iterators of nodes and clients over all pages of a read. Each checks its arguments at once, and reads nothing
// before the loop begins.

/** The `limit` of a read that selects all versions. */
const ALL_VERSIONS = -1;

export function scan(
  cluster: Pick<Cluster, "list">,
  prefix: string,
  options?: CallOptions,
): AsyncIterableIterator<LogEntry> {
  checkArguments("scan", { prefix }, options, OPTIONS_OF.call);
  return itemsOfPages(
    options?.signal,
    (pageToken, signal) => cluster.list({ ...options, prefix, pageToken, signal }),
    (page) => page.entries,
  );
}

export function scanKeys(
  cluster: Pick<Cluster, "keys">,
  prefix: string,
  options?: CallOptions,
): AsyncIterableIterator<string> {
  checkArguments("scanKeys", { prefix }, options, OPTIONS_OF.call);
  return itemsOfPages(
    options?.signal,
    (pageToken, signal) => cluster.keys({ ...options, prefix, pageToken, signal }),
    (page) => page.keys.map(({ key }) => key),
  );
}

export function scanHistory(
  cluster: Pick<Cluster, "getPage">,
  key: string,
  options?: CallOptions,
): AsyncIterableIterator<LogEntry> {
  checkArguments("history", { key }, options, OPTIONS_OF.call);
  return itemsOfPages(
    options?.signal,
    (pageToken, signal) =>
      cluster.getPage(key, { ...options, limit: ALL_VERSIONS, pageToken, signal }),
    (page) => page.entries,
  );
}

/** Only a missing token ends the loop: a page in the middle may be empty. */
function itemsOfPages<Page extends { readonly nextPageToken: string | null }, Item>(
  caller: AbortSignal | undefined,
  readPage: (pageToken: string | undefined, signal: AbortSignal) => Promise<Page>,
  itemsOf: (page: Page) => readonly Item[],
): AsyncIterableIterator<Item> {
  async function* pages(signal: AbortSignal): AsyncGenerator<Page> {
    let pageToken: string | undefined;
    do {
      const page = await readPage(pageToken, signal);
      yield page;
      pageToken = page.nextPageToken ?? undefined;
    } while (pageToken !== undefined);
  }
  return withLeaveSignal(async function* (left) {
    for await (const page of untilLeft(left, caller, pages)) yield* itemsOf(page);
  });
}
