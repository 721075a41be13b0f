import { expect, test } from "bun:test";
import { connectFull, entry, LATER } from "../../../contract/world.ts";
import { sqliteWorld } from "../../../contract/worlds.ts";
import { append, commitOf } from "../../../kit/append.ts";

const PAGE = { count: 50, bytes: 1e6 };

test("after a page that ends early, reads see later commits", async () => {
  await using world = await sqliteWorld();
  const store = await connectFull(world);
  const { log } = store;
  const one = { count: 1, bytes: 1 };
  await append(
    log,
    ["__hedge/a", "k", "l", "m"].flatMap((key) => [entry(key, "1", "v"), entry(key, "2", "v")]),
  );
  for (const [n, read] of [
    () => log.readPage("k", null, { ...one, count: 9 }),
    () => log.changes("", 0, one),
    () => log.newest("", LATER, null, { ...one, count: 9 }),
  ].entries()) {
    await read();
    await append(log, [entry("later", `${n}`, "v")]);
    expect(await log.read("later", 0)).toMatchObject([{ id: `${n}` }]);
  }
  await store.close();
});

test("rows without a valid timestamp are no changes, but their ids exist", async () => {
  await using world = await sqliteWorld();
  const store = await connectFull(world);
  const { log } = store;
  world.sql(
    "INSERT INTO logtable VALUES (-5, 'k', 'early', 'v', ''), (1 << 60, 'k', '-', 'v', '')",
  );
  expect(await log.end()).toBe(0);
  expect((await log.changes("", 0, PAGE)).entries).toEqual([]);
  expect((await log.newest("", LATER, null, PAGE)).entries).toEqual([]);
  const ids = ["early", "-"].map((id) => ({ key: "k", id }));
  const found = await log.lookUp({ keys: ["k"], ids, locks: [] });
  expect(found).toMatchObject({ newest: [null], versions: [{ timestamp: 0 }, { timestamp: 0 }] });
  expect(await log.commit(commitOf([entry("k", "early", "v")]), null)).toEqual({ kind: "refused" });
  await store.close();
});
