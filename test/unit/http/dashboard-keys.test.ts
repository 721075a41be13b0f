import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { compareLists } from "../../../src/http/dashboard/browser/compare-lists.ts";
import { differenceRows } from "../../../src/http/dashboard/browser/difference.ts";
import { KeyLevel } from "../../../src/http/dashboard/browser/key-level.ts";
import { formatValue } from "../../../src/http/dashboard/browser/values.ts";

const diffLines = (before: readonly string[], after: readonly string[]) =>
  compareLists(before, after).flatMap(({ sign, items }) => items.map((text) => ({ sign, text })));
const listOf = <T>(length: number, itemOf: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => itemOf(i));

test("JSON is indented as JSON.stringify does", async () => {
  await fc.assert(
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

test("a difference has all lines of both values, in order", async () => {
  const line = fc.oneof(fc.constantFrom("a", "b", "c"), fc.nat(1_000).map(String));
  const lines = fc.oneof(fc.array(line), fc.array(line, { minLength: 300, maxLength: 600 }));
  await fc.assert(
    fc.property(lines, lines, (before, after) => {
      const without = (left: string) =>
        diffLines(before, after).flatMap(({ sign, text }) => (sign === left ? [] : [text]));
      expect([without("+"), without("-")]).toEqual([before, after]);
    }),
  );
});

test("a difference keeps as many lines as possible", async () => {
  const lines = fc.array(fc.constantFrom("a", "b", "c", "d"), { maxLength: 8 });
  const longest = ([x, ...a]: string[], [y, ...b]: string[]): number => {
    if (x === undefined || y === undefined) return 0;
    return x === y ? 1 + longest(a, b) : Math.max(longest(a, [y, ...b]), longest([x, ...a], b));
  };
  await fc.assert(
    fc.property(lines, lines, (before, after) => {
      const kept = diffLines(before, after).filter(({ sign }) => sign === " ");
      expect(kept).toHaveLength(longest(before, after));
    }),
  );
});

test.each([1, 900, 9_000])(
  "%d new holds in a state of 60 kB remove none of the old ones",
  (added) => {
    const linesOf = (count: number) => {
      const holds = Array.from({ length: count }, (_, seat) => ({
        seat,
        guest: "ann",
        paid: false,
      }));
      return formatValue(JSON.stringify({ count, holds, free: 5_000 - count })).split("\n");
    };
    const lines = diffLines(linesOf(1_500), linesOf(1_500 + added));
    const textsOf = (wanted: string) =>
      lines.flatMap(({ sign, text }) => (sign === wanted ? [text.trim()] : []));
    expect(textsOf("-")).toEqual(['"count": 1500,', '"free": 3500']);
    expect(textsOf("+")).toHaveLength(2 + 5 * added);
  },
);

test("5,000 changes among 50,000 lines of which none is unique are shown as 5,000", () => {
  const lines = diffLines(
    listOf(50_000, () => "0"),
    listOf(50_000, (i) => (i % 10 === 0 ? "1" : "0")),
  );
  const countOf = (wanted: string) => lines.filter(({ sign }) => sign === wanted).length;
  expect([countOf("-"), countOf("+")]).toEqual([5_000, 5_000]);
});

test("a long list in the opposite order is shown as replaced", () => {
  const lines = listOf(10_000, String);
  expect(diffLines(lines, lines.toReversed()).filter(({ sign }) => sign === "-")).toHaveLength(
    9_999,
  );
});

test("each change within a long line is marked, and no character is split", () => {
  const before = listOf(100_000, (i) => `${i}😀`).join("");
  const after = before.replace("31415😀", "31415😁").replace("92653😀", "92653😀new");
  const rows = differenceRows([before], [after]).filter(({ sign }) => sign !== "gap");
  expect(rows.map(({ sign, parts }) => sign + parts[1])).toEqual(["-😀", "+😁", "-", "+new"]);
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
