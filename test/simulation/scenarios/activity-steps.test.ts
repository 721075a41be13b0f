// The owner's side of activities: starts, cancellations, the marker, and the steps that end them.
import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { MAX_STEP_CANCELLATIONS } from "../../../src/actors/activities/owner/activity-change.ts";
import { Cancellations } from "../../../src/actors/activities/owner/cancellations.ts";
import { inputRowOf, type StoredActivity } from "../../../src/actors/activities/stored-activity.ts";
import { STATE_GRACE_MS, SWEEP_PAUSE_MS } from "../../../src/actors/alarms/alarm-sweep.ts";
import { alarmRowOf, formatAlarmRow } from "../../../src/actors/alarms/alarm-rows.ts";
import { NAMED_ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { HedgerowError, Rejected } from "../../../src/errors.ts";
import { RelayError } from "../../../src/messaging/relay-error.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import {
  type Change,
  idOf,
  range,
  RESULT,
  ScriptedActor,
  ScriptedSteps,
  started,
} from "./activity-steps-kit.ts";
import { KEY, PREFIX, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LARGE = JSON.stringify("x".repeat(2_000));
const FULL = JSON.stringify("x".repeat(64 * 1024 - 2));
const MARKER_ROW = NAMED_ALARM_ROWS + KEY;
const OLD_MARKER = JSON.stringify({ "activities:old:1": { at: Date.UTC(9999, 0, 1) } });
const TRACEPARENT = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;

function setUp(nodes = 2) {
  const script = new ScriptedSteps();
  const story = new StepStory({ nodes }, { stepRunner: script });
  return { script, story, actor: new ScriptedActor(story, script, () => story.client) };
}

function starts(...numbers: number[]): Change {
  return { startedActivities: numbers.map((number) => started(number)) };
}

function cancels(...numbers: number[]): Change {
  return { canceledActivities: numbers.map(idOf) };
}

/** Before each of the owner's first `times` commits of steps, another node rewrites the row as if an attempt had failed. */
function changeBeforeCommits(
  { story, actor }: ReturnType<typeof setUp>,
  number: number,
  times: number,
) {
  const { log } = story.owner.core;
  const transact = log.writer.transactStep.bind(log.writer);
  const activity = actor.activity(number);
  let attempts = 0;
  return spyOn(log.writer, "transactStep").mockImplementation(async (...call) => {
    if (attempts < times)
      await log.put(actor.rowOf(number), JSON.stringify({ ...activity, attempts: ++attempts }));
    return await transact(...call);
  });
}

describe("starts", () => {
  test("the state, the marker, the rows and a large input have one commit", () => {
    const { story, actor } = setUp();
    actor.send({
      startedActivities: [started(1, "7"), started(2, LARGE)],
      traceparent: TRACEPARENT,
    });
    const { life, count } = actor.marker ?? {};
    expect(count).toBe(2);
    expect(actor.activity(1)).toMatchObject({ name: "work", life, input: "7", setBy: TRACEPARENT });
    expect([actor.activity(2)?.input, actor.inputOf(2), actor.inputOf(1)]).toEqual([
      undefined,
      LARGE,
      null,
    ]);
    const rows = [KEY, MARKER_ROW, actor.rowOf(1), inputRowOf({ key: KEY, id: idOf(2) })];
    const ids = rows.map((row) => story.value(story.client.core.log.get(row))[0]?.id);
    expect(new Set(ids).size).toBe(1);
  });

  test("alarms, ends and calls with an id start activities too, and a repeated call starts none", () => {
    const { story, script, actor } = setUp();
    script.onAlarm = () => starts(2);
    script.onEnd = () => starts(3);
    actor.send({ ...starts(1), alarmInMs: 100 }, "once");
    const { life } = actor.marker ?? {};
    actor.send(starts(4), "once");
    story.pass(1_000);
    actor.finish(1);
    story.pass(1_000);
    expect(actor.steps).toEqual(["message", "alarm", "done"]);
    expect(range(5).filter((number) => actor.activity(number))).toEqual([2, 3]);
    expect(actor.marker).toEqual({ life: life as string, count: 2 });
  });

  test("a step whose commit meets a direct write starts only the activities of its next run", () => {
    const { story, script, actor } = setUp();
    actor.send({});
    actor.put(KEY, "{}");
    const sent = actor.start({});
    let runs = 0;
    script.onMessage = () => starts(++runs);
    story.value(sent);
    expect([actor.activity(1), actor.activity(2)?.name, actor.marker?.count]).toEqual([
      null,
      "work",
      1,
    ]);
  });

  test.each<[string, Change]>([
    ["does not declare", { startedActivities: [started(1, "1", "other")] }],
    ["invalid id", { startedActivities: [{ ...started(1), id: "1" }] }],
    [`used id ${idOf(1)}`, starts(1, 1)],
    [`used id ${idOf(0)}`, starts(1, 0)],
    ["is no JSON", { startedActivities: [started(1, "{")] }],
    ["nested too deeply", { startedActivities: [started(1, "[".repeat(101) + "]".repeat(101))] }],
    ["65537 bytes: give at most 65536", { startedActivities: [started(1, `${FULL} `)] }],
    ["over 2097152 bytes", { startedActivities: range(33).map((i) => started(i + 1, FULL)) }],
    ["1001 unfinished activities, and the limit is 1000", starts(...range(1_001).slice(1))],
    ["cancels over 2000", cancels(...range(MAX_STEP_CANCELLATIONS + 1))],
  ])("a step fails with %p, and stores nothing", (text, change) => {
    const { story, actor } = setUp(1);
    actor.send(starts(0));
    const before = actor.activity(0);
    const { error } = story.outcome(actor.start(change));
    expect([error?.code, error?.message]).toEqual([
      "handler_failed",
      expect.stringContaining(text),
    ]);
    expect([actor.steps, actor.marker?.count]).toEqual([["message"], 1]);
    expect([actor.activity(0), actor.activity(1)]).toEqual([before, null]);
  });

  test("a start fails without a state, for too long a key, and if the handler declares no activity", () => {
    const { story, script, actor } = setUp(1);
    const errorOf = (sent: Promise<string>) => story.outcome(sent).error?.message;
    expect(errorOf(actor.start({ ...starts(1), state: undefined }))).toContain("without a state");
    const actorOf = (bytes: number) =>
      new ScriptedActor(story, script, () => story.client, PREFIX.padEnd(bytes, "k"));
    expect(errorOf(actorOf(4_047).start(starts(1)))).toContain("a key of over 4046 bytes");
    expect(errorOf(actorOf(4_046).start(starts(1)))).toBeUndefined();
    script.declared.clear();
    expect(errorOf(actor.start(cancels(1)))).toContain("its handler declares none");
  });

  test("an alarm that starts a used id has a failed attempt", () => {
    const { story, script, actor } = setUp();
    script.onAlarm = () => starts(1);
    actor.send({ ...starts(1), alarmInMs: 0 });
    story.pass(500);
    expect(story.alarm).toMatchObject({ attempts: 1, error: expect.stringContaining("used id") });
    expect(story.alarm?.unended).toBeUndefined();
  });

  test("an owner that does not lead starts 1,000 with large inputs, and `done` may replace one", () => {
    const { story, script } = setUp();
    const { owners } = story.follower().core;
    const key = range(50)
      .map((i) => PREFIX + i)
      .find((each) => owners.messages.owned(each));
    const actor = new ScriptedActor(story, script, () => story.follower(), key);
    actor.send({ startedActivities: range(1_000).map((i) => started(i, LARGE)) }, "many");
    script.onEnd = () => starts(1_000);
    actor.finish(0);
    story.pass(1_000);
    expect([actor.steps, actor.marker?.count]).toEqual([["message", "done"], 1_000]);
    expect([actor.inputOf(0), actor.inputOf(999)]).toEqual([null, LARGE]);
  });
});

describe("cancellations", () => {
  test("a waiting activity ends with `failed`, a result stays, and unknown ids and other lives are ignored", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1, 2, 3));
    const heldUntil = story.wallMs + 60_000;
    actor.finish(2, RESULT, { heldUntil });
    actor.edit(3, (activity) => ({ ...activity, life: "other", heldUntil }));
    const others = [actor.activity(2), actor.activity(3)];
    actor.send({ canceledActivities: ["", "no id", ...[1, 2, 3, 4].map(idOf)] });
    story.pass(1_000);
    const failure = {
      reason: "canceled",
      message: "",
      code: "",
      hasBegun: false,
      attempts: 0,
    } as const;
    expect(script.ends).toEqual([{ ...started(1), failure }]);
    expect([actor.activity(2), actor.activity(3), actor.marker?.count]).toEqual([...others, 2]);
  });

  test("a step that only cancels an unknown id succeeds, with and without other activities", () => {
    const { actor } = setUp();
    actor.send({ ...cancels(1), state: undefined });
    expect(actor.steps).toBeNull();
    actor.send(starts(2));
    actor.send({ ...cancels(1), state: undefined });
    expect([actor.steps, actor.marker?.count]).toEqual([["message"], 1]);
  });

  test("an activity that its own step cancels is never due for an attempt", () => {
    const { story, actor } = setUp();
    actor.send({ ...starts(1), ...cancels(1) });
    story.pass(1_000);
    const first = story.value(story.client.core.log.get(actor.rowOf(1), { limit: -1 })).at(-1);
    expect(JSON.parse(first?.value ?? "")).toMatchObject({
      canceled: true,
      outcome: { kind: "canceled" },
    });
    expect(JSON.parse(first?.value ?? "").at).toBeUndefined();
    expect([actor.steps, actor.marker]).toEqual([["message", "failed"], null]);
  });

  test("if the row changes before the commit, the handler runs once and the change is kept", () => {
    const world = setUp();
    const { story, script, actor } = world;
    actor.send(starts(1));
    using _ = changeBeforeCommits(world, 1, 2);
    actor.send(cancels(1));
    story.pass(1_000);
    expect(script.requests).toHaveLength(3);
    expect(script.ends[0]?.failure).toMatchObject({ reason: "canceled", attempts: 2 });
  });

  test("if a row changes before each commit, the step is stored, and its activities are canceled before the reply", () => {
    const world = setUp();
    const { story, script, actor } = world;
    actor.send(starts(1, 2));
    script.onEnd = () => story.sleep(1_000).then(() => ({}));
    using _ = changeBeforeCommits(world, 1, 4);
    actor.send(cancels(1, 2));
    expect([actor.activity(1)?.canceled, actor.activity(2)?.canceled]).toEqual([true, true]);
    story.pass(5_000);
    expect([actor.steps, actor.marker]).toEqual([["message", "message", "failed", "failed"], null]);
  });

  test("if the owner then fails to write the rows, the stored list cancels them", () => {
    const world = setUp();
    const { story, actor } = world;
    actor.send(starts(1, 2));
    using _ = changeBeforeCommits(world, 1, 4);
    using writes = spyOn(Cancellations.prototype, "writeEach");
    writes.mockRejectedValueOnce(new HedgerowError("unavailable", "down"));
    actor.send(cancels(1, 2));
    story.pass(2_000);
    expect([actor.steps, actor.marker]).toEqual([["message", "message", "failed", "failed"], null]);
  });

  test("one commit cancels 1,000", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(...range(1_000)));
    script.onEnd = () => new Promise(() => {});
    using commits = spyOn(story.owner.core.log.writer, "transactStep");
    actor.send(cancels(...range(1_000)));
    const rows = commits.mock.calls[0]?.[0].put ?? [];
    expect(rows.filter(({ value }) => value.includes('"canceled":true'))).toHaveLength(1_000);
    expect(actor.activity(999)?.canceled).toBe(true);
  });
});

