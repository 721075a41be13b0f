// The step of a message: load, handler, commit, reply.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { DEFAULT_STREAM_LIMITS } from "../../../src/peers/link/limits.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { StoredKeys } from "../../../src/actors/steps/stored-keys.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, PREFIX, StepStory, untilAborted } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("concurrent steps of a key each see the commit before them, and each is one version", () => {
  const story = new StepStory();
  const replies = story.value(Promise.all(Array.from({ length: 5 }, () => story.start("move"))));
  expect(replies.toSorted()).toEqual(["1", "2", "3", "4", "5"]);
  expect(story.handlers.seen).toEqual([0, 1, 2, 3, 4]);
  expect(story.versions()).toBe(5);
});

test.each([
  [100, 12],
  [60_000, 3],
])(
  "of 12 steps with messages of %d bytes, %d begin in one turn of the event loop",
  (bytes, count) => {
    const story = new StepStory({ nodes: 1 });
    const sendToAll = (message: string) =>
      story.value(
        Promise.all(Array.from({ length: 12 }, (_, i) => story.start(message, {}, PREFIX + i))),
      );
    sendToAll("move"); // the states are cached, so no read spreads the steps
    const steps = { inTurn: 0, max: 0 };
    const { machine } = story.owner;
    const schedule = machine.schedule.bind(machine);
    using _turns = spyOn(machine, "schedule").mockImplementation((ms, run) =>
      schedule(ms, () => {
        steps.inTurn = 0;
        run();
      }),
    );
    story.handlers.beforeMessage = () => (steps.max = Math.max(steps.max, ++steps.inTurn));
    expect(sendToAll(`move ${"x".repeat(bytes)}`)).toEqual(Array(12).fill("2"));
    expect(steps.max).toBe(count);
  },
);

test("state and alarm change in one transaction, and a deletion removes both", () => {
  const story = new StepStory();
  story.send("move alarm:60000");
  const versionOf = (key: string) => story.value(story.client.core.log.get(key))[0]?.id;
  expect(versionOf(ALARM_ROWS + KEY)).toBe(versionOf(KEY) as string);
  story.send("delete");
  expect([story.game, story.alarm]).toEqual([null, null]);
  expect(story.send("move")).toBe("1");
});

test("a step that reads, rejects or fails stores nothing", () => {
  const story = new StepStory();
  expect(story.send("cancel")).toBe("0");
  expect(story.send("delete")).toBe("0");
  expect(story.errorOf("move alarm:5 reject")).toMatchObject({
    code: "rejected",
    rejection: { code: "no", text: "1" },
  });
  expect(story.errorOf("move alarm:5 fail")).toMatchObject({
    code: "handler_failed",
    message: "broken",
  });
  expect([story.versions(), story.versions(ALARM_ROWS + KEY)]).toEqual([0, 0]);
});

test("a reply that is too large fails the step before its commit", () => {
  const story = new StepStory({}, { limits: { ...DEFAULT_STREAM_LIMITS, maxMessageBytes: 1_024 } });
  expect(story.errorOf("move reply:1025")?.code).toBe("too_large");
  expect(story.game).toBeNull();
  expect(story.send("move reply:1024")).toHaveLength(1_024);
});

test("a stored state over 64 KiB, and a key too long for its alarm, reach no handler", () => {
  const story = new StepStory();
  story.put(JSON.stringify({ moves: 0, text: "x".repeat(65_536) }));
  expect(story.errorOf("move")).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(`"${KEY}" has over 65536 bytes`),
  });
  const longest = PREFIX.padEnd(4_096 - ALARM_ROWS.length, "x");
  expect(story.errorOf("move", `${longest}x`)?.code).toBe("too_large");
  expect(story.handlers.seen).toEqual([]);
  expect(story.errorOf("alarm:60000", longest)).toBeNull();
});

test("a changing step on a cached key reads nothing, and its commit is not refused after a canceled alarm", () => {
  const story = new StepStory();
  story.send("move alarm:60000");
  story.send("cancel");
  using reads = spyOn(story.owner.core.log.reader, "get");
  story.recordTrace();
  story.send("move alarm:60000");
  expect(reads).not.toHaveBeenCalled();
  expect([story.count(/ commit/) > 0, story.count(/look up/)]).toEqual([true, 0]);
});

