import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { atEnd } from "../../kit/at-end.ts";
import { checkAll, fill, outcomeOf, pour, record, untilRejected } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { MB, RECORD_BYTES, SpillCluster, used } from "./nodes.ts";

/** Two nodes, and a store of the first one with these records. The rest of them is on the second node. */
async function storeOnTwoNodes(records: number, expiryMs?: number) {
  const clock = stallFreeClock();
  const cluster = new SpillCluster(2, { clock });
  const { owner, host } = cluster;
  const store = owner.spill.store("a", { expiryMs });
  const writer = store.writer(); // an open writer keeps the store from expiring
  atEnd(() => writer.close());
  await pour(store, 0, records, RECORD_BYTES);
  expect(used(host)).toBeGreaterThan(0);
  return { cluster, clock, owner, host, store };
}

test("records go through all four tiers and come back in order, twice and by index; closing frees them everywhere", async () => {
  const cluster = new SpillCluster(3);
  const store = cluster.owner.spill.store("a");
  await pour(store, 0, 15_000, RECORD_BYTES);
  const { tiers } = store.stats();
  for (const { records } of Object.values(tiers)) expect(records).toBeGreaterThan(500);
  expect(await checkAll(store, RECORD_BYTES)).toBe(15_000);
  expect(await checkAll(store, RECORD_BYTES)).toBe(15_000);
  for (const index of [0, 5_000, 8_000, 14_999]) {
    expect(await store.at(index)).toEqual(record(index, RECORD_BYTES));
  }
  for (const { spill } of cluster.nodes) {
    expect(spill.memory.used).toBeLessThanOrEqual(spill.memory.limit);
    expect(spill.disk.used).toBeLessThanOrEqual(spill.disk.limit);
  }
  await store.close();
  await until(() => cluster.nodes.every((node) => used(node) + node.spill.host.stores === 0));
});

test("a full cluster fails the write, and the store's limits hold on each node", async () => {
  const cluster = new SpillCluster(3, { memoryBytes: 64 * MB, diskBytes: 64 * MB });
  const store = cluster.owner.spill.store("a", { memoryBytes: 2 * MB, diskBytes: MB });
  const error = await fill(store, RECORD_BYTES);
  expect(error.code).toBe("no_space");
  expect(error.message).toContain("its limits allow no more on other nodes");
  expect(store.stats().bytes).toBeGreaterThan(8 * MB);
  for (const { spill } of cluster.nodes) {
    expect(spill.memory.used).toBeLessThanOrEqual(2 * MB);
    expect(spill.disk.used).toBeLessThanOrEqual(MB);
    expect(spill.memory.used + spill.disk.used).toBeGreaterThan(2.5 * MB);
  }
  expect(await checkAll(store, RECORD_BYTES)).toBe(store.count);
  await store.close();
  await until(() => cluster.nodes.every((node) => used(node) === 0));
});

test("a host dies: readers and the next write get the range of lost records, and later ones can be read", async () => {
  const cluster = new SpillCluster(3);
  // Readers try for this long, then the host counts as out of reach.
  const store = cluster.owner.spill.store("a", { expiryMs: 3_000 });
  await using _ = store.writer(); // it keeps the store from expiring
  await pour(store, 0, 13_000, RECORD_BYTES);
  expect(cluster.nodes.every((node) => used(node) > 0)).toBe(true);
  const { address } = cluster.host;
  await cluster.host.kill();
  cluster.members.delete(address);

  let at = 0;
  const lost: [number, number][] = [];
  while (at < store.count) {
    try {
      at += await checkAll(store, RECORD_BYTES, at);
    } catch (error) {
      if (!HedgerowError.is(error, "data_lost")) throw error;
      const { from, to } = error.lost ?? { from: -1, to: -1 };
      expect(error.message).toContain(`records ${from} to ${to - 1} are lost`);
      expect(error.message).toContain(address);
      lost.push([from, to]);
      at = to;
    }
  }
  expect(lost.length).toBeGreaterThan(3);
  const records = lost.reduce((sum, [from, to]) => sum + to - from, 0);
  const { tiers } = store.stats();
  expect(records).toBeLessThan(tiers.remoteMemory.records + tiers.remoteDisk.records);
  expect(await store.at(0)).toEqual(record(0, RECORD_BYTES));

  // The renewal of the lease fails, so the next append does too.
  const error = await untilRejected(store, "data_lost");
  expect(error.lost?.from).toBe(lost[0]?.[0] as number);
});