describe("ends", () => {
  test("`done` gets the input and the result, and its one commit deletes the rows and the marker", async () => {
    const { story, script, actor } = setUp();
    actor.send({ startedActivities: [started(1, LARGE)], traceparent: TRACEPARENT });
    story.pass(1_000); // the dispatcher begins its watch
    actor.finish(1, { kind: "result", result: FULL });
    story.pass(1_000);
    expect(script.ends).toEqual([{ ...started(1, LARGE), result: FULL }]);
    expect(script.requests[1]?.causedBy).toBe(TRACEPARENT);
    expect([actor.activity(1), actor.inputOf(1), actor.read(MARKER_ROW)]).toEqual([
      null,
      null,
      null,
    ]);
    expect([actor.steps, story.versions(actor.rowOf(1))]).toEqual([["message", "done"], 3]);
    const steps = (await story.owner.core.metrics()).find(
      ({ name }) => name === "hedgerow_steps_total",
    );
    expect(steps?.samples).toContainEqual({
      labels: { kind: "activity_end", outcome: "stored" },
      value: 1,
    });
  });

  test("repeated notices run `done` once", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1));
    script.onEnd = () => story.sleep(300).then(() => ({}));
    actor.finish(1);
    const notify = () => story.steps.endActivity({ key: KEY, id: idOf(1) }, { isFresh: true });
    expect(story.value(Promise.all([notify(), notify()]))).toEqual(["ended", "ended"]);
    expect([script.ends.length, actor.steps]).toEqual([1, ["message", "done"]]);
  });

  test.each([new Error("broken"), new Rejected("no", "broken")])(
    "after %p the same result is given again, with a back-off",
    (error) => {
      const { story, script, actor } = setUp();
      actor.send(starts(1));
      script.onEnd = () => (script.ends.length <= 2 ? Promise.reject(error) : {});
      actor.finish(1);
      story.pass(900);
      const ending = { attempts: 1, error: expect.stringContaining("broken") };
      expect(actor.activity(1)).toMatchObject({ outcome: RESULT, ending });
      story.pass(2_000);
      expect(script.ends).toHaveLength(2);
      story.pass(3_000);
      expect(script.ends.map(({ result }) => result)).toEqual(["42", "42", "42"]);
      expect([actor.steps, actor.activity(1)]).toEqual([["message", "done"], null]);
    },
  );

  test("a `done` that crashes its process stops after three attempts, and keeps the result", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1));
    script.onEnd = () =>
      Promise.reject(new RelayError(new HedgerowError("outcome_unknown", "died")));
    actor.finish(1);
    story.pass(60_000);
    const { outcome, ending } = actor.activity(1) ?? {};
    expect([script.ends.length, outcome, ending?.at]).toEqual([3, RESULT, undefined]);
  });

  test("a `done` that kills its node stops in the end", () => {
    const { story, script, actor } = setUp(3);
    actor.send(starts(1));
    script.onEnd = () => new Promise(() => {});
    actor.finish(1);
    for (let killed = 0, rounds = 0; rounds < 200; rounds++) {
      story.pass(500);
      if (script.ends.length === killed) continue;
      killed++;
      const { owner } = story;
      story.cluster.crash(owner);
      story.cluster.restart(owner);
    }
    expect(script.ends.length).toBeWithin(3, 6);
    expect(actor.activity(1)?.ending).toEqual({
      attempts: 3,
      error: expect.stringContaining("without a result"),
    });
  });

  test.each<[string, string, Parameters<ScriptedActor["finish"]>[1], Partial<StoredActivity>]>([
    ["is discarded", "work", { kind: "discarded" }, {}],
    ["has a result and no `done`", "bare", RESULT, {}],
    ["is canceled and has no `failed`", "bare", { kind: "canceled" }, { canceled: true }],
    [
      "fails after its cancellation and has no `failed`",
      "bare",
      { kind: "rejected" },
      { canceled: true },
    ],
  ])("an activity that %s is deleted without a step", (_, name, outcome, fields) => {
    const { story, script, actor } = setUp();
    actor.send({ startedActivities: [started(1, LARGE, name), started(2)] });
    actor.finish(1, outcome, fields);
    story.pass(1_000);
    expect([actor.activity(1), actor.inputOf(1), actor.marker?.count]).toEqual([null, null, 1]);
    expect([script.ends, story.versions()]).toEqual([[], 1]);
  });

  test("a discarded activity lowers the count although the handler declares no activity any more", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1));
    script.declared.clear();
    actor.put(KEY, "{}");
    actor.send({});
    actor.finish(1, { kind: "discarded" });
    story.pass(1_000);
    expect([actor.activity(1), actor.marker]).toEqual([null, null]);
  });

  test("another failure without `failed` waits for an operator", () => {
    const { story, actor } = setUp();
    actor.send({ startedActivities: [started(1, "null", "bare")] });
    actor.finish(1, { kind: "exhausted" }, { error: "down", attempts: 3 });
    story.pass(1_000);
    const { at, outcome, ending, error } = actor.activity(1) ?? {};
    expect([at, outcome, ending, error, actor.marker?.count]).toEqual([
      undefined,
      undefined,
      undefined,
      "down",
      1,
    ]);
  });

  test.each(["name", "version"])(
    "while no handler fits the %s, the row stays unchanged",
    (what) => {
      const { story, script, actor } = setUp();
      actor.send(starts(1));
      const handlers = script.declared.get("work") ?? { hasDone: false, hasFailed: false };
      if (what === "name") script.declared.delete("work");
      else actor.put(KEY, '{"__hedgerow_version":2}');
      story.pass(10_000); // the owner's cache expires
      actor.finish(1);
      story.pass(10_000);
      expect([script.ends, story.versions(actor.rowOf(1))]).toEqual([[], 2]);
      script.declared.set("work", handlers);
      if (what === "version") script.version = 2;
      story.pass(2_000);
      expect(actor.steps?.at(-1)).toBe("done");
    },
  );

  test.each(["a step", "a direct write"])(
    "after a deletion by %s no end creates the actor again",
    (way) => {
      const { story, script, actor } = setUp();
      actor.send(starts(1, 2));
      const finished = [1, 2].map((number) => ({
        ...actor.activity(number),
        at: undefined,
        outcome: RESULT,
        ending: { at: 1 },
      }));
      if (way === "a step") actor.send({ delete: true, ...starts(3) });
      else story.value(story.client.core.log.writer.remove("delete", KEY));
      const end = (number: number) => {
        actor.put(actor.rowOf(number), JSON.stringify(finished[number - 1]));
        story.value(story.steps.endActivity({ key: KEY, id: idOf(number) }, { isFresh: true }));
        return actor.activity(number);
      };
      expect([end(1), actor.steps, actor.marker, actor.activity(3)]).toEqual([
        null,
        null,
        null,
        null,
      ]);
      actor.send(starts(4));
      expect([end(2), actor.steps, actor.marker?.count]).toEqual([null, ["message"], 1]);
      // The owner may have given its cached state to a handler, whose result it has then discarded.
      expect(script.ends.length).toBeLessThanOrEqual(way === "a step" ? 0 : 1);
    },
  );

  test("an ended activity that is copied before its actor waits for it", () => {
    const { story, actor } = setUp();
    const activity = {
      name: "work",
      life: "old",
      startedAt: 1,
      input: "1",
      outcome: RESULT,
      ending: { at: 1 },
    };
    actor.put(actor.rowOf(1), JSON.stringify(activity));
    expect(story.value(story.steps.endActivity({ key: KEY, id: idOf(1) }, { isFresh: true }))).toBe(
      "waits",
    );
    const put = [
      { key: KEY, value: "{}" },
      { key: MARKER_ROW, value: OLD_MARKER },
    ];
    story.value(story.client.core.log.writer.transact({ put }));
    story.pass(2_000);
    expect([actor.steps, actor.marker]).toEqual([["done"], null]);
  });

  test("a `done` that deletes the actor also deletes its own row", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1, 2));
    script.onEnd = () => ({ delete: true });
    actor.finish(1);
    story.pass(500);
    expect([actor.steps, actor.marker, actor.activity(1)]).toEqual([null, null, null]);
  });

  test("a discard during `done` wins", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1));
    script.onEnd = () => story.sleep(1_000).then(() => ({}));
    actor.finish(1);
    story.until("`done` runs", 1_000, () => script.ends.length === 1);
    actor.finish(1, { kind: "discarded" });
    story.pass(3_000);
    expect([actor.steps, actor.activity(1), actor.marker]).toEqual([["message"], null, null]);
  });

  test("a due alarm runs before `done`, and a call waits for the end that it meets", () => {
    const { story, script, actor } = setUp();
    actor.send({ ...starts(1), alarmInMs: 500 });
    using _ = spyOn(story.steps, "ring").mockResolvedValue({ kind: "deferred" });
    story.pass(1_000);
    script.onEnd = () => story.sleep(1_000).then(() => ({}));
    actor.finish(1);
    story.until("`done` runs", 1_000, () => script.ends.length === 1);
    expect(story.outcome(story.start("{}", { timeoutMs: 500 })).error?.message).toContain(
      'the end of the activity "work"',
    );
    actor.send({});
    expect(actor.steps).toEqual(["message", "alarm", "done", "message"]);
  });

  test("a lost input fails the end, and says so", () => {
    const { story, script, actor } = setUp();
    actor.send({ startedActivities: [started(1, LARGE)] });
    story.value(
      story.client.core.log.writer.remove("delete", inputRowOf({ key: KEY, id: idOf(1) })),
    );
    actor.finish(1);
    story.pass(500);
    expect([script.ends, actor.activity(1)?.ending?.error]).toEqual([
      [],
      expect.stringContaining("input was deleted"),
    ]);
  });
});

