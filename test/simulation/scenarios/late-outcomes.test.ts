// A failover or a node's stop must not change how an attempt counts.
import { expect, spyOn, test } from "bun:test";
import type { RunResult } from "../../../src/portable/call-job.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { MINUTE_MS, ScheduleStory, takes } from "./schedule-story.ts";

const RULES = { timeZone: "UTC", timeoutMs: 3_000, retries: 1 };

function requestFor(name: string) {
  const definition = defineSchedule(name, "* * * * *", RULES);
  return { definition, worker: "python", isDeclared: true, waitMs: MINUTE_MS };
}

test.each<RunResult["outcome"]>(["ok", "failed", "interrupted", "timed_out"])(
  "if the leader crashes, a client's outcome %s is recorded although it arrives after the timeout",
  (outcome) => {
    const story = new ScheduleStory({ nodes: 2 });
    const [leader, follower] = story.leaderFirst();
    const token = story.value(leader.core.schedules.clients.acquire(requestFor("job"), {})).leased
      ?.token as string;
    story.pass(2_000);
    story.cluster.crash(leader);
    story.pass(1_500);
    const { clients } = follower.core.schedules;
    const run = story.value(clients.finish("job", token, { outcome }, { timeoutMs: 20_000 }));
    expect(run.outcome).toBe(outcome);
  },
);

test("the renewals of an attempt whose outcome waits do not end it", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const { clients } = story.follower().core.schedules;
  const token = story.value(clients.acquire(requestFor("job"), {})).leased?.token as string;
  for (let i = 0; i < 10; i++) {
    story.pass(3_000);
    story.value(clients.renew("job", token, {}));
  }
  story.value(clients.finish("job", token, { outcome: "ok" }, {}));
  expect(story.history()).toEqual(["22:14 #1 ok"]);
});

test("if the leader crashes, a library's job that has returned in time is ok", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [leader, follower] = story.leaderFirst();
  story.declare({ ...RULES, job: takes(2_000) }, [follower]);
  story.untilCalls(1);
  story.pass(1_500);
  story.cluster.crash(leader);
  story.pass(30_000);
  expect(story.history()).toEqual(["22:14 #1 ok"]);
});

test("a node that stops while it begins a client's attempt withdraws that attempt", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const [leader, follower] = story.leaderFirst();
  const { clients } = leader.core.schedules;
  story.value(clients.acquire({ ...requestFor("job"), waitMs: 0 }, {}));
  const put = leader.core.log.put.bind(leader.core.log);
  const slowPut = spyOn(leader.core.log, "put").mockImplementation(async (...args) => {
    const written = await put(...args);
    await new Promise((resolve) => leader.machine.schedule(300, () => resolve(null)));
    return written;
  });
  const refused = clients.acquire(requestFor("job"), {}).catch((error) => error.code);
  story.until("the attempt's put", MINUTE_MS, () => slowPut.mock.calls.length > 0);
  story.pass(100);
  const next = follower.core.schedules.clients.acquire(requestFor("job"), {});
  story.cluster.stop(leader);
  expect(story.value(next).leased?.run.attempt).toBe(1);
  expect(story.value(refused)).toBe("stopped");
  expect(story.history()).toEqual(["22:14 #1 running"]);
});

test("a node that stops while polls wait for their turn logs no warning", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const node = story.follower();
  const wanted = Array.from({ length: 80 }, (_, n) => requestFor(`job-${n}`));
  const waiting = node.core.schedules.clients.awaitDue(wanted, MINUTE_MS, {});
  story.cluster.stop(node);
  expect(story.outcome(waiting).error?.code).toBe("stopped");
  story.pass(5_000);
  expect(story.lines).toEqual([]);
});
