// Nodes that host another node's records stop, as when a Deployment scales down.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { loadArrow } from "../../../src/spill/arrow-segment.ts";
import { Relocator } from "../../../src/spill/relocator.ts";
import { DEPARTURE_MS } from "../../../src/spill/remote/departure.ts";
import { Spill } from "../../../src/spill/spill.ts";
import { checkAll, pour } from "../../kit/spill.ts";
import { testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { EXPIRY_MS, keptBy, knows, RECORD_BYTES, spilled } from "./spill-kit.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LOSS = "another node's spilled records are lost with this node";

/** Starts nodes with 1 MiB each. A follower has a store with that many records, and `warnings` has those of all nodes. */
async function clusterWith(nodes: number, records: number, seed = 1) {
  await loadArrow(); // takes real time
  const warnings: Record<string, unknown>[] = [];
  const warn = (message: string, fields?: object) => void warnings.push({ message, ...fields });
  const configure = () => ({ logger: { ...silentLogger, warn } });
  const story = new Story({ nodes, configure }, seed);
  const [leader, owner, ...others] = story.leaderFirst();
  story.until("all nodes know all", 10_000, () =>
    story.cluster.nodes.every((one) => knows(one, nodes)),
  );
  const store = owner.core.spill.store("a");
  store.writer(); // keeps the store from expiring
  story.value(pour(store, 0, records, RECORD_BYTES));
  story.pass(2_000); // until all segments have moved, and all nodes know the capacities
  warnings.length = 0;
  const stop = (...stopping: SimulatedNode[]) => {
    for (const node of stopping) story.cluster.stop(node);
    return story.until("the nodes have stopped", 2 * DEPARTURE_MS, () =>
      stopping.every(({ machine }) => !machine.alive),
    );
  };
  return { story, leader, owner, others, store, warnings, stop };
}

/** Stops two of five nodes together, while their records are read and more are written. */
async function scaleDown(seed: number) {
  const { story, leader, others, store, warnings, stop } = await clusterWith(5, 1_800, seed);
  const stopping = [leader, others[0]];
  for (const node of stopping) expect(keptBy(node)).toBeGreaterThan(0);
  let isStopped = false;
  const reading = (async () => {
    while (!isStopped) await checkAll(store, RECORD_BYTES);
  })();
  const used = Promise.all([reading, pour(store, 1_800, 2_300, RECORD_BYTES)]);
  used.catch(() => {}); // awaited below
  const tookMs = stop(...stopping);
  story.pass(200);
  isStopped = true;
  story.value(used);
  story.pass(2 * EXPIRY_MS);
  expect(story.value(checkAll(store, RECORD_BYTES))).toBe(2_300);
  expect(warnings.filter(({ message }) => String(message).includes("spilled"))).toEqual([]);
  expect(tookMs).toBeLessThan(5_000);
}

testSeeds(
  "two hosts that stop together while a store is written and read lose no record",
  "spill",
  { short: 2, long: 100 },
  (seed) => scaleDown(seed).then(() => []),
);

test("negative control: hosts that ask for no moves lose records", async () => {
  using _ = spyOn(Spill.prototype, "leave").mockReturnValue();
  await expect(scaleDown(1)).rejects.toThrow(/are (lost|out of reach)/);
});

test("if nothing fits elsewhere, the leader hands over at once, and its stop soon ends with a warning that counts the records", async () => {
  const { story, leader, owner, store, warnings } = await clusterWith(2, 1_700);
  const records = store.stats().tiers.remoteMemory.records;
  story.cluster.stop(leader);
  expect(story.untilAnotherLeads(leader, 10_000)).toBeLessThan(500);
  expect(story.until("the stop ends", DEPARTURE_MS, () => !leader.machine.alive)).toBeWithin(
    2_000,
    6_000,
  );
  const why = "no other node has space for them";
  expect(warnings).toContainEqual({ message: LOSS, owner: owner.address, records, why });
  expect(story.outcome(checkAll(store, RECORD_BYTES)).error?.lost).toBeDefined();
});

test("records move as far as they fit, and the warning counts the others", async () => {
  const { story, leader, store, warnings, stop } = await clusterWith(3, 2_400);
  const hosted = keptBy(leader) / RECORD_BYTES;
  stop(leader);
  story.pass(2 * EXPIRY_MS);
  const { lost } = store.stats();
  expect(lost).toBeWithin(1, 0.8 * hosted);
  expect(warnings).toContainEqual(expect.objectContaining({ message: LOSS, records: lost }));
});

test("records return to the memory of their own node if that has become free", async () => {
  const { story, owner, holder } = await spilled();
  const store = owner.core.spill.store("b", { expiryMs: 600_000 });
  story.value(pour(store, 0, 250, RECORD_BYTES));
  story.pass(1_000);
  expect(store.stats().tiers.remoteMemory.records).toBeGreaterThan(0);
  story.value(owner.core.spill.find("a").close());
  story.cluster.stop(holder);
  story.until("the host has stopped", 2_000, () => !holder.machine.alive);
  expect(store.stats().tiers.localMemory.records).toBe(250);
  expect(story.value(checkAll(store, RECORD_BYTES))).toBe(250);
});

test("an owner that does not respond delays a stop by some seconds", async () => {
  const { story, leader, owner, warnings, stop } = await clusterWith(3, 1_800);
  story.cluster.pause(owner);
  expect(stop(leader)).toBeWithin(10_000, DEPARTURE_MS);
  const why = expect.stringContaining("that node does not respond");
  expect(warnings).toContainEqual(expect.objectContaining({ message: LOSS, why }));
});

test("if one store's moves fail, the other stores still move, and the warning names the error", async () => {
  const { story, leader, owner, store, warnings, stop } = await clusterWith(4, 1_200);
  const later = owner.core.spill.store("b", { expiryMs: 600_000 });
  story.value(pour(later, 0, 600, RECORD_BYTES));
  story.pass(2_000);
  const { relocate } = Relocator.prototype;
  const relocators = new Set<Relocator>();
  using _ = spyOn(Relocator.prototype, "relocate").mockImplementation(function (
    this: Relocator,
    stored,
  ) {
    relocators.add(this);
    if (this !== [...relocators][0]) return relocate.call(this, stored);
    return Promise.reject(new HedgerowError("internal", "failing on purpose"));
  });
  expect(stop(leader)).toBeWithin(10_000, DEPARTURE_MS);
  story.pass(2 * EXPIRY_MS);
  expect(relocators.size).toBe(2);
  expect(story.value(checkAll(later, RECORD_BYTES))).toBe(600);
  const loss = {
    records: store.stats().lost,
    why: "that node cannot move them: failing on purpose",
  };
  expect(warnings).toContainEqual({ message: LOSS, owner: owner.address, ...loss });
});

test("moves that never end delay a stop only up to its limit", async () => {
  const { leader, warnings, stop } = await clusterWith(3, 1_800);
  using _ = spyOn(Relocator.prototype, "relocate").mockReturnValue(new Promise(() => {}));
  expect(stop(leader)).toBeWithin(DEPARTURE_MS, DEPARTURE_MS + 1_000);
  const why = "the stop waits at most 25 s for them";
  expect(warnings).toContainEqual(expect.objectContaining({ message: LOSS, why }));
});

test("a node that has begun to stop takes no segment, and no new store of a client", async () => {
  const { story, leader, owner } = await clusterWith(2, 1);
  leader.core.spill.leave();
  const { error } = story.outcome(pour(owner.core.spill.store("b"), 0, 1_500, RECORD_BYTES));
  expect(HedgerowError.is(error, "no_space")).toBe(true);
  expect(keptBy(leader)).toBe(0);
  expect(() => leader.core.spill.checkStaying()).toThrow("create the store at another node");
});
