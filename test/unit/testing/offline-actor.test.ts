import { expect, test } from "bun:test";
import { inspect } from "node:util";
import type { CallableActor } from "../../../src/api/actor-handles.ts";
import { actor, keyState, method } from "../../../src/index.ts";
import { offlineActor, offlineKey } from "../../../src/testing/index.ts";
import { failureOf } from "../../kit/wait.ts";

type Calls = Record<"open" | "bid", { "~call": (...args: unknown[]) => Promise<unknown> }>;
const EXAMPLE = "../../../examples/actors/auction.mjs"; // this project's type check reads no JavaScript
const Auction: CallableActor<Record<string, unknown>, Calls> = (await import(EXAMPLE)).Auction;
const NOON = new Date("2030-01-01T12:00:00Z");
const after = (ms: number) => new Date(NOON.getTime() + ms);

test("the auction takes higher bids until its alarm closes it", async () => {
  const auction = offlineActor(Auction, { time: NOON });
  expect([auction.state.status, auction.stored, auction.alarmTime]).toEqual(["new", null, null]);
  expect(await auction.call.open(60)).toBeNull();
  expect(auction.alarmTime).toEqual(after(60_000));
  auction.advance(59_999);
  expect(await auction.call.bid("ann", 10)).toBe(10);
  expect(await failureOf(auction.call.bid("bob", 10))).toMatchObject({
    rejection: { code: "too_low" },
  });
  await auction.ringAlarm();
  expect([auction.time, auction.alarmTime]).toEqual([after(60_000), null]);
  const deadline = "2030-01-01T12:01:00.000Z";
  expect(auction.state).toEqual({ status: "closed", price: 10, bidder: "ann", deadline });
});

test("the auction refuses a wrong and a missing argument at run time", async () => {
  const auction = offlineActor(Auction, {
    state: { status: "open", deadline: "2999-01-01T00:00:00Z" },
  });
  const { bid } = auction.call;
  for (const [args, problem] of [
    [["ann", "lots"], "bid: argument 2: expected an integer, got a string"],
    [["ann"], "bid: expected 2 arguments, got 1"],
    [["ann", new Date()], "bid: argument 2 is an instance of Date"],
    [[undefined, 1], "bid: argument 1 is undefined"],
  ] as const) {
    const message = expect.stringContaining(problem);
    expect(await failureOf(bid(...args))).toMatchObject({ code: "invalid_argument", message });
  }
  expect(auction.state.price).toBe(0);
});

test("a call first fires a due alarm, and never gets its error", async () => {
  const attempts: number[] = [];
  const Timer = actor({
    prefix: "timers/",
    initial: { rings: 0 },
    methods: { start: method((_, step) => step.setAlarm(5)), read: method(({ rings }) => rings) },
    onAlarm(timer, step) {
      if (attempts.push(step.attempt) === 1) throw new Error("failing on purpose");
      timer.rings++;
    },
  });
  const timer = offlineActor(Timer, { time: NOON });
  await timer.call.start();
  timer.time = after(4);
  expect([await timer.call.read(), attempts]).toEqual([0, []]);
  timer.advance(1);
  expect([await timer.call.read(), await timer.call.read(), attempts]).toEqual([0, 1, [1, 2]]);
});

test("past times become the present, so their alarms fire by name", async () => {
  const Late = actor({
    prefix: "late/",
    initial: { fired: "" },
    methods: {
      start: method((_, step) => {
        step.setAlarmAt(after(-2), "b");
        step.setAlarmAt(after(-1), "a");
      }),
    },
    alarms: {
      a(state, step) {
        state.fired = `a, before b at ${step.alarmTimeOf("b")?.toISOString()}`;
      },
      b() {},
    },
  });
  const late = offlineActor(Late, { time: NOON });
  await late.call.start();
  expect([late.alarmTimeOf("a"), late.alarmTimeOf("b")]).toEqual([NOON, NOON]);
  await late.ringAlarm();
  expect(late.state.fired).toBe(`a, before b at ${NOON.toISOString()}`);
});

test("a stored value tests migrate, and a given state has the current version", async () => {
  const Show = actor({
    prefix: "shows/",
    initial: { takings: 0 },
    version: 2,
    migrate: ({ revenue }) => ({ takings: revenue }),
    methods: { sell: method((show) => ++show.takings) },
  });
  const show = offlineActor(Show, { stored: { revenue: 500 } });
  expect([show.state.takings, await show.call.sell()]).toEqual([500, 501]);
  expect(show.stored).toBe('{"__hedgerow_version":2,"takings":501}');
  expect(offlineActor(Show, { state: { takings: 7 } }).state.takings).toBe(7);
  const newer = offlineActor(Show, { stored: '{"__hedgerow_version":3}' });
  expect(await failureOf(newer.call.sell())).toMatchObject({ code: "no_handler" });
  expect(inspect(show)).toContain("sell");
});

test.each<[object, string]>([
  [{ state: {}, stored: "{}" }, "exclude each other"],
  [{ time: 5 }, "time is invalid"],
  [{ id: "" }, "the id is empty"],
  [{ key: "7" }, 'no option "key"'],
])("offlineActor refuses %j", (options, problem) => {
  expect(() => offlineActor(Auction, options)).toThrow(problem);
});

