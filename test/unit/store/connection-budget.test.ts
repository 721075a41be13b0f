import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { ConnectionBudget } from "../../../src/store/postgres/connection/connection-budget.ts";
import type { ConnectionLimit } from "../../../src/store/postgres/connection/connection-census.ts";
import {
  findShortage,
  sharesOf,
} from "../../../src/store/postgres/connection/connection-shares.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

const DEFAULT_SERVER: ConnectionLimit = {
  scope: "server",
  connections: 97,
  nodes: 0,
  otherNodes: 0,
  otherClusters: 0,
  isPooled: false,
};

test.each([
  [3, {}, 10, 10],
  [10, {}, 10, 4],
  [30, {}, 10, 2],
  [36, {}, 2, 2],
  [30, { connections: 697 }, 10, 10],
  [1, { nodes: 30 }, 10, 2],
  [10, { otherNodes: 10, otherClusters: 1 }, 6, 2],
  [3, { connections: 20 }, 6, 2],
  [300, { isPooled: true }, 10, 2],
])("%i members under %j get %i for the leader and %i each", (members, limit, leader, follower) => {
  expect(sharesOf({ ...DEFAULT_SERVER, ...limit }, members)).toEqual({ leader, follower });
});

test("without a shortage, all pools leave a quarter of any limit, and half unless followers have the minimum", () => {
  for (let connections = 3; connections < 400; connections += 7) {
    for (const clusters of [1, 2, 5]) {
      for (let members = 1; members < 60; members++) {
        const others = { otherClusters: clusters - 1, otherNodes: (clusters - 1) * members };
        const limit = { ...DEFAULT_SERVER, connections, ...others };
        if (findShortage([limit], members) !== null) continue;
        const { leader, follower } = sharesOf(limit, members);
        const total = clusters * (leader + (members - 1) * follower);
        expect(total).toBeLessThanOrEqual(connections * (follower > 2 && members > 1 ? 0.5 : 0.75));
      }
    }
  }
});

async function startBudget() {
  const clock = new ManualClock();
  const logger = new RecordingLogger();
  const budget = new ConnectionBudget(clock, logger);
  const world = { members: 3, isLeader: false, limit: DEFAULT_SERVER, censuses: 0 };
  const take = async () => {
    world.censuses++;
    return [world.limit];
  };
  const before = budget.allowance();
  budget.start({ census: { take }, position: () => world });
  await Bun.sleep(0);
  return { clock, logger, budget, world, before };
}

test("a pool starts with two connections, grows on a fresh census, and shrinks when members join", async () => {
  const { clock, budget, world, before } = await startBudget();
  expect(before).toMatchObject({ size: 2, growTo: 2 });
  expect(budget.allowance()).toEqual({ size: 10, growTo: 10, spreadMs: 0 });
  clock.pass(3_000);
  expect(budget.allowance()).toMatchObject({ size: 10, growTo: 3 });
  world.members = 30;
  clock.pass(50);
  expect(budget.allowance()).toEqual({ size: 2, growTo: 2, spreadMs: 2_000 });
});

test.each([
  [3, 31],
  [30, 1],
])("a busy follower among %i members takes %i censuses in 30 s", async (members, censuses) => {
  const { clock, budget, world } = await startBudget();
  world.members = members;
  for (let i = 0; i < 60; i++) {
    clock.pass(500);
    budget.allowance();
    budget.onDemand();
    await Bun.sleep(0);
  }
  expect(world.censuses).toBe(censuses);
});

test("if too many members join, the node asks the server again and warns once", async () => {
  const { clock, logger, budget, world } = await startBudget();
  world.members = 40;
  for (let i = 0; i < 3; i++) {
    clock.pass(i === 0 ? 10_000 : 100);
    budget.allowance();
    await Bun.sleep(0);
  }
  expect(logger.lines).toEqual([
    expect.stringContaining("40 nodes need 80 connections and the server allows 97"),
  ]);
  expect(world.censuses).toBe(2);
});

test.each([
  ["store_failed", 1],
  ["unavailable", 0],
] as const)("censuses that keep failing with %s cause %i warnings", async (code, warnings) => {
  const clock = new ManualClock();
  const logger = new RecordingLogger();
  const budget = new ConnectionBudget(clock, logger);
  const take = () => Promise.reject(new HedgerowError(code, "failing on purpose"));
  budget.start({ census: { take }, position: () => ({ members: 3, isLeader: false }) });
  for (let i = 0; i < 3; i++) {
    await Bun.sleep(0);
    clock.pass(1_000);
    budget.onDemand();
  }
  expect(logger.lines.filter((line) => line.includes("set pool_size"))).toHaveLength(warnings);
});

test("a census that failed does not hide the warning of too many nodes", async () => {
  const clock = new ManualClock();
  const logger = new RecordingLogger();
  const budget = new ConnectionBudget(clock, logger);
  let censuses = 0;
  const take = async () => {
    if (censuses++ === 0) throw new HedgerowError("store_failed", "failing on purpose");
    return [DEFAULT_SERVER];
  };
  budget.start({ census: { take }, position: () => ({ members: 40, isLeader: false }) });
  await Bun.sleep(0);
  clock.pass(60_000);
  budget.onDemand();
  await Bun.sleep(0);
  budget.allowance();
  expect(logger.lines.join()).toMatch(/set pool_size.*40 nodes need 80 connections/s);
});