test("a tombstone that is erased during a step does not run the step again", () => {
  const story = new StepStory();
  story.send("move alarm:60000");
  story.send("cancel");
  const erased = [{ key: ALARM_ROWS + KEY, before: Number.MAX_SAFE_INTEGER }];
  story.value(story.cluster.database.connect().log?.trim(erased, 0, 10, null) as Promise<number>);
  expect(story.versions(ALARM_ROWS + KEY)).toBe(0);
  expect(story.send("move")).toBe("2");
  expect(story.handlers.seen).toEqual([0, 1, 1]);
});

test("after a direct write the next step runs again on the new value, and the alarm stays", () => {
  const story = new StepStory();
  story.send("move alarm:60000");
  const { alarm } = story;
  story.put({ moves: 40 });
  expect(story.send("move")).toBe("41");
  expect(story.handlers.seen).toEqual([0, 1, 40]);
  expect(story.alarm).toEqual(alarm);
});

/** The replies of a reading and a rejecting step, each directly after a direct write. */
function repliesAfterDirectWrites(): unknown[] {
  const story = new StepStory();
  story.send("move");
  story.put({ moves: 40 });
  const read = story.send("");
  story.put({ moves: 50 });
  return [read, story.errorOf("reject")?.rejection?.text];
}

test("a step that reads or rejects never replies from a state that was replaced before its message", () => {
  expect(repliesAfterDirectWrites()).toEqual(["40", "50"]);
});

test("control: without the check before the reply, such steps reply from the cache", () => {
  using _ = spyOn(StoredKeys.prototype, "isCurrentAfter").mockResolvedValue(true);
  expect(repliesAfterDirectWrites()).toEqual(["1", "1"]);
});

test("a handler's failure on a state that was replaced before its message does not reach the sender", () => {
  const story = new StepStory();
  story.send("move");
  story.put({ moves: 40 });
  story.handlers.beforeMessage = () => {
    if (story.handlers.seen.at(-1) === 1) throw new Error("the old state is broken");
  };
  expect(story.send("move")).toBe("41");
  expect(story.errorOf("fail")?.code).toBe("handler_failed");
  expect(story.handlers.seen).toEqual([0, 1, 40, 41]);
});

test("reading steps that wait for one key share a check", () => {
  const story = new StepStory();
  story.send("move");
  const { core } = story.owner;
  using reads = spyOn(core.log.reader, "get");
  story.handlers.beforeMessage = () => story.sleep(1);
  story.value(Promise.all(Array.from({ length: 50 }, () => core.owners.messages.send(KEY, ""))));
  expect(reads).toHaveBeenCalledTimes(2); // the state and the alarm
});

test("no handler sees a value that a direct write replaced over 10 s ago", () => {
  const story = new StepStory();
  story.send("move");
  story.put({ moves: 40 });
  story.pass(10_000);
  story.send("move");
  expect(story.handlers.seen).toEqual([0, 40]);
});

test("a message whose every run meets a direct write fails after three runs, and stores nothing", () => {
  const story = new StepStory();
  const { log } = story.client.core;
  story.handlers.beforeMessage = () => log.put(KEY, '{"moves":40}');
  const { error } = story.outcome(story.start("move", { timeoutMs: 3_000 }));
  expect(error).toMatchObject({
    code: "conflict",
    message: expect.stringContaining("written directly"),
  });
  expect(story.handlers.seen.length).toBe(3);
  expect(story.game?.moves).toBe(40);
});

test("an alarm without a state is dropped when the key is loaded", () => {
  const story = new StepStory();
  story.put({ at: Math.ceil(story.wallMs) + 60_000 }, ALARM_ROWS + KEY);
  const alarmTimes: unknown[] = [];
  story.handlers.beforeMessage = ({ alarmTime }) => alarmTimes.push(alarmTime);
  expect(story.send("")).toBe("0");
  expect([alarmTimes.at(-1), story.alarm]).toEqual([null, null]);
});

test.each(["obeys", "ignores"])(
  "a step that %s its signal while its key moves takes effect once, at the next owner",
  (manner) => {
    const story = new StepStory();
    const former = story.owner;
    story.handlers.beforeMessage = (step) => {
      story.handlers.beforeMessage = () => {};
      void former.core.changeState("terminating");
      return manner === "obeys" ? untilAborted(step) : story.sleep(500);
    };
    expect(story.send("move")).toBe("1");
    expect([story.handlers.seen, story.versions()]).toEqual([[0, 0], 1]);
    expect(story.owner).not.toBe(former);
  },
);

