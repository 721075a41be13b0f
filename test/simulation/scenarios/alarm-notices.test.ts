import { expect, setDefaultTimeout, test } from "bun:test";
import { CALL_BOUNDS } from "../../../src/concurrency/call-limiter.ts";
import {
  AlarmService,
  NoticeOutcome,
  type RingAlarmsRequest,
} from "../../../src/gen/hedgerow/v1/alarms_pb.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import { MAX_OPEN_NOTICES } from "../../../src/actors/alarms/alarm-notifier.ts";
import { MAX_RINGING_ALARMS } from "../../../src/actors/alarms/alarm-server.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const { ringAlarms } = AlarmService.method;
/** The promised median delay. */
const PROMPT_MS = 50;

/** Counts the notices that a node gets. `handle` replaces its handler. */
function countNotices(story: AlarmStory, node: SimulatedNode, handle?: PeerRoute["handle"]) {
  const own = node.core.routes.find(({ method }) => method === ringAlarms) as PeerRoute;
  const seen = { notices: 0, calls: 0 };
  story.replaceRoute(node, ringAlarms, (request, call) => {
    seen.calls++;
    seen.notices += (request as RingAlarmsRequest).notices.length;
    return (handle ?? own.handle)(request, call);
  });
  return seen;
}

/** Sets an alarm, and returns the milliseconds from its time to its handler. */
function delayOf(story: AlarmStory, key: string, inMs = 100): number {
  const at = story.setAlarms([key], inMs);
  story.untilRung([key], inMs + 60_000);
  return story.wallMs - at;
}

test("each alarm rings once at its owner, never early, and within 50 ms", () => {
  const story = new AlarmStory();
  const keys = story.keys("games/", 30);
  const times = new Map(keys.map((key, i) => [key, story.setAlarms([key], 5_000 - 170 * i)]));
  story.pass(20_000);
  expect(story.rings.map(({ key }) => key).sort()).toEqual(keys);
  for (const { key, owner, at } of story.rings) {
    expect(at - (times.get(key) as number)).toBeWithin(0, PROMPT_MS);
    expect(owner).toBe(story.leader.core.owners.ownerOf(key)?.address as string);
  }
  expect([story.counts().pending, story.warnings]).toEqual([0, []]);
});

test("a replaced alarm rings at its new time, and a deleted one causes no notice", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  const [later, sooner, deleted] = story.keys("games/", 3, owner) as [string, string, string];
  const seen = countNotices(story, owner);
  story.setAlarms([later, deleted], 2_000);
  story.setAlarms([sooner], HOUR_MS);
  story.setAlarms([later], 4_000);
  story.setAlarms([sooner], 1_000);
  story.value(owner.core.log.writer.remove("delete", `__alarms/${deleted}`));
  story.pass(10_000);
  expect([story.rings.map(({ key }) => key), seen.notices]).toEqual([[sooner, later], 2]);
});

test("a burst goes out in batches, with one notice for each alarm", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  const keys = story.keys("games/", 600, owner);
  const seen = countNotices(story, owner);
  story.setAlarms(keys, 1_000);
  expect(story.untilRung(keys, 10_000)).toBeLessThan(2_000);
  story.pass(5_000);
  expect([story.rings.length, seen.notices]).toEqual([600, 600]);
  expect(seen.calls).toBeLessThan(60);
});

test("an owner that refuses most notices of a backlog still gets them in full calls", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  let count = 0;
  const seen = countNotices(story, owner, async (request) => ({
    results: (request as RingAlarmsRequest).notices.map(() => ({
      outcome: ++count % 7 === 0 ? NoticeOutcome.IN_PROGRESS : NoticeOutcome.BUSY,
    })),
  }));
  story.setAlarms(story.keys("games/", 300, owner), 1_000);
  story.pass(30_000);
  expect(seen.calls).toBeGreaterThan(100);
  expect(seen.notices / seen.calls).toBeGreaterThan(12);
});

test("an owner that never responds has few open notices, and delays no other owner", () => {
  const story = new AlarmStory();
  const [silent, other] = [story.follower(0), story.follower(1)];
  const keys = story.keys("games/", 300, silent);
  const seen = countNotices(story, silent, () => new Promise(() => {}));
  story.setAlarms(keys, 0);
  story.pass(1_000);
  expect(seen.notices).toBe(MAX_OPEN_NOTICES);
  expect(delayOf(story, story.keys("games/x", 1, other)[0] as string)).toBeLessThan(PROMPT_MS);
  story.pass(15_000);
  expect(story.counts()).toMatchObject({ pending: 300, late: 300 });
  expect(story.warningsOf("their owner does not respond")).toMatchObject([
    { owner: silent.address },
  ]);

  story.restoreRoutes(silent);
  story.untilRung(keys, 4_000);
});

