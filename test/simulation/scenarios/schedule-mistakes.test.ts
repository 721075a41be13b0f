// Schedules beside users' keys, names that are declared twice, requests at awkward moments, and deletion.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { SCHEDULE_LEASE_MS } from "../../../src/schedules/schedule-worker.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS, ScheduleStory, takes, untilAborted } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const NIGHTLY = { cron: "30 2 * * *" };
const fail = () => Promise.reject(new Error("no paper"));

describe("a user's value in the schedule's key", () => {
  const VALUES: [unknown][] = [
    ["mine"],
    [{ time: 4e12, room: "A" }],
    [{ title: "shopping", done: true }],
  ];
  const put = (story: ScheduleStory, value: unknown) =>
    story.value(story.anyNode.core.log.put("schedule/job", JSON.stringify(value)));

  test.each(VALUES)(
    "%j from before the declaration stays, with one warning; the job runs",
    (value) => {
      const story = new ScheduleStory({ nodes: 1 });
      put(story, value);
      story.declare();
      story.pass(2 * MINUTE_MS);
      expect([story.history(), story.progress()]).toEqual([["22:14 #1 ok", "22:15 #1 ok"], value]);
      expect(story.value(story.anyNode.core.schedules.admin.list())).toMatchObject([
        { name: "job" },
      ]);
      expect(story.messages).toEqual([expect.stringContaining("has another value")]);
    },
  );

  test.each([
    ["during a run", 1_000],
    ["between two runs", 10_000],
  ])("a value that is put %s stays, and each time runs once", (_, afterMs) => {
    const story = new ScheduleStory();
    story.declare({ job: takes(5_000) });
    story.untilCalls(1);
    story.pass(afterMs);
    put(story, "mine");
    story.pass(MINUTE_MS + 10_000);
    expect([story.history(), story.progress()]).toEqual([["22:14 #1 ok", "22:15 #1 ok"], "mine"]);
    expect([...new Set(story.messages)]).toEqual([expect.stringContaining("has another value")]);
  });
});

describe("names", () => {
  test("a second declaration on one node is refused, and the first goes on", () => {
    const story = new ScheduleStory({ nodes: 1 });
    story.declare();
    expect(() => story.declare(NIGHTLY)).toThrow('schedule "job" is declared twice');
    story.untilCalls(1);
  });

  test("a name that is declared again after its end gets no warning", () => {
    const story = new ScheduleStory({ nodes: 1 });
    story.declare(NIGHTLY)();
    story.declare();
    story.untilCalls(1);
    expect(story.messages).toEqual([]);
  });

  test("an empty name works as in earlier releases, with a warning", () => {
    const story = new ScheduleStory({ nodes: 1 });
    const { schedules } = story.anyNode.core;
    schedules.add("", "* * * * *", () => {});
    story.pass(MINUTE_MS);
    expect(story.value(schedules.admin.runs(""))).toMatchObject([{ outcome: "ok" }]);
    expect(story.messages).toEqual([expect.stringContaining("empty name")]);
  });

  test("the history of an unknown name is not_found", () => {
    const story = new ScheduleStory({ nodes: 1 });
    const { admin } = story.anyNode.core.schedules;
    expect(story.outcome(admin.runs("job")).error?.code).toBe("not_found");
  });
});

describe("runs by hand", () => {
  test("right after its declaration a schedule is listed, has a history, and runs", () => {
    const story = new ScheduleStory();
    const { admin } = story.anyNode.core.schedules;
    story.declare(NIGHTLY, [story.anyNode]);
    const calls = Promise.all([admin.list(), admin.runs("job"), admin.runNow("job")]);
    expect(story.value(calls)).toMatchObject([
      [{ ...NIGHTLY, next: new Date("2023-11-15T02:30Z") }],
      [],
      { manual: true },
    ]);
  });

  test("while the lock has a holder without a run, a request waits for the lock", () => {
    const story = new ScheduleStory();
    const [operator, holder] = story.leaderFirst();
    story.declare(NIGHTLY, [operator]);
    story.pass(1_000);
    story.value(holder.core.locks.lock("schedule/job", { leaseMs: SCHEDULE_LEASE_MS }).acquire());
    story.cluster.crash(holder);
    expect(story.value(operator.core.schedules.admin.runNow("job")).manual).toBe(true);
  });

  test("a second request before the first has begun is not told that the job runs", () => {
    const story = new ScheduleStory();
    const { admin } = story.anyNode.core.schedules;
    const end = story.declare(NIGHTLY);
    story.pass(1_000);
    end();
    const first = admin.runNow("job").catch((error: unknown) => error);
    story.pass(1_000);
    expect(story.outcome(admin.runNow("job")).error?.message).toContain("has not begun yet");
    expect(story.value(first)).toMatchObject({ code: "no_handler" });
  });

  test.each([100, 4_900])("the store fails %d ms after a request: the outcome is unknown", (ms) => {
    const story = new ScheduleStory();
    const end = story.declare(NIGHTLY);
    story.pass(1_000);
    end();
    const request = story.anyNode.core.schedules.admin.runNow("job").catch((error) => error);
    story.pass(ms);
    story.cluster.storeFaults.refusal = 1;
    expect(story.value(request)).toMatchObject({ code: "outcome_unknown" });
  });

  test("a lock's signal aborts a stored request: the outcome is unknown, and the job runs", () => {
    const story = new ScheduleStory();
    const end = story.declare(NIGHTLY);
    story.pass(1_000);
    end();
    const lock = new AbortController();
    const { admin } = story.anyNode.core.schedules;
    const request = admin.runNow("job", { signal: lock.signal });
    story.pass(500);
    lock.abort(new HedgerowError("claim_lost", "the lock is lost"));
    expect(story.outcome(request).error?.code).toBe("outcome_unknown");
    story.declare(NIGHTLY);
    story.untilCalls(1, 3_000);
  });

  test.each(["failed", "interrupted"])("a run that is %s is not repeated", (outcome) => {
    const story = new ScheduleStory();
    story.declare({ ...NIGHTLY, retries: 2, job: outcome === "failed" ? fail : untilAborted });
    story.value(story.anyNode.core.schedules.admin.runNow("job"));
    if (outcome === "interrupted") story.cluster.crash(story.untilCalls(1).node);
    story.pass(MINUTE_MS);
    expect(story.runs()).toMatchObject([{ manual: true, outcome }]);
  });
});

