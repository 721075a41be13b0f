import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { SCHEDULE_ROWS } from "../../../../src/keys/read/prefix-rules.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { prometheusText } from "../../../../src/observe/prometheus.ts";
import type { ScheduleOptions } from "../../../../src/api/schedules.ts";
import { defineSchedule } from "../../../../src/schedules/schedule-definition.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import {
  DAY_MS,
  HOUR_MS,
  MINUTE_MS,
  ScheduleStory,
  takes,
  untilAborted,
} from "../schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const fail = () => Promise.reject(new Error("no paper"));

describe("outcomes", () => {
  test("a healthy schedule runs once per time, and logs no warning through a stop", () => {
    const story = new ScheduleStory();
    story.declare({ job: takes(5_000) });
    story.pass(3 * MINUTE_MS);
    expect(story.attempts).toEqual(["22:14 #1", "22:15 #1", "22:16 #1"]);
    expect(story.history()).toEqual(story.attempts.map((attempt) => `${attempt} ok`));
    expect(story.runs().map(({ node }) => node)).toEqual(
      story.calls.map(({ node }) => node.address),
    );
    expect(story.progress()).toEqual({
      time: Date.parse("2023-11-14T22:16Z"),
      attempt: 1,
      done: true,
    });
    for (const node of story.cluster.nodes) story.cluster.stop(node);
    story.pass(10_000);
    expect(story.messages).toEqual([]);
  });

  test("a job that throws is logged, counted and recorded, and not repeated", async () => {
    const story = new ScheduleStory();
    story.declare({ job: fail });
    const { node } = story.untilCalls(1);
    story.pass(20_000);
    expect(story.runs()).toMatchObject([{ attempt: 1, outcome: "failed", error: "no paper" }]);
    expect(story.lines).toMatchObject([
      { message: "scheduled job failed", fields: { error: "no paper" } },
    ]);
    const text = prometheusText(await node.core.metrics());
    expect(text).toContain('hedgerow_schedule_runs_total{schedule="job",outcome="failed"} 1');
    for (const { core } of story.cluster.nodes)
      expect(core.schedules.monitor.stats.get("job")?.lastFailure).toBeGreaterThan(0);
  });

  test("a job that throws an object without a prototype is recorded with its fields", () => {
    const story = new ScheduleStory({ nodes: 1 });
    story.declare({ job: () => Promise.reject(Object.assign(Object.create(null), { code: 7 })) });
    story.untilCalls(1);
    story.pass(1_000);
    expect(story.runs()).toMatchObject([
      { outcome: "failed", error: expect.stringContaining("code: 7") },
    ]);
  });

  test("a task of whileLeader that throws is counted", async () => {
    const story = new ScheduleStory();
    const { core } = story.settledLeader();
    core.tasks.whileLeader(fail);
    story.pass(100);
    expect(prometheusText(await core.metrics())).toContain(
      'hedgerow_task_failures_total{kind="leader"} 1',
    );
  });

  test("with retries a job that throws is repeated after growing pauses, for each time again", () => {
    const story = new ScheduleStory();
    story.declare({ job: fail, retries: 2 });
    story.untilCalls(6);
    story.pass(10_000);
    const attempts = ["22:14", "22:15"].flatMap((time) =>
      [1, 2, 3].map((n) => `${time} #${n} failed`),
    );
    expect(story.history()).toEqual(attempts);
    const [first, second, third] = story.calls.map(({ beganAt }) => beganAt) as [
      number,
      number,
      number,
    ];
    expect([second - first, third - second].map((ms) => Math.floor(ms / 1e3))).toEqual([1, 2]);
  });

  test("after timeoutMs the signal aborts; a job that hangs delays the schedule by 5 s only", () => {
    const story = new ScheduleStory();
    story.declare({ job: () => new Promise(() => {}), timeoutMs: 3_000 });
    const { run } = story.untilCalls(1);
    story.pass(2_900);
    expect(run.signal.aborted).toBe(false);
    story.pass(4_900);
    expect(run.signal.reason).toMatchObject({ code: "timeout" });
    expect(story.history()).toEqual(["22:14 #1 running"]);
    story.untilCalls(2);
    expect(story.history()).toEqual(["22:14 #1 timed_out", "22:15 #1 running"]);
  });

  test("of 130 runs the last 100 are kept, in three rows", () => {
    const story = new ScheduleStory({ nodes: 1 });
    for (let attempt = 1; attempt <= 130; attempt++) {
      const end = story.declare({ job: untilAborted });
      story.untilCalls(attempt);
      end();
      story.pass(100);
    }
    expect(story.runs().map(({ attempt }) => attempt)).toEqual(
      Array.from({ length: 100 }, (_, i) => i + 31),
    );
    const { log } = story.anyNode.core;
    const keys = ["", SCHEDULE_ROWS].flatMap(
      (prefix) => story.value(log.reader.keys({ prefix })).keys,
    );
    expect(keys.map(({ key }) => story.value(log.get(key, { limit: -1 })).length)).toEqual([
      1, 1, 1,
    ]);
  });
});

