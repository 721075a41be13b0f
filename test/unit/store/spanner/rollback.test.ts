import { describe, expect, test } from "bun:test";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { COMMIT_MICROS, FakeWorld, outcome, settled } from "./fake.ts";

/** Creates a world with a transaction whose commit and rollback get no response. */
async function unsettled(ordered: boolean): Promise<FakeWorld> {
  const world = new FakeWorld({ ordered });
  world.spanner.next("commit", "silence");
  world.spanner.next("rollback", "silence");
  const failing = expectCode(world.transact({ timeoutMs: 100 }), "outcome_unknown");
  await world.pass(100);
  await failing;
  expect(world.spanner.of("rollback").length).toBe(1);
  return world;
}

describe("a rollback", () => {
  test("is repeated with growing pauses until its result is certain, and its session is not used meanwhile", async () => {
    const world = await unsettled(false);
    const vague = [Grpc.UNAVAILABLE, Grpc.INTERNAL, Grpc.RESOURCE_EXHAUSTED, null];
    world.spanner.next("rollback", ...vague.map((code) => ({ code })));
    const times = await world.timesOf("rollback", 5_000);
    // The first rollback has a deadline of 2 s.
    expect(times).toEqual([2_020, 2_060, 2_140, 2_300, 2_620]);
    const sessions = new Set(world.spanner.of("rollback").map(({ request }) => request.session));
    expect([...sessions]).toEqual(["session-1"]);
    await world.query();
    expect(world.spanner.of("createSession").length).toBe(1);
  });

  test.each([Grpc.NOT_FOUND, Grpc.FAILED_PRECONDITION])(
    "is not repeated after code %d, if the transaction has ended",
    async (code) => {
      const world = await unsettled(false);
      world.spanner.last("rollback").fail(code);
      await world.pass(5_000);
      expect(world.spanner.of("rollback").length).toBe(1);
    },
  );

  test("that is refused since the commit has arrived makes later transactions wait for that commit's outcome", async () => {
    const world = await unsettled(true);
    const { request } = world.spanner.last("commit");
    world.spanner.next("commit", "silence");
    world.spanner.last("rollback").fail(Grpc.FAILED_PRECONDITION);
    const next = world.transact();
    await world.pass(500);
    expect(await outcome(next)).toBe("pending");
    expect(world.spanner.last("commit").request).toEqual(request);
    world.spanner.last("commit").answer();
    await settled();
    expect(await outcome(next)).toBe(COMMIT_MICROS);
  });

  test("goes on while a commit that was sent may arrive, and later transactions wait", async () => {
    const world = await unsettled(true);
    world.spanner.onCall = ({ method }) =>
      method === "rollback" ? { code: Grpc.UNAVAILABLE } : undefined;
    expect((await world.timesOf("rollback", 60_000)).at(-1)).toBeGreaterThan(59_000);
    expect(await outcome(world.transact())).toBe("pending");
  });

  test("of a transaction without a commit ends after 30 s without a response, and its session is abandoned", async () => {
    const world = new FakeWorld();
    world.spanner.next("rollback", "silence");
    await world.transact({}, []);
    world.spanner.onCall = ({ method }) =>
      method === "rollback" ? { code: Grpc.UNAVAILABLE } : undefined;
    const times = await world.timesOf("rollback", 60_000);
    expect(times.length).toBeGreaterThan(50);
    expect(times.at(-1)).toBeWithin(29_000, 31_000);
    expect(world.spanner.of("deleteSession")).toEqual([]);
    await world.query();
    expect(world.spanner.of("createSession").length).toBe(2);
  });
});

describe("after a commit with an unknown outcome, on an ordered connection", () => {
  test("the next transaction waits until the earlier one can no longer be committed", async () => {
    const world = await unsettled(true);
    const reads = world.spanner.of("read").length;
    const next = world.transact();
    await world.pass(500);
    expect(world.spanner.of("read").length).toBe(reads);
    world.spanner.last("rollback").answer();
    await settled();
    expect(await outcome(next)).toBe(COMMIT_MICROS);
    // A later transaction does not wait.
    expect(await outcome(world.transact())).toBe(COMMIT_MICROS);
  });

  test("a transaction waits for all earlier ones, in whatever order they end", async () => {
    for (const order of [
      [0, 1],
      [1, 0],
    ]) {
      const world = new FakeWorld({ ordered: true });
      world.spanner.next("commit", "silence", "silence");
      world.spanner.next("rollback", "silence", "silence");
      const options = { timeoutMs: 100 };
      const failing = [1, 2].map(() => expectCode(world.transact(options), "outcome_unknown"));
      await world.pass(100);
      await Promise.all(failing);
      const next = world.transact();
      for (const rollback of order) {
        expect(await outcome(next)).toBe("pending");
        world.spanner.of("rollback")[rollback]?.answer();
      }
      await settled();
      expect(await outcome(next)).toBe(COMMIT_MICROS);
    }
  });

  test("a transaction waits at most for its timeout, and then did nothing", async () => {
    const world = await unsettled(true);
    const reads = world.spanner.of("read").length;
    const failing = expectCode(world.transact({ timeoutMs: 50 }), "unavailable");
    await world.pass(50);
    await failing;
    expect(world.spanner.of("read").length).toBe(reads);
    // The failed transaction has returned its session.
    await world.query();
    expect(world.spanner.of("createSession").length).toBe(2);
  });

  test("a read that must show the outcome waits, too", async () => {
    const world = await unsettled(true);
    const reading = world.connection.querySettled("read", {}, { sql: "SELECT 1" });
    await world.pass(500);
    expect(await outcome(reading)).toBe("pending");
    world.spanner.last("rollback").answer();
    await settled();
    expect(await outcome(reading)).toBeArray();
  });

  test("reads and other connections do not wait", async () => {
    const ordered = await unsettled(true);
    expect(await outcome(ordered.query())).toBe(1);
    const other = await unsettled(false);
    expect(await outcome(other.transact())).toBe(COMMIT_MICROS);
  });
});

describe("close", () => {
  test("waits for rollbacks, at most 1 s, and deletes idle sessions", async () => {
    for (const answered of [true, false]) {
      const world = await unsettled(false);
      await world.query();
      const closing = world.connection.close();
      await world.pass(900);
      expect(await outcome(closing)).toBe("pending");
      expect(world.spanner.closed).toBe(false);
      if (answered) world.spanner.last("rollback").answer();
      else await world.pass(100);
      await closing;
      expect(world.spanner.closed).toBe(true);
      const deleted = world.spanner.of("deleteSession").map(({ request }) => request.name);
      expect(deleted.length).toBe(answered ? 2 : 1);
    }
  });

  test("stops rollbacks and timers", async () => {
    const world = await unsettled(false);
    const closing = world.connection.close();
    await world.pass(5_000);
    await closing;
    expect(world.spanner.of("rollback").length).toBe(1);
    expect(world.clock.timers.size).toBe(0);
  });

  test("does not wait longer than 1 s for the deletion of a session", async () => {
    const world = new FakeWorld();
    await world.query();
    world.spanner.next("deleteSession", "silence");
    const closing = world.connection.close();
    await world.pass(1_000);
    expect(await outcome(closing)).toBeUndefined();
    await expectCode(world.query(), "stopped");
    await world.connection.close();
    expect(world.spanner.of("deleteSession").length).toBe(1);
    expect(world.clock.timers.size).toBe(0);
  });
});
