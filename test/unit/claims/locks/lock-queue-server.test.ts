import { expect, test } from "bun:test";
import type {
  LockNextRequest,
  LockTurnRequest,
} from "../../../../src/gen/hedgerow/v1/claims_pb.ts";
import { LeaderDirectory } from "../../../../src/leader/directory.ts";
import {
  HANDOVER_MS,
  LockQueueServer,
  REFRESH_MS,
} from "../../../../src/claims/locks/lock-queue-server.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import type { Peers } from "../../../../src/rpc/port.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

/** The lock queues of a node. The test sets the node's leadership and the members' responses. */
function kit() {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const told: string[] = [];
  const state = { token: 1 as number | null, waits: true };
  const directory = new LeaderDirectory();
  const unary = async (to: string, _: unknown, request: LockNextRequest | LockTurnRequest) => {
    const { name, contender, token } = request;
    const isNext = "member" in request;
    told.push(
      isNext
        ? `${to} with ${token}: next for ${name} is ${contender}`
        : `${name} ${contender} ${token}`,
    );
    return { waiting: state.waits };
  };
  const lines = new LockQueueServer({
    runtime: { clock, random: systemRuntime().random },
    peers: { unary } as unknown as Peers,
    routes: () => [],
    onLeaderUnreachable() {},
    shutdown: new AbortController().signal,
    logger: silentLogger,
    directory,
    leadership: {
      heldLease: () => (state.token === null ? null : { token: state.token, fence: null }),
      invalidate() {},
    },
    self: "10.0.0.1:1",
  });
  const enter = (contender: string, name = "jobs", waitedMs = 0) =>
    lines.serveAwait({
      name,
      contender,
      member: "10.0.0.2:1",
      waitedMs,
      callersBehind: 0,
    }).ahead;
  const leave = (contender: string, token = 0n, name = "jobs") =>
    lines.serveLeave({ name, contender, token, member: "10.0.0.3:1" });
  const released = (token: bigint, told = "", name = "jobs") =>
    lines.serveReleased({ name, token, told });
  const pass = (ms: number) => scheduler.runUntil(scheduler.now + ms);
  return { enter, leave, released, pass, told, state, directory };
}

const refusal = (code: string) => expect.objectContaining({ code });

test("positions have the order of arrival, even if requests arrive late", () => {
  const { enter } = kit();
  expect(enter("second", "jobs", 30)).toBe(0);
  expect(enter("third", "jobs", 20)).toBe(1);
  expect(enter("first", "jobs", 40)).toBe(0);
  expect(enter("second", "jobs", 0)).toBe(1);
  expect(enter("as old as the third", "jobs", 20)).toBe(3);
});

test("an informed waiter that asks again shows that the lock is taken", () => {
  const { enter, released, pass, told } = kit();
  enter("a");
  enter("b");
  released(7n);
  expect(enter("b")).toBe(1);
  expect(enter("a")).toBe(0);
  pass(10 * HANDOVER_MS);
  expect(told).toEqual(["jobs a 7"]);
});

test("repeated, late and reordered messages change nothing", () => {
  const { enter, leave, released, pass, told } = kit();
  enter("a");
  enter("b");
  released(7n);
  released(7n);
  // The message about the release of token 8 arrives before the message about its acquisition.
  released(8n);
  leave("c", 8n);
  pass(HANDOVER_MS);
  expect(told.splice(0)).toEqual(["jobs a 7", "jobs a 8", "jobs b 8"]);
  leave("d", 9n);
  released(8n);
  pass(10 * HANDOVER_MS);
  expect(told).toEqual(["10.0.0.3:1 with 9: next for jobs is a"]);
});

test("a release informs the first waiter, and the others in turn if none takes the lock", () => {
  const { enter, leave, released, pass, told } = kit();
  expect([enter("a"), enter("b"), enter("c"), enter("x", "other")]).toEqual([0, 1, 2, 0]);
  released(7n);
  pass(0);
  expect(told).toEqual(["jobs a 7"]);
  pass(HANDOVER_MS);
  expect(told).toEqual(["jobs a 7", "jobs b 7"]);
  leave("b", 8n);
  pass(10 * HANDOVER_MS);
  expect(told.slice(2)).toEqual(["10.0.0.3:1 with 8: next for jobs is a"]);
});

