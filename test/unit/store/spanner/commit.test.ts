import { describe, expect, test } from "bun:test";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { expectCode } from "../../../kit/errors.ts";
import { COMMIT_MICROS, ENDS, FakeWorld, MUTATIONS, outcome, refusal } from "./fake.ts";

/** Codes after which a commit certainly did nothing, with the codes of the errors. */
const DEFINITE = [
  ["ALREADY_EXISTS", "conflict"],
  ["FAILED_PRECONDITION", "store_failed"],
  ["INVALID_ARGUMENT", "store_failed"],
  ["PERMISSION_DENIED", "store_failed"],
  ["UNAUTHENTICATED", "store_failed"],
  ["NOT_FOUND", "store_failed"],
  ["UNIMPLEMENTED", "store_failed"],
  ["RESOURCE_EXHAUSTED", "unavailable"],
] as const;

/** Codes after which a commit may have been executed; null: an error without a code. */
const VAGUE = [
  Grpc.UNAVAILABLE,
  Grpc.DEADLINE_EXCEEDED,
  Grpc.CANCELLED,
  Grpc.INTERNAL,
  Grpc.UNKNOWN,
  Grpc.DATA_LOSS,
  null,
];

test.each(DEFINITE)(
  "a commit that Spanner rejects with %s did nothing: the error is %s, and the commit is not repeated",
  async (name, code) => {
    for (const call of ["transact", "write"] as const) {
      const world = new FakeWorld();
      world.spanner.next("commit", { code: Grpc[name] });
      await expectCode(world[call](), code);
      await world.pass(5_000);
      expect(world.spanner.of("commit").length).toBe(1);
    }
  },
);

describe("a commit without a response", () => {
  test.each(VAGUE)(
    "is sent again unchanged if it belongs to a transaction, after code %p",
    async (code) => {
      const world = new FakeWorld();
      world.spanner.next("commit", { code }, { code });
      const written = world.transact();
      await world.pass(200);
      expect(await outcome(written)).toBe(COMMIT_MICROS);
      const requests = world.spanner.of("commit").map(({ request }) => request);
      expect(requests.length).toBe(3);
      expect(requests[0]).toEqual({
        session: "session-1",
        transactionId: new Uint8Array([2]),
        mutations: MUTATIONS,
      });
      expect(requests[1]).toEqual(requests[0]);
      expect(requests[2]).toEqual(requests[0]);
      expect(world.spanner.of("read").length).toBe(1);
    },
  );

  test("is sent again with growing pauses, until the deadline: then its outcome is unknown", async () => {
    const world = new FakeWorld();
    world.spanner.onCall = ({ method }) =>
      method === "commit" ? { code: Grpc.UNAVAILABLE } : undefined;
    const error = expectCode(world.transact({ timeoutMs: 2_000 }), "outcome_unknown");
    const times = await world.timesOf("commit", 2_500);
    await error;
    expect(times).toEqual([0, 20, 60, 140, 300, 620, 1_120, 1_620]);
  });

  test.each(VAGUE)("is never sent again without a transaction: code %p", async (code) => {
    const world = new FakeWorld();
    world.spanner.next("commit", { code });
    await expectCode(world.write(), "outcome_unknown");
    await world.pass(5_000);
    expect(world.spanner.of("commit").length).toBe(1);
    expect(world.spanner.of("rollback").length).toBe(0);
  });

  test.each(["transact", "write"] as const)(
    "has an unknown outcome after close: %s",
    async (call) => {
      const world = new FakeWorld();
      world.spanner.next("commit", "silence");
      const error = expectCode(world[call](), "outcome_unknown");
      await world.pass(10);
      const closed = world.connection.close();
      await error;
      await closed;
    },
  );

  test("stays unknown if the repetition is rejected for another reason, which says nothing about the first", async () => {
    for (const name of ["PERMISSION_DENIED", "UNAUTHENTICATED", "RESOURCE_EXHAUSTED"] as const) {
      const world = new FakeWorld();
      world.spanner.next("commit", { code: Grpc.UNAVAILABLE }, { code: Grpc[name] });
      const written = world.transact();
      await world.pass(200);
      expect(await outcome(written)).toBe(COMMIT_MICROS);
    }
    const world = new FakeWorld();
    world.spanner.next("commit", { code: Grpc.INTERNAL }, refusal(Grpc.NOT_FOUND, "Session"));
    const error = expectCode(world.transact(), "outcome_unknown");
    await world.pass(200);
    await error;
    expect(world.spanner.of("read").length).toBe(1);
  });

  test.each([
    [Grpc.RESOURCE_EXHAUSTED, "Bandwidth exhausted or memory limit exceeded"],
    [Grpc.RESOURCE_EXHAUSTED, "Received message larger than max (1752460652 vs 4194304)"],
    [Grpc.PERMISSION_DENIED, "Protocol not secure enough"],
    [Grpc.PERMISSION_DENIED, "Received HTTP status code 403"],
    [Grpc.UNIMPLEMENTED, "No message received"],
    [Grpc.UNIMPLEMENTED, "Too many responses received"],
    [99, "an undefined code"],
  ])("is unknown if the code %d does not come from Spanner: %s", async (code, message) => {
    const world = new FakeWorld();
    world.spanner.next("commit", Object.assign(new Error(message), { code }));
    await expectCode(world.write(), "outcome_unknown");
  });

  test.each(["FAILED_PRECONDITION", "INVALID_ARGUMENT"] as const)(
    "stays unknown if the repetition gets %s, as for a forgotten transaction",
    async (name) => {
      const world = new FakeWorld();
      world.spanner.next("commit", { code: Grpc.UNAVAILABLE }, { code: Grpc[name] });
      const ended = world.transact().catch(({ code }) => code);
      await world.pass(200);
      expect(await ended).toBe("outcome_unknown");
    },
  );

  test("did nothing if the repetition is rejected as a commit", async () => {
    const world = new FakeWorld();
    world.spanner.next("commit", { code: Grpc.INTERNAL }, { code: Grpc.ALREADY_EXISTS });
    const error = expectCode(world.transact(), "conflict");
    await world.pass(200);
    await error;
  });
});

describe.each(ENDS)("a commit whose response arrives when %s ends the call", (_, _code, end) => {
  test.each(["transact", "write"] as const)("is never reported as not done: %s", async (call) => {
    for (const answeredFirst of [true, false]) {
      const world = new FakeWorld();
      const caller = new AbortController();
      world.spanner.next("commit", "silence");
      const ended = world[call]({ signal: caller.signal }).catch(({ code }) => code);
      await world.pass(10);
      if (answeredFirst) world.spanner.last("commit").answer();
      end(world, caller);
      world.spanner.last("commit").answer();
      expect([COMMIT_MICROS, "outcome_unknown"]).toContain((await outcome(ended)) as number);
    }
  });
});
