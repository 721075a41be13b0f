// Which expressions and zones a declaration may store.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { MINUTE_MS, ScheduleStory } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const OWN_ZONE = process.env.TZ;
const NIGHTLY = "30 2 * * *";

afterEach(() => {
  if (OWN_ZONE === undefined) delete process.env.TZ;
  else process.env.TZ = OWN_ZONE;
});

function listed(story: ScheduleStory): string[] {
  const schedules = story.value(story.anyNode.core.schedules.admin.list());
  return schedules.map(({ cron, timeZone }) => `${cron} ${timeZone}`);
}

/** Stores the schedule as a release does that accepts every expression. */
function store(story: ScheduleStory, cron: string): void {
  const since = Math.floor(story.anyNode.machine.wallMicros() / 1e3);
  const progress = { time: since, attempt: 0, done: true };
  const counts = { crashes: 0, failures: 0, runs: [] };
  const state = { cron, timeZone: "UTC", since, declaredBy: "", progress, ...counts };
  story.value(story.anyNode.core.log.put("__schedule/state/job", JSON.stringify(state)));
}

/** Declares the schedule without a zone, in a process with this TZ. */
function declareIn(story: ScheduleStory, zone: string, cron: string, node = 0): () => void {
  process.env.TZ = zone;
  const nodes = story.cluster.nodes.slice(node, node + 1);
  const end = story.declare({ cron, timeZone: undefined }, nodes);
  story.pass(2_000);
  return end;
}

test.each([
  ["*/90 * * * *", "@every 90m"],
  ["1,* * * * *", "write * alone"],
  ["0 3 1,* * 1", "put * in one of the two fields"],
  ["0 3 1-7 * */7", "put * in one of the two fields"],
  ["0 3 * * 1/2", "1-7/2"],
])("%p is refused with a fix, and nothing is stored or run", (cron, fix) => {
  const story = new ScheduleStory({ nodes: 1 });
  story.declare({ cron });
  story.pass(MINUTE_MS);
  expect([listed(story), story.attempts]).toEqual([[], []]);
  expect(story.lines).toMatchObject([
    {
      message: expect.stringContaining("refused"),
      fields: { error: expect.stringContaining(fix) },
    },
  ]);
  story.declare();
  story.untilCalls(1);
});

test("a misleading expression that is stored keeps running, and no other one replaces it", () => {
  const story = new ScheduleStory({ nodes: 2 });
  store(story, "*/90 * * * *");
  story.declare({ cron: "*/90 * * * *" }, story.cluster.nodes.slice(0, 1));
  story.pass(1_000);
  story.declare({ cron: "*/100 * * * *" }, story.cluster.nodes.slice(1));
  story.leapTo("23:00");
  expect([listed(story), story.attempts]).toEqual([["*/90 * * * * UTC"], ["23:00 #1"]]);
});

test("a process that gives no zone keeps the stored one, also with another expression", () => {
  const story = new ScheduleStory();
  declareIn(story, "Europe/Berlin", NIGHTLY);
  declareIn(story, "Asia/Tokyo", NIGHTLY, 1);
  expect(listed(story)).toEqual([`${NIGHTLY} Europe/Berlin`]);
  declareIn(story, "UTC", "0 4 * * *", 2);
  // The other processes must see that the new expression is still declared.
  story.pass(2 * MINUTE_MS);
  expect([listed(story), story.messages]).toEqual([["0 4 * * * Europe/Berlin"], []]);
});

test("a given zone replaces the stored one, and stays after its process has ended", () => {
  const story = new ScheduleStory({ nodes: 2 });
  declareIn(story, "Europe/Berlin", NIGHTLY);
  const end = story.declare(
    { cron: NIGHTLY, timeZone: "Asia/Tokyo" },
    story.cluster.nodes.slice(1),
  );
  story.pass(2_000);
  end();
  story.pass(2 * MINUTE_MS);
  expect(listed(story)).toEqual([`${NIGHTLY} Asia/Tokyo`]);
});

test("an expression that replaces an interval gets the zone of its process", () => {
  const story = new ScheduleStory({ nodes: 1 });
  declareIn(story, "Europe/Berlin", "@every 1h")();
  declareIn(story, "Europe/Berlin", NIGHTLY);
  expect(listed(story)).toEqual([`${NIGHTLY} Europe/Berlin`]);
});

test("a process whose zone has no name is refused, unless its times need no zone or one is stored", () => {
  const story = new ScheduleStory({ nodes: 1 });
  declareIn(story, "JST-9", NIGHTLY)();
  expect([listed(story), story.lines[0]?.fields.error]).toEqual([
    [],
    expect.stringContaining("no IANA name"),
  ]);
  declareIn(story, "JST-9", "*/5 * * * *")();
  expect(listed(story)).toEqual(["*/5 * * * * UTC"]);
  declareIn(story, "JST-9", NIGHTLY);
  expect(listed(story)).toEqual([`${NIGHTLY} UTC`]);
});
