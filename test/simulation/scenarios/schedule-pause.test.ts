import { expect, setDefaultTimeout, test } from "bun:test";
import type { ScheduleInfo } from "../../../src/api/schedules.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import {
  DAY_MS,
  type JobCall,
  MINUTE_MS,
  ScheduleStory,
  takes,
  untilAborted,
} from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const PAUSED = "the schedule was paused";

function pause(story: ScheduleStory, node = story.anyNode): ScheduleInfo {
  return story.value(node.core.schedules.admin.pause("job"));
}

function resume(story: ScheduleStory): ScheduleInfo {
  return story.value(story.anyNode.core.schedules.admin.resume("job"));
}

function listed(story: ScheduleStory): ScheduleInfo | undefined {
  return story.value(story.anyNode.core.schedules.admin.list())[0];
}

function restart(story: ScheduleStory, node: SimulatedNode): void {
  story.cluster.restart(node);
  story.until("the node runs", 20_000, () => node.core.running);
}

test.each([true, false])(
  "a pause outlasts a leader's crash and new declarations, and no time is made up for (catchUp: %p)",
  (catchUp) => {
    const story = new ScheduleStory();
    story.declare({ catchUp });
    story.untilCalls(1);
    story.pass(1_000);
    const { pausedAt, next } = pause(story);
    expect([pausedAt, next]).toEqual([expect.any(Date), null]);
    const nodes = story.leaderFirst();
    for (const node of nodes) {
      if (node === nodes[0]) story.cluster.crash(node);
      else story.cluster.stop(node);
      story.pass(MINUTE_MS);
      restart(story, node);
      story.declare({ catchUp }, [node]);
    }
    story.pass(5_000);
    expect(pause(story).pausedAt).toEqual(pausedAt);
    expect(resume(story)).toMatchObject({ pausedAt: null, next: new Date("2023-11-14T22:18Z") });
    story.untilCalls(2);
    story.pass(1_000);
    const skipped = ["22:15 #0 skipped", "22:16 #0 skipped", "22:17 #0 skipped"];
    expect(story.history()).toEqual(["22:14 #1 ok", ...skipped, "22:18 #1 ok"]);
    expect(story.runs()[1]?.error).toBe(PAUSED);
    expect(story.messages).not.toContain("scheduled times were skipped");
  },
);

test("a pause and its end without any worker leave no time to make up for", () => {
  const story = new ScheduleStory();
  const end = story.declare();
  story.untilCalls(1);
  story.pass(1_000);
  end();
  pause(story);
  story.pass(2 * MINUTE_MS);
  expect(resume(story).next).toEqual(new Date("2023-11-14T22:17Z"));
  story.declare();
  story.pass(5_000);
  expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #0 skipped", "22:16 #0 skipped"]);
});

test("a time after the end of a pause is made up for, though no worker ran at the resumption", () => {
  const story = new ScheduleStory();
  const end = story.declare({ catchUp: true });
  story.untilCalls(1);
  story.pass(1_000);
  end();
  pause(story);
  story.pass(MINUTE_MS);
  resume(story);
  story.pass(MINUTE_MS + 10_000);
  story.declare({ catchUp: true });
  story.pass(5_000);
  expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #0 skipped", "22:16 #1 ok"]);
});

test("a schedule that is declared with another expression stays paused", () => {
  const story = new ScheduleStory();
  const end = story.declare();
  pause(story);
  end();
  story.declare({ cron: "*/2 * * * *" });
  story.pass(3 * MINUTE_MS);
  expect(listed(story)).toMatchObject({ cron: "*/2 * * * *", pausedAt: expect.any(Date) });
  expect(story.history()).toEqual(["22:14 #0 skipped", "22:16 #0 skipped"]);
});

test("a running attempt outlasts a pause, which is listed at once", () => {
  const story = new ScheduleStory();
  story.declare({ job: takes(90_000) });
  const { run } = story.untilCalls(1);
  expect(pause(story).runs).toMatchObject([{ outcome: null }]);
  expect(listed(story)?.pausedAt).toEqual(expect.any(Date));
  story.pass(80_000);
  expect(run.signal.aborted).toBe(false);
  story.pass(50_000);
  expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #0 skipped", "22:16 #0 skipped"]);
  resume(story);
  expect(story.untilCalls(2).run.time).toEqual(new Date("2023-11-14T22:17Z"));
});