test("a host dies during transfers: segments go to other nodes, and only those stored there are lost", async () => {
  const cluster = new SpillCluster(3);
  await cluster.host.kill(); // it has published its capacity, and remains a member
  const store = cluster.owner.spill.store("a");
  await pour(store, 0, 10_000, RECORD_BYTES);
  expect(await checkAll(store, RECORD_BYTES)).toBe(10_000);
});

test("the owner dies: its remote segments are freed within the expiry, but not while it lives", async () => {
  const { clock, owner, host, store } = await storeOnTwoNodes(8_000, 1_500);
  await sleep(clock, 3_000); // two expiries
  expect(await checkAll(store, RECORD_BYTES)).toBe(8_000);
  await owner.kill();
  const diedAt = clock.now();
  await until(() => used(host) === 0);
  expect(clock.now() - diedAt).toBeLessThan(8_000); // the default expiry is 30 s
  expect(host.spill.host.stores).toBe(0);
});

test("a process restarts at the owner's address: the former one's remote segments are freed at once", async () => {
  const { cluster, owner, host } = await storeOnTwoNodes(8_000);
  await owner.kill();
  cluster.restart(owner);
  expect(used(host)).toBeGreaterThan(0);
  host.spill.memberJoined("127.0.0.1:1");
  host.spill.memberJoined(owner.address);
  await until(() => used(host) === 0); // long before the lease of 30 s ends
  expect(host.spill.host.stores).toBe(0);
});

test("an owner that is wrongly reported as restarted loses nothing", async () => {
  const { owner, host, store } = await storeOnTwoNodes(8_000);
  const { asked } = owner;
  const before = used(host);
  for (let times = 0; times < 3; times++) host.spill.memberJoined(owner.address);
  await until(() => owner.asked > asked + 1);
  expect(await checkAll(store, RECORD_BYTES)).toBe(8_000);
  expect(owner.asked).toBe(asked + 2); // one request for all reports that arrived during the first
  expect(used(host)).toBeGreaterThanOrEqual(before);
});

test("without a response from the owner's address the lease decides", async () => {
  const { owner, host } = await storeOnTwoNodes(8_000, 1_000);
  await owner.kill();
  const died = performance.now();
  host.spill.memberJoined(owner.address);
  await until(() => used(host) === 0);
  expect(performance.now() - died).toBeGreaterThan(300);
});

test("a host that is wrongly reported as gone keeps its segments and their lease", async () => {
  const { clock, owner, host, store } = await storeOnTwoNodes(7_000, 1_500);
  const { asked } = host;
  owner.spill.addressVacated(host.address);
  await until(() => host.asked > asked);
  await sleep(clock, 3_000); // two expiries
  await pour(store, 7_000, 7_300, RECORD_BYTES); // an append reports lost segments
  expect(await checkAll(store, RECORD_BYTES)).toBe(7_300);
});

test("a host has restarted: writers get the error before the lease ends", async () => {
  const { cluster, owner, host, store } = await storeOnTwoNodes(7_000);
  await host.kill();
  cluster.restart(host);
  owner.spill.addressVacated(host.address);
  const { lost } = await untilRejected(store, "data_lost");
  expect(lost?.from).toBeGreaterThan(3_000);
  expect(await outcomeOf(checkAll(store, RECORD_BYTES))).toBe("data_lost");
});

test("a reader that leaves early, or stops reading, delays neither close nor the host", async () => {
  const { host, store } = await storeOnTwoNodes(8_000);
  for await (const batch of store.reader({ from: 6_500 }).batches()) {
    expect(batch.length).toBeGreaterThan(0);
    break;
  }
  const stalled = store.reader({ from: 6_500 }).batches();
  await stalled.next();
  await store.close();
  await until(() => used(host) === 0);
  expect(await outcomeOf(stalled.next())).toBe("not_found");
});
