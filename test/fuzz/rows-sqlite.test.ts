import { afterEach, beforeEach, expect } from "bun:test";
import { semaphoreKey } from "../../src/store/semaphore-rows.ts";
import { commitOf } from "../kit/append.ts";
import { connectFull, entry, type FullStore } from "../contract/world.ts";
import { type SqliteWorld, sqliteWorld } from "../contract/worlds.ts";
import { type ForeignWriter, isEntry, useBesideForeignRows } from "./kit/foreign-rows.ts";
import { rounds, test } from "./kit/rounds.ts";

let world: SqliteWorld;
let store: FullStore;
beforeEach(async () => {
  world = await sqliteWorld();
  store = await connectFull(world);
});
afterEach(async () => {
  await store.close();
  await world[Symbol.asyncDispose]();
});

/** Numbers up to the limits of a column. JavaScript has no exact form for the largest ones. */
const numbers = ["NULL", "0", "1", "-1", "5000000", "1750000000000000", "9007199254740993"];
const texts = ["NULL", "''", "'10.0.0.9:8080'", "'a b'", "CAST(x'ff00fe' AS TEXT)", "char(0)"];
const wide = [...numbers, "9223372036854775807", "-9223372036854775808"];
const foreign = (): ForeignWriter => ({
  store,
  lockRow: async (prng, name) =>
    world.sql(
      `INSERT INTO locktable (name, heartbeat, boot, token, writer, lease) VALUES (?,
        ${prng.pick(wide)}, ${prng.pick([...texts, "'boot-1'"])}, ${prng.pick(wide)},
        ${prng.pick(texts)}, ${prng.pick(wide)})`,
      name,
    ),
  async logRow({ key, id, value, leader }) {
    try {
      const columns = "(timestamp, key, id, value, leader)";
      const next = "(SELECT max(timestamp) + 1 FROM logtable)";
      world.sql(
        `INSERT INTO logtable ${columns} VALUES (${next}, ?, ?, ?, ?)`,
        key,
        id,
        value,
        leader,
      );
    } catch {} // there is a row with this key and id
  },
});

test("rows with any columns are read or skipped, and stop nothing", async () => {
  await rounds(60, (prng) => useBesideForeignRows(foreign(), prng));
});

test("no column accepts a value of another type", () => {
  for (const column of ["heartbeat", "token", "lease"]) {
    const insert = `INSERT INTO locktable (name, ${column}) VALUES ('x', 'text')`;
    expect(() => world.sql(insert)).toThrow();
  }
  const columns = "INSERT INTO logtable (timestamp, key, id, value, leader) VALUES";
  for (const values of [
    "1, 'k', 'i', NULL, 'l'",
    "1, 'k', 'i', x'00', 'l'",
    "'t', 'k', 'i', '', ''",
  ]) {
    expect(() => world.sql(`${columns} (${values})`)).toThrow();
  }
});

test("a row with text that is not UTF-8 is read as other text", async () => {
  const { key } = entry("key", "", "");
  const text = "CAST(x'61ff62' AS TEXT)";
  world.sql(
    `INSERT INTO logtable (timestamp, key, id, value, leader) VALUES (1, ?, ${text}, ${text}, ${text})`,
    key,
  );
  world.sql(
    `INSERT INTO logtable (timestamp, key, id, value, leader) VALUES (2, CAST(x'5f5f63616c6c65723dff' AS TEXT), ?, '', '')`,
    semaphoreKey("s"),
  );
  expect((await store.log.read(key, -1)).every(isEntry)).toBe(true);
  expect((await store.semaphores.read("s")).permits).toMatchObject([{ owner: "\uFFFD" }]);
});

test("impossible timestamps do not stop the log", async () => {
  for (const timestamp of ["-1", "0", "9007199254740993", "9223372036854775807"]) {
    world.sql(
      `INSERT INTO logtable (timestamp, key, id, value, leader)
        VALUES (${timestamp}, 'far', 'id-${timestamp}', 'v', 'l')`,
    );
    for (const key of ["far", "near"]) {
      const commit = commitOf([entry(key, `after ${timestamp}`, "v")]);
      expect((await store.log.commit(commit, null)).kind).toBe("committed");
    }
  }
  const ids = (await store.log.read("far", -1)).map(({ id }) => id);
  expect(ids).toEqual([
    "after 9223372036854775807",
    "after 9007199254740993",
    "after 0",
    "after -1",
  ]);
  expect((await store.log.read("near", -1)).every(isEntry)).toBe(true);
});