describe("deletion", () => {
  test("a retired schedule loses its rows and metrics, and its name starts afresh", () => {
    const story = new ScheduleStory();
    const { schedules } = story.anyNode.core;
    const end = story.declare({ job: fail });
    story.pass(21 * MINUTE_MS);
    end();
    story.value(schedules.admin.delete("job"));
    story.pass(5 * MINUTE_MS);
    expect([story.value(schedules.admin.list()), story.progress()]).toEqual([[], null]);
    for (const { core } of story.cluster.nodes) expect(core.schedules.monitor.stats.size).toBe(0);
    expect(story.outcome(schedules.admin.delete("job")).error?.code).toBe("not_found");
    story.declare();
    story.pass(MINUTE_MS);
    expect(story.history()).toEqual(["22:40 #1 ok"]);
  });

  test("a user's value in the schedule's key stays, and an unreadable state is deleted", () => {
    const story = new ScheduleStory({ nodes: 1 });
    const { log, schedules } = story.anyNode.core;
    story.value(log.put("schedule/job", '"mine"'));
    story.value(log.put("__schedule/state/job", "garbage"));
    story.value(schedules.admin.delete("job"));
    expect([story.value(schedules.admin.list()), story.progress()]).toEqual([[], "mine"]);
  });

  test("while another node declares the schedule, or cannot be asked, it is refused", () => {
    const story = new ScheduleStory();
    const [operator, worker] = story.leaderFirst();
    const refusal = () => story.outcome(operator.core.schedules.admin.delete("job")).error;
    story.declare(NIGHTLY, [worker]);
    story.pass(1_000);
    const message = expect.stringContaining(worker.address);
    expect(refusal()).toMatchObject({ code: "taken", message });
    story.cluster.crash(worker);
    expect(refusal()?.code).toBe("unavailable");
    story.pass(MINUTE_MS);
    expect(refusal()).toBeNull();
  });

  test("while a client waits for a run, or runs it, it is refused", () => {
    const story = new ScheduleStory();
    const [operator, other] = story.leaderFirst();
    const refusal = () => story.outcome(operator.core.schedules.admin.delete("job")).error?.message;
    const definition = defineSchedule("job", "* * * * *");
    const request = { definition, worker: "python", isDeclared: false, waitMs: MINUTE_MS };
    const acquired = other.core.schedules.clients.acquire(request, {});
    story.pass(1_000);
    expect(refusal()).toContain(
      `is still declared by a program that runs or calls the node ${other.address}`,
    );
    story.value(acquired);
    expect(refusal()).toContain("is running");
  });
});

test.each([
  ["a generator function", function* () {}],
  ["an async generator function", async function* () {}],
])("a job that is %s is recorded as failed, with the fix", (_, job) => {
  const story = new ScheduleStory({ nodes: 1 });
  story.declare({ job });
  story.pass(MINUTE_MS);
  expect(story.history()).toEqual([expect.stringContaining("22:14 #1 failed")]);
  expect(story.lines.map(({ fields }) => fields.error)).toEqual([
    expect.stringContaining("remove the * and yield"),
  ]);
});

const TASK_STARTS: Record<string, (node: SimulatedNode, task: () => unknown) => unknown> = {
  whileLeader: ({ core }, task) => core.tasks.whileLeader(task),
  whileOwner: ({ core }, task) => core.tasks.whileOwner("key", task),
  whileLocked: ({ core }, task) => core.tasks.locked.add(core.locks.lock("lock"), task),
};

test.each(Object.entries(TASK_STARTS))(
  "a task of %s that is a generator function fails, with the fix",
  (_, start) => {
    const story = new ScheduleStory({
      nodes: 1,
      configure: () => ({ sharding: { shards: 1, placement: "rendezvous" } }),
    });
    const node = story.settledLeader();
    story.pass(MINUTE_MS);
    start(node, function* () {});
    story.pass(100);
    expect(story.lines.map(({ fields }) => fields.error)).toEqual([
      expect.stringContaining("remove the * and yield"),
    ]);
  },
);

test("the record of a client's result is slow: its lock stays held until then, and the time runs once", () => {
  const story = new ScheduleStory();
  const [node, other] = [story.follower(0), story.follower(1)];
  const definition = defineSchedule("job", "* * * * *", { timeZone: "UTC" });
  const request = { definition, worker: "client", isDeclared: false, waitMs: MINUTE_MS };
  const { leased } = story.value(node.core.schedules.clients.acquire(request, {}));
  const { lock, token } = leased ?? expect.unreachable();
  story.declare({}, [other]);
  const store = story.cluster.database.connect().lock;
  story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? 500 : 0);
  const finishing = node.core.schedules.clients.finish("job", token, { outcome: "ok" }, {});
  story.pass(400);
  expect(story.value(store.read(lock))?.ageMs).toBeLessThan(Infinity);
  story.value(finishing);
  story.pass(20_000);
  expect([story.history(), story.attempts]).toEqual([["22:14 #1 ok"], []]);
});
