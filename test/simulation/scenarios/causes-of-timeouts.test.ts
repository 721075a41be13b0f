// A call that runs out of time names what it has waited for.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Ends before any lease does. */
const BRIEFLY = { timeoutMs: 500 };

function failure(code: string, text: string): object {
  return { code, message: expect.stringContaining(text) };
}

function hang(): Promise<never> {
  return new Promise(() => {});
}

describe.each([
  ["at the owner", 1],
  ["through another node", 2],
])("a message %s", (_, nodes) => {
  test.each([
    ["is silent", { down: true }],
    ["refuses calls", { refusal: 1 }],
  ])("is unavailable before its timeout if the database %s", (_, fault) => {
    const story = new StepStory({ nodes });
    const { messages } = story.client.core.owners;
    Object.assign(story.cluster.storeFaults, fault);
    story.pass(LEASE_MS);
    const { error, tookMs } = story.outcome(messages.send(KEY, "move"));
    expect(error).toMatchObject(failure("unavailable", "check the database"));
    expect(tookMs).toBeLessThan(9_900);
    expect(story.handlers.seen).toEqual([]);
  });

  test("is unavailable if its state is not read in time, as is the next, and neither runs later", () => {
    const story = new StepStory({ nodes });
    story.cluster.storeFaults.lateMs = (_, what) => (what === "get" ? 1_000 : 0);
    const sent = [1, 2].map(() => story.start("move", BRIEFLY).catch((error: unknown) => error));
    for (const error of story.value(Promise.all(sent)))
      expect(error).toMatchObject(failure("unavailable", "check the database"));
    story.pass(3_000);
    expect(story.handlers.seen).toEqual([]);
  });

  test("fails once behind a slow read, with time left for the error's way", () => {
    const story = new StepStory({ nodes });
    story.cluster.storeFaults.lateMs = (_, what) => (what === "get" ? 2_000 : 0);
    story.start("move", { timeoutMs: 3_000 }).catch(() => {});
    story.pass(10);
    const { error, tookMs } = story.outcome(story.start("move", { timeoutMs: 1_000 }));
    expect(error).toMatchObject(failure("unavailable", "check the database"));
    expect(tookMs).toBeWithin(850, 920);
  });

  test("names the database if its commit is late, and does not say that nothing was done", () => {
    const story = new StepStory({ nodes });
    story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? 800 : 0);
    const { error } = story.outcome(story.start("move", BRIEFLY));
    expect(error).toMatchObject(failure("timeout", "check the database"));
    story.pass(3_000);
    expect(story.game?.moves).toBe(1);
  });

  test("names a handler that is too slow", () => {
    const story = new StepStory({ nodes }, { onSend: hang });
    story.handlers.beforeMessage = hang;
    const { error } = story.outcome(story.start("move", BRIEFLY));
    expect(error).toMatchObject(failure("timeout", "not done in time, the handler of key"));
    for (const { core } of story.cluster.nodes) {
      const { error } = story.outcome(core.messaging.send("x", BRIEFLY));
      expect(error).toMatchObject(failure("timeout", "send handler: not done"));
    }
  });
});

test.each([0, LEASE_MS])(
  "a wait for a free lock names a database that has been silent for %d ms",
  (ms) => {
    const story = new StepStory({ nodes: 1 });
    story.cluster.storeFaults.down = true;
    story.pass(ms);
    const { error } = story.outcome(
      story.client.core.locks.lock("l", {}).acquire({ timeoutMs: 3_000 }),
    );
    expect(error).toMatchObject(failure("timeout", "database"));
  },
);

test("if the database is silent, puts and permits name it on each node, until it responds", () => {
  const story = new StepStory();
  const call = { timeoutMs: 2 * LEASE_MS };
  story.cluster.storeFaults.down = true;
  const calls = story.cluster.nodes.flatMap(({ core }): Promise<unknown>[] => [
    core.log.put("k", "v", call),
    core.semaphores.semaphore("s", 1).acquire(call),
  ]);
  for (const error of story.value(Promise.all(calls.map((each) => each.catch(String)))))
    expect(error).toContain("check the database");
  story.cluster.storeFaults.down = false;
  story.pass(3 * LEASE_MS);
  const semaphore = story.client.core.semaphores.semaphore("other", 1);
  story.value(semaphore.acquire({ owner: "first" }));
  expect(story.outcome(semaphore.acquire(call)).error?.message).toEndWith("permit is held)");
});

test.each([
  ["its commit", failure("unavailable", "check the database")],
  ["its handler", failure("timeout", "give a longer timeout")],
])("a message behind an alarm that waits for %s names that cause", (cause, expected) => {
  const story = new StepStory({ nodes: 1 });
  story.handlers.onAlarm = () => {
    story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? 1_000 : 0);
    return cause === "its handler" ? hang() : undefined;
  };
  story.send("alarm:0");
  story.untilAttempts(1, 5_000);
  expect(story.outcome(story.start("move", BRIEFLY)).error).toMatchObject(expected);
});