describe("crashes and stops", () => {
  test("a job that ends its process is given up after three attempts, and the next time comes", () => {
    const story = new ScheduleStory({ nodes: 4 });
    story.declare({
      job({ node, run }) {
        if (run.time.getUTCMinutes() !== 14) return;
        story.cluster.crash(node);
        return new Promise(() => {});
      },
    });
    story.untilCalls(4);
    story.pass(1_000);
    const crashes = [1, 2, 3].map((attempt) => `22:14 #${attempt} interrupted`);
    expect(story.history()).toEqual([...crashes, "22:14 #3 given_up", "22:15 #1 ok"]);
    expect(story.messages).toContain("scheduled job was given up");
  });

  test("a job that ends half a second after a stop has no attempt beside it; the stop is no crash", () => {
    const story = new ScheduleStory();
    story.declare({ job: takes(4_500), attempts: 1 });
    const first = story.untilCalls(1);
    story.pass(500);
    story.cluster.stop(first.node);
    story.pass(1);
    expect(first.run.signal.reason).toMatchObject({ code: "stopped" });
    expect(story.untilCalls(2).beganAt).toBeGreaterThan(first.endedAt ?? Infinity);
    story.pass(5_000);
    expect(story.history()).toEqual(["22:14 #1 interrupted", "22:14 #2 ok"]);
    expect(story.messages).toEqual([]);
  });

  test("a job that ends within graceMs of a stop is ok, and runs once", () => {
    const story = new ScheduleStory();
    story.declare({ job: takes(20_000), graceMs: 30_000 });
    const { node, run } = story.untilCalls(1);
    story.cluster.stop(node);
    story.pass(40_000);
    expect([run.signal.reason.code, node.machine.alive]).toEqual(["canceled", false]);
    expect(story.history()).toEqual(["22:14 #1 ok"]);
  });

  test("while a stopping leader waits for its job, its leader's task continues", () => {
    const story = new ScheduleStory();
    const leader = story.settledLeader();
    const signals: AbortSignal[] = [];
    leader.core.tasks.whileLeader(
      ({ signal }) => signals.push(signal) && untilAborted({ run: { signal } }),
    );
    story.declare({ job: takes(20_000), graceMs: 30_000 }, [leader]);
    story.untilCalls(1);
    story.cluster.stop(leader);
    story.pass(19_000);
    expect([leader.core.isLeader, signals[0]?.aborted]).toEqual([true, false]);
    story.pass(2_000);
    expect([leader.core.isLeader, signals[0]?.aborted]).toEqual([false, true]);
  });

  test("a job that never ends delays a stop by graceMs and 5 s, and its lock is left to expire", () => {
    const story = new ScheduleStory();
    story.declare({ job: () => new Promise(() => {}), graceMs: 2_000 });
    const { node } = story.untilCalls(1);
    story.cluster.stop(node);
    const tookMs = story.until("the stop ends", 8_000, () => !node.machine.alive);
    expect(tookMs).toBeGreaterThanOrEqual(7_000);
    story.pass(5_000);
    expect(story.calls).toHaveLength(1);
    story.untilCalls(2, 9_000);
  });

  test("a stop while a run is being recorded does not call the job, and costs no attempt", () => {
    const story = new ScheduleStory();
    const [, node, other] = story.leaderFirst();
    const end = story.declare({}, [node]);
    story.pass(1_000);
    const put = node.core.log.put.bind(node.core.log);
    node.core.log.put = (...call) => {
      end();
      return put(...call);
    };
    story.pass(45_000);
    expect(story.attempts).toEqual([]);
    story.declare({}, [other]);
    story.pass(1_000);
    expect(story.history()).toEqual(["22:14 #1 ok"]);
  });

  test.each(["before", "after"])(
    "a put of a run's start without a reply arrives %s the run: the job runs once, as attempt 1",
    (when) => {
      const story = new ScheduleStory({ nodes: 1 });
      const { log } = story.anyNode.core;
      story.declare({ attempts: 1 });
      story.pass(1_000);
      const put = log.put.bind(log);
      let deliver = () => put("", "");
      log.put = async (...call) => {
        log.put = put;
        deliver = () => put(...call);
        if (when === "before") await deliver();
        throw new HedgerowError("timeout", "put: no reply");
      };
      story.untilCalls(1);
      story.pass(1_000);
      expect(story.outcome(deliver()).error?.code).toBe("fenced");
      story.pass(20_000);
      expect([story.attempts, story.history()]).toEqual([["22:14 #1"], ["22:14 #1 ok"]]);
    },
  );
});

