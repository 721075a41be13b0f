import { expect, test } from "bun:test";
import { type ActivityFailure, actor, Integer, method, Rejected } from "../../../src/index.ts";
import { offlineActor } from "../../../src/testing/index.ts";
import { expectCode } from "../../kit/errors.ts";

function shopOf() {
  const world = { runs: 0, isDoneBroken: false, began: Promise.withResolvers<void>() };
  const Shop = actor({
    prefix: "shops/",
    initial: { last: "", paid: [] as number[], failures: [] as ActivityFailure[] },
    methods: {
      charge: method([Integer], (shop, step, cents) => {
        shop.last = step.start("charge", cents);
      }),
      mail: method([Integer], (shop, step, count) => {
        for (let i = 0; i < count; i++) shop.last = step.start("mail");
      }),
      cancel: method((shop, step) => step.cancel(shop.last)),
      remove: method((_shop, step) => step.delete()),
    },
    activities: {
      charge: {
        input: Integer,
        result: Integer,
        attempts: 2,
        async run({ signal }, cents) {
          world.runs++;
          world.began.resolve();
          if (cents === 0)
            await new Promise((resolve) => signal.addEventListener("abort", resolve));
          if (cents < 0) throw new Error("down");
          return cents;
        },
        done(shop, _step, cents) {
          if (world.isDoneBroken) throw new Error("broken");
          shop.paid.push(cents);
        },
        failed: (shop, _step, failure) => shop.failures.push(failure),
      },
      mail: { run() {} },
    },
  });
  return { shop: offlineActor(Shop), world };
}

test("an activity waits until the test runs it, or gives its result", async () => {
  const { shop, world } = shopOf();
  for (const cents of [1, 2]) await shop.call.charge(cents);
  await shop.passTime(3_600_000);
  const id = shop.state.last;
  expect(shop.activities[1]).toEqual({
    id,
    name: "charge",
    input: 2,
    phase: "waiting",
    attempts: 0,
    error: null,
    isCanceled: false,
  });
  await expectCode(shop.finishActivity(id, "7"), "handler_failed");
  await shop.finishActivity(id, 7);
  await shop.runActivity();
  expect([shop.state.paid, world.runs, shop.activities]).toEqual([[7, 1], 1, []]);
  await expectCode(shop.runActivity("charge"), "not_found");
});

test("failed follows the last attempt, and a rejection at once", async () => {
  const { shop } = shopOf();
  await shop.call.charge(-1);
  await expectCode(shop.runActivity(), "handler_failed");
  expect(shop.activities).toMatchObject([{ phase: "retrying", attempts: 1, error: "down" }]);
  await shop.failActivity("charge", new Error("still down"));
  await shop.call.charge(1);
  await shop.failActivity("charge", new Rejected("declined", "no funds"));
  expect(shop.state.failures).toEqual([
    { reason: "exhausted", message: "still down", code: "", hasBegun: true, attempts: 2 },
    { reason: "rejected", message: "no funds", code: "declined", hasBegun: true, attempts: 1 },
  ]);
});

test("without failed, a rejected activity stays until it is canceled", async () => {
  const { shop } = shopOf();
  await shop.call.mail(1);
  await shop.failActivity("mail", new Rejected("bounced"));
  expect(shop.activities).toMatchObject([{ phase: "failed" }]);
  await shop.call.cancel();
  expect(shop.activities).toEqual([]);
});

test("a result is not computed again if done throws", async () => {
  const { shop, world } = shopOf();
  await shop.call.charge(5);
  world.isDoneBroken = true;
  await expectCode(shop.runActivity(), "handler_failed");
  expect(shop.activities).toMatchObject([{ phase: "ending" }]);
  world.isDoneBroken = false;
  await shop.runActivity();
  expect([shop.state.paid, world.runs]).toEqual([[5], 1]);
});

test("a canceled activity fails at once if it waits, and is done if its attempt returns", async () => {
  const { shop, world } = shopOf();
  await shop.call.charge(1);
  await shop.call.cancel();
  expect(shop.state.failures).toMatchObject([{ reason: "canceled", hasBegun: false }]);
  await shop.call.charge(0);
  const running = shop.runActivity();
  await world.began.promise;
  expect(shop.activities).toMatchObject([{ phase: "running" }]);
  await shop.call.cancel();
  await running;
  expect([shop.state.paid, shop.state.failures.length, shop.activities]).toEqual([[0], 1, []]);
});

test("a deletion signals the attempt, whose result does not create the actor again", async () => {
  const { shop, world } = shopOf();
  await shop.call.charge(0);
  const running = shop.runActivity();
  await world.began.promise;
  await shop.call.remove();
  await running;
  expect([shop.stored, shop.activities]).toEqual([null, []]);
});

test("a step that exceeds 1,000 unfinished activities changes nothing", async () => {
  const { shop } = shopOf();
  await shop.call.mail(1_000);
  const { stored } = shop;
  await expectCode(shop.call.mail(1), "too_large");
  expect([shop.stored, shop.activities.length]).toEqual([stored, 1_000]);
});

test("passTime runs activities if asked, each attempt after its pause, between the alarms", async () => {
  const seen: string[] = [];
  const nowMs = (): number => job.time.getTime();
  const Job = actor({
    prefix: "jobs/",
    initial: {},
    methods: { go: method((_job, step) => step.setAlarm(500, "start")) },
    alarms: {
      start(_job, step) {
        step.start("work");
        step.setAlarm(2_000, "note");
      },
      note: (_job, { time }) => seen.push(`alarm ${time.getTime()}`),
    },
    activities: {
      work: {
        run({ attempt }) {
          seen.push(`attempt ${nowMs()}`);
          if (attempt < 3) throw new Error("failing on purpose");
        },
        done: (_job, { time }) => seen.push(`done ${time.getTime()}`),
      },
    },
  });
  const job = offlineActor(Job, { time: new Date(0) });
  await job.call.go();
  await job.passTime(10_000, { runActivities: true });
  expect(seen).toEqual(["attempt 500", "attempt 1500", "alarm 2500", "attempt 3500", "done 3500"]);
});