test("an offline key's alarm moves its time, but no message fires it", async () => {
  const handlers = keyState({
    initial: { rungAt: 0, shownAt: 0 },
    onMessage(state, _, step) {
      state.shownAt = step.alarmTime?.getTime() ?? 0;
      if (step.alarmTime === null) step.setAlarm(3_600_000);
    },
    onAlarm(state, step) {
      state.rungAt = step.time.getTime();
    },
  });
  const set = offlineKey(handlers, { time: NOON });
  await set.send("");
  set.time = after(7_200_000);
  await set.send("");
  expect(set.state).toEqual({ rungAt: 0, shownAt: after(3_600_000).getTime() });
  await set.ringAlarm();
  expect(set.state?.rungAt).toBe(after(7_200_000).getTime());

  const start = Date.now();
  const following = offlineKey(handlers);
  await following.send("");
  await following.ringAlarm();
  expect(following.state?.rungAt).toBeGreaterThanOrEqual(start + 3_600_000);
  await following.send("");
  await following.send("");
  expect(following.state?.shownAt).toBeLessThanOrEqual(Date.now() + 3_600_000); // as in 0.6.0
});

test("named alarms have their own times and attempts, and the due ones fire in order before a call", async () => {
  const Plan = actor({
    prefix: "plans/",
    initial: { steps: [] as string[] },
    methods: {
      start: method((_plan, step) => {
        step.setAlarm(2_000, "renew");
        step.setAlarm(2_000, "remind");
        step.setAlarm(1_000, "charge");
      }),
      read: method((plan, step) => [...plan.steps, `${step.alarmTimeOf("charge")?.toISOString()}`]),
      typo: method((_plan, step) => step.setAlarm(0, "chrage" as never)),
    },
    alarms: {
      charge(plan, step) {
        if (step.attempt < 2) throw new Error("declined");
        plan.steps.push("charge");
      },
      renew: (plan) => plan.steps.push("renew"),
      remind(plan, step) {
        plan.steps.push("remind");
        step.setAlarm(0, "remind");
      },
    },
  });
  const plan = offlineActor(Plan, { time: NOON });
  await plan.call.start();
  expect([plan.alarmTime, plan.alarmTimeOf("renew")]).toEqual([null, after(2_000)]);
  expect(await plan.call.read()).toEqual([after(1_000).toISOString()]);
  expect(await failureOf(plan.call.typo())).toMatchObject({ code: "handler_failed" });
  expect(await failureOf(plan.ringAlarm())).toMatchObject({ message: "declined" });
  plan.advance(1_000);
  expect(await plan.call.read()).toEqual(["charge", "remind", "renew", "undefined"]);
  expect(await failureOf(plan.ringAlarm("charge"))).toMatchObject({ code: "not_found" });
  expect(() => plan.alarmTimeOf("chrage")).toThrow("no alarm has the name");
});

test.each<[object, string]>([
  [{ "two words": () => {} }, "invalid name"],
  [{ charge: {} }, "has no handler"],
  [{ charge: { run() {}, retries: 3 } }, 'no option "retries"'],
  [{ charge: { run() {}, attempts: 0 } }, "attempts is invalid"],
  [{ charge: { run() {}, firstPauseMs: 2, longestPauseMs: 1 } }, "exceeds the longest"],
  [Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`a${i}`, () => {}])), "at most 16"],
])("invalid named alarms are refused (%#)", (alarms, problem) => {
  const handlers = { initial: {}, onMessage() {}, alarms: alarms as never };
  expect(() => offlineKey(handlers)).toThrow(problem);
});

const Ticker = actor({
  prefix: "tickers/",
  initial: { ticks: 0 },
  methods: {
    start: method((ticker, step) => {
      step.setAlarm(10);
      return ticker.ticks;
    }),
  },
  onAlarm(ticker, step) {
    ticker.ticks++;
    step.setAlarm(10);
  },
});

test("after an outage, passing time fires the overdue alarm once, and then each on time", async () => {
  const ticker = offlineActor(Ticker, { time: NOON });
  await ticker.call.start();
  ticker.advance(1_000);
  await ticker.passTime(25);
  expect([ticker.state.ticks, ticker.time, ticker.alarmTime]).toEqual([
    3,
    after(1_025),
    after(1_030),
  ]);
});

test("the retry of a call with an id fires no due alarm", async () => {
  const ticker = offlineActor(Ticker, { time: NOON });
  await ticker.with({ id: "1" }).start();
  ticker.advance(10);
  expect([await ticker.with({ id: "1" }).start(), ticker.state.ticks]).toEqual([0, 0]);
  expect(await ticker.with({ id: "2" }).start()).toBe(1);
});

test.each([-1, 0.5, NaN, 9e15, "1"])("passTime refuses %p", async (ms) => {
  await expect(offlineActor(Ticker).passTime(ms as number)).rejects.toThrow(
    "passTime: the duration is invalid",
  );
});

test("step.node fails in a pure actor's method, even with the option node", async () => {
  const Pure = actor({
    prefix: "pure/",
    pure: true,
    initial: {},
    methods: { own: method((_state, step) => step.node.owned(step.key) !== null) },
  });
  const offline = offlineActor(Pure, { node: { owned: () => null } as never });
  await expect(offline.call.own()).rejects.toThrow("in an activity or an alarm, or remove pure");
});