describe("missed times", () => {
  test.each([
    [true, "22:17 #1 ok"],
    [false, "22:17 #0 skipped"],
  ])("with catchUp %p the last of three missed times is %p", (catchUp, last) => {
    const story = new ScheduleStory();
    const end = story.declare();
    story.untilCalls(1);
    story.pass(1_000);
    end();
    story.pass(3 * MINUTE_MS + 10_000);
    story.declare({ catchUp });
    story.pass(5_000);
    expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #0 skipped", "22:16 #0 skipped", last]);
  });

  test("a month of missed minutes takes 21 entries, of which the first names its range", () => {
    const story = new ScheduleStory();
    const end = story.declare();
    story.pass(1_000);
    end();
    story.leap(30 * DAY_MS);
    story.declare();
    story.pass(1_000);
    const runs = story.runs();
    expect(runs).toHaveLength(22);
    expect(runs[0]).toMatchObject({ time: new Date("2023-11-14T22:14Z"), outcome: "skipped" });
    expect(runs[0]?.error).toEndWith("all times up to 2023-12-14T21:53:00.000Z");
    expect(runs[1]?.time).toEqual(new Date("2023-12-14T21:54Z"));
  });

  test("without catchUp a time during a long run is skipped, with a warning", () => {
    const story = new ScheduleStory();
    story.declare({ job: takes(70_000), catchUp: false });
    story.untilCalls(2, 3 * MINUTE_MS);
    expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #0 skipped", "22:16 #1 running"]);
    expect(story.messages).toEqual(["scheduled times were skipped"]);
  });
});

