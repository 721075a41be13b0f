import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { DAY_MS, MINUTE_MS, ScheduleStory, takes } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Oldest first, as `13:30 #1 ok` with minute and second. */
function historyOf(story: ScheduleStory): string[] {
  return story
    .runs()
    .map(
      ({ time, attempt, outcome }) => `${time.toISOString().slice(14, 19)} #${attempt} ${outcome}`,
    );
}

function passUntil(story: ScheduleStory, minuteAndSecond: string): void {
  const time = Date.parse(`2023-11-14T22:${minuteAndSecond}Z`);
  story.pass(time - story.anyNode.machine.wallMicros() / 1e3);
}

test.each([1, 2])(
  "@every 30s runs each time once through restarts and a leader's crash (seed %d)",
  (seed) => {
    const story = new ScheduleStory({}, seed);
    const declare = (node: SimulatedNode, timeZone: string) =>
      story.declare({ cron: "@every 30s", timeZone }, [node]);
    const restart = (node: SimulatedNode) => {
      story.cluster.restart(node);
      story.until("the node runs", 20_000, () => node.core.running);
      declare(node, "Asia/Kathmandu");
    };
    for (const node of story.cluster.nodes) declare(node, "Europe/Berlin");
    passUntil(story, "14:29");
    const [leader] = story.leaderFirst();
    story.cluster.crash(leader);
    passUntil(story, "15:05");
    restart(leader);
    for (const [i, node] of story.cluster.nodes.entries()) {
      passUntil(story, `${15 + i}:59.9`);
      story.cluster.stop(node);
      story.pass(10_000);
      restart(node);
    }
    passUntil(story, "18:25");
    for (const node of story.cluster.nodes) story.cluster.crash(node);
    for (const node of story.cluster.nodes) restart(node);
    passUntil(story, "19:05");
    const first = Date.parse("2023-11-14T22:13:30Z");
    const expected = Array.from({ length: 12 }, (_, i) => [first + i * 30_000, 1]);
    expect(story.calls.map(({ run }) => [run.time.getTime(), run.attempt])).toEqual(expected);
    expect(story.runs().map(({ outcome }) => outcome)).toEqual(expected.map(() => "ok"));
    expect(story.messages.filter((message) => message.includes("zone"))).toEqual([]);
  },
);

test("@every 1s misses no time on three nodes", () => {
  const story = new ScheduleStory();
  passUntil(story, "13:29.5");
  story.declare({ cron: "@every 1s", catchUp: false });
  passUntil(story, "13:59.9");
  expect(historyOf(story)).toEqual(Array.from({ length: 30 }, (_, i) => `13:${30 + i} #1 ok`));
});

test.each([
  [true, "13:50 #1 ok"],
  [false, "13:50 #0 skipped"],
])("after a run that outlasts two times, catchUp %p gives %p", (catchUp, second) => {
  const story = new ScheduleStory({ nodes: 1 });
  const job = takes(25_000);
  story.declare({
    cron: "@every 10s",
    catchUp,
    job: (call) => story.calls.length > 1 || job(call),
  });
  passUntil(story, "14:01");
  expect(historyOf(story)).toEqual(["13:30 #1 ok", "13:40 #0 skipped", second, "14:00 #1 ok"]);
});

test("retries displace the times that come due meanwhile", () => {
  const story = new ScheduleStory({ nodes: 1 });
  passUntil(story, "13:29");
  const job = () => story.calls.length > 3 || Promise.reject(new Error("no paper"));
  story.declare({ cron: "@every 3s", retries: 3, job });
  passUntil(story, "13:40");
  const failed = [1, 2, 3].map((attempt) => `13:30 #${attempt} failed`);
  const later = ["13:33 #0 skipped", "13:36 #1 ok", "13:39 #1 ok"];
  expect(historyOf(story)).toEqual([...failed, "13:30 #4 ok", ...later]);
});

test("a pause skips the times of an interval, and a schedule without a process is overdue", () => {
  const story = new ScheduleStory({ nodes: 1 });
  const { admin } = story.anyNode.core.schedules;
  const end = story.declare({ cron: "@every 10s" });
  passUntil(story, "13:31");
  story.value(admin.pause("job"));
  passUntil(story, "13:51");
  expect(story.value(admin.resume("job")).next).toEqual(new Date("2023-11-14T22:14:00Z"));
  passUntil(story, "14:01");
  end();
  const skipped = ["13:40 #0 skipped", "13:50 #0 skipped"];
  expect(historyOf(story)).toEqual(["13:30 #1 ok", ...skipped, "14:00 #1 ok"]);
  passUntil(story, "14:45");
  expect(story.value(admin.reports())[0]?.overdueMs).toBeWithin(35_000, 36_000);
});

test("a foreign time an hour before a time of the interval does not stop it for that hour", () => {
  const story = new ScheduleStory({ nodes: 1 });
  story.declare({ cron: "@every 7s" });
  passUntil(story, "14:45");
  // A node of 0.1.0 has run the time 22:15, which is 3,600 s before a multiple of 7 s.
  const time = [15, 16, 17, 18, 19, 20, 21]
    .map((minute) => Date.UTC(2023, 10, 14, 22, minute))
    .find((each) => (each + 3_600_000) % 7_000 === 0) as number;
  story.leap(time - story.anyNode.machine.wallMicros() / 1e3 - 2 * MINUTE_MS);
  const copy = JSON.stringify({ time, attempt: 1, done: true });
  story.value(story.anyNode.core.log.put("schedule/job", copy, { noAppend: true }));
  story.pass(MINUTE_MS + 10_000);
  expect(story.calls.at(-1)?.run.time.getTime()).toBeGreaterThan(time);
});

test("an interval that applies again after its rival has left has missed no time", () => {
  const story = new ScheduleStory();
  const [own, rival] = [story.follower(0), story.follower(1)];
  story.declare({ cron: "@every 5s" }, [own]);
  story.pass(1_000);
  story.declare({ cron: "@yearly" }, [rival]);
  story.pass(30_000);
  story.cluster.stop(rival);
  const before = story.calls.length;
  story.untilCalls(before + 2);
  expect(historyOf(story).filter((entry) => entry.endsWith("skipped"))).toEqual([]);
});

test("L runs on the last days of months, and makes up for the last missed one", () => {
  const story = new ScheduleStory({ nodes: 1 });
  story.declare({ cron: "0 0 L * *", timeZone: "Europe/Berlin" });
  story.pass(1_000);
  for (const days of [16, 31, 61]) story.leap(days * DAY_MS);
  expect(
    story.runs().map(({ time, outcome }) => `${time.toISOString().slice(0, 13)} ${outcome}`),
  ).toEqual(["2023-11-29T23 ok", "2023-12-30T23 ok", "2024-01-30T23 skipped", "2024-02-28T23 ok"]);
});
