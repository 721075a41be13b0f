import { expect, test } from "bun:test";
import fc from "fast-check";
import { KeyLevel } from "../../../src/http/dashboard/browser/key-level.ts";
import { diffLines, formatValue } from "../../../src/http/dashboard/browser/values.ts";

test("JSON is indented as JSON.stringify does", () => {
  fc.assert(
    fc.property(fc.array(fc.jsonValue()), (value) => {
      expect(formatValue(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2));
    }),
  );
});

test("large numbers, repeated names and text that is no JSON stay as they are", () => {
  expect(formatValue('{"a":12345678901234567890,"a":1.0}')).toBe(
    '{\n  "a": 12345678901234567890,\n  "a": 1.0\n}',
  );
  expect(formatValue("{a: 1,b}")).toBe("{a: 1,b}");
});

test("a difference has all lines of both values, in order", () => {
  const lines = fc.array(fc.constantFrom("a", "b", "c"));
  fc.assert(
    fc.property(lines, lines, (before, after) => {
      const without = (left: string) =>
        diffLines(before, after).flatMap(({ sign, text }) => (sign === left ? [] : [text]));
      expect([without("+"), without("-")]).toEqual([before, after]);
    }),
  );
});

test("a level has each key and folder once, and reads few keys of large folders", async () => {
  const inFolder = (folder: string) => Array.from({ length: 5_000 }, (_, i) => `${folder}${i}`);
  const large = ["a/", "b/", "b/\u{10ffff}x/", "c/d/"].flatMap((folder) =>
    inFolder(folder).slice(0, folder.includes("x") ? 150 : undefined),
  );
  const stored = [...large, "a", "a.b", "a0", "b/", "z"].sort();
  let read = 0;
  const level = new KeyLevel("", async ({ pageToken, limit }) => {
    const rest = stored.filter((key) => key > pageToken);
    const keys = rest.slice(0, limit).map((key) => ({ key }));
    read += keys.length;
    return { keys, nextPageToken: rest.length > limit ? (keys.at(-1)?.key ?? "") : "" };
  });
  while (level.hasMore) await level.readPage();
  expect(level.rows.map(({ path }) => path)).toEqual(["a", "a.b", "a/", "a0", "b/", "c/", "z"]);
  expect(read).toBeLessThan(600);
});
