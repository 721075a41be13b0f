import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { create, toJson } from "@bufbuild/protobuf";
import { AlarmPhase, HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { alarmRoutes } from "../../../src/http/api/alarms.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import type { AlarmQuery } from "../../../src/actors/alarms/alarm-admin.ts";
import { STATE_GRACE_MS, SWEEP_PAUSE_MS } from "../../../src/actors/alarms/alarm-sweep.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const FAILED = { attempts: 10, error: "declined" };
const ALL: AlarmQuery = { prefix: "", after: "", phases: [], limit: 0 };
/** One node, whose minutes are quick to simulate. */
const QUIET = { nodes: 1, leaseMs: 30_000 };

function list(story: AlarmStory, query: Partial<AlarmQuery> = {}) {
  return story.value(story.alarmsOf(story.leader).admin.list({ ...ALL, ...query }, {}));
}

function storedKeys(story: AlarmStory, query: Partial<AlarmQuery> = {}): string[] {
  const keys: string[] = [];
  let after = "";
  do {
    const page = list(story, { ...query, after });
    keys.push(...page.alarms.map(({ key }) => key));
    after = page.next;
  } while (after !== "");
  return keys;
}

test("the list has each alarm of the declared prefixes with its phase, as the counts do", () => {
  const story = new AlarmStory();
  story.handlerMs = () => null;
  const at = story.wallMs + HOUR_MS;
  story.insert("games/1", { at, attempts: 2, error: "once more" });
  story.insert("games/2", { at: 5, attempts: 1, unended: 1 });
  story.insert("games/3", FAILED);
  story.insert("games/4", '{"at":"soon"}');
  story.insert("rooms/1", FAILED);
  story.setAlarms(["games/5"], HOUR_MS);
  story.value(story.leader.core.log.writer.remove("delete", "__alarms/games/5"));
  story.pass(1_000);
  const plain = { name: "", retrying: false };
  expect(list(story)).toEqual({
    alarms: [
      {
        key: "games/1",
        name: "",
        retrying: true,
        phase: "pending",
        at,
        attempts: 2,
        error: "once more",
      },
      { key: "games/2", ...plain, phase: "late", at: 5, attempts: 1, error: "" },
      { key: "games/3", ...plain, phase: "failed", at: null, ...FAILED },
      {
        key: "games/4",
        ...plain,
        phase: "failed",
        at: null,
        attempts: 0,
        error: "the stored alarm is invalid",
      },
    ],
    next: "",
  });
  expect(story.counts()).toEqual({ pending: 2, late: 1, failed: 2, partial: false });
  expect(storedKeys(story, { phases: ["late", "failed"], limit: 1 })).toEqual([
    "games/2",
    "games/3",
    "games/4",
  ]);
  expect(storedKeys(story, { prefix: "games/3" })).toEqual(["games/3"]);
});

test("pages of the list and of a retry cover more alarms than one read has", () => {
  const story = new AlarmStory(QUIET);
  const keys = story.keys("games/", 2_100);
  const failed = [keys[999], keys[2_050]] as string[];
  for (const key of keys)
    story.insert(key, failed.includes(key) ? FAILED : { at: story.wallMs + HOUR_MS });
  story.insert("orders/1", FAILED);
  expect(list(story).alarms.length).toBe(100);
  expect(storedKeys(story, { prefix: "games/", limit: 700 })).toEqual(keys);
  expect(storedKeys(story, { phases: ["failed"] })).toEqual([...failed, "orders/1"]);

  const { admin } = story.alarmsOf(story.leader);
  const first = story.value(admin.retry({ prefix: "games/", after: "" }, {}));
  const second = story.value(admin.retry({ prefix: "games/", after: first.next }, {}));
  expect([first.retried, second]).toEqual([1, { retried: 1, next: "" }]);
  story.untilRung(failed, 1_000);
  expect(storedKeys(story, { phases: ["failed"] })).toEqual(["orders/1"]);
});

test.each([{ limit: 1_001 }, { prefix: "games/", after: "orders/1" }])(
  "a list with %j is refused",
  (query) => {
    const story = new AlarmStory(QUIET);
    const listed = story.alarmsOf(story.leader).admin.list({ ...ALL, ...query }, {});
    expect(story.outcome(listed).error?.code).toBe("invalid_argument");
  },
);

test("the call Alarms encodes any stored time and error, and refuses an unknown phase", () => {
  const story = new AlarmStory(QUIET);
  story.insert("games/1", { at: -2e14, error: `\ud800${"x".repeat(1_000)}` });
  const method = HedgerowService.method.alarms;
  const routes = alarmRoutes(story.leader.core, () => "");
  const { handle } = routes.find((route) => route.method === method) as PeerRoute;
  const call = (phase: AlarmPhase) =>
    handle(create(method.input, { phases: [phase] }), { timeoutMs: 1_000 });
  const response = create(method.output, story.value(call(AlarmPhase.LATE)) as object);
  const error = `\ufffd${"x".repeat(499)}`;
  expect(toJson(method.output, response)).toEqual({
    alarms: [{ key: "games/1", phase: "ALARM_PHASE_LATE", time: "1970-01-01T00:00:00Z", error }],
  });
  expect(story.outcome(call(AlarmPhase.UNSPECIFIED)).error?.code).toBe("invalid_argument");
});

/** A story in which `race` runs once, between a node's read of the store and its use of the result. */
function racingStory(read: "newest" | "lookUp") {
  const hook: { race: (() => void) | null } = { race: null };
  const thenRace = async <T>(result: Promise<T>, matches: boolean) => {
    const value = await result;
    const race = matches ? hook.race : null;
    if (matches) hook.race = null;
    race?.();
    return value;
  };
  const store = changedStore({
    log: (log) => ({
      newest: (...call) => thenRace(log.newest(...call), read === "newest"),
      lookUp: (lookup, call) =>
        thenRace(log.lookUp(lookup, call), read === "lookUp" && lookup.keys.includes("games/1")),
    }),
  });
  return { story: new AlarmStory({ ...QUIET, store }), hook };
}

test("a retry leaves an alarm alone that a step has replaced since the read", () => {
  const { story, hook } = racingStory("newest");
  story.insert("games/1", FAILED);
  story.insert("games/2", FAILED);
  const at = story.wallMs + HOUR_MS;
  hook.race = () => story.insert("games/1", { at });
  expect(story.value(story.alarmsOf(story.leader).admin.retry(ALL, {})).retried).toBe(1);
  story.pass(1_000);
  expect([story.rings, list(story).alarms]).toMatchObject([
    [{ key: "games/2" }],
    [{ key: "games/1", at }],
  ]);
});

test("a retry reads a row again that has changed since the read, and still has a failed alarm", () => {
  const { story, hook } = racingStory("newest");
  story.insert("games/1", FAILED);
  hook.race = () => story.insert("games/1", FAILED);
  expect(story.value(story.alarmsOf(story.leader).admin.retry(ALL, {})).retried).toBe(1);
  story.untilRung(["games/1"], 1_000);
});

test.each([
  [0, [250]],
  [4_000, [200, 50]],
])("if reads take %d ms, a retry of 250 alarms has the pages %j", (readMs, expected) => {
  let delayMs = 0;
  const store = changedStore({
    log: (log) => ({
      async newest(...call) {
        if (delayMs > 0)
          await new Promise<void>((resolve) => story.cluster.scheduler.after(delayMs, resolve));
        return await log.newest(...call);
      },
    }),
  });
  const story: AlarmStory = new AlarmStory({ ...QUIET, store });
  const keys = story.keys("games/", 250);
  for (const key of keys) story.insert(key, FAILED);
  delayMs = readMs;
  const pages: number[] = [];
  let after = "";
  do {
    const page = story.value(story.alarmsOf(story.leader).admin.retry({ ...ALL, after }, {}));
    pages.push(page.retried);
    after = page.next;
  } while (after !== "");
  expect(pages).toEqual(expected);
  story.untilRung(keys, 1_000);
});

/** Deletes the states with a prefix, and leaves their alarms. */
function deleteAsOlderLeader(story: AlarmStory, prefix: string): void {
  const { statePrefixes, writer } = story.leader.core.log;
  const prefixOf = spyOn(statePrefixes, "prefixOf").mockReturnValue(null);
  story.value(writer.removePrefix("delete", prefix));
  prefixOf.mockRestore();
}

test("the sweep drops far and failed alarms whose states were deleted, and keeps the others", () => {
  const story = new AlarmStory(QUIET);
  const keys = story.keys("games/a", 1_200);
  for (const [i, key] of keys.entries())
    story.insert(key, i % 2 ? FAILED : { at: story.wallMs + HOUR_MS });
  story.insert("games/b", FAILED);
  deleteAsOlderLeader(story, "games/a");
  story.pass(SWEEP_PAUSE_MS.usual + 1_000);
  expect(storedKeys(story)).toEqual(["games/b"]);
  expect(story.counts()).toMatchObject({ pending: 0, failed: 1 });
});

test("the sweep leaves an alarm ten minutes for its state to follow, as in an import", () => {
  const story = new AlarmStory(QUIET);
  for (const key of ["games/1", "games/2"])
    story.insert(key, { at: story.wallMs + HOUR_MS }, false);
  story.pass(STATE_GRACE_MS - 1_000);
  expect(storedKeys(story)).toEqual(["games/1", "games/2"]);
  story.value(story.leader.core.log.put("games/1", "{}"));
  story.pass(2 * SWEEP_PAUSE_MS.usual);
  expect(storedKeys(story)).toEqual(["games/1"]);
});

test.each(["state", "alarm"])(
  "the sweep keeps an alarm if its %s is written after the sweep's read",
  (row) => {
    const { story, hook } = racingStory("lookUp");
    const at = story.setAlarms(["games/1"], HOUR_MS);
    deleteAsOlderLeader(story, "games/1");
    hook.race = () => {
      if (row === "alarm") story.insert("games/1", { at }, false);
      else story.cluster.database.insertLogRow("games/1", "again", "{}", "elsewhere:1");
    };
    story.pass(2 * SWEEP_PAUSE_MS.usual);
    expect(hook.race).toBeNull();
    expect([storedKeys(story), story.warnings]).toEqual([["games/1"], []]);
  },
);
