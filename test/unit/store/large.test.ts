import { expect, test } from "bun:test";
import type { StoredEntry } from "../../../src/store/ports.ts";
import { commitOf } from "../../kit/append.ts";
import { connectFull, entry, takeFence } from "../../contract/world.ts";
import { sqliteWorld } from "../../contract/worlds.ts";

const VERSIONS = 100_000;
const KEYS = 100_000;
const PAGE = { count: 50, bytes: 1e6 };

/** The duration of the fastest of several runs, which other work delays least. */
async function fastestMs(run: () => Promise<unknown>): Promise<number> {
  let fastest = Number.POSITIVE_INFINITY;
  for (let n = 0; n < 30; n++) {
    const start = performance.now();
    await run();
    fastest = Math.min(fastest, performance.now() - start);
  }
  return fastest;
}

test("a key with 100,000 versions is read and written as fast as a small one", async () => {
  await using world = await sqliteWorld();
  const store = await connectFull(world);
  const claim = await takeFence(store, "leader");
  const permit = { owner: "o", holder: "h:1", incarnation: 1, grant: "g", detached: false };
  const change = { semaphore: "s", limit: 5, release: [], acquire: [permit] };
  // The small key is older than all versions of the large one. The ids of the large key are in random order.
  world.sql("INSERT INTO logtable VALUES (0, 'small', 'id-1', 'v', 'l:1')");
  world.sql(
    `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
     INSERT INTO logtable (timestamp, key, id, value, leader)
     SELECT i, 'large', 'id-' || (i * 7919 % 100003), 'v' || i, 'l:1' FROM n`,
    VERSIONS,
  );
  const newest = await store.log.read("large", 2);
  expect(newest.map(({ value }) => value)).toEqual([`v${VERSIONS}`, `v${VERSIONS - 1}`]);

  const last = newest[0] as StoredEntry;
  // None of the calls writes, since the time of the disk would hide the rest.
  const refused = commitOf([entry("large", "new", "v")], {
    expected: [{ key: "large", id: "another" }],
  });
  const duplicate = (key: string, id: string) =>
    store.log.commit(commitOf([entry(key, id, "v")]), claim);
  const calls: Record<string, () => Promise<unknown>> = {
    "versions after the last, as a watcher reads them": () => store.log.readAfter("large", last, 9),
    "page of versions before the last": () => store.log.readPage("large", last, PAGE),
    "the newest version, and one by its id": () =>
      store.log.lookUp({ keys: ["large"], ids: [{ key: "large", id: "id-7919" }], locks: [] }),
    "the last changes": () => store.log.changes("large", VERSIONS - 9, PAGE),
    "snapshot in the middle of the history": () => store.log.newest("", VERSIONS / 2, null, PAGE),
    "put that is refused by its condition": () => store.log.commit(refused, claim),
    "removal of versions that are older than all": () =>
      store.log.trim([{ key: "large", before: 1 }], 9, 1, claim),
    "list of the keys": () => store.log.keys(null, 9),
    "newest of the large key": () => store.log.read("large", 50),
    "oldest of the large key": () => store.log.read("large", -2),
    "newest of the small key": () => store.log.read("small", 0),
    "all of the small key": () => store.log.read("small", -1),
    "none of a missing key": () => store.log.read("missing", -1),
    "duplicate in the large key": () => duplicate("large", "id-7919"),
    "duplicate in the small key": () => duplicate("small", "id-1"),
    "permits of a semaphore": () => store.semaphores.read("s"),
    "permits counted in a transaction": () => store.semaphores.change([change], claim),
  };
  // Reading through 100,000 rows takes longer by orders of magnitude.
  const scanMs = await fastestMs(async () =>
    world.sql("SELECT max(value) FROM logtable WHERE key = 'large'"),
  );
  for (const [what, call] of Object.entries(calls)) {
    expect(await fastestMs(call), what).toBeLessThan(scanMs / 5);
  }
  await store.close();
});

test("among 100,000 keys, each read by prefix does bounded work", async () => {
  await using world = await sqliteWorld();
  const store = await connectFull(world);
  const { log } = store;
  // Half of the keys are Hedgerow's own, and half of those have a `-` row.
  world.sql(
    `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
     INSERT INTO logtable (timestamp, key, id, value, leader)
     SELECT i, printf('%s/%06d', iif(i % 2, '__hedgerow/due', 'key'), i), iif(i % 4 = 1, '-', 'id'), 'v', 'l:1' FROM n`,
    KEYS,
  );
  const all = { count: KEYS, bytes: 1e9 };
  const calls = {
    "keys of a short range": () => log.newest("key/0500", KEYS, null, all),
    "first users' keys": () => log.newest("", KEYS, null, PAGE),
  };
  const scanMs = await fastestMs(async () => world.sql("SELECT max(value) FROM logtable"));
  for (const [what, call] of Object.entries(calls)) {
    expect((await call()).entries.length, what).toBe(50);
    expect(await fastestMs(call), what).toBeLessThan(scanMs / 5);
  }
  expect(await log.changes("none", 0, all)).toEqual({ entries: [], position: 10_000, more: true });
  expect(await log.newest("", 0, null, all)).toEqual({ entries: [], next: "key/004000", at: 0 });
  await store.close();
});