describe("the stored state", () => {
  /** Three nodes, of which the last two have run the job at 02:30. It is 14:00. */
  function afterOneNight() {
    const story = new ScheduleStory();
    const [fresh, ...old] = story.cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
    const end = story.declare({ cron: "30 2 * * *" }, old);
    story.pass(1_000);
    story.leapTo("02:30");
    story.leapTo("14:00");
    expect(story.attempts).toEqual(["02:30 #1"]);
    const passNight = () => {
      for (const time of ["01:30", "02:30", "04:00", "14:00"]) story.leapTo(time);
    };
    return { story, fresh, end, passNight };
  }

  test("an expression that changes at 14:00 counts from then on, also for the old pods", () => {
    const { story, fresh, passNight } = afterOneNight();
    story.declare({ cron: "0 4 * * *" }, [fresh]);
    story.pass(5_000);
    passNight();
    expect(story.history()).toEqual(["02:30 #1 ok", "04:00 #1 ok"]);
    expect(story.messages).toEqual([]);
  });

  test("when the pod with the changed expression has left, the old pods' expression counts again", () => {
    const { story, fresh, passNight } = afterOneNight();
    story.declare({ cron: "0 4 * * *" }, [fresh]);
    story.pass(5_000);
    story.cluster.stop(fresh);
    story.pass(70_000);
    passNight();
    expect(story.history()).toEqual(["02:30 #1 ok", "02:30 #1 ok"]);
  });

  test("if the expression changes while a run is unfinished, the times missed before the change are recorded", () => {
    const story = new ScheduleStory();
    const end = story.declare({ job: untilAborted });
    story.untilCalls(1);
    end();
    story.pass(70_000);
    story.declare({ cron: "0 4 * * *" });
    story.pass(5_000);
    expect(story.history()).toEqual(["22:14 #1 interrupted", "22:15 #0 skipped", "22:14 #2 ok"]);
  });

  test("pods with different zones run the job once a night, and warn", () => {
    const { story, fresh, passNight } = afterOneNight();
    story.declare({ cron: "30 2 * * *", timeZone: "Europe/Berlin" }, [fresh]);
    story.pass(5_000);
    passNight();
    expect(story.history()).toEqual(["02:30 #1 ok", "01:30 #1 ok"]);
    expect(story.messages.filter((message) => message.includes("time zone"))).toHaveLength(3);
  });

  test.each([
    ["30 2 * * *", ["02:30 #1"]],
    ["0 4 * * *", []],
  ])("after an earlier release ran at 02:30 yesterday, %p makes up for %j", (cron, attempts) => {
    const story = new ScheduleStory();
    const progress = { time: Date.parse("2023-11-13T02:30Z"), attempt: 1, done: true };
    story.value(
      story.anyNode.core.log.put("schedule/job", JSON.stringify(progress), { noAppend: true }),
    );
    story.declare({ cron });
    story.pass(5_000);
    expect(story.attempts).toEqual(attempts);
  });

  test("attempt 102 of an earlier release is given up", () => {
    const story = new ScheduleStory();
    const progress = { time: Date.parse("2023-11-14T22:13Z"), attempt: 102, done: false };
    story.value(
      story.anyNode.core.log.put("schedule/job", JSON.stringify(progress), { noAppend: true }),
    );
    story.declare();
    story.pass(45_000);
    expect(story.history()).toEqual([
      "22:13 #102 interrupted",
      "22:13 #102 given_up",
      "22:14 #1 ok",
    ]);
  });

  test.each([
    ["schedule/job", JSON.stringify({ time: Date.parse("2099-01-01"), attempt: 1, done: true })],
    [
      "schedule/job",
      JSON.stringify({ time: Date.parse("2023-11-14T23:30Z"), attempt: 1, done: true }),
    ],
    ["schedule/job", JSON.stringify({ time: 0, attempt: -1, done: false })],
    ["__schedule/state/job", "garbage"],
  ])("%s with %s is repaired with one warning, and no time runs twice", (key, value) => {
    const story = new ScheduleStory();
    story.declare();
    story.untilCalls(1);
    story.pass(5_000);
    story.value(story.anyNode.core.log.put(key, value, { noAppend: true }));
    story.pass(2 * MINUTE_MS);
    expect(story.attempts).toEqual(["22:14 #1", "22:15 #1", "22:16 #1"]);
    expect(story.messages).toEqual(["repaired the stored state of a schedule"]);
  });

  test.each([
    ["delete", "_", 0],
    ["purge", "__schedule", 0],
    ["delete", "schedule/", 1],
    ["purge", "s", 1],
  ] as const)(
    "after %s by the prefix %s the history stays, and no time runs twice",
    (what, prefix, count) => {
      const story = new ScheduleStory();
      story.declare();
      story.untilCalls(1);
      story.pass(5_000);
      expect(story.value(story.anyNode.core.log.writer.removePrefix(what, prefix))).toBe(count);
      story.pass(MINUTE_MS);
      expect(story.attempts).toEqual(["22:14 #1", "22:15 #1"]);
      expect(story.history()).toEqual(["22:14 #1 ok", "22:15 #1 ok"]);
      expect(story.progress()).toMatchObject({ time: Date.parse("2023-11-14T22:15Z") });
      expect(story.messages).toEqual([]);
    },
  );

  test("after the clocks were a year ahead, the schedule continues with a warning", () => {
    const story = new ScheduleStory();
    story.declare({ cron: "0 * * * *" });
    story.pass(1_000);
    story.leap(365 * DAY_MS);
    story.leap(-365 * DAY_MS);
    story.leapTo("23:00");
    expect(story.calls.at(-1)?.run.time).toEqual(new Date("2023-11-14T23:00Z"));
    expect(story.messages).toContain("repaired the stored state of a schedule");
  });

  test("when the clocks are set back by an hour, no time runs twice", () => {
    const story = new ScheduleStory();
    story.declare();
    story.untilCalls(1);
    story.pass(1_000);
    story.leap(-HOUR_MS);
    story.pass(MINUTE_MS);
    expect(story.attempts).toEqual(["22:14 #1"]);
    story.leapTo("22:13");
    story.untilCalls(2);
    expect(story.attempts).toEqual(["22:14 #1", "22:15 #1"]);
    expect(story.messages).toEqual([]);
  });
});

test("500 idle nightly schedules on three nodes add less than a tenth to the calls of the database", () => {
  const story = new ScheduleStory({ leaseMs: 10_000 });
  const callsIn = (ms: number) => {
    story.recordTrace();
    story.pass(ms);
    return story.count(/ store /);
  };
  const idle = callsIn(3 * MINUTE_MS);
  for (const { core } of story.cluster.nodes)
    for (let i = 0; i < 500; i++)
      core.schedules.add(`job ${i}`, "30 2 * * *", () => {}, { timeZone: "UTC" });
  story.pass(10_000);
  expect(story.value(story.anyNode.core.schedules.admin.list())).toHaveLength(500);
  expect(idle).toBeGreaterThan(50);
  expect(callsIn(3 * MINUTE_MS)).toBeLessThanOrEqual(1.1 * idle);
});

