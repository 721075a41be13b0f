// A PostgreSQL pool adds no load when its node or the database is slow, and its smallest size starves no lane.
import { expect, spyOn, test } from "bun:test";
import { ConnectionLane } from "../../../src/store/postgres/connection/connection-lane.ts";
import type { ConnectionPool } from "../../../src/store/postgres/connection/connection-pool.ts";
import {
  LaneLimits,
  type LaneName,
  LANES,
} from "../../../src/store/postgres/connection/lane-limits.ts";
import { fixedBudget, PoolSize } from "../../../src/store/postgres/connection/pool-size.ts";
import { StallMeter } from "../../../src/store/postgres/connection/stall-meter.ts";
import { simulatePool } from "../pool/run.ts";
import { SimulatedServer } from "../pool/server.ts";
import { Prng } from "../world/prng.ts";
import { Scheduler } from "../world/scheduler.ts";

function createWorld() {
  const scheduler = new Scheduler();
  const prng = new Prng(1);
  const server = new SimulatedServer(scheduler, prng.fork(), "direct");
  const pass = (ms: number) => scheduler.runUntil(scheduler.now + ms);
  return { scheduler, prng, server, pass };
}

function read(pool: ConnectionPool, lane: LaneName): Promise<unknown> {
  return new ConnectionLane(pool, lane).read("read", { timeoutMs: 60_000 }, "SELECT");
}

/** Keeps callers busy in a lane. Returns the longest time without a response so far. */
function saturate(pool: ConnectionPool, lane: LaneName, callers: number): () => number {
  const { clock } = pool.connector.runtime;
  let respondedAt = clock.now();
  let longestMs = 0;
  const longest = () => Math.max(longestMs, clock.now() - respondedAt);
  const call = async () => {
    for (;;) {
      await read(pool, lane);
      longestMs = longest();
      respondedAt = clock.now();
    }
  };
  for (let i = 0; i < callers; i++) void call();
  return longest;
}

/** Nodes run for 30 ms in each second, and their timers make a few calls. Returns the requests that this adds. */
function starve(nodes: number) {
  const { prng, server, pass } = createWorld();
  const all = Array.from({ length: nodes }, () =>
    simulatePool(server, prng.fork(), fixedBudget(10)),
  );
  for (const { pool } of all) for (const lane of ["own", "own"] as const) void read(pool, lane);
  pass(1_000);
  const before = { ...server.counts };
  for (let second = 0; second < 20; second++) {
    for (const { pool, machine } of all) {
      void read(pool, "own");
      machine.pause();
    }
    pass(970);
    for (const { pool, machine } of all) {
      for (const lane of ["own", "users", "reads", "reads"] as const)
        machine.schedule(0, () => void read(pool, lane));
      machine.resume();
    }
    pass(30);
  }
  const { login, check, inspection } = server.counts;
  return { logins: login - before.login, checks: check - before.check, inspections: inspection };
}

test.each([4, 12])("%i starved nodes open, check and inspect no connection", (nodes) => {
  expect(starve(nodes)).toEqual({ logins: 0, checks: 0, inspections: 0 });
});

test("control: if lost time counts, starved nodes open connections", () => {
  using _ = spyOn(StallMeter.prototype, "takeLostMs").mockReturnValue(0);
  expect(starve(4).logins).toBeGreaterThanOrEqual(4);
});

/** Locks the tables for 3 s under nodes that have two connections each. */
function lockTables(nodes: number) {
  const { scheduler, prng, server, pass } = createWorld();
  const allowance = { size: 2, growTo: 2, spreadMs: 70 * nodes };
  for (let i = 0; i < nodes; i++) {
    const budget = { ...fixedBudget(10), allowance: () => allowance };
    const { pool } = simulatePool(server, prng.fork(), budget);
    for (const lane of ["own", "reads"] as const) saturate(pool, lane, 1);
  }
  pass(100);
  let peak = 0;
  scheduler.afterEach = () => {
    peak = Math.max(peak, server.backends.size);
  };
  server.lockedUntil = scheduler.now + 3_000;
  pass(3_100);
  return { extraBackends: peak - 2 * nodes, logins: server.counts.login - 2 * nodes };
}

test.each([4, 12])("under locked tables, %i nodes inspect seldom and not all at once", (nodes) => {
  const { extraBackends, logins } = lockTables(nodes);
  expect(extraBackends).toBeWithin(1, 4);
  expect(logins).toBeLessThanOrEqual(3 * nodes);
});

test("control: if each inspection connects at once, locked tables add a connection to each node", () => {
  using _ = spyOn(PoolSize.prototype, "mayExceed").mockReturnValue(true);
  const { extraBackends, logins } = lockTables(12);
  expect(extraBackends).toBeGreaterThan(9);
  expect(logins).toBeGreaterThan(5 * 12);
});

test("if a firewall forgets both idle connections of a pool, its next statement waits for no random time", () => {
  const { prng, server, pass } = createWorld();
  const allowance = { size: 2, growTo: 2, spreadMs: 60_000 };
  const { pool } = simulatePool(server, prng.fork(), {
    ...fixedBudget(10),
    allowance: () => allowance,
  });
  for (const lane of ["own", "own"] as const) void read(pool, lane);
  pass(1_000);
  expect(server.clients.size).toBe(2);
  for (const client of server.clients) client.isSilent = true;
  let hasEnded = false;
  void read(pool, "own").then(() => (hasEnded = true));
  pass(1_500);
  expect(hasEnded).toBe(true);
});

/** The longest time without a response in each lane of a pool of two, while users' locks and the log are saturated. */
function longestWaits(): Record<string, number> {
  const { prng, server, pass } = createWorld();
  const { pool } = simulatePool(server, prng.fork(), fixedBudget(2));

  const waits = (["writes", "reads", "users"] as const).map(
    (lane) => [lane, saturate(pool, lane, 4)] as const,
  );
  let own = 0;
  for (let i = 0; i < 10; i++) {
    pass(200);
    const startedAt = server.scheduler.now;
    let endedAt = Infinity;
    void read(pool, "own").then(() => (endedAt = server.scheduler.now));
    pass(100);
    own = Math.max(own, endedAt - startedAt);
  }
  return { own, ...Object.fromEntries(waits.map(([lane, longest]) => [lane, longest()])) };
}

test("in a saturated pool of two, no lane starves", () => {
  for (const [lane, ms] of Object.entries(longestWaits())) expect(ms, lane).toBeLessThan(100);
});

test("control: if the log's writes always come first, its reads starve", () => {
  using _ = spyOn(LaneLimits.prototype, "orderAfter").mockReturnValue(LANES);
  expect(longestWaits().reads).toBeGreaterThan(2_000);
});

test("a pool that shrinks while the log hangs keeps a connection for renewals, and then closes the surplus", () => {
  const { scheduler, prng, server, pass } = createWorld();
  let size = 10;
  const budget = { ...fixedBudget(10), allowance: () => ({ size, growTo: size, spreadMs: 0 }) };
  const { pool } = simulatePool(server, prng.fork(), budget);
  for (const lane of ["writes", "reads"] as const) saturate(pool, lane, 4);
  pass(200);
  server.lockedUntil = scheduler.now + 2_000;
  pass(20);
  server.lockedUntil = 0; // later statements do not wait
  size = 2;
  pass(100);
  let isRenewed = false;
  void read(pool, "own").then(() => (isRenewed = true));
  pass(50);
  expect([isRenewed, server.clients.size]).toEqual([true, 7]);
  pass(2_000);
  expect(server.clients.size).toBe(2);
});
