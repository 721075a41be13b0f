import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { MAX_KEY_CALLS } from "../../../src/concurrency/key-limiter.ts";
import { QueuePace } from "../../../src/concurrency/queue-pace.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { CALL_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const TIMEOUT_MS = 2_000;

/** A story in which each step of KEY takes this long, and ends at its signal. */
function slowStory(stepMs: number): StepStory {
  const story = new StepStory();
  const { machine } = story.owner;
  story.handlers.beforeMessage = ({ key, signal }) => key === KEY && sleep(machine, stepMs, signal);
  return story;
}

/** Offers KEY a call after each `gapMs` for 12 s, and returns what became of the calls of the last 6 s. */
function offer(story: StepStory, gapMs: number) {
  const failures: { readonly error: HedgerowError; readonly ms: number }[] = [];
  const start = story.now;
  let served = 0;
  while (story.now < start + 12_000) {
    const sentAt = story.now;
    story.start("move", { timeoutMs: TIMEOUT_MS }).then(
      () => (served += Number(story.now >= start + 6_000)),
      (error) => sentAt >= start + 6_000 && failures.push({ error, ms: story.now - sentAt }),
    );
    story.pass(gapMs);
  }
  return { served, failures };
}

/** Resolves to the reply, or to the error's code. */
function sendWithId(
  story: StepStory,
  timeoutMs: number,
  id = "one",
  message = "move",
): Promise<string> {
  const reply = story.client.core.owners.messages.send(KEY, message, { id, timeoutMs });
  return reply.then(textOf, (error: HedgerowError) => error.code);
}

/** Sends these many calls at once to the idle key, each with a timeout of 10 s. Returns the failures. */
function burstOf(story: StepStory, count: number) {
  const sentAt = story.now;
  const calls = Array.from({ length: count }, () =>
    story.start("move", { timeoutMs: 10_000 }).then(
      () => [],
      ({ code }: HedgerowError) => [{ code, ms: story.now - sentAt }],
    ),
  );
  return story.value(Promise.all(calls)).flat();
}

function capacityOf(stepMs: number): number {
  const story = slowStory(stepMs);
  const start = story.now;
  story.value(Promise.all(Array.from({ length: 50 }, () => story.start("move"))));
  return (6_000 * 50) / (story.now - start);
}

test.each([2, 10])(
  "offered %i times what it can run, a key keeps its throughput and refuses the rest at once",
  (times) => {
    const capacity = capacityOf(50);
    const { served, failures } = offer(slowStory(50), 6_000 / capacity / times);
    expect(served).toBeGreaterThan(0.9 * capacity);
    expect(failures.length).toBeGreaterThan(0.8 * (times - 1) * capacity);
    expect(failures.filter(({ error, ms }) => error.code !== "overloaded" || ms > 100)).toEqual([]);
    expect(failures[0]?.error.message).toMatch(/not started, \d+ calls of "games\/7" are ahead/);
  },
);

test("a refused call is not sent to its owner again", () => {
  const story = slowStory(300);
  for (let i = 0; i < 100; i++) void story.start("move", { timeoutMs: 60_000 });
  story.pass(2_000);
  using arrivals = spyOn(story.owner.core.owners.messages, "serveDeliver");
  const ends = Array.from({ length: 10 }, (_, i) => sendWithId(story, TIMEOUT_MS, `id ${i}`));
  expect(story.value(Promise.all(ends))).toEqual(Array(10).fill("overloaded"));
  expect(arrivals).toHaveBeenCalledTimes(10);
});

test("calls that came before the key's pace was known waste no turn at the end of their timeouts", () => {
  const story = slowStory(300);
  const calls = [];
  for (let i = 0; i < 200; i++) {
    calls.push(story.start("move", { timeoutMs: TIMEOUT_MS }).catch(() => null));
    story.pass(30);
  }
  const served = story.value(Promise.all(calls)).filter((reply) => reply !== null).length;
  expect(story.handlers.seen.length - served).toBeLessThanOrEqual(1);
});

test("of a burst at an idle key, the calls that cannot run are refused early, and the others are served", () => {
  const story = slowStory(100);
  const failures = burstOf(story, 400);
  expect(new Set(failures.map(({ code }) => code))).toEqual(new Set(["overloaded"]));
  expect(failures.filter(({ ms }) => ms < 2_500).length).toBeGreaterThan(0.95 * failures.length);
  expect(story.game?.moves).toBe(400 - failures.length);
  expect(story.game?.moves).toBeGreaterThan(75);
});

test("a burst of calls that are too slow for an estimate ends in overloaded too", () => {
  const failures = burstOf(slowStory(3_200), 10);
  expect(failures.map(({ code }) => code)).toEqual(Array(7).fill("overloaded"));
});