describe("the operator", () => {
  const NIGHTLY = { cron: "30 2 * * *" };

  test("a run by hand begins on a node with the job, never beside another, and leaves the key alone", () => {
    const story = new ScheduleStory();
    const [operator, ...workers] = story.leaderFirst();
    const { admin } = operator.core.schedules;
    story.declare({ ...NIGHTLY, job: takes(5_000) }, workers);
    story.pass(1_000);
    const progress = story.progress();
    const { value, tookMs } = story.outcome(admin.runNow("job"));
    expect(value).toMatchObject({ manual: true, attempt: 1, outcome: null });
    expect(tookMs).toBeLessThan(500);
    expect(story.outcome(admin.runNow("job")).error?.code).toBe("taken");
    story.pass(20_000);
    expect(story.calls).toHaveLength(1);
    expect(story.progress()).toEqual(progress);
    expect(story.value(admin.list())).toMatchObject([
      {
        ...NIGHTLY,
        name: "job",
        timeZone: "UTC",
        next: new Date("2023-11-15T02:30Z"),
        lastSuccess: expect.any(Date),
        runs: [{ manual: true, outcome: "ok" }],
        pausedAt: null,
      },
    ]);
  });

  test("a run by hand fails without a process that has the job, and does not begin later", () => {
    const story = new ScheduleStory();
    const { admin } = story.anyNode.core.schedules;
    expect(story.outcome(admin.runNow("job")).error?.code).toBe("not_found");
    const end = story.declare(NIGHTLY);
    story.pass(1_000);
    end();
    expect(story.outcome(admin.runNow("job")).error?.code).toBe("no_handler");
    story.declare(NIGHTLY);
    story.pass(5_000);
    expect(story.calls).toEqual([]);
  });
});

describe("clients", () => {
  function clientStory(options: ScheduleOptions = {}) {
    const story = new ScheduleStory();
    const [a, b, c] = story.leaderFirst().map(({ core }) => core.schedules.clients);
    if (!a || !b || !c) throw new Error("the cluster has fewer than three nodes");
    const definition = defineSchedule("job", "* * * * *", { timeZone: "UTC", ...options });
    const ask = (waitMs: number, isDeclared = false) =>
      story.value(a.acquire({ definition, worker: "python", isDeclared, waitMs }, {}));
    return { story, b, c, ask };
  }

  test("a client gets a run at one node, renews it at another, and ends it at a third", () => {
    const { story, b, c, ask } = clientStory();
    expect(ask(1_000)).toEqual({ leased: null, isDeclared: true, overruledBy: null });
    const reads = spyOn(story.settledLeader().core.log.reader, "get");
    ask(1_000, true);
    expect(reads).not.toHaveBeenCalled();
    ask(0);
    expect(reads).toHaveBeenCalled();
    const token = ask(50_000, true).leased?.token ?? "";
    story.declare();
    for (let i = 0; i < 10; i++) {
      expect(story.value(b.renew("job", token, {})).heldForMs).toBeGreaterThan(7_000);
      story.pass(2_000);
    }
    const finish = () =>
      story.value(c.finish("job", token, { outcome: "failed", error: "exit 3" }, {}));
    expect(finish()).toEqual(finish());
    expect(story.outcome(b.renew("job", token, {})).error?.code).toBe("claim_lost");
    story.pass(5_000);
    expect(story.calls).toEqual([]);
    expect(story.runs()).toMatchObject([{ node: "python", outcome: "failed", error: "exit 3" }]);
  });

  test("a client that stops renewing has crashed: the next attempt begins, and its late end is refused", () => {
    const { story, b, ask } = clientStory();
    const first = ask(50_000).leased;
    const beganAt = story.now;
    expect(ask(20_000, true).leased?.run.attempt).toBe(2);
    expect(story.now - beganAt).toBeGreaterThan(first?.heldForMs ?? Infinity);
    const late = story.outcome(b.finish("job", first?.token ?? "", { outcome: "ok" }, {}));
    expect(late.error?.code).toBe("claim_lost");
    expect(story.history()).toEqual(["22:14 #1 interrupted", "22:14 #2 running"]);
  });

  test("after its timeout a client is told to stop, and 5 s later the node ends the attempt", () => {
    const { story, b, ask } = clientStory({ timeoutMs: 2_000 });
    const token = ask(50_000).leased?.token ?? "";
    const renewAfter = (ms: number) => {
      story.pass(ms);
      return story.outcome(b.renew("job", token, {}));
    };
    expect(renewAfter(1_000).value?.isTimedOut).toBe(false);
    expect(renewAfter(2_000).value?.isTimedOut).toBe(true);
    expect(renewAfter(5_000).error?.code).toBe("claim_lost");
    expect(story.history()).toEqual(["22:14 #1 timed_out"]);
  });
});
