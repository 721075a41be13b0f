// A service with many prefixes, large states and slow handlers, on nodes with little memory.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { HomeCalls } from "../../../src/actors/workers/home-calls.ts";
import { MAX_ATTEMPTS } from "../../../src/actors/workers/worker-slots.ts";
import { Share } from "../../../src/concurrency/service-shares.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { PREFIX } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MIB = 1024 * 1024;
/** The smallest budget, which this limit of the container gives. */
const BUDGET_BYTES = 16 * MIB;
const CONTAINER_BYTES = 128 * MIB;
const STATE_BYTES = 60_000;
/** A node holds a state three times, within 30 % of its budget, of which a service gets five sixths. */
const MAX_STATES = ((5 / 6) * 0.3 * BUDGET_BYTES) / (3 * STATE_BYTES);
const GREEDY = Array.from({ length: 20 }, (_, i) => `greedy${i}/`);
const HANDLER_MS = 1_000;
const PATIENT = { timeoutMs: 120_000 };

/** The greedy service runs in a worker at the first node, or in the nodes. With workers the games are its neighbor. */
class GreedyStory extends WorkerStory {
  /** The keys whose states the first node has read, and whose handlers have not ended. */
  readonly loaded = new Set<string>();
  readonly handling = new Set<string>();
  readonly most = { loaded: 0, running: 0, readBytes: 0 };
  ended = 0;
  /** The handler of the greedy service's messages and alarms. */
  handle: (step: KeyStep<null>, message: string) => Promise<string> = () =>
    this.sleep(HANDLER_MS).then(() => "");

  constructor(form: "workers" | "the library", nodes = 1) {
    const run = async (step: KeyStep<null>, message: string): Promise<string> => {
      this.most.running = Math.max(this.most.running, this.handling.add(step.key).size);
      const reply = await this.handle(step, message);
      this.handling.delete(step.key);
      this.loaded.delete(step.key);
      this.ended++;
      return reply;
    };
    const keyState = {
      initial: {},
      onMessage: (_: object, data: Uint8Array, step: KeyStep<null>) => run(step, textOf(data)),
      onAlarm: (_: object, step: KeyStep<null>) => run(step, ""),
    };
    const keyStates = Object.fromEntries(GREEDY.map((prefix) => [prefix, keyState]));
    const stepRunner = stepRunnerOf({ keyStates });
    const hasWorkers = form === "workers";
    super(
      { nodes, hasInbox: true, workers: () => hasWorkers },
      { statePrefixes: [...GREEDY, PREFIX], ...(!hasWorkers && { stepRunner }) },
    );
    if (hasWorkers)
      for (const each of [stepRunner, undefined]) this.addWorker(each, { home: this.node });
    this.pass(1_500);
    this.limitMemory(CONTAINER_BYTES);
    this.#watchReads();
  }

  get node(): SimulatedNode {
    return this.cluster.nodes[0] as SimulatedNode;
  }

  limitMemory(containerBytes: number): void {
    for (const { core } of this.cluster.nodes) core.clientMemory.resize(containerBytes);
  }

  /** Returns the keys, which are spread over the prefixes. */
  storeStates(count: number, prefixes = GREEDY): string[] {
    const keys = Array.from({ length: count }, (_, i) => `${prefixes[i % prefixes.length]}${i}`);
    const state = JSON.stringify({ text: "x".repeat(STATE_BYTES) });
    this.putAll(keys, state);
    return keys;
  }

  putAll(keys: readonly string[], value: string): void {
    this.value(Promise.all(keys.map((key) => this.node.core.log.writer.put(key, value, {}))));
  }

  callAll(keys: readonly string[], message = ""): Promise<string[]> {
    return Promise.all(keys.map((key) => this.start(key, message, PATIENT)));
  }

  #watchReads(): void {
    const { reader } = this.node.core.log;
    const get = reader.get.bind(reader);
    reader.get = async (key, options) => {
      const entries = await get(key, options);
      const bytes = entries[0]?.value.length ?? 0;
      if (bytes >= STATE_BYTES) this.loaded.add(key);
      this.most.loaded = Math.max(this.most.loaded, this.loaded.size);
      this.most.readBytes = Math.max(this.most.readBytes, bytes);
      return entries;
    };
  }
}

function withoutShares(): Disposable {
  return spyOn(Share.prototype, "mayTake").mockReturnValue(true);
}

/** Returns the most states that the node has held at once. */
function runBacklog(story: GreedyStory, kind: "calls" | "alarms" | "queued calls"): number {
  const keys = story.storeStates(60);
  const alarmRows = keys.map((key) => ALARM_ROWS + key);
  if (kind === "calls") story.value(story.callAll(keys));
  else if (kind === "alarms") story.putAll(alarmRows, '{"at":1}');
  else for (const key of keys) story.cluster.inbox.queue(key, "{}");
  story.until("all handlers have ended", 60_000, () => story.ended === keys.length);
  story.pass(1_000);
  const { messages, steps, stepQueue } = story.node.core.owners.messages.memory;
  expect([messages.heldBytes, steps.held, stepQueue.size]).toEqual([0, 0, 0]);
  return story.most.loaded;
}

const BACKLOGS = [
  ["workers", "calls"],
  ["workers", "alarms"],
  ["workers", "queued calls"],
  ["the library", "calls"],
] as const;

test.each(BACKLOGS)(
  "with %s, a node reads only the states that fit, and all %s run",
  (form, kind) => {
    expect(runBacklog(new GreedyStory(form), kind)).toBeWithin(MAX_STATES / 2, MAX_STATES);
  },
);

test("control: without shares the node reads all states at once", () => {
  using _ = withoutShares();
  expect(runBacklog(new GreedyStory("workers"), "calls")).toBe(60);
});