test("a waiter that has left is removed, and the next waiter is informed at once", () => {
  const { enter, released, pass, told, state } = kit();
  enter("a");
  enter("b");
  state.waits = false;
  released(7n);
  pass(0);
  expect(told).toEqual(["jobs a 7", "jobs b 7"]);
  expect(enter("c")).toBe(0);
});

test("an informed waiter leaves: the next waiter is informed at once", () => {
  const { enter, leave, released, pass, told } = kit();
  enter("a");
  enter("b");
  released(7n);
  leave("a");
  pass(0);
  expect(told).toEqual(["jobs a 7", "jobs b 7"]);
});

test("a holder is informed once of each new next waiter, and informs this waiter itself", () => {
  const { enter, leave, released, pass, told } = kit();
  enter("a");
  leave("a", 7n);
  expect(told).toEqual([]);
  enter("b");
  enter("b");
  enter("c");
  expect(told).toEqual(["10.0.0.3:1 with 7: next for jobs is b"]);
  enter("older", "jobs", 500);
  leave("older");
  expect(told.slice(1)).toEqual([
    "10.0.0.3:1 with 7: next for jobs is older",
    "10.0.0.3:1 with 7: next for jobs is b",
  ]);
  told.length = 0;
  released(7n, "b");
  pass(HANDOVER_MS - 1);
  expect(told).toEqual([]);
  pass(1);
  expect(told).toEqual(["jobs c 7"]);
});

test("the waiter that a holder informed has gone: the leader informs the next waiter", () => {
  const { enter, leave, released, pass, told } = kit();
  enter("a");
  leave("a", 7n);
  enter("b");
  enter("c");
  told.length = 0;
  released(7n, "b");
  leave("b");
  pass(0);
  expect(told).toEqual(["jobs c 7"]);
});

test("the waiter that a holder informed is not in the queue: the leader informs the first waiter", () => {
  const { enter, released, pass, told } = kit();
  enter("a");
  released(7n, "gone");
  pass(0);
  expect(told).toEqual(["jobs a 7"]);
});

test("a waiter that waited longer under an earlier leader comes first", () => {
  const { enter } = kit();
  enter("new", "jobs", 10);
  expect(enter("old", "jobs", 5_000)).toBe(0);
});

test("only a leader has queues, and they end with its lease", () => {
  const { enter, leave, released, pass, told, state, directory } = kit();
  enter("a");
  released(7n);
  state.token = null;
  directory.learn({ address: "10.0.0.9:1", token: 2, released: false });
  for (const call of [() => enter("b"), () => leave("a"), () => released(8n)]) {
    expect(call).toThrow(refusal("not_leader"));
    expect(call).toThrow(expect.objectContaining({ leader: directory.leader }));
  }
  pass(10 * HANDOVER_MS);
  expect(told).toEqual(["jobs a 7"]);
  state.token = 3;
  expect(enter("b")).toBe(0);
});

test("a waiter that has not asked for three intervals is removed", () => {
  const { enter, pass } = kit();
  enter("gone");
  for (let i = 0; i < 4; i++) {
    enter("there");
    pass(REFRESH_MS);
  }
  expect(enter("there")).toBe(0);
});

test("impossible messages are rejected", () => {
  const { enter, leave, released } = kit();
  for (const name of ["", "hedge/spindle/lockname/hedgerow"])
    expect(() => enter("a", name)).toThrow(refusal("invalid_argument"));
  expect(() => enter("")).toThrow(refusal("invalid_argument"));
  expect(() => enter("a".repeat(2_000))).toThrow(refusal("too_large"));
  expect(() => released(1n, "", "")).toThrow(refusal("invalid_argument"));
  // The lock has no waiters.
  expect(released(2n ** 64n - 1n)).toEqual({});
  expect(leave("a")).toEqual({});
});
