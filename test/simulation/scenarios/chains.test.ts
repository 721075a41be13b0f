// The rules of "Chains" in src/actors/DESIGN.md.
import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { markerOf } from "../../../src/actors/activities/activity-marker.ts";
import { NAMED_ALARM_ROWS, parseNamedAlarms } from "../../../src/actors/alarms/stored-alarm.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { CALL_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { OverloadGuard } from "../../../src/owners/overload-guard.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { ChainStory, DEPLOYMENTS, MAX_REPLY_BYTES } from "./chain-story.ts";
import { KEY, PREFIX } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const withId = (id: string, words = "add") => ({ id, words });

function spyOnCommits(story: ChainStory) {
  return spyOn(story.owner.core.log.writer, "transactStep");
}

/** Delays the owner's commits by this many milliseconds. */
function delayCommits(story: ChainStory, ms: number) {
  const { writer } = story.owner.core.log;
  const transact = writer.transactStep.bind(writer);
  return spyOnCommits(story).mockImplementation((...call) =>
    story.sleep(ms).then(() => transact(...call)),
  );
}

/** Lets the word "hook" do this at its first run. */
function hookOnce(story: ChainStory, act: () => unknown): void {
  story.hook = () => {
    story.hook = () => {};
    return act();
  };
}

function activityCountOf(story: ChainStory): number {
  const [row] = story.value(story.sender.core.log.get(NAMED_ALARM_ROWS + KEY));
  return markerOf(parseNamedAlarms(row?.value ?? "{}"))?.count ?? 0;
}

