import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  mayBeWatched,
  type NameFilter,
  NameFilterBuilder,
} from "../../../src/keys/watch/name-filter.ts";

const range = (count: number) => Array.from({ length: count }, (_, i) => i);

function builderOf(keys: string[], prefixes: string[] = []) {
  return new NameFilterBuilder({
    get size() {
      return keys.length + prefixes.length;
    },
    names: () => ({ keys, prefixes }),
  });
}

test("each watched key and each key under a watched prefix passes, also if it was added later", async () => {
  const text = fc.string({ unit: "binary", maxLength: 7 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(text, fc.boolean())), text, (names, rest) => {
      const [keys, prefixes] = [range(8).map(String), [] as string[]];
      const builder = builderOf(keys, prefixes);
      for (const [name, isPrefix] of names) {
        (isPrefix ? prefixes : keys).push(name);
        builder.onAdded(name, isPrefix);
        const filter = builder.current() as NameFilter;
        const written = [...keys, ...prefixes.map((prefix) => prefix + rest)];
        expect(written.filter((key) => !mayBeWatched(filter, key))).toEqual([]);
      }
    }),
  );
});

test("with 150 names, so few other keys pass that a put wakes fewer than one of 1,000 nodes", () => {
  const filter = builderOf(range(150).map((i) => `user/${i}`)).current() as NameFilter;
  const passing = range(50_000).filter((i) => mayBeWatched(filter, `user/${150 + i}`));
  expect(passing.length).toBeLessThan(50);
});

test("after a quarter of the names were removed, they no longer pass", () => {
  const keys = range(100).map(String);
  const builder = builderOf(keys);
  builder.current();
  const removed = keys.splice(0, 26);
  for (const _ of removed) builder.onRemoved();
  expect(removed.filter((key) => mayBeWatched(builder.current() as NameFilter, key))).toEqual([]);
});

test("too many names or lengths of prefixes give no filter", () => {
  expect(builderOf(range(16_385).map(String)).current()).toBeNull();
  const prefixes = range(17).map((length) => "p".repeat(length));
  expect(builderOf([], prefixes).current()).toBeNull();
});

test("a name has the same bits in each release", () => {
  const { filterBits } = builderOf(["key", "größe"], ["用户/"]).current() as NameFilter;
  expect(filterBits.toHex()).toMatchInlineSnapshot(`"010001412000a80001008008"`);
});