test("a service with 20 prefixes that has filled the memory delays no call of its neighbor", () => {
  const story = new GreedyStory("workers");
  const callNeighbor = (first: number) => {
    const keys = [0, 1].map((i) => `${PREFIX}${first + i}`);
    return story.outcome(story.callAll(keys, "move"));
  };
  const usualMs = callNeighbor(0).tookMs;
  story.handle = () => story.sleep(30_000).then(() => "");
  void story.callAll(story.storeStates(60)).catch(() => {});
  story.pass(500);
  expect(story.node.core.owners.messages.memory.stepQueue.size).toBeGreaterThan(30);
  const { value, tookMs } = callNeighbor(10);
  expect(value).toEqual(["1", "1"]);
  expect(tookMs).toBeLessThan(2 * usualMs);
});

test("a call without memory fails at half of its timeout, and runs after the error's fix", () => {
  const story = new GreedyStory("workers");
  const [key = "", ...others] = story.storeStates(40, GREEDY.slice(0, 1));
  story.handle = (step) => story.sleep(step.key === key ? 0 : 30_000).then(() => "done");
  void story.callAll(others);
  story.pass(100);
  const { error, tookMs } = story.outcome(story.start(key, "", { timeoutMs: 4_000 }));
  expect(error).toMatchObject({
    code: "overloaded",
    message: expect.stringMatching(/not started, .* "greedy0\/0" .* raise the nodes' memory limit/),
  });
  expect(tookMs).toBeWithin(1_900, 2_200);
  story.limitMemory(4 * CONTAINER_BYTES);
  expect(story.value(story.start(key, "", { timeoutMs: 4_000 }))).toBe("done");
});

test("handlers that hold all memory get the replies of actors whose turns wait for memory", () => {
  const story = new GreedyStory("the library");
  const keys = story.storeStates(60, GREEDY.slice(0, 1));
  story.handle = async ({ key }, message) => {
    await story.sleep(100);
    const callee = keys[keys.indexOf(key) + keys.length / 2];
    return message === "" && callee ? await story.start(callee, "nested", PATIENT) : "";
  };
  expect(story.outcome(story.callAll(keys))).toMatchObject({ error: null });
  expect(story.ended).toBe(90);
  expect(story.now).toBeLessThan(20_000);
});

test("a state above the limit fails its step, and is never read", () => {
  const story = new GreedyStory("workers");
  const key = `${GREEDY[0]}imported`;
  story.putAll([key], JSON.stringify({ text: "x".repeat(MIB) }));
  expect(story.outcome(story.start(key, "")).error).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining("has over 65536 bytes: put a smaller one"),
  });
  expect(story.most.readBytes).toBeLessThan(1_000);
});

test("call records above 64 KiB give their replies to repeated calls", () => {
  const story = new GreedyStory("workers");
  const reply = "x".repeat(60_000);
  story.handle = async () => reply;
  const keys = GREEDY.map((prefix) => `${prefix}1`);
  const callAll = () => Promise.all(keys.map((key) => story.start(key, "", { id: "once" })));
  const first = story.outcome(callAll());
  const second = story.outcome(callAll());
  expect([first.value, second.value]).toEqual(Array(2).fill(keys.map(() => reply)));
  expect(story.ended).toBe(keys.length);
});

test("large replies that come at once are held only within the limit, and each call gets its own", () => {
  const story = new GreedyStory("the library");
  const reply = "x".repeat(MIB / 2);
  story.handle = async (step) => {
    await story.sleep(100);
    step.setAlarm(1e9);
    return reply;
  };
  const keys = Array.from({ length: 40 }, (_, i) => `${GREEDY[i % GREEDY.length]}${i}`);
  let committing = 0;
  let most = 0;
  const { writer } = story.node.core.log;
  const transact = writer.transact.bind(writer);
  writer.transact = async (...given) => {
    most = Math.max(most, ++committing);
    await story.sleep(500);
    return await transact(...given).finally(() => committing--);
  };
  const replies = story.value(story.callAll(keys));
  expect(replies.filter((each) => each === reply)).toHaveLength(keys.length);
  expect(most * reply.length).toBeLessThan(0.3 * BUDGET_BYTES);
});

test("a home holds only the steps that fit, however many owners send them, and all calls succeed", () => {
  const story = new GreedyStory("workers", 3);
  for (const { core } of story.cluster.nodes.slice(1))
    core.clientMemory.resize(8 * CONTAINER_BYTES);
  const own = story.node.core.owners.messages;
  const keys = story.storeStates(160).filter((key) => own.owned(key) === null);
  story.value(story.callAll(keys));
  const maxSteps = (0.25 * BUDGET_BYTES) / (2 * STATE_BYTES);
  expect(keys.length).toBeGreaterThan(2 * maxSteps);
  expect(story.most.running).toBeWithin(maxSteps / 2, maxSteps);
});

test("a backlog of alarms in many prefixes sends a full worker's home each step about once", () => {
  const story = new GreedyStory("workers", 3);
  story.limitMemory(4096 * MIB);
  story.handle = () => story.sleep(3_000).then(() => "");
  const keys = Array.from({ length: 1_000 }, (_, i) => `${GREEDY[i % GREEDY.length]}${i}`);
  story.putAll(keys, "{}");
  using offers = spyOn(HomeCalls.prototype, "run");
  story.putAll(
    keys.map((key) => ALARM_ROWS + key),
    JSON.stringify({ at: 1 }),
  );
  const since = story.now;
  story.until("all alarms have fired", 60_000, () => story.ended === keys.length);
  expect(offers.mock.calls.length).toBeLessThan(2.5 * keys.length);
  expect(story.now - since).toBeLessThan(1.3 * 3_000 * Math.ceil(keys.length / MAX_ATTEMPTS));
});
