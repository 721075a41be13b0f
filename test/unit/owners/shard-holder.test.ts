import { expect, setDefaultTimeout, test } from "bun:test";
import { expectFound } from "../../simulation/control.ts";
import { testSeeds } from "../../simulation/seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import type { BrokenRule } from "./broken-rules.ts";
import { OwnersWorld, SHARDS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

function settledWorld() {
  const world = new OwnersWorld(1);
  const nodes = [world.start("a"), world.start("b"), world.start("c")] as const;
  world.run(3_000);
  world.expectSettled();
  world.measure();
  return { world, nodes };
}

test("nodes that start together share the shards, and no node ever exceeds its share", () => {
  const world = new OwnersWorld(1);
  const nodes = ["a", "b", "c"].map((name) => world.start(name));
  let most = 0;
  for (let ms = 0; ms < 3_000; ms += 5) {
    world.run(5);
    most = Math.max(most, ...Object.values(world.shares()));
  }
  world.expectSettled();
  expect(most).toBe(Math.max(...Object.values(world.shares())));
  expect(Object.keys(world.shares())).toHaveLength(nodes.length);
});

test("a node that joins later gets its share, and no other shard moves", () => {
  const { world } = settledWorld();
  world.run(60_000);
  const before = Array.from({ length: SHARDS }, (_, shard) => world.holders(shard)[0]);
  world.measure();
  world.start("d");
  world.run(3_000);
  world.expectSettled();
  const moved = before.filter((name, shard) => world.holders(shard)[0] !== name);
  expect(moved).toHaveLength(world.shares().d ?? 0);
  expect(world.longestFreeMs).toBeLessThan(100);
});

test("a stopping node hands its shards over", () => {
  const { world, nodes } = settledWorld();
  world.stop(nodes[0]);
  world.run(1_000);
  expect(nodes[0].gone).toBe(true);
  world.expectSettled();
  expect(world.longestFreeMs).toBeLessThan(100);
});

test("shards of a killed node have other owners within 6.7 s", () => {
  for (let delay = 0; delay < 1_700; delay += 200) {
    const { world, nodes } = settledWorld();
    world.run(delay);
    world.kill(nodes[1]);
    world.run(6_700);
    world.expectSettled();
    expect(world.longestFreeMs).toBeWithin(3_000, 6_700);
  }
});

test("a node that reaches the store but no other node has no shards until it reaches the others", () => {
  const { world } = settledWorld();
  world.cut("a", "b");
  world.cut("a", "c");
  world.run(15_000);
  expect(Object.keys(world.shares()).toSorted()).toEqual(["b", "c"]);
  world.run(60_000);
  expect(Object.keys(world.shares()).toSorted()).toEqual(["b", "c"]);
  world.heal();
  world.run(10_000);
  expect(Object.keys(world.shares()).toSorted()).toEqual(["a", "b", "c"]);
  world.expectSettled();
});

/** Maximum delay in milliseconds of some calls to the store and their responses: far beyond their timeouts. */
const LATEST_MS = 20_000;

/** Runs nodes through joins, stops, kills, pauses, partitions, and late or lost calls to the store. */
function chaos(seed: number, broken: BrokenRule | null = null): OwnersWorld {
  const world = new OwnersWorld(seed, broken);
  const { prng, faults } = world;
  let started = 0;
  const start = () => world.start(`n${started++}`, prng.between(0.97, 1.03));
  for (let count = 0; count < 4; count++) start();
  faults.maxDelayMs = 40;
  faults.lateMs = () => (prng.chance(0.05) ? prng.between(0, LATEST_MS) : 0);
  for (let round = 0; round < 40; round++) {
    world.run(prng.between(50, 4_000));
    faults.lostReply = prng.chance(0.5) ? 0.1 : 0;
    faults.down = prng.chance(0.1);
    const running = world.nodes.filter(({ gone, machine }) => !gone && !machine.paused);
    const node = running.length > 0 ? prng.pick(running) : start();
    const fault = prng.int(6);
    if (fault === 0 || running.length < 3) start();
    else if (fault === 1) world.kill(node);
    else if (fault === 2) world.stop(node);
    else if (fault === 3) node.machine.pause();
    else if (fault === 4) world.cut(node.name, prng.pick(running).name);
    else world.heal();
    for (const { machine } of world.nodes) if (prng.chance(0.3)) machine.resume();
  }
  Object.assign(faults, { lostReply: 0, lateMs: () => 0, down: false });
  world.heal();
  for (const { machine } of world.nodes) machine.resume();
  world.run(30_000);
  return world;
}

testSeeds(
  "under random faults no shard ever has two owners, and afterwards each has one",
  "owners",
  { short: 12, long: 200 },
  (seed) => {
    const world = chaos(seed);
    if (world.violations.length === 0) world.expectSettled();
    return world.violations;
  },
);

test.each([
  ["deadline", [61]],
  ["patience", [122]],
] as const)("control: a shard has two owners if nodes break the rule '%s'", (broken, seeds) => {
  expectFound(seeds, (seed) => chaos(seed, broken).violations, /: \d+ has /);
});

test("a request for shards is served at once, whenever it meets the end of the node's other work", () => {
  const { world, nodes } = settledWorld();
  const { shardHolder } = nodes[0];
  const shard = Array.from({ length: SHARDS }, (_, each) => each).find(
    (each) => !shardHolder.isOwn(each),
  ) as number;
  const releaseAfter = async (microtasks: number) => {
    await shardHolder.release([{ shard, token: 1 }]);
    for (let passed = 0; passed < microtasks; passed++) await null;
    await shardHolder.release([{ shard, token: 1 }]);
  };
  const unserved = Array.from({ length: 30 }, (_, microtasks) => microtasks).filter(
    (microtasks) => {
      let isServed = false;
      void releaseAfter(microtasks).then(() => (isServed = true));
      world.run(100);
      return !isServed;
    },
  );
  expect(unserved).toEqual([]);
});

test("a node that resumes after it has lost its shards has them again within 300 ms", () => {
  for (let pauseMs = 7_000; pauseMs < 8_700; pauseMs += 200) {
    const { world, nodes } = settledWorld();
    const before = world.shares();
    nodes[1].machine.pause();
    world.run(pauseMs);
    nodes[1].machine.resume();
    world.run(300);
    expect(world.shares()).toEqual(before);
    world.expectSettled();
  }
});

test("a shard whose former work ends during the node's request for others follows them at once", () => {
  for (let workMs = 0; workMs <= 200; workMs += 40) {
    const { world, nodes } = settledWorld();
    const before = world.shares();
    const work = nodes[1].shardHolder.claims()[0]?.begin();
    nodes[1].machine.pause();
    world.run(8_000);
    nodes[1].machine.resume();
    world.run(workMs);
    work?.[Symbol.dispose]();
    world.run(400 - workMs);
    expect({ workMs, ...world.shares() }).toEqual({ workMs, ...before });
  }
});
