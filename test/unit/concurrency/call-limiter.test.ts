import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import {
  CALL_BOUNDS,
  type CallBounds,
  CallLimiter,
} from "../../../src/concurrency/call-limiter.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { failureOf } from "../../kit/wait.ts";

const BOUNDS = { running: 2, runningBytes: 100, waiting: 3, waitingBytes: 100 };

/** A limiter. The test ends its calls. */
function limited(bounds: Partial<CallBounds> = {}) {
  const clock = new ManualClock();
  const shutdown = new AbortController();
  const limiter = new CallLimiter(clock, shutdown.signal, { ...BOUNDS, ...bounds });
  const begun: number[] = [];
  const ends = new Map<number, () => void>();
  let made = 0;
  const call = (options: CallOptions = {}, bytes = 1) => {
    const number = ++made;
    const operation = new Operation(clock, "put", options, 1_000, shutdown.signal);
    const outcome = limiter.run(operation, bytes, async () => {
      begun.push(number);
      await new Promise<void>((resolve) => ends.set(number, resolve));
      return number;
    });
    outcome.catch(() => {}); // some tests await it later, others never
    return outcome;
  };
  const end = async (number: number) => {
    ends.get(number)?.();
    await Bun.sleep(0);
  };
  return { clock, shutdown, begun, call, end };
}

const codeOf = async (call: Promise<unknown>) => HedgerowError.from(await failureOf(call)).code;

test("calls over the limit wait, and start in FIFO order", async () => {
  const { begun, call, end } = limited({ waiting: 4 });
  const calls = [call(), call(), call(), call(), call()];
  await Bun.sleep(0);
  expect(begun).toEqual([1, 2]);
  await end(2);
  expect(begun).toEqual([1, 2, 3]);
  for (const number of [1, 3, 4, 5]) await end(number);
  expect(begun).toEqual([1, 2, 3, 4, 5]);
  expect(await Promise.all(calls)).toEqual([1, 2, 3, 4, 5]);
});

test("calls over the queue's limits are rejected at once, by number and by bytes", async () => {
  const byNumber = limited();
  for (let i = 0; i < 5; i++) void byNumber.call();
  await Bun.sleep(0); // two calls start
  void byNumber.call();
  expect(await codeOf(byNumber.call())).toBe("overloaded");
  const byBytes = limited();
  for (let i = 0; i < 3; i++) void byBytes.call({}, 50);
  await Bun.sleep(0);
  expect(byBytes.begun).toEqual([1, 2]);
  expect(await codeOf(byBytes.call({}, 51))).toBe("overloaded");
  expect(await byBytes.end(1).then(() => byBytes.begun)).toEqual([1, 2, 3]);
});

test("a call that is itself over the byte limit runs alone", async () => {
  const { begun, call, end } = limited();
  void call();
  void call({}, 1_000);
  await Bun.sleep(0);
  expect(begun).toEqual([1]);
  await end(1);
  expect(begun).toEqual([1, 2]);
});

test("the data of calls that waited too long is not kept", async () => {
  const clock = new ManualClock();
  const limiter = new CallLimiter(clock, new AbortController().signal, {
    ...CALL_BOUNDS,
    running: 1,
  });
  const run = (work: () => Promise<unknown>) =>
    limiter.run(new Operation(clock, "put", {}, 1_000), 1, work);
  void run(() => new Promise(() => {}));
  const waiting = Array.from({ length: 1_000 }, () => {
    const data = new Uint8Array(1_000);
    run(async () => data).catch(() => {});
    return new WeakRef(data);
  });
  for (let turn = 0; turn < 20; turn++) {
    clock.pass(900);
    await Bun.sleep(0);
  }
  Bun.gc(true);
  await Bun.sleep(0);
  Bun.gc(true);
  expect(waiting.filter((data) => data.deref() !== undefined).length).toBeLessThan(200);
});

test("a waiting call ends with its deadline, its signal or the node, and never starts", async () => {
  const { clock, shutdown, begun, call, end } = limited({ running: 1, waiting: 10 });
  const caller = new AbortController();
  void call({ timeoutMs: Infinity });
  const late = call({ timeoutMs: 50 });
  const canceled = [call({ signal: caller.signal }), call({ signal: caller.signal })];
  const next = call({ timeoutMs: Infinity });
  const last = call({ timeoutMs: Infinity });
  await Bun.sleep(0);
  clock.pass(45); // a call needs the rest of its timeout to run
  expect(await failureOf(late)).toMatchObject({
    code: "overloaded", // `timeout` would leave the outcome unknown
    message: expect.stringContaining("put: not started within 45 ms"),
  });
  caller.abort();
  expect(await Promise.all(canceled.map(codeOf))).toEqual(["canceled", "canceled"]);
  await end(1);
  expect(begun).toEqual([1, 5]);
  expect(await Promise.race([next, "runs"])).toBe("runs");
  shutdown.abort();
  expect(await codeOf(last)).toBe("stopped");
});

test("work that throws synchronously fails its own call, and the next one runs", async () => {
  const clock = new ManualClock();
  const limiter = new CallLimiter(clock, new AbortController().signal, BOUNDS);
  const operation = new Operation(clock, "put", {}, 1_000);
  const thrown = limiter.run(operation, 1, () => {
    throw new Error("no promise");
  });
  const next = limiter.run(operation, 1, async () => "done");
  expect(String(await failureOf(thrown))).toBe("Error: no promise");
  expect(await next).toBe("done");
});

/** A limiter on the system's clock, and the number of event loop turns so far. */
function realLimiter() {
  const { clock } = systemRuntime();
  let turns = 0;
  // A timer fires at most once a millisecond, so it would miss turns.
  let counting = setImmediate(function count() {
    turns++;
    counting = setImmediate(count);
  });
  atEnd(() => clearImmediate(counting));
  const limiter = new CallLimiter(clock, new AbortController().signal);
  return { clock, limiter, turns: () => turns };
}

test("thousands of ready calls do not block the event loop", async () => {
  const { clock, limiter, turns } = realLimiter();
  const work = async () => {
    for (const end = clock.now() + 0.1; clock.now() < end;);
  };
  const one = () => limiter.run(new Operation(clock, "get", {}, 10_000), 1, work);
  await Promise.all(Array.from({ length: 1_000 }, one));
  expect(turns()).toBeGreaterThan(5); // 100 ms of work, 10 ms in each turn
});

test("thousands of expiring calls do not block the event loop", async () => {
  const { clock, limiter, turns } = realLimiter();
  const hang = () => new Promise<never>(() => {});
  for (let i = 0; i < 1_024; i++) void limiter.run(new Operation(clock, "put", {}, 1e6), 1, hang);
  await Bun.sleep(20);
  const failedIn = new Set<number>();
  const one = () =>
    limiter
      .run(new Operation(clock, "put", {}, 50), 1, hang)
      .catch(() => void failedIn.add(turns()));
  await Promise.all(Array.from({ length: 10_000 }, one));
  expect(failedIn.size).toBeGreaterThanOrEqual(10);
});