describe.each([...DEPLOYMENTS])("with %s", (deployment) => {
  test("a pure actor's chain is one delivery and one version", () => {
    const story = new ChainStory(deployment);
    expect(story.chain("add", "add", "", "add")).toEqual([1, 2, 2, 3]);
    expect([story.lengths, story.versions]).toEqual([[4], [3]]);
  });

  test("another actor's chain ends with its first change, so each handler sees a stored state", () => {
    const story = new ChainStory(deployment, false);
    using _ = delayCommits(story, 100);
    const stored: unknown[] = [];
    story.hook = async () => stored.push((await story.sender.core.log.get(KEY))[0]?.value);
    expect(story.chain("", "add reject", "add", "hook", "add", "add")).toEqual([
      0,
      "no 1",
      1,
      1,
      2,
      3,
    ]);
    expect([story.lengths, story.versions]).toEqual([
      [3, 2, 1],
      [1, 2, 3],
    ]);
    expect(stored).toEqual([expect.stringContaining('"count":1')]);
  });

  test("no reply, rejection or failure leaves before the commit", () => {
    const story = new ChainStory(deployment);
    using _ = delayCommits(story, 500);
    const calls = story.begin("reject", "", "add", "fail", "reject", "");
    story.pass(450);
    expect([story.lengths, calls.filter((call) => "end" in call)]).toEqual([[6], []]);
    expect(story.endsOf(calls)).toEqual(["no 0", 0, 1, "handler_failed", "no 1", 1]);
  });

  test("a step that throws, rejects or is too large fails alone", () => {
    const story = new ChainStory(deployment);
    const ends = story.chain("add fail", "add", "add reject", "add grow:70000", "add fail", "add");
    const failed = "handler_failed";
    expect(ends).toEqual([failed, 1, "no 2", failed, failed, 2]);
    expect([story.lengths, story.versions]).toEqual([[6], [2]]);

    const tooLarge = deployment === "the library" ? "too_large" : failed; // as for a lone call
    expect(story.chain("add", `add reply:${MAX_REPLY_BYTES}`, "add")).toEqual([3, tooLarge, 4]);
    expect(story.counter?.count).toBe(4);
  });

  test("if the owner finds a step invalid, the calls run again alone, and only that one fails", () => {
    const story = new ChainStory(deployment);
    expect(story.chain("add", withId("a", "add reply:70000"), "add")).toEqual([1, "too_large", 2]);
    expect(story.lengths).toEqual([3, 1, 1, 1]);
  });

  test("the ids of a chain are read together and share one commit, and each retry gets its own result", () => {
    const story = new ChainStory(deployment);
    const calls = [withId("a"), withId("b", "add reject"), withId("c"), withId("d", "fail")];
    using commits = spyOnCommits(story);
    const { reader } = story.owner.core.log;
    const get = reader.get.bind(reader);
    const readTimes: number[] = []; // on PostgreSQL the reads of one tick share a statement
    using _ = spyOn(reader, "get").mockImplementation((...read) => {
      if (read[0].startsWith(CALL_ROWS)) readTimes.push(story.now);
      return get(...read);
    });
    expect(story.chain(...calls)).toEqual([1, "no 2", 2, "handler_failed"]);
    expect([readTimes.length, new Set(readTimes).size, commits.mock.calls.length]).toEqual([
      4, 1, 1,
    ]);
    expect(story.chain(...calls.toReversed())).toEqual(["handler_failed", 2, "no 2", 1]);
    expect(story.runs).toEqual(["fail"]);
  });

  test("a repeated id, a recorded id and an id with other data take no effect", () => {
    const story = new ChainStory(deployment);
    story.chain(withId("old"));
    const [a, old] = [withId("a"), withId("old")];
    const ends = story.chain(a, old, "add", a, withId("old", "add add"), "add");
    expect(ends).toEqual([2, 1, 3, 2, "conflict", 4]);
    expect(story.counter?.count).toBe(4);
  });

  test("later steps see a chain's alarm, which is stored with it", () => {
    const story = new ChainStory(deployment);
    expect(story.chain("alarm:5000", "alarmIn", "alarm:9000 fail", "alarmIn", "add")).toEqual([
      0,
      5_000,
      "handler_failed",
      5_000,
      1,
    ]);
    expect(story.lengths).toEqual([5]);
    story.pass(5_500);
    expect(story.counter).toMatchObject({ count: 1, rings: 1 });
  });

  test("an alarm that a chain sets to now fires before the next call", () => {
    const story = new ChainStory(deployment);
    const calls = story.begin("add", "alarm:0", "rings");
    expect(story.endsOf(calls).slice(0, 2)).toEqual([1, 1]);
    expect(story.lengths).toEqual([2, 1]);
  });

  test("a call that arrives after an alarm's time joins no chain before that alarm", () => {
    const story = new ChainStory(deployment);
    story.chain("alarm:300");
    story.hold();
    const early = [story.call("add"), story.call("add")];
    story.pass(300);
    const late = story.call("rings");
    story.release();
    expect(story.endsOf([...early, late])).toEqual([1, 2, 1]);
  });

  test("a chain's activities commit with it, and one that it also cancels is never stored as pending", () => {
    const story = new ChainStory(deployment);
    story.chain("start:1", "start:1", "cancel", "start:5 fail", "start:1");
    story.pass(1_000);
    expect([story.lengths, activityCountOf(story)]).toEqual([[5], 2]);
  });

  test("only the step that exceeds the limit of activities fails", () => {
    const story = new ChainStory(deployment);
    const ends = story.chain("add start:600", "add start:401", "add start:400");
    expect([ends, activityCountOf(story)]).toEqual([[1, "handler_failed", 2], 1_000]);
  });

  test("a deletion ends the chain, and drops its alarms and activities", () => {
    const story = new ChainStory(deployment);
    story.chain("add");
    expect(story.chain("add alarm:500 start:1", "delete", "", "add")).toEqual([2, 2, 0, 1]);
    expect([story.lengths, story.alarmOf(KEY), activityCountOf(story)]).toEqual([[2, 2], null, 0]);
  });

  test("an operator's call keeps its position between two chains", () => {
    const story = new ChainStory(deployment);
    story.hold();
    const before = [story.call("add"), story.call("add")];
    const erasure = story.sender.core.actors.erase(KEY, {});
    story.pass(100);
    const after = [story.call("add"), story.call("add")];
    story.release();
    story.value(erasure);
    expect(story.endsOf([...before, ...after])).toEqual([1, 2, 1, 2]);
    expect(story.lengths).toEqual([2, 2]);
  });

  test("after a direct write the whole chain runs again, and no verdict rests on the old state", () => {
    const story = new ChainStory(deployment);
    hookOnce(story, () => story.sender.core.log.put(KEY, '{"count":40}'));
    expect(story.chain("add", "reject", "hook add", "")).toEqual([41, "no 41", 42, 42]);
    expect(story.counter?.count).toBe(42);
  });

  test("a chain that only reads checks the state after its last call has arrived", () => {
    const story = new ChainStory(deployment);
    story.chain("add");
    story.hold();
    const first = story.call("");
    story.value(story.sender.core.log.put(KEY, '{"count":40}'));
    const second = story.call("");
    story.release();
    expect(story.endsOf([first, second])[1]).toBe(40);
  });

  test.each(["fenced", "unavailable"] as const)(
    "after a commit that is refused with %s, each call takes effect once",
    (code) => {
      const story = new ChainStory(deployment);
      using _ = spyOnCommits(story).mockRejectedValueOnce(new HedgerowError(code, "refused"));
      expect(story.chain("add", "add", "add").toSorted()).toEqual([1, 2, 3]);
      expect([story.lengths[0], story.counter?.count]).toEqual([3, 3]);
    },
  );

  test("an unknown outcome is that of the calls that have run, and of no other", () => {
    const story = new ChainStory(deployment);
    using _ = spyOnCommits(story).mockRejectedValueOnce(new HedgerowError("timeout", "late"));
    const unknown = "outcome_unknown";
    expect(story.chain("add", "reject", "add alarm:0", "add")).toEqual([
      unknown,
      unknown,
      unknown,
      1,
    ]);
  });

  test("if the key moves while a chain runs, each call takes effect once, at the next owner", () => {
    const story = new ChainStory(deployment);
    const former = story.owner;
    hookOnce(story, () => {
      void former.core.owners.participate(false);
      return story.sleep(3_000);
    });
    expect(story.chain("add", "add", "hook add", "add").toSorted()).toEqual([1, 2, 3, 4]);
    expect([story.counter?.count, story.owner === former]).toEqual([4, false]);
  });

  test("if the key moves during a chain's commit, no call runs twice", () => {
    const story = new ChainStory(deployment);
    const former = story.owner;
    using _ = delayCommits(story, 300);
    const calls = story.begin("add", "add", "add");
    story.pass(100);
    void former.core.owners.participate(false);
    expect(story.endsOf(calls)).toEqual([1, 2, 3]);
    story.pass(3_000);
    expect([story.runs.length, story.counter?.count, story.owner === former]).toEqual([
      3,
      3,
      false,
    ]);
  });

  test("a call whose sender has left, or whose time is over, never begins", () => {
    const story = new ChainStory(deployment);
    const stop = new AbortController();
    story.hold();
    const calls = [
      "add",
      { words: "left", signal: stop.signal },
      { words: "late", timeoutMs: 100 },
      "add",
    ].map((call) => story.call(call));
    stop.abort();
    story.pass(200);
    story.release();
    expect(story.endsOf(calls)).toEqual([1, "canceled", "timeout", 2]);
    expect(story.runs).toEqual(["add", "add"]);
  });

  test("if the first call's sender leaves before the commit, only the followers take effect", () => {
    const story = new ChainStory(deployment);
    const stop = new AbortController();
    hookOnce(story, () => {
      stop.abort();
      return story.sleep(100);
    });
    expect(story.chain({ words: "add", signal: stop.signal }, "add", "hook add")).toEqual([
      "canceled",
      1,
      2,
    ]);
    expect(story.counter?.count).toBe(2);
  });

  test("senders that leave during the commit cost the others no reply, and are never told that nothing was done", () => {
    const story = new ChainStory(deployment);
    using _ = delayCommits(story, 1_000);
    const stop = new AbortController();
    const calls = story.begin(
      { words: "add", signal: stop.signal },
      { words: "add", timeoutMs: 500 },
      "add",
    );
    story.pass(100);
    stop.abort();
    expect(story.endsOf(calls)).toEqual(["canceled", "timeout", 3]);
    expect(calls[1]?.message).not.toContain("not started");
    expect([story.runs.length, story.counter?.count]).toEqual([3, 3]);
  });

  test("no call begins after a slow one, and a method that has been slow follows no other", () => {
    const story = new ChainStory(deployment);
    const slow = { method: "other", words: "sleep:2000" };
    story.chain("add", slow, "add");
    expect(story.lengths).toEqual([2, 1]);
    const [fast] = story.begin("add", slow);
    story.pass(100);
    expect(fast?.end).toBe(3);
  });

  test.each([
    ["has only run alone", [], 30_000],
    ["has outlasted a chain's first call", ["add"], 500],
  ])("a slow method that %s delays no later chain", (_, before, timeoutMs) => {
    const story = new ChainStory(deployment);
    const slow = { method: "other", words: "sleep:2000" };
    story.chain(...before.map((words) => ({ words, timeoutMs })), slow);
    const [fast] = story.begin("add", slow);
    story.pass(100);
    expect(fast?.end).toBe(1);
  });

  test("a method that was slow once forms chains again, even if each trip takes long", () => {
    const story = new ChainStory(deployment);
    story.chain("add", "sleep:50");
    story.tripMs = 150;
    story.chain(...Array<string>(40).fill("add"));
    expect(story.lengths.length).toBeLessThan(20);
  });

  test("each call of a chain counts once, with its own outcome and duration", () => {
    const story = new ChainStory(deployment);
    const { metrics } = story;
    story.chain("add", { method: "other", words: "add sleep:10" }, "reject", "fail", "add");
    // The two unchanged steps have prepared the chain.
    expect(metrics.messages).toEqual({
      stored: 3,
      rejected: 1,
      failed: 1,
      unchanged: 2,
      discarded: 0,
      unknown: 0,
    });
    const seconds = (name: string) => metrics.durations.histogramOf(PREFIX, "call", name, true);
    expect(["run", "other"].map((name) => seconds(name).counts.reduce((a, b) => a + b))).toEqual([
      5, 1,
    ]);
    expect(seconds("other").sum).toBeCloseTo(0.01, 4);
  });
});

