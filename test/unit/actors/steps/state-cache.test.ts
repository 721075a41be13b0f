import { expect, test } from "bun:test";
import { StateCache } from "../../../../src/actors/steps/state-cache.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

const LARGEST = 64 * 1024;

/** A cache whose values are their own lengths. */
function newCache(): { readonly cache: StateCache<number>; readonly scheduler: Scheduler } {
  const scheduler = new Scheduler();
  return { cache: new StateCache<number>(new Machine(scheduler), (length) => length), scheduler };
}

test("of many large states the cache keeps the newest, within 32 MiB", () => {
  const { cache } = newCache();
  const keys = Array.from({ length: 1_000 }, (_, i) => `key-${i}`);
  for (const key of keys) cache.set(key, LARGEST);
  const kept = keys.filter((key) => cache.get(key) !== undefined);
  expect(kept.length).toBeWithin(128, 257);
  expect(kept).toEqual(keys.slice(-kept.length));
});

test("a hot key displaces no other, and an idle key leaves after two generations", () => {
  const { cache, scheduler } = newCache();
  cache.set("idle", 1);
  for (let i = 0; i < 1_000; i++) cache.set("hot", LARGEST);
  const found = [10_000, 20_000].map((time) => {
    scheduler.runUntil(time);
    cache.set("hot", 1);
    return cache.get("idle");
  });
  expect(found).toEqual([1, undefined]);
  cache.delete("hot");
  expect(cache.get("hot")).toBeUndefined();
});