test("a step whose sender has left before its handler returned stores nothing", () => {
  const story = new StepStory();
  story.handlers.beforeMessage = () => story.sleep(500);
  expect(story.outcome(story.start("move", { timeoutMs: 200 })).error?.code).toBe("timeout");
  story.pass(1_000);
  expect(story.game).toBeNull();
});

test("a key that returns to its owner is loaded again", () => {
  const story = new StepStory();
  const first = story.owner;
  story.send("move");
  story.value(first.core.owners.participate(false));
  story.until("the key moves", 5_000, () => story.owner !== first);
  story.send("move");
  story.value(first.core.owners.participate(true));
  story.until("the key returns", 5_000, () => first.core.owners.messages.owned(KEY) !== null);
  story.send("move");
  expect(story.handlers.seen).toEqual([0, 1, 2]);
});

/** A commit ends with an unknown outcome, and arrives after the next step has replied. Returns the moves then stored. */
function movesAfterLateCommit(story: StepStory, next: string): number | undefined {
  story.send("move");
  const { writer } = story.owner.core.log;
  const transact = spyOn(writer, "transactStep").mockRejectedValueOnce(
    new HedgerowError("timeout", "late"),
  );
  expect(story.errorOf("move")?.code).toBe("outcome_unknown");
  const [late] = transact.mock.calls;
  transact.mockRestore();
  const { value, error } = story.outcome(story.start(next));
  expect(value ?? error?.rejection?.text).toBe("1");
  story.outcome(writer.transactStep(...(late as Parameters<typeof writer.transactStep>)));
  return story.game?.moves;
}

test.each(["", "reject"])(
  "a late commit cannot land after the step %p has replied without it",
  (next) => {
    expect(movesAfterLateCommit(new StepStory(), next)).toBe(1);
  },
);

test("control: if the owner keeps its token, the late commit lands", () => {
  const story = new StepStory();
  using _ = spyOn(story.owner.core.owners, "invalidate").mockImplementation(() => {});
  expect(movesAfterLateCommit(story, "")).toBe(2);
});

test.each([
  ["not_supported", "not_supported"],
  ["store_failed", "store_failed"],
  ["fenced", null],
  ["unavailable", null],
  ["stopped", null],
] as const)("a commit that is refused with %s gives the sender %p", (refusal, code) => {
  const story = new StepStory();
  story.send("move");
  const error = new HedgerowError(refusal, "the problem: the fix");
  using _ = spyOn(story.owner.core.log.writer, "transactStep").mockRejectedValueOnce(error);
  const failure = story.errorOf("move");
  expect(failure?.code ?? null).toBe(code);
  if (failure !== null) expect(failure.message).toEndWith("stored nothing: the problem: the fix");
  expect(story.game?.moves).toBe(code === null ? 2 : 1);
});

test("a stop waits for the commit of a step whose sender has left", () => {
  const story = new StepStory({ nodes: 1 });
  story.send("move");
  const { core } = story.owner;
  const { writer } = core.log;
  const transact = writer.transactStep.bind(writer);
  using _ = spyOn(writer, "transactStep").mockImplementation((...call) =>
    story.sleep(1_500).then(() => transact(...call)),
  );
  story.outcome(story.start("move", { timeoutMs: 100 }));
  story.value(core.stop());
  const stored = story.value(
    story.cluster.database.connect().log?.read(KEY, 0) ?? Promise.resolve([]),
  );
  expect(stored[0]?.value).toContain('"moves":2');
});

test("a key under a state prefix never reaches onKey, and other keys do", () => {
  const story = new StepStory({}, { stepRunner: undefined });
  expect(story.errorOf("move")).toMatchObject({
    code: "no_handler",
    message: expect.stringContaining('state prefix "games/": roll out the handler'),
  });
  expect(story.value(story.start("", {}, "other"))).toBe("plain");
});

test("the keys of a removed prefix fail while it has a handler, and continue when it is added again", () => {
  const story = new StepStory();
  const { statePrefixes } = story.client.core.log;
  story.send("move");
  story.value(statePrefixes.remove(PREFIX));
  expect(story.errorOf("move")).toMatchObject({
    code: "no_handler",
    message: expect.stringContaining('but "games/" is no state prefix'),
  });
  story.value(statePrefixes.add(PREFIX, { trimHistory: true }));
  expect(story.send("move")).toBe("2");
});

test("control: a node without protections overwrites a direct write", () => {
  const story = new StepStory({ protections: false });
  story.send("move");
  story.put({ moves: 40 });
  story.pass(11_000);
  expect([story.send(""), story.send("move")]).toEqual(["1", "2"]);
});
