import { expect, test } from "bun:test";
import { messageOf } from "../../../src/errors.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import { isRemote } from "../../../src/spill/catalog.ts";
import type { LocalSpillStore } from "../../../src/spill/local-spill-store.ts";
import { FETCH, KEEP } from "../../../src/spill/remote/wire.ts";
import { storeBesideHost } from "./fake-host.ts";
import { outcomeOf, pour, record } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";
import { RECORD_BYTES, SpillCluster } from "./nodes.ts";

interface Scene {
  readonly store: SpillStore;
  /** Index of a record on the other node. */
  readonly from: number;
  readonly leaving: AbortController;
}

interface Call {
  readonly step: Promise<unknown>;
  /** Ends the call early. */
  leave(): unknown;
  /** Its error code, or the step of the iteration. */
  readonly outcome: unknown;
}

const DONE = { done: true, value: undefined };
const CALLS: Readonly<Record<string, (scene: Scene) => Call>> = {
  "a reader of batches is left": ({ store, from }) => {
    const batches = store.reader({ from }).batches();
    return { step: batches.next(), leave: () => batches.return?.(), outcome: DONE };
  },
  "a reader of records is left": ({ store, from }) => {
    const records = store.reader({ from })[Symbol.asyncIterator]();
    return { step: records.next(), leave: () => records.return?.(), outcome: DONE };
  },
  "a reader that has read some is left": ({ store, from }) => {
    const batches = store.reader({ from: from - 1 }).batches();
    const outcome = expect.objectContaining({ done: false });
    return { step: batches.next(), leave: () => batches.return?.(), outcome };
  },
  "a reader's signal aborts": ({ store, from, leaving }) => ({
    step: store.reader({ from, signal: leaving.signal }).batches().next(),
    leave: () => leaving.abort(),
    outcome: "canceled",
  }),
  "a signal of `at` aborts": ({ store, from, leaving }) => ({
    step: store.at(from, { signal: leaving.signal }),
    leave: () => leaving.abort(),
    outcome: "canceled",
  }),
  "a reader's store is closed": ({ store, from }) =>
    untilClosed(store, store.reader({ from }).batches().next()),
  "the store of `at` is closed": ({ store, from }) => untilClosed(store, store.at(from)),
  "the store of a writer is closed": ({ store }) =>
    untilClosed(store, pour(store, store.count, store.count + 5_000, RECORD_BYTES)),
  "the store of files is closed": ({ store }) =>
    untilClosed(store, Array.fromAsync(store.arrowFiles())),
};

const untilClosed = (store: SpillStore, step: Promise<unknown>): Call => {
  return { step, leave: () => store.close(), outcome: "not_found" };
};

for (const [what, begin] of Object.entries(CALLS)) {
  for (const stall of ["opening", "replies"] as const) {
    test(`${what} while the other node is suspended from the ${stall} on: both sides end at once`, async () => {
      const { owner, host } = new SpillCluster(2, { patient: true });
      const store = owner.spill.store("a");
      await pour(store, 0, 7_500, RECORD_BYTES);
      const { segments } = (store as LocalSpillStore).catalog;
      const from = segments.find(({ location }) => isRemote(location))?.first ?? 0;
      expect(from).toBeGreaterThan(3_000);
      host.stall(what.includes("writer") ? KEEP : FETCH, stall);
      const { step, leave, outcome } = begin({ store, from, leaving: new AbortController() });
      const ended = outcomeOf(step);
      await until(() => host.stalled > 0);
      await leave(); // no timer would ever end the call
      expect(await ended).toEqual(outcome);
      await until(() => host.stalled === 0);
      await store.close();
    });
  }
}

test("a store closes while no node reports its capacity: it waits for no response", async () => {
  const { host, store } = await storeBesideHost(0);
  host.suspend("capacity");
  const poured = outcomeOf(pour(store, 0, 3_000));
  await until(() => host.asked > 0);
  await store.close();
  expect(await poured).toBe("not_found");
});

