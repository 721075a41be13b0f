import { expect } from "bun:test";
import * as fc from "fast-check";
import { DUE_KINDS, dueKey, dueRows, parseDueRow } from "../../src/keys/expiry/due-rows.ts";
import { checkKey } from "../../src/limits.ts";
import { checkProperty, test } from "./kit/rounds.ts";

const stored = (key: string, value: string) => ({ key, value, id: "-", leader: "", timestamp: 7 });

test("a write has a due row for each ttl, ephemeral key and purge", () => {
  const fence = { name: "lock", token: 5 };
  const marks = ["", "deleted", "ttl=1000", "ephemeral", "purged"] as const;
  const changes = marks.map((mark, i) => ({ key: `"\0${i}`, value: "", mark }));
  const rows = dueRows({ id: "id", changes, conditions: [], fence });
  expect(rows.map(({ isAppended }) => isAppended)).toEqual([false, false, true]);
  expect(rows.map(({ key, value }) => parseDueRow(stored(key, value)))).toEqual([
    { kind: "ttl", key: '"\x002', id: "id", timestamp: 7, ttlMs: 1_000 },
    { kind: "ephemeral", key: '"\x003', id: "id", timestamp: 7, fence },
    { kind: "purge", key: '"\x004', id: "id", timestamp: 7 },
  ]);
});

test("a damaged due row is skipped", async () => {
  const damaged = fc.oneof(
    fc.string(),
    fc.json(),
    fc.constantFrom('{"key":"other","id":"id","ttlMs":1,"fence":{"name":"n","token":1}}'),
    fc.constantFrom('{"key":"key","id":""}', '{"key":"key","id":7}'),
  );
  await checkProperty(
    fc.property(fc.constantFrom(...DUE_KINDS), damaged, (kind, value) => {
      expect(parseDueRow(stored(dueKey(kind, "key"), value))).toBeNull();
    }),
  );
});

test("keys that differ only at their ends have different due rows, whose keys are valid", () => {
  const keys = [127, 128, 129, 4_000].flatMap((length) =>
    ["", "a", "😀", "😁"].map((end) => `${"k".repeat(length)}${end}.`),
  );
  const rowKeys = keys.map((key) => dueKey("ephemeral", key));
  expect(new Set(rowKeys).size).toBe(keys.length);
  for (const key of rowKeys) checkKey(key);
});