describe.each(["sidecars", "workers"] as const)("with %s", (deployment) => {
  test.each([true, false])(
    "a call that kills its process fails alone, and kills only two (pure: %p)",
    (pure) => {
      const story = new ChainStory(deployment, pure);
      for (const node of story.running) story.addProcess(node);
      const [first, second, guilty, last] = story.chain("", "", "add kill", "add");
      expect([guilty, last, story.kills]).toEqual(["handler_failed", 1, 2]);
      expect([typeof first, typeof second]).toEqual(["number", "number"]);
    },
  );

  test("if the process of a chain dies and no other comes, its calls fail, and no client retries them", () => {
    const story = new ChainStory(deployment);
    const ends = story.chain("add", "add kill", "add kill");
    expect([ends, story.kills]).toEqual([[1, "handler_failed", "handler_failed"], 2]);
  });

  test("a handler's call joins no chain", () => {
    const story = new ChainStory(deployment);
    story.hold();
    const before = [story.call("add"), story.call("add")];
    const nested = story.owner.core.owners.messages.serveDeliver(
      {
        ...{ key: KEY, id: "nested", attempt: 1, from: story.sender.address, maxReplyBytes: 0 },
        data: Buffer.from('{"method":"run","args":["add"]}'),
        callers: [{ key: `${PREFIX}8`, id: "outer", awaits: true }],
      },
      { timeoutMs: 10_000 },
    );
    const after = [story.call("add"), story.call("add")];
    story.release();
    story.value(nested);
    expect([story.endsOf([...before, ...after]), story.lengths]).toEqual([
      [1, 2, 4, 5],
      [2, 1, 2],
    ]);
  });
});