describe("the marker", () => {
  test("it is no alarm for handlers, lists, counts, forced rings and erasures", () => {
    const { story, script, actor } = setUp();
    actor.send(starts(1));
    actor.send({});
    story.pass(1_000);
    const { alarms, actors } = story.client.core;
    const query = { prefix: "", after: "", phases: [], limit: 0 };
    expect(script.requests[1]?.namedAlarmTimes?.size).toBe(0);
    expect(story.value(alarms?.admin.list(query, {}) ?? Promise.reject()).alarms).toEqual([]);
    expect(story.value(alarms?.count({}) ?? Promise.reject())).toMatchObject({
      prefixes: [{ pending: 0 }],
    });
    expect(story.value(story.steps.ring(KEY, 0, { force: true })).kind).toBe("no_alarm");
    expect(story.value(actors.erase(KEY, {})).alarms).toBe(0);
    expect(actor.marker).toBeNull();
  });

  test("it outlasts a named alarm that fails, is retried and fires, and no step can cancel it", () => {
    const { story, script, actor } = setUp();
    script.hasNamedAlarm = true;
    script.onAlarm = () => Promise.reject(new Error("broken"));
    actor.send({ ...starts(1), namedAlarms: [{ name: "remind", alarmInMs: 0 }] });
    const { marker } = actor;
    story.pass(200);
    const [entry] = story.value(story.client.core.log.get(MARKER_ROW));
    expect(entry && formatAlarmRow(alarmRowOf(entry))).toBe(entry?.value);
    script.onAlarm = () => ({});
    expect(story.value(story.client.core.actors.retryAlarms(KEY, {}))).toBe(1);
    story.pass(500);
    const name = `activities:${marker?.life}:1`;
    const { error } = story.outcome(actor.start({ namedAlarms: [{ name, cancelAlarm: true }] }));
    expect([error?.code, actor.steps, actor.marker]).toEqual([
      "handler_failed",
      ["message", "alarm"],
      marker,
    ]);
  });

  test("the sweep deletes it if its key has no state", () => {
    const { story, actor } = setUp(1);
    actor.put(MARKER_ROW, OLD_MARKER);
    story.pass(STATE_GRACE_MS + 3 * SWEEP_PAUSE_MS.usual);
    expect(actor.marker).toBeNull();
  });
});