test("the due alarms of a crashed owner ring at the next owners after about a lease", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  const keys = story.keys("games/", 300, owner);
  story.setAlarms(keys, 500);
  story.cluster.crash(owner);
  story.untilRung(keys, 4_500);
});

test("handlers of 30 s are not late, get a notice a second, and delay no other alarm of their owner", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  story.handlerMs = (key) => (key.includes("slow") ? 30_000 : 0);
  const slow = story.keys("games/slow", 100, owner);
  story.setAlarms(slow, 0);
  story.untilRung(slow, 1_000);
  story.pass(5_000);
  const seen = countNotices(story, owner);
  story.pass(15_000);
  expect(seen.notices).toBeLessThanOrEqual(15 * slow.length);
  expect(delayOf(story, story.keys("games/", 1, owner)[0] as string)).toBeLessThan(PROMPT_MS);
  story.pass(100);
  expect(story.counts()).toMatchObject({ pending: 100, late: 0 });
  const query = { prefix: "", after: "", phases: [], limit: 0 };
  const { alarms } = story.value(story.alarmsOf(owner).admin.list(query, {}));
  expect(alarms.map(({ phase }) => phase)).toEqual(slow.map(() => "pending"));
  story.pass(15_000);
  expect([story.rings.length, story.counts().pending, story.warnings]).toEqual([101, 0, []]);
});

test("an alarm behind a slow message of its key is late, and rings after that message", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.handlerMs = () => 15_000;
  story.setAlarms(["games/1"], 500);
  const sent = story.leader.core.owners.messages.send("games/1", "", { timeoutMs: 60_000 });
  story.pass(14_000);
  expect([story.rings.length, story.counts().late]).toEqual([1, 1]);
  expect(story.warningsOf("waits for the key's turn")).toMatchObject([{ key: "games/1" }]);
  story.value(sent);
  story.pass(PROMPT_MS);
  expect(story.rings.length).toBe(2);
});

test("a few slow handlers in a burst do not set its pace", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.handlerMs = (key) => (key.endsWith("0") ? 30_000 : 0);
  const keys = story.keys("games/", 1_000);
  story.setAlarms(keys, 0);
  story.untilRung(keys, 2_000);
});

test("an owner limits the handlers of one prefix, and still rings the alarms of another", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.handlerMs = (key) => (key.startsWith("games/") ? 30_000 : 0);
  const keys = story.keys("games/", MAX_RINGING_ALARMS + 100);
  story.setAlarms(keys, 0);
  story.pass(15_000);
  expect(story.rings.length).toBe(MAX_RINGING_ALARMS);
  expect(story.counts().late).toBe(100);
  expect(story.warningsOf("its maximum of alarm handlers").length).toBe(1);
  expect(delayOf(story, "orders/1")).toBeLessThan(PROMPT_MS);
  story.untilRung(keys, 18_000);
});

test("beside 1,000 alarms that fail slowly again and again, first attempts start within 2 s", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.fails = (key) => key.startsWith("games/bad");
  story.handlerMs = (key) => (story.fails(key) ? 5_000 : 0);
  const failing = story.keys("games/bad", 1_000);
  story.setAlarms(failing, 0);
  story.untilRung(failing, 60_000); // until then nothing shows that they fail
  story.pass(5_000);
  const delays = story.keys("games/good", 8).map((key) => delayOf(story, key, 1_300));
  expect(Math.max(...delays)).toBeLessThan(2_000);
  story.rings.length = 0;
  story.untilRung(failing, 120_000);
});

test("during a backlog of slow first attempts, a retry runs long before its end", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.fails = (key) => key === "games/bad";
  story.handlerMs = (key) => (story.fails(key) ? 0 : 5_000);
  delayOf(story, "games/bad");
  story.setAlarms(story.keys("games/slow", 1_000), 0);
  story.rings.length = 0;
  story.untilRung(["games/bad"], 12_000);
});

test("more hanging messages of one prefix than a node sends at once delay no message of another", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.handlerMs = (key) => (key.startsWith("games/") ? HOUR_MS : 0);
  const send = (key: string) =>
    story.leader.core.owners.messages.send(key, "x", { timeoutMs: HOUR_MS });
  const keys = story.keys("games/", CALL_BOUNDS.running + 1);
  for (const key of [...keys, "orders/1"]) send(key).catch(() => {}); // they outlast the story
  story.untilRung(["orders/1"], 2_000);
});