test("a burst is not refused because its first steps are slow", () => {
  const story = slowStory(200);
  void story.sleep(1_200).then(() => (story.handlers.beforeMessage = () => {}));
  expect(burstOf(story, 300)).toEqual([]);
});

test("fast calls are not refused by the pace of a slow method that has run between them", () => {
  const story = slowStory(0);
  let runs = 0;
  story.handlers.beforeMessage = () => runs++ % 2 === 0 && runs < 12 && story.sleep(1_000);
  const call = (method: string) => story.start(`{"method":"${method}"} move`);
  const mixed = Array.from({ length: 12 }, (_, i) => {
    const started = call(i % 2 === 0 ? "slow" : "fast");
    story.pass(5);
    return started;
  });
  story.pass(5_500);
  const fast = Array.from({ length: 50 }, () => call("fast"));
  expect(story.value(Promise.all([...mixed, ...fast]))).toHaveLength(62);
});

test("fast calls behind a few slow ones of another method are not refused", () => {
  const story = slowStory(1_000);
  const slow = Array.from({ length: 7 }, () => story.start('{"method":"slow"}'));
  story.pass(5_500);
  const fast = Array.from({ length: 50 }, () => story.start('{"method":"fast"}'));
  story.value(Promise.all(slow));
  story.handlers.beforeMessage = () => {};
  expect(story.value(Promise.all(fast))).toHaveLength(50);
});

test("fast calls whose turn comes shortly before their timeouts are not judged by a slow method's pace", () => {
  const story = slowStory(400);
  const slow = Array.from({ length: 7 }, () => story.start('{"method":"slow"}'));
  story.pass(100);
  const fast = Array.from({ length: 5 }, () =>
    story.start('{"method":"fast"}', { timeoutMs: 3_400 }),
  );
  story.until("the last slow call begins", 5_000, () => story.handlers.seen.length === 7);
  story.handlers.beforeMessage = () => {};
  expect(story.value(Promise.all([...slow, ...fast]))).toHaveLength(12);
});

test("control: without the estimate, those calls wait until their timeouts", () => {
  using _ = spyOn(QueuePace.prototype, "record").mockReturnValue();
  const { failures } = offer(slowStory(50), 25);
  expect(failures.length).toBeGreaterThan(0);
  expect(failures.filter(({ ms }) => ms < 0.8 * TIMEOUT_MS)).toEqual([]);
});

test("a burst of 3,000 calls of one key succeeds, and another key's call does not wait behind it", () => {
  const story = slowStory(1);
  const burst = Promise.all(
    Array.from({ length: 3_000 }, () => story.start("", { timeoutMs: 60_000 })),
  );
  story.pass(100);
  const sentAt = story.now;
  story.value(story.start("move", {}, "games/other"));
  expect(story.now - sentAt).toBeLessThan(100);
  expect(story.value(burst)).toHaveLength(3_000);
});

test("two callers that retry one slow call by its id get its one result, although each begins too late", () => {
  const story = slowStory(2_400);
  const { machine, core } = story.client;
  const retry = async (delayMs: number) => {
    await sleep(machine, delayMs);
    for (let tries = 0; tries < 4; tries++) {
      const call = core.owners.messages.send(KEY, "move", { id: "one", timeoutMs: 3_000 });
      const reply = await call.then(textOf, () => null);
      if (reply !== null) return reply;
    }
    return "never";
  };
  const blocker = story.start("", { timeoutMs: 1_500 }).catch(() => {});
  expect(story.value(Promise.all([retry(10), retry(1_600), blocker])).slice(0, 2)).toEqual([
    "1",
    "1",
  ]);
  expect(story.handlers.seen).toHaveLength(2); // the blocker, and one run of the call
});

test("the step of a call that has found its key idle also goes on for another caller of its id", () => {
  const story = slowStory(4_000);
  const first = sendWithId(story, 3_000);
  story.pass(2_000);
  expect(story.value(Promise.all([first, sendWithId(story, 3_000)]))).toEqual(["timeout", "1"]);
  expect(story.handlers.seen).toHaveLength(1);
});

test("a retry of a stored call gets its reply or rejection from a key that refuses other calls", () => {
  const story = slowStory(300);
  const send = (id: string) => sendWithId(story, TIMEOUT_MS, id, id);
  expect(story.value(Promise.all([send("move"), send("reject")]))).toContain("1");
  for (let i = 0; i < 100; i++) void story.start("move", { timeoutMs: 60_000 });
  story.pass(2_000);
  const sentAt = story.now;
  const ends = story.value(Promise.all(["move", "reject", "new"].map(send)));
  expect([ends, story.now - sentAt < 100]).toEqual([["1", "rejected", "overloaded"], true]);
});

