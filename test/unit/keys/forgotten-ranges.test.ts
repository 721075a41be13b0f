import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { ForgottenRanges } from "../../../src/keys/expiry/forgotten-ranges.ts";

const SECOND = 1_000_000;

test("pages that start at the earliest range reach each row by its time, within the limit of ranges", async () => {
  const row = fc.record({
    timestamp: fc.nat(200).map((n) => 1 + n * 300_000),
    checkAt: fc.nat(50),
  });
  const rowLists = fc.array(row, { size: "large" });
  await fc.assert(
    fc.property(rowLists, fc.integer({ min: 1, max: 20 }), fc.nat(9), (rows, max, seconds) => {
      const ranges = new ForgottenRanges(max);
      for (const { timestamp, checkAt } of rows) ranges.add(timestamp, timestamp, checkAt);
      expect(ranges.size).toBeLessThanOrEqual(max);
      let unread = rows;
      while (ranges.earliest !== null) {
        const { first, checkAt } = ranges.earliest;
        const last = first + (seconds + 0.5) * SECOND;
        expect(unread.filter((row) => row.checkAt < checkAt)).toEqual([]);
        ranges.markRead(first, last);
        unread = unread.filter(({ timestamp }) => timestamp < first || timestamp > last);
      }
      expect(unread).toEqual([]);
    }),
  );
});

test("a row that is forgotten again does not make the rest of its range start over", () => {
  const ranges = new ForgottenRanges();
  ranges.add(1, 900, 10);
  ranges.markRead(1, 500);
  ranges.add(2, 2, 99);
  expect(ranges.earliest).toEqual({ first: 501, last: 900, checkAt: 10 });
  ranges.markRead(501, 900);
  expect(ranges.earliest).toEqual({ first: 2, last: 2, checkAt: 99 });
});
