// A failover or a node's stop must not change how an attempt counts.
import { expect, spyOn, test } from "bun:test";
import type { DescMethod } from "@bufbuild/protobuf";
import type { ClientWaits } from "../../../src/claims/admin/client-waits.ts";
import { HedgerowService, RunService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { scheduleRoutes } from "../../../src/http/api/schedules.ts";
import type { RunResult } from "../../../src/portable/jobs/call-job.ts";
import type { PeerRoute, ServedCall } from "../../../src/rpc/port.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { MINUTE_MS, ScheduleStory, takes } from "./schedule-story.ts";

const RULES = { timeZone: "UTC", timeoutMs: 3_000, retries: 1 };

function requestFor(name: string) {
  const definition = defineSchedule(name, "* * * * *", RULES);
  return { definition, worker: "python", isDeclared: true, waitMs: MINUTE_MS };
}

/** Begins an attempt at a follower. `send` passes a request for that attempt to the node's handler. */
function beginAttempt(ownTimer: boolean | undefined) {
  const story = new ScheduleStory({ nodes: 2 });
  const { schedules } = story.follower().core;
  const token = story.value(schedules.clients.acquire(requestFor("job"), {})).leased?.token;
  const routes = scheduleRoutes(schedules, {} as ClientWaits, () => "");
  const call = { timeoutMs: 4_000, signal: new AbortController().signal } as ServedCall;
  const send = (method: DescMethod, request: object) =>
    (routes.find((route) => route.method === method) as PeerRoute).handle(request, call);
  return { story, send, attempt: { name: "job", token, ownTimer } };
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
    const run = story.value(
      clients.finish("job", token, { outcome }, { timeoutMs: 20_000, ownTimer: true }),
    );
    expect(run.outcome).toBe(outcome);
  },
);

test("the renewals of an attempt whose outcome waits do not end it", () => {
  const story = new ScheduleStory({ nodes: 2 });
  const { clients } = story.follower().core.schedules;
  const token = story.value(clients.acquire(requestFor("job"), {})).leased?.token as string;
  for (let i = 0; i < 10; i++) {
    story.pass(3_000);
    story.value(clients.renew("job", token, { ownTimer: true }));
  }
  story.value(clients.finish("job", token, { outcome: "ok" }, { ownTimer: true }));
  expect(story.history()).toEqual(["22:14 #1 ok"]);
});

test.each([
  [undefined, "ok", "timed_out"],
  [undefined, "failed", "timed_out"],
  [undefined, "interrupted", "timed_out"],
  [false, "ok", "timed_out"],
  [true, "ok", "ok"],
])("with ownTimer %p, a late outcome %s is recorded as %s", (ownTimer, outcome, recorded) => {
  const { story, send, attempt } = beginAttempt(ownTimer);
  story.pass(RULES.timeoutMs + 500);
  story.value(send(HedgerowService.method.finishRun, { ...attempt, outcome }));
  expect(story.history()).toEqual([`22:14 #1 ${recorded}`]);
});

test.each([
  ["RenewRun", undefined, 5],
  ["RenewRuns", undefined, 5],
  ["RenewRun", true, 60],
  ["RenewRuns", true, 60],
])("%s with ownTimer %p fails %d s after the timeout", (method, ownTimer, seconds) => {
  const { story, send, attempt } = beginAttempt(ownTimer);
  const renew = () =>
    method === "RenewRun"
      ? send(HedgerowService.method.renewRun, attempt).catch((error) => ({
          lost: error.code === "claim_lost",
        }))
      : send(RunService.method.renewRuns, { runs: [attempt] }).then(
          (response) => Object(response).renewals[0],
        );
  story.pass(RULES.timeoutMs);
  for (let passed = 0; passed < seconds; passed++) {
    expect(story.value(renew())).toMatchObject({ timedOut: true });
    story.pass(1_000);
  }
  expect(story.value(renew())).toMatchObject({ lost: true });
  expect(story.history()).toEqual(["22:14 #1 timed_out"]);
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