test("alarms without a handler wait with few notices, and ring when it is back", () => {
  const story = new AlarmStory();
  const owner = story.follower();
  story.handlerMs = (key) => (key.startsWith("games/") ? null : 0);
  const keys = story.keys("games/", 300, owner);
  const seen = countNotices(story, owner);
  story.setAlarms(keys, 0);
  story.pass(9_000);
  expect(seen.notices).toBeLessThanOrEqual(10 * 2 * MAX_OPEN_NOTICES);
  expect([story.counts().late, story.warnings]).toEqual([0, []]);
  expect(delayOf(story, story.keys("orders/", 1, owner)[0] as string)).toBeLessThan(PROMPT_MS);
  story.pass(16_000);
  expect(story.counts().late).toBe(300);
  const warning = { prefix: "games/", owner: owner.address };
  expect(story.warningsOf("has no handler for them")).toMatchObject([warning, warning]);

  story.handlerMs = () => 0;
  story.untilRung(keys, 1_000);
});

test("while no node owns keys, the leader warns of late alarms", () => {
  const story = new AlarmStory({ nodes: 1, configure: () => ({ state: "viewer" }) });
  story.setAlarms(["games/1"], 0);
  story.pass(12_000);
  expect(story.warningsOf("no node owns their keys")).toMatchObject([{ key: "games/1" }]);
  story.value(story.leader.core.changeState("participant"));
  story.untilRung(["games/1"], 2_000);
});

test("a leader without shards names itself as the cause of late alarms, and the next leader rings them", () => {
  const configure = (address: string) => (address === "plain:1" ? { sharding: undefined } : {});
  const story = new AlarmStory({ nodes: 1, configure });
  const owner = story.leader;
  const plain = story.cluster.add("plain:1");
  story.pass(3_000);
  story.value(owner.core.handover.stepDown({}));
  story.until("the node without shards leads", 10_000, () => story.leader === plain);
  story.setAlarms(["games/1"], 0);
  story.pass(12_000);
  expect(story.warningsOf("the leader runs without shards")).toMatchObject([{ key: "games/1" }]);
  story.cluster.stop(plain);
  story.untilRung(["games/1"], 10_000);
});

test.each([30, 3_000, 20_000])(
  "an owner whose clock is %d ms behind rings on time by that clock",
  (behindMs) => {
    const story = new AlarmStory();
    const owner = story.follower();
    story.cluster.jump(owner.machine, -behindMs);
    const seen = countNotices(story, owner);
    const [key] = story.keys("games/", 1, owner) as [string];
    expect(delayOf(story, key) - behindMs).toBeWithin(0, PROMPT_MS);
    expect(seen.notices).toBeLessThan(10);
    expect(story.warningsOf("not due by their owner's clock").length).toBe(
      behindMs > 10_000 ? 1 : 0,
    );
  },
);

test("after a jump of all wall clocks, alarms follow the new time", () => {
  const story = new AlarmStory();
  const jump = (ms: number) => {
    for (const { machine } of story.cluster.nodes) story.cluster.jump(machine, ms);
  };
  story.setAlarms(["games/far"], HOUR_MS);
  story.setAlarms(["games/near"], 2_000);
  jump(-30_000);
  story.pass(31_000);
  expect(story.rings).toEqual([]);
  story.untilRung(["games/near"], 1_000 + PROMPT_MS);
  jump(HOUR_MS);
  story.untilRung(["games/far"], 1_000 + PROMPT_MS);
});

test("a leader whose clock has jumped ahead makes no alarm ring early", () => {
  const story = new AlarmStory();
  const [key] = story.keys("games/", 1, story.follower()) as [string];
  const at = story.setAlarms([key], 8_000);
  story.cluster.jump(story.leader.machine, HOUR_MS);
  story.untilRung([key], 9_000);
  expect(story.wallMs - at).toBeWithin(0, PROMPT_MS);
});

test("an owner refuses notices of keys outside the request's prefix", () => {
  const story = new AlarmStory({ nodes: 1 });
  const { handle } = story.leader.core.routes.find(
    ({ method }) => method === ringAlarms,
  ) as PeerRoute;
  const request = { prefix: "games/", notices: [{ key: "orders/1", timestamp: 0 }] };
  expect(story.outcome(handle(request, { timeoutMs: 1_000 })).error?.code).toBe("invalid_argument");
});
