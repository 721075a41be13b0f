import { expect, test } from "bun:test";
import type { Peers } from "../../../src/rpc/port.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { outcomeOf, spillOf } from "../../kit/spill.ts";

test("an expired or closed store is remembered, and the error has the time", async () => {
  const clock = new ManualClock();
  const spill = spillOf({ clock });
  const store = spill.store("a", { expiryMs: 5_000 });
  clock.pass(5_000);
  expect(() => store.writer()).toThrow("spill store a has expired after 5000 ms without use");
  clock.pass(12_000);
  expect(() => spill.find("a")).toThrow("it expired without use 12 s ago");
  const again = spill.store("a");
  await again.close();
  clock.pass(3_000);
  expect(() => again.writer()).toThrow("spill store a was closed: create it again");
  expect(() => spill.find("a")).toThrow("it was closed 3 s ago");
  expect(() => spill.find("b")).toThrow("use the node that created it, or its handle");
  expect(await outcomeOf(again.at(0))).toBe("not_found");
});

test("the errors for an expired store advise a longer expiry, since a new store would expire again", () => {
  const clock = new ManualClock();
  const spill = spillOf({ clock });
  const store = spill.store("a", { expiryMs: 5_000 });
  clock.pass(5_000);
  const fix = ": give the next store a longer expiry, or keep a writer open";
  for (const use of [() => store.writer(), () => spill.find("a"), () => spill.find(store.handle)])
    expect(use).toThrow(fix);
});

test("a node remembers only the names of the last closed stores", async () => {
  const spill = spillOf();
  for (let i = 0; i < 1_500; i++) await spill.store(`store ${i % 1_200}`).close();
  expect(() => spill.find("store 299")).toThrow("it was closed"); // the last one
  expect(() => spill.find("store 1199")).toThrow("it was closed");
  expect(() => spill.find("store 300")).toThrow("use the node that created it");
});

test("a node's stores are listed by name, with limits and references", async () => {
  const spill = spillOf();
  spill.store("b", { memoryBytes: 1 << 20, expiryMs: 1_000 });
  await using writer = spill.store("a").writer();
  await writer.append("x");
  expect(spill.all().map(({ name }) => name)).toEqual(["a", "b"]);
  const [a, b] = spill.all().map((store) => store.stats());
  expect([a?.references, b?.references]).toEqual([1, 0]);
  expect(b?.limits).toEqual({ memoryBytes: 1 << 20, diskBytes: 64 << 20, expiryMs: 1_000 });
  const store = spill.find("a");
  await spill.stop();
  expect(store.stats().references).toBe(0);
  expect(() => spill.all()).toThrow("stopping");
});

test.each([
  ["a newline", (handle: string) => `${handle}\n`],
  ["a space before it", (handle: string) => ` ${handle}`],
  ["quotes", (handle: string) => `"${handle}"`],
  ["its end cut off", (handle: string) => handle.slice(0, -5)],
])("a handle with %s is refused as damaged", async (_, damage) => {
  const cluster = { self: "a:8080", peers: {} as Peers, incarnation: 1n, others: () => [] };
  const spill = spillOf({ cluster, newId: () => "X@a:8080" });
  const damaged = damage(spill.store("a").handle);
  expect(await outcomeOf(() => spill.find(damaged))).toBe("invalid_argument");
  expect(() => spill.find(damaged)).toThrow("is damaged: pass the store's handle unchanged");
  await spill.stop();
});
