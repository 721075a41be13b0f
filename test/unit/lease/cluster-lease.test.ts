import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { agreeOnLease } from "../../../src/lease/cluster-lease.ts";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { MemoryDatabase } from "../../kit/memory-store/database.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";

const ROW = lockRowName("app");
const SETTING = "lease/app";

/** A database, and nodes that start on it, in simulated time. */
function world() {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const database = new MemoryDatabase(clock);
  const store = database.connect();
  const run = async <T>(call: Promise<T>): Promise<T> => {
    const settled = call.then(
      () => true,
      () => true,
    );
    let ended = false;
    void settled.then(() => {
      ended = true;
    });
    scheduler.runUntilDone(scheduler.now + 60_000, () => ended);
    return await call;
  };
  return {
    store,
    database,
    scheduler,
    run,
    start: (givenMs: number | null) => agreeOnLease({ store, clock, lockName: "app", givenMs }),
    /** Takes the lock as a node with this lease. null: the row does not tell the lease. */
    lead: async (leaseMs: number | null, writer = "a:1"): Promise<number> => {
      const row = await store.lock.read(ROW);
      const minAgeMs = row?.ageMs === Infinity ? Infinity : 0;
      const takeover = { name: ROW, writer, leaseMs: leaseMs ?? 1, minAgeMs };
      const taken = await store.lock.acquire({ ...takeover, expectedToken: row?.token ?? null });
      if (taken.kind !== "acquired") throw new Error("refused");
      const columns = database.locks.rows.get(ROW);
      if (leaseMs === null && columns) database.locks.rows.set(ROW, { ...columns, leaseMs: null });
      return taken.token;
    },
  };
}

/** Returns the lease in milliseconds, or the code of the error. */
async function leaseOf(call: Promise<{ leaseMs: number }>): Promise<number | string> {
  return call.then(
    ({ leaseMs }) => leaseMs,
    (error: unknown) => HedgerowError.from(error).code,
  );
}

test("a new cluster has a lease of 5 s, or the lease of its first node", async () => {
  const without = world();
  expect(await without.start(null)).toEqual({ leaseMs: 5_000, assumedLeaseMs: 30_000 });
  expect(await without.store.settings.read(SETTING)).toBe("5000");
  const given = world();
  expect(await given.start(2_000)).toEqual({ leaseMs: 2_000, assumedLeaseMs: 2_000 });
  expect(await leaseOf(given.start(null))).toBe(2_000);
});

test("while the Go system leads, a node without --lease takes that of the running nodes", async () => {
  const { start, database, scheduler } = world();
  const row = { token: 1, writer: "go:1", heartbeat: scheduler.now, leaseMs: null, isGoTerm: true };
  database.locks.rows.set(ROW, row);
  expect(await leaseOf(start(4_000))).toBe(4_000);
  expect(await start(null)).toEqual({ leaseMs: 4_000, assumedLeaseMs: 30_000 });
});

test("two first nodes have different leases: one founds the cluster, and the other is rejected", async () => {
  const { run, start, lead, scheduler, store } = world();
  const both = [start(3_000), start(7_000)].map(leaseOf);
  scheduler.runUntil(300);
  const founded = Number(await store.settings.read(SETTING));
  await lead(founded);
  const leases = await run(Promise.all(both));
  expect(leases.toSorted()).toEqual([founded, "wrong_cluster"]);
});

test("a node of the first release runs: its lease counts, not the setting and not the row", async () => {
  for (const [leaseMs, expected] of [
    [12_000, 12_000],
    [null, 30_000],
  ] as const) {
    const { start, lead, store } = world();
    await lead(leaseMs);
    expect(await leaseOf(start(null))).toBe(expected);
    await store.settings.change(SETTING, String(expected), "5000");
    expect(await leaseOf(start(null))).toBe(expected);
    expect(await store.settings.read(SETTING)).toBe(String(expected));
  }
});

test("a row has no lease: the given lease counts", async () => {
  const { start, lead } = world();
  await lead(null);
  expect(await start(8_000)).toEqual({ leaseMs: 8_000, assumedLeaseMs: 8_000 });
});

test("a node with a lease other than the leader's is rejected at the leader's next renewal, and changes nothing", async () => {
  const { run, start, lead, store, scheduler } = world();
  await start(5_000);
  const token = await lead(5_000);
  const error = start(10_000).catch((thrown: unknown) => HedgerowError.from(thrown));
  scheduler.runUntil(1_650);
  await store.lock.renew(ROW, token);
  expect(await run(error)).toMatchObject({
    code: "wrong_cluster",
    message:
      "--lease is 10000 ms, but a:1 leads with 5000 ms: omit --lease, or stop all nodes before you change it",
  });
  expect(scheduler.now).toBe(1_700);
  expect(await store.settings.read(SETTING)).toBe("5000");
});

test("the lease changes once no node leads and no other node takes over", async () => {
  const { run, start, lead, store, scheduler } = world();
  await start(null);
  const token = await lead(5_000);
  await store.lock.release(ROW, token);
  const from = scheduler.now;
  expect(await leaseOf(run(start(10_000)))).toBe(10_000);
  expect(scheduler.now - from).toBeWithin(2_000, 2_200);
  expect(await leaseOf(start(null))).toBe(10_000);
});

test("after a leader has just crashed, the lease changes once the leader's has expired", async () => {
  const { run, start, lead, scheduler } = world();
  await lead(5_000);
  expect(await leaseOf(run(start(10_000)))).toBe(10_000);
  expect(scheduler.now).toBeWithin(7_900, 8_200);
});

test("after a leader crashed long ago the lease changes at once", async () => {
  const { start, lead, scheduler } = world();
  await lead(5_000);
  scheduler.runUntil(8_000);
  expect(await leaseOf(start(10_000))).toBe(10_000);
});

test("a node starts while the leader stops: another running node takes over, and the lease stays", async () => {
  const { run, start, lead, store, scheduler } = world();
  await start(null);
  const token = await lead(5_000);
  await store.lock.release(ROW, token);
  const started = leaseOf(start(10_000));
  scheduler.runUntil(1_500);
  await lead(5_000, "b:1");
  expect(await run(started)).toBe("wrong_cluster");
  expect(await store.settings.read(SETTING)).toBe("5000");
});