test("a call follows only in a worker that has its method", () => {
  const story = new ChainStory("workers");
  story.addProcess(story.sender, ["new"]);
  const added = { method: "new", words: "add" };
  expect(story.chain("add", "add", added, added, "add")).toEqual([1, 2, 3, 4, 5]);
  expect(story.lengths).toEqual([2, 2, 1]);
});

test("a follower whose chain waits for a worker is told that it has not started, and never runs", () => {
  const story = new ChainStory("workers");
  const { reader } = story.owner.core.log;
  const get = reader.get.bind(reader);
  using _ = spyOn(reader, "get").mockImplementation(async (...read) => {
    if (read[0].startsWith(CALL_ROWS)) await story.sleep(300);
    return await get(...read);
  });
  const calls = story.begin(withId("a"), { words: "add", timeoutMs: 2_000 }, "add");
  story.pass(20);
  for (const worker of story.workers) void worker.close(); // while the chain reads its records
  story.pass(2_000);
  expect(calls[1]?.message).toContain("not started");
  story.addProcess(story.sender);
  expect(story.endsOf(calls)).toEqual([1, "timeout", 2]);
});

test("a refused call of a crashed chain is retried alone, also if its record cannot be read", () => {
  const story = new ChainStory("workers");
  story.addProcess(story.sender);
  const { messages } = story.owner.core.owners;
  using _reads = spyOn(messages, "readRecordedReply").mockRejectedValue(
    new HedgerowError("unavailable", "no database"),
  );
  const calls = story.begin("add kill", withId("a"));
  using arrivals = spyOn(messages, "serveDeliver");
  story.until("the chain's worker dies", 10_000, () => story.kills > 0);
  using _turnEnds = spyOn(OverloadGuard.prototype, "onTurnEnd").mockImplementation(function (
    this: OverloadGuard,
  ) {
    // biome-ignore lint/complexity/useLiteralKeys: the field is private
    for (const waiter of this["waiters"].values())
      waiter.fail(new HedgerowError("overloaded", "the key is full"));
  });
  expect(story.endsOf(calls)).toEqual(["handler_failed", 1]);
  expect(arrivals.mock.calls.map(([{ wasInCrash }]) => wasInCrash)).toEqual([true]);
});

test("a retry of a follower that runs is not refused, and gets its result", () => {
  const story = new ChainStory("the library");
  const calls = story.begin("add", withId("a", "add sleep:500"));
  story.pass(100);
  using _ = spyOn(OverloadGuard.prototype, "checkArrival").mockImplementation(() => {
    throw new HedgerowError("overloaded", "the key is full", { retryDelayMs: 60_000 });
  });
  calls.push(story.call(withId("a", "add sleep:500")), story.call(withId("b")));
  expect(story.endsOf(calls)).toEqual([1, 2, 2, "overloaded"]);
});
