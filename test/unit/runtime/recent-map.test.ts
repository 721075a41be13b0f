import { expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { RecentMap } from "../../../src/runtime/recent-map.ts";

test("an entry over the limit replaces the oldest one", () => {
  const map = new RecentMap<string, number>(2);
  map.set("a", 1).set("b", 2).set("a", 3).set("c", 4);
  expect([...map]).toEqual([
    ["a", 3],
    ["c", 4],
  ]);
});

test("evictions share an iterator, which is renewed after `limit` sets", () => {
  const map = new RecentMap<number, true>(100);
  const keys = spyOn(map, "keys");
  for (let i = 0; i < 1_100; i++) map.set(i, true);
  expect(keys).toHaveBeenCalledTimes(10);
});

test("the oldest entry is evicted after any sets, deletes and clears", async () => {
  const step = fc.tuple(fc.nat(20), fc.nat(12));
  const steps = fc.array(step, { maxLength: 300, size: "max" });
  await fc.assert(
    fc.property(fc.nat(8), steps, (limit, all) => {
      const map = new RecentMap<number, true>(limit);
      let expected: number[] = [];
      for (const [kind, key] of all) {
        const others = expected.filter((each) => each !== key);
        if (kind === 0) {
          map.clear();
          expected = [];
        } else if (kind < 5) {
          map.delete(key);
          expected = others;
        } else {
          map.set(key, true);
          expected = [...others, key].slice(others.length < limit ? 0 : 1);
        }
        expect([...map.keys()]).toEqual(expected);
      }
    }),
  );
});
