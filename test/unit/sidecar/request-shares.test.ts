import { expect, test } from "bun:test";
import { Operation } from "../../../src/runtime/operation.ts";
import { type RequestKind, RequestShares } from "../../../src/sidecar/request-shares.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const MIB = 1024 * 1024;

function sharesOf(concurrency: number, prefixes = ["a/", "b/"]) {
  const clock = new ManualClock();
  const shares = new RequestShares(clock, concurrency, () => prefixes);
  const open: { readonly prefix: string; readonly end: () => void }[] = [];
  /** Sends 300 requests that hang. Returns the number that have started. */
  function hang(prefix: string, depth: RequestKind["depth"] = 0): number {
    const before = open.length;
    for (let i = 0; i < 300; i++) {
      const work = () => new Promise<void>((end) => open.push({ prefix, end }));
      void shares.run({ prefix, depth }, new Operation(clock, "test", {}, Infinity), 1, work);
    }
    return open.length - before;
  }
  return { open, hang };
}

test("each hanging queue leaves requests to the next", () => {
  const { hang } = sharesOf(256);
  expect([hang("a/"), hang("a/", "alarm"), hang(""), hang("b/")]).toEqual([192, 55, 7, 1]);
});

test("with any number of requests above one, the hanging messages and alarms of a prefix leave one to another", () => {
  for (let concurrency = 2; concurrency <= 40; concurrency++) {
    const { hang } = sharesOf(concurrency);
    hang("a/");
    hang("a/", "alarm");
    expect([concurrency, hang("b/") > 0]).toEqual([concurrency, true]);
  }
});

test("a message that a handler sends gets the last request, also in the handler's prefix", () => {
  const { hang } = sharesOf(2);
  expect([hang("a/"), hang("a/", 1)]).toEqual([1, 1]);
});

test.each([
  [["a/"], "a/"],
  [[], ""],
])("with the prefixes %j, the only kind of keys gets all requests", (prefixes, prefix) => {
  expect(sharesOf(256, prefixes).hang(prefix)).toBe(256);
});

test("with a single request, waiting prefixes take turns", async () => {
  const { open, hang } = sharesOf(1);
  for (const prefix of ["a/", "b/", "c/"]) hang(prefix);
  for (let i = 0; i < 5; i++) {
    open[i]?.end();
    await Bun.sleep(0);
  }
  expect(new Set(open.map(({ prefix }) => prefix)).size).toBe(3);
});

test("the waiting messages of many prefixes share one limit of bytes, and a small message of another still waits", async () => {
  const clock = new ManualClock();
  const prefixes = [..."abcdefgh"].map((name) => `${name}/`);
  const shares = new RequestShares(clock, 1, () => prefixes);
  let acceptedBytes = 0;
  const send = (prefix: string, bytes: number): void => {
    const operation = new Operation(clock, "test", {}, Infinity);
    acceptedBytes += bytes;
    shares
      .run({ prefix, depth: 0 }, operation, bytes, () => new Promise(() => {}))
      .catch(() => (acceptedBytes -= bytes));
  };
  send("a/", 0); // takes the only request
  for (const prefix of prefixes) for (let i = 0; i < 100; i++) send(prefix, MIB);
  for (let i = 0; i < 100; i++) send("", 1);
  await Bun.sleep(0);
  expect(acceptedBytes).toBe((64 + prefixes.length - 1) * MIB + 100);
});
