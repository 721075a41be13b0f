// Loads that need more memory than a node has.
import type { JsonResponse, StallingClient } from "./stalling-client.ts";

const ITEMS_PER_CHANGE = 1_000;

export interface Histories {
  readonly keys: readonly string[];
  readonly versions: number;
  readonly valueBytes: number;
}

export function keysOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

/** The request of a feed that watches the keys from their oldest versions. */
export function feedOf(keys: readonly string[], firstId = 1): object {
  return { add: keys.map((key, i) => ({ id: firstId + i, log: { key, fromId: "" } })) };
}

function checked(response: JsonResponse | undefined): JsonResponse {
  if (response === undefined) throw new Error("the stream has ended");
  if (response.error !== undefined) throw new Error(response.error.message);
  return response;
}

/** Each value begins with the number of its version. */
export async function putHistories(client: StallingClient, histories: Histories): Promise<void> {
  for (let version = 0; version < histories.versions; version++) {
    const value = `${version}`.padEnd(histories.valueBytes, "x");
    await Promise.all(
      histories.keys.map((key) => client.call("Put", { key, value }).then(checked)),
    );
  }
}

/** Reads all versions from a feed of the keys, which stays open. Throws unless each comes once and in order. */
export async function readHistories(
  feed: AsyncIterator<JsonResponse, undefined>,
  { keys, versions }: Histories,
): Promise<void> {
  const counts = new Map<string, number>();
  for (let left = keys.length * versions; left > 0;) {
    const { log, failure } = checked((await feed.next()).value);
    if (failure !== undefined) throw new Error(failure.message);
    if (log?.entry === undefined) continue;
    const { key, value } = log.entry;
    const count = counts.get(key) ?? 0;
    if (Number.parseInt(value, 10) !== count) throw new Error(`${key} lacks version ${count}`);
    counts.set(key, count + 1);
    left--;
  }
}

/** Watches the keys in one feed, which stays open. Returns the number of items for "opened", and for each failure. */
export async function watchIdleKeys(
  client: StallingClient,
  keys: readonly string[],
): Promise<Record<string, number>> {
  const responses = client.open("WatchFeed", {});
  const { feed } = checked((await responses.next()).value);
  const outcomes: Record<string, number> = {};
  for (let at = 0; at < keys.length; at += ITEMS_PER_CHANGE) {
    const added = keys.slice(at, at + ITEMS_PER_CHANGE);
    checked(await client.call("ChangeFeed", { feed, ...feedOf(added, at + 1) }));
    for (let left = added.length; left > 0;) {
      const { ids = [], failure } = checked((await responses.next()).value);
      const outcome = failure ? `${failure.detail.code}: ${failure.message}` : "opened";
      outcomes[outcome] = (outcomes[outcome] ?? 0) + ids.length;
      left -= ids.length;
    }
  }
  return outcomes;
}