test("single records of one segment, one by one or at once, are fetched once; the segment is kept briefly", async () => {
  const { host, spill, clock, store, remote } = await storeBesideHost(3_000);
  await using _ = store.writer();
  expect(remote().length).toBeGreaterThan(2);
  for (let i = 0; i < 3_000; i++) expect(await store.at(i)).toEqual(record(i));
  expect(host.fetches).toBe(remote().length);

  clock.pass(2_000);
  host.fetches = 0;
  const index = 500;
  await Promise.all(Array.from({ length: 20 }, (_, i) => store.at(index + (i % 3))));
  for (let times = 0; times < 2; times++) {
    clock.pass(900);
    await store.at(index);
  }
  expect(host.fetches).toBe(1);
  const timers = clock.timers.size;
  clock.pass(1_100);
  expect(clock.timers.size).toBe(timers - 1);
  await store.at(index);
  expect(host.fetches).toBe(2);
  await store.close();
  await spill.stop();
  expect(clock.timers.size).toBe(0);
});

test("a record stays as written after its reader has left, while others read on", async () => {
  const { store, remote } = await storeBesideHost(9_000);
  const from = remote()[0]?.first ?? -1;
  const records = store.reader({ from })[Symbol.asyncIterator]();
  const { value } = await records.next();
  await records.return?.();
  await Array.fromAsync(store.reader({ from: remote()[1]?.first ?? -1 }));
  expect(value).toEqual(record(from));
});

test("a caller that leaves does not end another one's read of the segment; a failed fetch is retried", async () => {
  const { host, store, remote } = await storeBesideHost(3_000);
  const resume = host.suspend("fetch");
  const leaving = new AbortController();
  const left = outcomeOf(store.at(500, { signal: leaving.signal }));
  const stays = store.at(501);
  await until(() => host.fetches > 0);
  leaving.abort();
  expect(await left).toBe("canceled");
  resume();
  expect(await stays).toEqual(record(501));
  expect(host.fetches).toBe(1);

  const index = remote().at(-1)?.first ?? 0;
  const [id, bytes] = [...host.segments].at(-1) as [number, Uint8Array];
  host.segments.set(id, new Uint8Array(bytes.length));
  expect(await outcomeOf(store.at(index))).toBe("data_lost");
  host.segments.set(id, bytes);
  expect(await store.at(index)).toEqual(record(index));
});

test("concurrent reads from many segments fetch only a few at a time, and none for callers that have left", async () => {
  const { host, store, remote } = await storeBesideHost(9_000);
  const indexes = remote().map(({ first }) => first);
  expect(indexes.length).toBeGreaterThan(8);
  const resume = host.suspend("fetch");
  const leaving = new AbortController();
  const leaves = 5; // this read waits for its turn
  const reads = indexes.map((index, i) =>
    outcomeOf(store.at(index, i === leaves ? { signal: leaving.signal } : {})),
  );
  await until(() => host.fetches === 4);
  await Bun.sleep(20);
  expect(host.fetches).toBe(4);
  leaving.abort();
  resume();
  expect(await Promise.all(reads)).toEqual(
    indexes.map((index, i) => (i === leaves ? "canceled" : record(index))),
  );
  expect(host.fetches).toBe(indexes.length - 1);
});

test("a store closes while hosts send its segments: all readers get the error of the closed store", async () => {
  const { host, spill, clock, store, remote } = await storeBesideHost(9_000);
  const resume = host.suspend("fetch");
  const [{ first: from = 0 } = {}] = remote();
  const reads: Promise<unknown>[] = remote().map(({ first }) => store.at(first));
  reads.push(store.reader({ from }).batches().next());
  const errors = Promise.all(reads.map((read) => read.catch(messageOf)));
  await until(() => host.fetches >= 5);
  await store.close();
  resume();
  const closed = "spill store a was closed: create it again";
  expect(new Set(await errors)).toEqual(new Set([closed]));
  await spill.stop();
  expect(clock.timers.size).toBe(0);
});
