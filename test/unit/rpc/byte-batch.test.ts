import { expect, test } from "bun:test";
import { BatchBuilder, BatchItems, MAX_SENT_BATCH_BYTES } from "../../../src/rpc/byte-batch.ts";

const offsetsOf = (...offsets: number[]) => new Uint8Array(Int32Array.from(offsets).buffer);

test("items of any size, also empty ones, come back in order", () => {
  const items = Array.from({ length: 300 }, (_, i) => new Uint8Array((i * i) % 1500).fill(i));
  const builder = new BatchBuilder();
  for (const item of items) builder.add(item);
  const { values, offsets } = builder.toWire();
  builder.add(new Uint8Array(5));
  const unaligned = new Uint8Array([0, ...offsets]).subarray(1);
  expect([...new BatchItems({ values, offsets: unaligned })]).toEqual(items);
});

test("an absent batch and one without items are empty", () => {
  expect([...new BatchItems(undefined), ...new BatchItems(new BatchBuilder().toWire())]).toEqual(
    [],
  );
});

test("an item above the limit fits only into an empty batch", () => {
  const builder = new BatchBuilder();
  expect(builder.fits(2 * MAX_SENT_BATCH_BYTES)).toBe(true);
  builder.add(new Uint8Array());
  expect(
    [MAX_SENT_BATCH_BYTES - 12, MAX_SENT_BATCH_BYTES - 11].map((n) => builder.fits(n)),
  ).toEqual([true, false]);
});

test.each([
  ["are missing", offsetsOf()],
  ["start above 0", offsetsOf(1, 4)],
  ["fall", offsetsOf(0, 3, 2, 4)],
  ["are negative", offsetsOf(0, -1, 4)],
  ["end before the values", offsetsOf(0, 3)],
  ["end after the values", offsetsOf(0, 5)],
  ["are cut", offsetsOf(0, 4).subarray(0, 7)],
])("offsets that %s are refused", (_, offsets) => {
  expect(() => new BatchItems({ values: new Uint8Array(4), offsets })).toThrow("invalid offsets");
});
