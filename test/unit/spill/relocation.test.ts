// Segments move away from a host over real connections. test/simulation/scenarios/spill-stops.test.ts has whole stops.
import { expect, test } from "bun:test";
import { SILENT_MS } from "../../../src/spill/remote/departure.ts";
import { FETCH } from "../../../src/spill/remote/wire.ts";
import { checkAll, pour } from "../../kit/spill.ts";
import { lookedAtLater, until } from "../../kit/wait.ts";
import {
  MB,
  type NodeSettings,
  RECORD_BYTES,
  SpillCluster,
  type SpillNode,
  used,
} from "./nodes.ts";

const RECORDS = 2_000;

/** A store whose segments are all on one host, since the owner has no space and the third node joins later. */
async function storeAtHost(settings: NodeSettings = {}) {
  const cluster = new SpillCluster(0, { patient: true, ...settings });
  const owner = cluster.add({ memoryBytes: 0, diskBytes: 0 });
  const host = cluster.add();
  const store = owner.spill.store("a", { memoryBytes: 4 * MB, diskBytes: 4 * MB });
  await pour(store, 0, RECORDS, RECORD_BYTES);
  await until(() => store.stats().tiers.localMemory.segments === 1);
  return { cluster, owner, host, store };
}

async function stop(host: SpillNode): Promise<void> {
  host.spill.leave();
  await host.spill.finishLeaving();
  await host.stop();
}

test.each([
  ["remoteMemory", "zstd", { diskBytes: 0 }],
  ["remoteDisk", "none", { memoryBytes: 0, diskBytes: 4 * MB }],
] as const)("segments move to %s, with the compression %s", async (tier, compression, limits) => {
  const { cluster, host, store } = await storeAtHost({ compression });
  const { records } = store.stats().tiers.remoteMemory;
  const next = cluster.add(limits);
  await stop(host);
  expect(store.stats().tiers[tier].records).toBe(records);
  expect(await checkAll(store, RECORD_BYTES)).toBe(RECORDS);
  await store.close();
  await until(() => used(next) === 0);
});

test("a reader whose segment has moved during its fetch gets it from the new host", async () => {
  const { cluster, host, store } = await storeAtHost();
  cluster.add();
  host.stall(FETCH, "replies");
  const [reading] = lookedAtLater([checkAll(store, RECORD_BYTES)]);
  await until(() => host.stalled === 1);
  host.resume();
  await stop(host);
  expect(await reading).toBe(RECORDS);
});

test("closing a store ends its moves", async () => {
  const { cluster, owner, host, store } = await storeAtHost();
  const next = cluster.add();
  host.stall(FETCH, "replies");
  const stopped = stop(host);
  await until(() => host.stalled === 1);
  await store.close();
  await stopped;
  expect([used(owner), used(next)]).toEqual([0, 0]);
});

test("a host does not wait for an owner whose process has ended", async () => {
  const { owner, host } = await storeAtHost();
  await owner.kill();
  const begun = performance.now();
  await stop(host);
  expect(performance.now() - begun).toBeLessThan(SILENT_MS);
});
