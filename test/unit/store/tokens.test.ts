import { Database } from "bun:sqlite";
import { expect, spyOn, test } from "bun:test";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { Connection } from "../../../src/store/sqlite/connection.ts";
import { createTables } from "../../../src/store/sqlite/schema.ts";
import { append } from "../../kit/append.ts";
import type { Store } from "../../../src/store/ports.ts";
import { takeFence, useWorld } from "../../contract/world.ts";
import { sqliteWorld } from "../../contract/worlds.ts";
import { newPath, openFile } from "./sqlite/kit.ts";

const HOUR_MS = 3_600_000;

const { world, store } = useWorld(sqliteWorld);

/** Takes a lock over and releases it. Returns the token. */
async function nextToken(name: string): Promise<number> {
  const expectedToken = (await store().lock.read(name))?.token ?? null;
  const { token } = await takeFence(store(), name, { expectedToken, minAgeMs: 1_000 });
  await store().lock.release(name, token);
  return token;
}

test("tokens lost in a power failure are not used again, even if the clock was set back", async () => {
  const first = await nextToken("demo");
  let last = first;
  for (let i = 0; i < 50; i++) {
    await world().passMs(100);
    last = await nextToken("demo");
  }
  expect(last).toBeGreaterThan(first + 4_000_000);
  // The power failure undoes all takeovers but the first, which waited for the disk to raise the bound.
  world().sql(`UPDATE locktable SET token = ${first}`);
  world().sql(`UPDATE hedgerow_meta SET value = ${first} WHERE name = 'last_token'`);
  world().clock.reboot(100);
  world().clock.jumpWallMs(-HOUR_MS);
  const afterwards = await nextToken("demo");
  expect(afterwards).toBeGreaterThan(last);
  expect(await nextToken("other")).toBeGreaterThan(afterwards);
});

test("the bound stays ahead of a boot's tokens, and there is only one", async () => {
  for (const stepMs of [0, 1, 9_000, 11_000, HOUR_MS, -HOUR_MS, 0]) {
    world().clock.jumpWallMs(stepMs);
    const token = await nextToken("demo");
    using database = new Database(world().path, { readonly: true });
    const query = "SELECT value FROM hedgerow_meta WHERE name GLOB 'token_bound/*'";
    const bounds = database.query<{ value: number }, []>(query).all();
    expect(bounds.length).toBe(1);
    expect(bounds[0]?.value).toBeGreaterThanOrEqual(token);
  }
});

test("within the bound a token is the time, not the bound", async () => {
  const tokens = [await nextToken("demo")];
  for (let i = 0; i < 5; i++) {
    await world().passMs(10);
    tokens.push(await nextToken("demo"));
  }
  const [first = 0] = tokens;
  expect(tokens.map((token) => token - first)).toEqual([0, 10_000, 20_000, 30_000, 40_000, 50_000]);
});

test.each([
  ["acquire", async (opened: Store, name: string) => (await takeFence(opened, name)).token],
  [
    "acquireFree",
    ({ lock }: Store, name: string) => lock.acquireFree?.({ name, writer: "a:1", leaseMs: 5_000 }),
  ],
])("of many concurrent calls of %s beyond the bound, one waits for the disk", async (_, take) => {
  const opened = await openFile(newPath());
  using write = spyOn(Connection.prototype, "write");
  const tokens = await Promise.all(Array.from({ length: 300 }, (_, i) => take(opened, `n${i}`)));
  expect(new Set(tokens.filter(Number.isInteger)).size).toBe(300);
  expect(write.mock.calls.filter(([, , , durable = true]) => durable).length).toBe(1);
});

test("the store waits for the disk before it acknowledges a put", async () => {
  const levels: unknown[] = [];
  const { write } = Connection.prototype;
  using _ = spyOn(Connection.prototype, "write").mockImplementation(function <T>(
    this: Connection,
    ...[what, options, work, durable]: Parameters<typeof write<T>>
  ) {
    const observed = () => {
      levels.push(this.prepare("PRAGMA synchronous").get());
      return work();
    };
    return write.call(this, what, options, observed, durable) as Promise<T>;
  });
  const { log } = await openFile(newPath());
  await append(log, [{ key: "k", id: "1", value: "v", leader: "l:1" }]);
  expect(levels).toEqual([{ synchronous: 2 }]); // FULL
});

test("a write waits for the disk unless it need not be durable", async () => {
  const path = newPath();
  const database = new Database(path);
  database.run("PRAGMA journal_mode = WAL");
  database.run("PRAGMA synchronous = FULL");
  createTables(database, { lockTable: "locktable", logTable: "" });
  const connection = new Connection(database, new Database(path), path, systemRuntime());
  const synchronous = () =>
    (database.query("PRAGMA synchronous").get() as { synchronous: number }).synchronous;
  const [normal, full] = [1, 2];
  expect(await connection.write("write", {}, synchronous, false)).toBe(normal);
  expect(await connection.write("write", {}, synchronous)).toBe(full);
  const fails = () => {
    throw new Error("no");
  };
  await connection.write("write", {}, fails, false).catch(() => {});
  expect(synchronous()).toBe(full);
  await connection.close();
});
