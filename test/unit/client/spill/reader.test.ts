import { expect, test } from "bun:test";
import { expectCode } from "../../../kit/errors.ts";
import { lookedAtLater, until } from "../../../kit/wait.ts";
import { batchOf, outcomeOf, settled } from "../scripted-transfers.ts";
import { IDLE_MS, scriptedStore } from "./spill-kit.ts";

test("a reader fetches one response ahead, up to the size of its first response", async () => {
  const { store, calls } = scriptedStore();
  const ranges = () => calls.all("spillFetch").map(({ request }) => [request.from, request.to]);
  const batches = store.reader({ from: 1 }).batches();
  const first = batches.next();
  await settled();
  await calls.last("spillFetch").respond({ records: batchOf("b", "c"), to: 5n });
  await calls.last("spillFetch").respond({ records: batchOf("d"), to: 5n });
  expect((await first).value).toMatchObject({ first: 1, length: 2 });
  expect(ranges()).toEqual([
    [1n, undefined],
    [3n, 5n],
  ]);
  const rest = Array.fromAsync(batches, (batch) => batch.first);
  await settled();
  await calls.last("spillFetch").respond({ records: batchOf("e"), to: 9n });
  expect([await rest, ranges().length]).toEqual([[3, 4], 3]);
});

test("a reader that begins beyond the last record yields nothing", async () => {
  const { store, calls } = scriptedStore();
  const outcome = outcomeOf(store.reader({ from: 9 }));
  await settled();
  await calls.last("spillFetch").respond({ to: 2n });
  expect(await outcome).toEqual(["end"]);
});

/** An iteration that has yielded "a", holds "b", and has fetched ahead in vain. */
async function pausedIteration(signal?: AbortSignal) {
  const { store, calls } = scriptedStore();
  const records = store
    .reader({ signal })
    [Symbol.asyncIterator]() as AsyncIterableIterator<Uint8Array>;
  await settled(records.next());
  await calls.last("spillFetch").respond({ records: batchOf("a", "b"), to: 3n });
  await calls.last("spillFetch").fail("data_lost");
  return { store, calls, records };
}

test("a paused iteration keeps the store alive until it ends, and gets an error after the records before it", async () => {
  const { calls, records } = await pausedIteration();
  await calls.pass(IDLE_MS);
  await calls.last("spillFind").fail("timeout");
  await calls.pass(IDLE_MS);
  await calls.last("spillFind").respond();
  expect(await outcomeOf(records)).toEqual(["b", "data_lost"]);
  await calls.pass(10 * IDLE_MS);
  expect(calls.all("spillFind")).toHaveLength(2);
});

test("an iteration fails when its signal aborts, or its store is closed", async () => {
  const end = new AbortController();
  const canceled = await pausedIteration(end.signal);
  end.abort();
  expect(await outcomeOf(canceled.records)).toEqual(["b", "canceled"]);
  const { store } = scriptedStore();
  const [step] = lookedAtLater([store.reader().batches().next()] as const);
  await settled();
  void store.close();
  await expectCode(step, "not_found");
});

test("leaving an iteration ends the step in progress", async () => {
  const records = scriptedStore().store.reader()[Symbol.asyncIterator]();
  const step = records.next();
  await settled();
  await records.return?.();
  expect((await step).done).toBe(true);
});

test("an iteration that the program has dropped lets the store expire", async () => {
  const calls = await pausedIteration().then((paused) => paused.calls);
  await calls.pass(0);
  expect(calls.clock.timers.size).toBe(1);
  await until("the iteration is collected", () => {
    Bun.gc(true);
    return calls.clock.timers.size === 0;
  });
});

test("a reader refuses an invalid start and an unknown option", () => {
  const { store } = scriptedStore();
  expect(() => store.reader({ from: 1.5 })).toThrow("give the index of a record");
  expect(() => store.reader({ start: 1 } as never)).toThrow('no option "start"');
});
