import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { TtlSchedule } from "../../../src/keys/expiry/ttl-schedule.ts";

const version = (key: string, timestamp: number) => ({ key, id: "id", timestamp, ttlMs: 1 });

test("each key's last version is taken once, in the order of the moments, unless it is reported as forgotten", async () => {
  const add = fc.record({ key: fc.nat(60).map(String), checkAt: fc.nat(100) });
  const capacity = fc.constantFrom(2_000, Infinity);
  await fc.assert(
    fc.property(fc.array(add, { size: "large" }), capacity, (adds, maxBytes) => {
      const forgotten = new Map<number, number>();
      const schedule = new TtlSchedule(maxBytes, (timestamp, at) => forgotten.set(timestamp, at));
      for (const [i, { key, checkAt }] of adds.entries()) schedule.add(version(key, i), checkAt);
      const taken = schedule.take(100, Infinity);
      const moments = taken.map(({ checkAt }) => checkAt);
      expect(moments).toEqual(moments.toSorted((a, b) => a - b));
      const last = new Map(adds.map(({ key, checkAt }, i) => [key, [i, checkAt] as const]));
      const kept = [...last.values()].filter(([i, checkAt]) => forgotten.get(i) !== checkAt);
      const found = taken.map(({ timestamp, checkAt }) => [timestamp, checkAt] as const);
      expect(found.toSorted()).toEqual(kept.toSorted());
      expect(forgotten.size === 0 || maxBytes < Infinity).toBe(true);
    }),
  );
});

test("an older version of a key does not replace a newer one", () => {
  const schedule = new TtlSchedule(Infinity, () => {});
  schedule.add(version("key", 2), 50);
  schedule.add(version("key", 1), 10);
  expect(schedule.take(49, 10)).toEqual([]);
  expect(schedule.take(50, 10)).toMatchObject([{ timestamp: 2 }]);
});

test("of a million keys the schedule keeps the earliest that fit its memory", () => {
  const schedule = new TtlSchedule(1024 * 1024, () => {});
  for (let i = 0; i < 1e6; i++) schedule.add(version(`key-${i}`, i), (i * 7_919) % 1e6);
  const { horizon } = schedule;
  const moments = schedule.take(1e6, 1e6).map(({ checkAt }) => checkAt);
  expect(moments.length).toBeWithin(2_000, 5_000);
  expect([moments.at(-1), horizon]).toEqual([moments.length - 1, moments.length]);
  expect(schedule.horizon).toBe(Infinity);
});
