import { expect, test } from "bun:test";
import { EphemeralKeys, type EphemeralRow } from "../../../src/keys/expiry/ephemeral-keys.ts";

const rowOf = (key: string, timestamp = 1): EphemeralRow => ({
  kind: "ephemeral",
  key,
  id: "id",
  timestamp,
  fence: { name: "lock", token: 7 },
});

test("a lock has the newest row of each key, whatever their order, until it is taken", () => {
  const keys = new EphemeralKeys();
  for (const timestamp of [1, 3, 2]) keys.add("lock", rowOf("a", timestamp));
  keys.add("other", rowOf("b"));
  expect([keys.take("lock"), keys.take("lock")]).toEqual([[rowOf("a", 3)], []]);
});

test("beyond the limit a large lock is forgotten, a small one is kept, and taken rows free their bytes", () => {
  const keys = new EphemeralKeys(2_500);
  const add = (lock: string, count: number) => {
    for (let i = 0; i < count; i++) keys.add(lock, rowOf(`key-${i}`));
  };
  add("fits", 10);
  add("small", 4);
  add("large", 20);
  expect(["fits", "small", "large"].map((lock) => keys.take(lock)?.length)).toEqual([
    10,
    4,
    undefined,
  ]);
  add("later", 10);
  expect(keys.take("later")).toHaveLength(10);
});
