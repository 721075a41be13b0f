import { describe, expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { ENDS, FakeWorld, outcome, refusal } from "./fake.ts";

/** Whether the next call reuses a session. */
async function reusesSession(world: FakeWorld): Promise<boolean> {
  const before = world.spanner.of("createSession").length;
  await world.query();
  return world.spanner.of("createSession").length === before;
}

describe("a call that ends before it commits", () => {
  const reason = new HedgerowError("claim_lost", "the lock was taken over");
  const abort = (_: FakeWorld, caller: AbortController) => caller.abort(reason);
  const ends = [...ENDS, ["its caller's own reason", reason.code, abort]] as const;

  for (const method of ["createSession", "read"] as const) {
    test.each(ends)(
      `never commits after %s ended the call during ${method}`,
      async (_, code, end) => {
        for (const late of ["answered", "answered late", "cut off"]) {
          const world = new FakeWorld();
          const caller = new AbortController();
          world.spanner.deaf = late !== "cut off";
          world.spanner.next(method, "silence");
          const failing = expectCode(world.transact({ signal: caller.signal }), code);
          await world.pass(10);
          // The response is on its way when the call ends.
          if (late === "answered") world.spanner.last(method).answer();
          end(world, caller);
          await failing;
          world.spanner.last(method).answer();
          await world.pass(5_000);
          expect(world.spanner.of("commit")).toEqual([]);
        }
      },
    );
  }

  test("is rolled back after its last response, and its session is reused", async () => {
    const world = new FakeWorld();
    const caller = new AbortController();
    world.spanner.deaf = true;
    world.spanner.next("read", "silence");
    const failing = expectCode(world.transact({ signal: caller.signal }), "canceled");
    await world.pass(10);
    caller.abort();
    await failing;
    await world.pass(100);
    expect(world.spanner.of("rollback")).toEqual([]);
    const id = new Uint8Array([9]);
    world.spanner.last("read").answer({ metadata: { transaction: { id } } });
    await world.pass(0);
    expect(world.spanner.of("rollback").map(({ request }) => request)).toEqual([
      { session: "session-1", transactionId: id },
    ]);
    expect(await reusesSession(world)).toBe(true);
  });

  test("abandons its session if its first read gets no response", async () => {
    const world = new FakeWorld();
    world.spanner.next("read", "silence");
    const failing = expectCode(world.transact({ timeoutMs: 100 }), "unavailable");
    await world.pass(100);
    await failing;
    expect(await reusesSession(world)).toBe(false);
    expect(world.spanner.of("rollback")).toEqual([]);
    expect(world.spanner.of("deleteSession")).toEqual([]);
  });
});

describe("number of rollbacks, after which the session is reused", () => {
  test.each([
    ["a commit", 0, null],
    ["a commit that finds an existing row", 0, Grpc.ALREADY_EXISTS],
    ["a rejected commit", 1, Grpc.FAILED_PRECONDITION],
  ])("after %s: %d", async (_, rollbacks, code) => {
    const world = new FakeWorld();
    if (code !== null) world.spanner.next("commit", { code });
    await outcome(world.transact());
    await world.pass(10);
    expect(world.spanner.of("rollback").length).toBe(rollbacks);
    expect(await reusesSession(world)).toBe(true);
  });

  test("a transaction without writes does not wait for its rollback", async () => {
    const world = new FakeWorld();
    world.spanner.next("rollback", "silence");
    expect(await world.transact({}, [])).toBe(0);
    expect(world.spanner.of("rollback").length).toBe(1);
    expect(world.spanner.of("commit")).toEqual([]);
    expect(await reusesSession(world)).toBe(false);
    world.spanner.last("rollback").answer();
    await world.pass(0);
    expect(await reusesSession(world)).toBe(true);
  });

  test("a transaction that fails between its reads is rolled back", async () => {
    const world = new FakeWorld();
    const failure = new HedgerowError("fenced", "nothing was written");
    const work = world.connection.readWrite("change", {}, async (transaction) => {
      await transaction.read("t", ["k"], ["token"]);
      throw failure;
    });
    expect(await outcome(work)).toBe(failure);
    await world.pass(0);
    expect(world.spanner.of("rollback").length).toBe(1);
    expect(await reusesSession(world)).toBe(true);
  });

  test("a transaction whose second read gets no response is rolled back", async () => {
    const world = new FakeWorld();
    const options = { timeoutMs: 100 };
    const work = world.connection.readWrite("change", options, async (transaction) => {
      await transaction.read("t", ["k"], ["token"]);
      world.spanner.next("read", "silence");
      await transaction.read("t", ["k"], ["token"]);
      return null;
    });
    const ended = expectCode(work, "unavailable");
    await world.pass(100);
    await ended;
    expect(world.spanner.of("rollback").length).toBe(1);
    expect(await reusesSession(world)).toBe(true);
  });

  test("a session of a deleted database is deleted, not reused", async () => {
    const world = new FakeWorld();
    world.spanner.next("read", refusal(Grpc.NOT_FOUND, "Database"));
    await expectCode(world.transact(), "store_failed");
    await world.pass(0);
    const [deleted] = world.spanner.of("deleteSession");
    expect(deleted?.request).toEqual({ name: "session-1" });
    expect(await reusesSession(world)).toBe(false);
  });
});
