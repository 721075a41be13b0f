// A step's way from its owner through a home to a worker. The workers run the real client.
import { expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { withoutForeignParts } from "../../../src/rpc/foreign-parts.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { NO_LINK_FAULTS } from "../attach/node-link.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import * as broken from "../workers/broken-rules.ts";
import { shardTokensOf } from "../workers/shard-tokens.ts";
import type { SimulatedWorker, WorkerRoute } from "../workers/simulated-worker.ts";
import { serverOf, SHARDS, WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { type Game, PREFIX, untilAborted } from "./step-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const KEYS: readonly string[] = Array.from({ length: 40 }, (_, i) => `${PREFIX}${i}`);

test("one worker behind a balancer runs the messages and alarms of all owners", () => {
  const story = new WorkerStory();
  story.addWorker();
  const keys = story.cluster.nodes.map((node) => story.keyOf(node));
  expect(keys.map((key) => story.send(key, "move alarm:500"))).toEqual(["1", "1", "1"]);
  story.pass(1_500);
  for (const key of keys) expect(story.read<Game>(key)).toEqual({ moves: 1, rings: 1 });
  expect(story.wrong).toEqual([]);
});

test("a message that no worker can take fails at once, with its fix", () => {
  const story = new WorkerStory({ configure: () => ({ onSend: undefined }) });
  story.addWorker();
  const sentAt = story.now;
  for (const from of story.cluster.nodes) {
    expect(story.outcome(story.start("gmaes/1", "move", { from })).error).toMatchObject({
      code: "no_handler",
      message: expect.stringMatching(/under no state prefix .*states add.* has --workers/),
    });
    expect(story.outcome(from.core.messaging.send("move", {})).error).toMatchObject({
      code: "no_handler",
      message: expect.stringMatching(/has --workers.*: call an actor/),
    });
  }
  expect(story.now - sentAt).toBeLessThan(500);
});

test("no node owns a key before the first worker, and then each node does", () => {
  const story = new WorkerStory();
  story.pass(2 * LEASE_MS);
  const owners = () =>
    story.cluster.nodes.filter(({ core }) => KEYS.some((key) => core.owners.messages.owned(key)));
  expect(owners()).toHaveLength(0);
  story.addWorker();
  expect(owners()).toHaveLength(3);
});

test("a worker's start, stop or crash moves no shard, even if it was the last worker", () => {
  const story = new WorkerStory();
  const first = story.addWorker();
  const tokens = shardTokensOf(story.cluster, SHARDS);
  const second = story.addWorker();
  story.value(first.close());
  second.crash();
  story.pass(5 * LEASE_MS);
  story.addWorker();
  expect(shardTokensOf(story.cluster, SHARDS)).toBe(tokens);
});

test("a worker that is cut off aborts its step before its attachment expires, and refuses a late delivery", () => {
  const story = new WorkerStory();
  const { link, warnings } = story.addWorker();
  let abortedAt = Infinity;
  story.handlers.beforeMessage = (step) =>
    untilAborted(step).finally(() => (abortedAt = story.now));
  const first = story.start("games/1", "move");
  story.pass(100);
  link.requests = { ...NO_LINK_FAULTS, loss: 1 };
  link.stallStreams(0.95 * LEASE_MS);
  const late = story.start("games/2", "move").catch(({ code }) => code);
  expect(story.outcome(first).error?.code).toBe("handler_failed");
  expect(abortedAt).toBeLessThan(story.now);
  expect([story.value(late), story.handlers.seen]).toEqual(["handler_failed", [0]]);
  expect(warnings.join()).toContain("the worker's lease was not renewed in time");
  expect(warnings.join()).not.toMatch(/shard|grant/);
});

test("the caller of a worker that falls silent in its step learns its name, unless it has a scope", () => {
  const story = new WorkerStory();
  const { name, machine } = story.addWorker();
  story.handlers.beforeMessage = untilAborted;
  const sent = story.start("games/1", "move");
  story.pass(100);
  machine.kill(); // its connections stay open, as those of a frozen process do
  const error = HedgerowError.from(story.outcome(sent).error);
  expect(error.code).toBe("handler_failed");
  expect(error.message).toMatch(new RegExp(`result in the worker ${name}, .* is frozen`));
  expect(withoutForeignParts(error)).toContain("ended without a result, and nothing was stored");
});

test("a closing worker ends its quick step, and its slow one runs again in another worker", () => {
  const story = new WorkerStory();
  const first = story.addWorker();
  story.handlers.beforeMessage = (step) =>
    step.key === "games/slow" ? untilAborted(step) : story.sleep(400);
  const replies = Promise.all(["games/quick", "games/slow"].map((key) => story.start(key, "move")));
  story.pass(50);
  story.handlers.beforeMessage = () => {};
  story.startWorker();
  void first.close();
  expect([story.value(replies), story.handlers.seen.length]).toEqual([["1", "1"], 3]);
});

test("all nodes list a new worker at once, and drop it when it has crashed", () => {
  const story = new WorkerStory();
  story.addWorker();
  const counts = () => story.cluster.nodes.map((node) => serverOf(node).directory.count).join();
  const worker = story.startWorker();
  story.until("the worker is listed", 100, () => counts() === "2,2,2");
  worker.crash();
  story.until("the worker is dropped", 100, () => counts() === "1,1,1");
});

test("a message waits for a worker, and fails with unavailable before its timeout if none comes", () => {
  const story = new WorkerStory();
  story.value(story.addWorker().close());
  const { error, tookMs } = story.outcome(story.start("games/1", "move", { timeoutMs: 1_000 }));
  expect([error?.code, tookMs < 1_000]).toEqual(["unavailable", true]);
  const reply = story.start("games/1", "move");
  story.pass(500);
  story.startWorker();
  expect(story.outcome(reply, 100).value).toBe("1");
});

/** Workers whose replies are their names. A message is a call of a method. */
class ChoiceStory extends WorkerStory {
  add(name: string, { version = 1, methods = ["old"] }, route?: WorkerRoute): SimulatedWorker {
    const handlers = {
      initial: { moves: 0 },
      version,
      ...(version > 1 && { migrate: (json: object) => json }),
      onMessage(game: Game) {
        game.moves++;
        return name;
      },
    };
    const runner = stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
    runner.methodsOf = () => methods;
    return this.addWorker(runner, route);
  }

  /** Calls each key. Returns the names of their workers, or the errors' codes. */
  callEach(method = "old", from?: SimulatedNode): string[] {
    const call = (key: string) => this.start(key, JSON.stringify({ method }), from && { from });
    return this.value(Promise.all(KEYS.map((key) => call(key).catch(({ code }) => code))));
  }
}

test("a key stays with its worker at another owner, and a new worker takes only its own keys", () => {
  const story = new ChoiceStory();
  const [home, , leaving] = story.leaderFirst();
  for (const name of ["a", "b"]) story.add(name, {}, { home });
  const before = story.callEach();
  expect(new Set(before)).toEqual(new Set(["a", "b"]));
  story.value(leaving.core.owners.participate(false));
  story.pass(LEASE_MS);
  expect(story.callEach()).toEqual(before);
  story.add("c", {});
  const moved = story.callEach().filter((name, i) => name !== before[i]);
  expect(new Set(moved)).toEqual(new Set(["c"]));
});

function workersOfNewMethod(): Set<string> {
  const story = new ChoiceStory();
  for (const name of ["a", "b"]) story.add(name, {});
  story.add("new", { methods: ["old", "new"] });
  expect(new Set(story.callEach("old")).size).toBe(3);
  expect(new Set(story.callEach("unknown")).size).toBe(3);
  return new Set(story.callEach("new"));
}

test("a call goes to the worker that has its method, and to any worker if none has it", () => {
  expect(workersOfNewMethod()).toEqual(new Set(["new"]));
});

test("control: if an owner ignores the methods, older workers get the new one", () => {
  using _ = broken.chooseAnyWorker();
  expect(workersOfNewMethod().size).toBe(3);
});

test("a new method's call waits while its only worker attaches to another home", () => {
  const story = new ChoiceStory();
  const [stays, stops] = story.leaderFirst();
  story.add("old", {}, { home: stays, via: stays });
  const { link } = story.add("new", { methods: ["old", "new"] }, { home: stops, via: stays });
  link.requests = { minDelayMs: 100, maxDelayMs: 100, loss: 0 };
  story.cluster.stop(stops);
  story.pass(50);
  expect(new Set(story.callEach("new", stays))).toEqual(new Set(["new"]));
});

/** The results of calls in a rollout: beside a newer worker, and then after that worker has had all keys. */
function resultsOfRollout(): Set<string>[] {
  const story = new ChoiceStory();
  story.add("first", {});
  story.add("second", { version: 2, methods: ["old", "new"] });
  const mixed = story.callEach();
  story.callEach("new");
  return [mixed, story.callEach()].map((results) => new Set(results));
}

test("in a rollout both versions run steps, and a state of the new version goes only to a new worker", () => {
  expect(resultsOfRollout()).toEqual([new Set(["first", "second"]), new Set(["second"])]);
});

test("control: if an owner expects the newest version from each worker, calls fail in a rollout", () => {
  using _ = broken.expectNewestVersion();
  expect(resultsOfRollout()[0]).toContain("handler_failed");
});

test("after a rollback, a state of the newer version is refused with no_handler", () => {
  const story = new ChoiceStory();
  const newer = story.add("second", { version: 2 });
  story.callEach();
  story.add("first", {});
  story.value(newer.close());
  expect(new Set(story.callEach())).toEqual(new Set(["no_handler"]));
});