test("a pause within one attempt skips its times, and keeps the attempt's retry", () => {
  const story = new ScheduleStory();
  const failsOnce = async (call: JobCall) => {
    if (story.calls.length > 1) return;
    await takes(90_000)(call);
    throw new Error("no paper");
  };
  story.declare({ job: failsOnce, retries: 1 });
  story.untilCalls(1);
  pause(story);
  story.pass(70_000);
  resume(story);
  story.untilCalls(3);
  expect(story.attempts).toEqual(["22:14 #1", "22:14 #2", "22:16 #1"]);
  expect(story.history()).toContain("22:15 #0 skipped");
});

test("a pause cancels a pending retry", () => {
  const story = new ScheduleStory();
  story.declare({ job: () => Promise.reject(new Error("no paper")), retries: 5 });
  story.untilCalls(3);
  story.pass(500);
  pause(story);
  story.pass(10_000);
  resume(story);
  story.pass(20_000);
  expect(story.history().slice(2)).toEqual(["22:14 #3 failed", "22:14 #0 skipped"]);
});

test("an attempt that crashes in a pause is not repeated", () => {
  const story = new ScheduleStory();
  story.declare({ job: untilAborted });
  const { node } = story.untilCalls(1);
  pause(story);
  story.cluster.crash(node);
  story.pass(30_000);
  resume(story);
  story.pass(10_000);
  expect(story.history()).toEqual(["22:14 #1 interrupted", "22:14 #0 skipped"]);
});

test("a pause that races with the start of an attempt either prevents or reports it", () => {
  const story = new ScheduleStory({ postgres: true });
  story.declare({ job: takes(3_000) });
  const results = new Set<string>();
  for (let offsetMs = -40; offsetMs <= 60; offsetMs += 5) {
    const node = story.cluster.nodes[Math.abs(offsetMs) % 3] as SimulatedNode;
    const before = story.calls.length;
    story.pass(MINUTE_MS - ((node.machine.wallMicros() / 1e3) % MINUTE_MS) + offsetMs);
    const isRunning = pause(story, node).runs[0]?.outcome === null;
    story.pass(10_000);
    expect([offsetMs, story.calls.length - before]).toEqual([offsetMs, Number(isRunning)]);
    expect(listed(story)?.pausedAt).not.toBeNull();
    results.add(isRunning ? "reported" : "prevented");
    resume(story);
  }
  expect(results).toEqual(new Set(["prevented", "reported"]));
});

test("a run by hand works in a pause, and a resumption during that run takes effect", () => {
  const story = new ScheduleStory();
  story.declare({ job: takes(5_000) });
  pause(story);
  const runNow = () => story.value(story.anyNode.core.schedules.admin.runNow("job"));
  runNow();
  story.pass(MINUTE_MS);
  expect(story.runs().map(({ outcome }) => outcome)).toEqual(["ok", "skipped"]);
  runNow();
  resume(story);
  expect(story.untilCalls(3).run.time).toEqual(new Date("2023-11-14T22:15Z"));
});

test("a client gets no run of a paused schedule", () => {
  const story = new ScheduleStory();
  const definition = defineSchedule("job", "* * * * *", { timeZone: "UTC" });
  const acquire = (waitMs: number) => {
    const request = { definition, worker: "client", isDeclared: false, waitMs };
    return story.value(story.follower().core.schedules.clients.acquire(request, {})).leased;
  };
  acquire(0);
  pause(story);
  expect(acquire(50_000)).toBeNull();
  resume(story);
  expect(acquire(55_000)?.run.time).toBe(Date.parse("2023-11-14T22:15Z"));
});

test("a long pause has 10 entries, and displaces no earlier run", () => {
  const story = new ScheduleStory({ nodes: 1 });
  story.declare();
  story.untilCalls(1);
  story.pass(1_000);
  pause(story);
  story.pass(25 * MINUTE_MS);
  story.leap(365 * DAY_MS);
  story.settledLeader();
  story.pass(MINUTE_MS);
  const runs = story.runs();
  expect(runs.map(({ outcome }) => outcome)).toEqual(["ok", ...Array(10).fill("skipped")]);
  expect(runs.at(-1)).toMatchObject({
    time: new Date("2023-11-14T22:24Z"),
    error: `${PAUSED}, as for all times up to 2024-11-13T22:41:00.000Z`,
  });
});

test("a deletion removes the pause", () => {
  const story = new ScheduleStory();
  const end = story.declare({ job: takes(5_000) });
  story.untilCalls(1);
  pause(story);
  story.pass(10_000);
  end();
  story.value(story.anyNode.core.schedules.admin.delete("job"));
  const { keys } = story.value(story.anyNode.core.log.reader.keys({ prefix: "__schedule/" }));
  expect(keys).toEqual([]);
  story.declare();
  story.untilCalls(2);
});
