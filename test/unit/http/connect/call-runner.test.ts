import { expect, test } from "bun:test";
import type { MethodImplSpec } from "@connectrpc/connect";
import { HedgerowError } from "../../../../src/errors.ts";
import { publicError } from "../../../../src/rpc/errors.ts";
import { CallContext } from "../../../../src/http/connect/call-context.ts";
import { type ReplySink, CallRunner } from "../../../../src/http/connect/call-runner.ts";
import { EventLoopBudget } from "../../../../src/concurrency/event-loop-budget.ts";
import { Echo } from "../../../kit/rpc/echo.ts";
import { runtime } from "../../../kit/rpc/nodes.ts";

const { clock } = runtime;
/** A busy machine must not use up the budget of a tick, which would divide the replies in another way. */
const stoppedClock = Object.create(clock, { now: { value: () => 0 } });

type Answers = AsyncIterable<{ data: Uint8Array }>;

/** Records replies. `full` delays the end of a flush. */
class Sink implements ReplySink {
  readonly opened = Promise.resolve();
  readonly flushes: number[][] = [];
  full: Promise<void> | undefined;
  #kept: number[] = [];

  constructor(private readonly room = Infinity) {}

  add(answer: { data: Uint8Array }): boolean {
    this.#kept.push(answer.data[0] as number);
    return this.#kept.length < this.room;
  }

  flush(): Promise<void> | undefined {
    this.flushes.push(this.#kept);
    this.#kept = [];
    return this.full;
  }

  get kept(): readonly number[] {
    return this.#kept;
  }
}

function runOf(answers: () => Answers, budgetClock = clock) {
  const never = new AbortController().signal;
  const context = new CallContext({
    method: Echo.method.both,
    protocolName: "connect",
    url: "http://127.0.0.1/",
    requestHeader: new Headers(),
    caller: never,
    shutdown: never,
    clock,
  });
  const spec = {
    kind: "bidi_streaming",
    method: Echo.method.both,
    impl: answers,
  } as MethodImplSpec;
  const requests = (async function* (): AsyncGenerator<never> {})();
  return {
    run: new CallRunner({
      spec,
      requests,
      context,
      clock,
      budget: new EventLoopBudget(budgetClock),
      publicError,
    }),
    context,
  };
}

/** Replies that are available without a wait, like those of an inbox. */
function ready(count: number, onLeft: () => void = () => {}): Answers {
  let sent = 0;
  const next = async () =>
    sent < count
      ? { done: false as const, value: { data: Uint8Array.of(sent++) } }
      : { done: true as const, value: undefined };
  const leave = async () => {
    onLeft();
    return { done: true as const, value: undefined };
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: leave }) };
}

/** Resolves after all microtasks. */
const settled = () => new Promise((resolve) => setImmediate(resolve));

test("available messages are sent together", async () => {
  const sink = new Sink(3);
  const { run, context } = runOf(() => ready(8), stoppedClock);
  expect(await run.into(sink)).toBeUndefined();
  expect(sink.flushes).toEqual([
    [0, 1, 2],
    [3, 4, 5],
  ]);
  expect(sink.kept).toEqual([6, 7]);
  expect(context.signal.aborted).toBe(true);
});

test("available messages are sent before the handler waits for the next one", async () => {
  const more = Promise.withResolvers<void>();
  const sink = new Sink();
  const { run } = runOf(async function* () {
    yield { data: Uint8Array.of(1) };
    await more.promise;
    yield { data: Uint8Array.of(2) };
  });
  const ended = run.into(sink);
  await settled();
  expect(sink.flushes).toEqual([[1]]);
  more.resolve();
  await ended;
  expect([...sink.flushes.flat(), ...sink.kept]).toEqual([1, 2]);
});

test("a full sink gets no more messages", async () => {
  const sink = new Sink(2);
  const room = Promise.withResolvers<void>();
  sink.full = room.promise;
  const { run } = runOf(() => ready(6), stoppedClock);
  const ended = run.into(sink);
  await settled();
  expect(sink.flushes).toEqual([[0, 1]]);
  sink.full = undefined;
  room.resolve();
  await ended;
  expect(sink.flushes.flat()).toEqual([0, 1, 2, 3, 4, 5]);
});

test("a handler's error ends the stream, after its replies", async () => {
  const sink = new Sink();
  const { run, context } = runOf(async function* () {
    yield { data: Uint8Array.of(1) };
    throw new HedgerowError("no_leader", "nobody leads");
  });
  expect(await run.into(sink)).toMatchObject({ code: "no_leader" });
  expect([...sink.flushes.flat(), ...sink.kept]).toEqual([1]);
  expect(context.signal.reason).toMatchObject({ rawMessage: "nobody leads" });
});

test("a caller that leaves ends the handler, even during a step", async () => {
  let left = 0;
  const never: Answers = {
    [Symbol.asyncIterator]: () => ({
      next: () => new Promise(() => {}),
      return: async () => {
        left++;
        return { done: true as const, value: undefined };
      },
    }),
  };
  const { run, context } = runOf(() => never);
  void run.into(new Sink());
  run.leave();
  await run.started;
  expect(left).toBe(1);
  expect(context.signal.aborted).toBe(true);
});

test("an endless handler yields to the event loop", async () => {
  const { run } = runOf(() => ready(Infinity));
  let turns = 0;
  const turn = () => {
    if (++turns < 3) setTimeout(turn, 0);
    else run.leave();
  };
  setTimeout(turn, 0);
  await run.into(new Sink(4));
  expect(turns).toBe(3);
});

test("after its caller has left, a handler is not asked for more", async () => {
  let left = 0;
  const sink = new Sink(1);
  const room = Promise.withResolvers<void>();
  sink.full = room.promise;
  const { run } = runOf(() => ready(9, () => void left++));
  const ended = run.into(sink);
  await settled();
  run.leave();
  room.resolve();
  await ended;
  expect([sink.flushes.length, left]).toEqual([1, 1]);
});