test("a retry is not told that nothing was done while an earlier call with its id waits", () => {
  const story = slowStory(300);
  for (let i = 0; i < 30; i++) void story.start("move", { timeoutMs: 60_000 });
  story.pass(100);
  const first = sendWithId(story, 60_000);
  story.pass(2_000);
  const others = ["one", "new"].map((id) => sendWithId(story, TIMEOUT_MS, id));
  expect(story.value(Promise.all([first, ...others]))).toEqual(["31", "timeout", "overloaded"]);
});

test("the timeout of such a retry still names the cause of its refusal", () => {
  const story = slowStory(300);
  for (let i = 0; i < 30; i++) void story.start("move", { timeoutMs: 60_000 });
  story.pass(100);
  void sendWithId(story, 60_000);
  const retry = story.client.core.owners.messages.send(KEY, "move", {
    id: "one",
    timeoutMs: 2_000,
  });
  expect(story.value(retry.catch(String))).toMatch(/may be stored.*id \(\d+ calls of .* are ahead/);
});

test("a sender whose own limit refuses a key's calls still gets the reply of a stored one", () => {
  const story = slowStory(20);
  expect(story.value(sendWithId(story, TIMEOUT_MS))).toBe("1");
  for (let i = 0; i < 2 * MAX_KEY_CALLS; i++) void story.start("move", { timeoutMs: 60_000 });
  story.pass(1_000);
  const sends = ["one", "new"].map((id) => sendWithId(story, TIMEOUT_MS, id));
  expect(story.value(Promise.all(sends))).toEqual(["1", "overloaded"]);
});

test("a retry is not told that nothing was done while the commit of its id waits for the database", () => {
  const story = slowStory(1);
  const { writer } = story.owner.core.log;
  const transact = writer.transactStep.bind(writer);
  using _ = spyOn(writer, "transactStep").mockImplementation((...call) =>
    story.sleep(3_000).then(() => transact(...call)),
  );
  const first = sendWithId(story, 10_000);
  story.pass(100);
  const others = ["one", "new"].map((id) => sendWithId(story, 1_000, id));
  expect(story.value(Promise.all([first, ...others]))).toEqual(["1", "timeout", "unavailable"]);
});

test("the step of a call with an id gets its signal when the last caller of that id has left", () => {
  const story = slowStory(60_000);
  const send = (timeoutMs: number) =>
    story.client.core.owners.messages.send(KEY, "move", { id: "one", timeoutMs }).catch(() => {});
  void story.start("", { timeoutMs: 200 }).catch(() => {});
  story.pass(50);
  void send(1_000);
  story.pass(500);
  story.value(send(1_500));
  story.handlers.beforeMessage = () => {};
  const leftAt = story.now;
  expect(story.send("")).toBe("0");
  expect(story.now - leftAt).toBeLessThan(200);
});

/** Sends a call with an id that waits for its turn, and whose record's read outlasts its timeout. Then sends its retry. */
function outlastRead(story: StepStory, onWaiting = () => {}) {
  const { machine, core } = story.owner;
  const { reader } = core.log;
  const get = reader.get.bind(reader);
  using _ = spyOn(reader, "get").mockImplementation(async (...read) => {
    if (read[0].startsWith(CALL_ROWS)) await sleep(machine, 1_500);
    return await get(...read);
  });
  const send = (timeoutMs: number) =>
    story.client.core.owners.messages.send(KEY, "move", { id: "one", timeoutMs }).then(textOf);
  story.pass(20);
  const first = send(1_000).catch(HedgerowError.from);
  story.pass(20);
  onWaiting();
  story.pass(500);
  const second = send(10_000);
  return { first: story.value(first), second };
}

test("a call whose step goes on for another caller of its id is not told that nothing was done", () => {
  const story = slowStory(100);
  void story.start("");
  const { first, second } = outlastRead(story);
  expect([story.value(second), first]).toMatchObject(["1", { code: "timeout" }]);
});

test("a step that has outlasted its sender gives way to a due alarm without an unhandled rejection", () => {
  const story = slowStory(100);
  story.send("move");
  void story.start("", { timeoutMs: 95 }).catch(() => {}); // fails, so the next step reads the key again
  const { second } = outlastRead(story, () =>
    story.put({ at: story.wallMs - 1_000 }, ALARM_ROWS + KEY),
  );
  expect(story.value(second)).toBe("2");
  expect(story.game).toEqual({ moves: 2, rings: 1 });
});
