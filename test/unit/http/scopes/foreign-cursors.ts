import { expect } from "bun:test";
import {
  formatCursor,
  parseCursor,
  type SnapshotCursor,
} from "../../../../src/keys/read/cursor.ts";
import { by, outcomeOf, type ScopedCluster } from "./scoped-cluster.ts";

/** Keys directly before and after the shop's, in each order that a database may have. */
const FOREIGN = ["a/1", "a/2", "Shop/1", "shop", "shop.1", "shop0", "shopping/1", "z/1", "z/2"];
const OWN = ["shop/listed/1", "shop/listed/2"];

/** Reads the shop's prefix from positions among other keys, and expects to get none of those. */
export async function expectNoKeysByForeignCursors({ leader, follower }: ScopedCluster) {
  const client = follower.listeners.client("Connect");
  for (const key of [...FOREIGN, ...OWN, ...FOREIGN])
    await leader.node.put(key, `secret of ${key}`);
  const page = await client.list({ prefix: "a/", limit: 1 }, by("full"));
  const position = parseCursor("list", page.nextPageToken, "a/") as SnapshotCursor;
  const prefix = "shop/";
  // Anyone can compute a token's checksum.
  const edited = FOREIGN.map((after) =>
    formatCursor({ ...position, snapshot: { ...position.snapshot, after } }, prefix),
  );
  const keysPage = await client.keys({ prefix: "a/", limit: 1 }, by("full"));
  const history = await client.get({ key: "a/1", limit: -1n, pageToken: "" }, by("full"));
  const [newest, oldest] = history.entries;

  const seen: string[] = [];
  const see = (entries: readonly { key: string }[]) => seen.push(...entries.map(({ key }) => key));
  const watch = async (cursor: string) => {
    const end = new AbortController();
    for await (const batch of client.watchPrefix({ prefix, cursor }, by("shop", end.signal))) {
      see(batch.entries);
      if (batch.synced) break;
    }
    end.abort();
  };
  const list = async (pageToken: string) =>
    see((await client.list({ prefix, pageToken }, by("shop"))).entries);
  for (const token of edited) await Promise.all([list(token), watch(token)]);
  await Promise.all([watch(page.cursor), watch("1")]);
  const pageToken = `all.${Number(newest?.timestamp?.seconds) * 1e6 + 60e6}.${newest?.id}`;
  see((await client.get({ key: OWN[0] as string, limit: -1n, pageToken }, by("shop"))).entries);
  expect(seen).toEqual(expect.arrayContaining(OWN));
  expect(seen.filter((key) => !key.startsWith(prefix))).toEqual([]);

  for (const refused of [
    () => list(page.nextPageToken),
    () => watch(page.nextPageToken),
    () => client.keys({ prefix, pageToken: keysPage.nextPageToken }, by("shop")),
  ])
    expect(await outcomeOf(refused())).toMatch(/^invalid_argument: .* another prefix/);

  // The id of another key's version is like one that does not exist.
  const watchFrom = async (fromId: string) => {
    const versions = client.watchLog({ key: OWN[0] as string, fromId }, by("shop"));
    return (await outcomeOf(Array.fromAsync(versions))).replaceAll(fromId, "ID");
  };
  expect(await watchFrom(oldest?.id ?? "")).toBe(await watchFrom("no-such-version"));
  const put = client.put({ key: "shop/same-id", value: "v", id: newest?.id ?? "" }, by("shop"));
  expect(await outcomeOf(put)).toBe("ok");
}
