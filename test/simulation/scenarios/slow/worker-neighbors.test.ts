// Two services share nodes with --workers. The games stay healthy, and must not notice the trouble of the orders.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { KeyStep } from "../../../../src/api/key-states.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import type { NodeConfig } from "../../../../src/node/config.ts";
import { ALARM_ROWS } from "../../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { PREFIX } from "../step-story.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import type { SimulatedWorker } from "../../workers/simulated-worker.ts";
import { WorkerStory } from "../../workers/worker-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ORDERS = "orders/";
/** Milliseconds after which new workers get all the work that they can take. */
const SLOW_START_MS = 2_500;
const NEVER = new Promise<never>(() => {});

class NeighborStory extends WorkerStory {
  /** The numbers of the orders' handlers that have begun, and that have ended. */
  readonly orders = { begun: 0, ended: 0 };
  onOrder: (step: KeyStep<null>) => unknown = () => {};
  #games = 0;

  constructor(nodes = 3, config: Partial<NodeConfig> = {}) {
    super({ nodes }, { statePrefixes: [PREFIX, ORDERS], ...config });
    this.addWorker();
  }

  startOrderWorkers(count: number, maxConcurrentAlarms?: number): SimulatedWorker[] {
    const handle = async (step: KeyStep<null>) => {
      this.orders.begun++;
      await this.onOrder(step);
      this.orders.ended++;
    };
    const orders = {
      initial: {},
      alarmTimeoutMs: 600_000,
      maxConcurrentAlarms,
      onMessage: (_: unknown, __: Uint8Array, step: KeyStep<null>) => handle(step),
      onAlarm: (_: unknown, step: KeyStep<null>) => handle(step),
    };
    const steps = () => stepRunnerOf({ keyStates: { [ORDERS]: orders } });
    return Array.from({ length: count }, () => this.startWorker(steps()));
  }

  /** Stores due alarms for the first orders, as an import does. */
  setOrderAlarms(count: number, state = "{}"): void {
    const { database, databaseMachine } = this.cluster;
    const alarm = JSON.stringify({ at: Math.floor(databaseMachine.wallMicros() / 1e3) });
    for (let n = 1; n < count; n++) {
      database.insertLogRow(ORDERS + n, `state-${n}`, state, "elsewhere:1");
      database.insertLogRow(ALARM_ROWS + ORDERS + n, `alarm-${n}`, alarm, "elsewhere:1");
    }
    // A write through the nodes makes the leader read the others.
    const { log } = (this.running[0] as SimulatedNode).core;
    this.value(log.put(`${ORDERS}0`, state).then(() => log.put(`${ALARM_ROWS}${ORDERS}0`, alarm)));
    // No node has reported these rows, so the watch of the games' alarms passes them only at its next read.
    this.timeGames(1);
  }

  /** Calls the first orders, through all nodes in turn. The result fills with the outcomes. */
  callOrders(count: number, timeoutMs: number, first = 0): string[] {
    const outcomes: string[] = [];
    for (let n = first; n < first + count; n++) {
      const from = this.running[n % this.running.length] as SimulatedNode;
      this.start(ORDERS + n, "", { from, timeoutMs }).then(
        () => outcomes.push("ok"),
        ({ code, message }: HedgerowError) => outcomes.push(`${code}: ${message}`),
      );
    }
    return outcomes;
  }

  /** The longest latencies of new games' calls, and of their alarms. Throws if one fails. */
  timeGames(count = 10): { callMs: number; alarmMs: number } {
    const longest = { callMs: 0, alarmMs: 0 };
    for (let i = 0; i < count; i++) {
      const { length } = this.handlers.attempts;
      const { error, tookMs } = this.outcome(this.start(PREFIX + this.#games++, "alarm:0"));
      if (error !== null) throw error;
      const hasFired = () => this.handlers.attempts.length > length;
      longest.callMs = Math.max(longest.callMs, tookMs);
      longest.alarmMs = Math.max(longest.alarmMs, this.until("the alarm fires", 9_000, hasFired));
      this.pass(50);
    }
    return longest;
  }

  expectGamesWithinTwice(usual: ReturnType<NeighborStory["timeGames"]>): void {
    const { callMs, alarmMs } = this.timeGames();
    expect(callMs).toBeLessThanOrEqual(2 * usual.callMs);
    expect(alarmMs).toBeLessThanOrEqual(2 * usual.alarmMs);
  }

  /** The calls between nodes and to the database in one second. Simulated nodes have no CPU time, so this stands for it. */
  countWork(): number {
    this.recordTrace();
    this.pass(1_000);
    this.cluster.trace.keepLines = false;
    return this.count(/./);
  }
}

test("a service that is down with 20,000 calls and due alarms causes little work, and its calls name the cause", () => {
  const story = new NeighborStory();
  const [usual, idleWork] = [story.timeGames(), story.countWork()];
  story.setOrderAlarms(20_000);
  const outcomes = story.callOrders(20_000, 10_000);
  story.pass(2_000);
  expect(story.countWork()).toBeLessThan(2 * idleWork);
  story.expectGamesWithinTwice(usual);
  story.until("all calls have failed", 10_000, () => outcomes.length === 20_000);
  expect([...new Set(outcomes)]).toEqual([
    expect.stringMatching(/^unavailable: sendToOwner: no worker takes the steps of "orders\/": /),
  ]);
});

test("the calls that wait for a service run when its first worker comes, after their due alarms", () => {
  const story = new NeighborStory();
  story.setOrderAlarms(50);
  const outcomes = story.callOrders(50, 10_000);
  story.pass(3_000);
  story.startOrderWorkers(1);
  story.until("all calls have ended", 1_000, () => outcomes.length === 50);
  expect([new Set(outcomes), story.orders.ended]).toEqual([new Set(["ok"]), 100]);
});

test("a call that waits for a service at a stopping node may be sent to another", () => {
  const story = new NeighborStory();
  const outcomes = story.callOrders(1, 60_000);
  story.pass(100);
  story.value((story.running[0] as SimulatedNode).core.stop());
  expect(outcomes).toEqual([expect.stringMatching(/^unavailable: the node is stopping/)]);
});

test.each(["before", "while"])(
  "a call that is canceled %s it waits for a service ends at once, with its caller's reason",
  (when) => {
    const story = new NeighborStory(1);
    for (const reason of [
      undefined,
      new HedgerowError("claim_lost", "the caller's lease is over"),
    ]) {
      const caller = new AbortController();
      if (when === "before") caller.abort(reason);
      const call = story.start(`${ORDERS}1`, "", { signal: caller.signal, timeoutMs: 5_000 });
      void story.sleep(100).then(() => caller.abort(reason));
      const { error, tookMs } = story.outcome(call);
      expect(error).toMatchObject({ code: reason?.code ?? "canceled" });
      expect(tookMs).toBeLessThan(200);
    }
  },
);

test("a call that runs out of time behind the backlog of a new worker does not report a missing worker", () => {
  const story = new NeighborStory(1);
  story.callOrders(500, 30_000);
  story.startOrderWorkers(1);
  story.until("the worker has a step", 1_000, () => story.orders.begun > 0);
  const outcomes = story.callOrders(1, 200, 500);
  story.pass(200);
  expect(outcomes).toEqual([
    expect.stringMatching(/^unavailable: sendToOwner: the workers of "orders\/" have just started/),
  ]);
});

test("handlers that ignore their signals take only their prefix's share of the owner's calls", () => {
  const story = new NeighborStory(1, { maxCalls: 200 });
  const usual = story.timeGames();
  story.onOrder = () => NEVER;
  story.startOrderWorkers(1);
  story.pass(500);
  story.callOrders(300, 1_000);
  story.pass(1_500);
  story.expectGamesWithinTwice(usual);
  const outcomes = story.callOrders(1, 1_000, 300);
  story.pass(1_000);
  expect(outcomes).toEqual([expect.stringMatching(/^overloaded: \d+ calls for "orders\/" /)]);
});

test("handlers that ignore their signals hold a limited size of states at their owner", () => {
  const story = new NeighborStory(1);
  const state = JSON.stringify({ text: "x".repeat(60_000) });
  for (let n = 0; n < 1_400; n++)
    story.cluster.database.insertLogRow(ORDERS + n, `state-${n}`, state, "elsewhere:1");
  story.onOrder = () => NEVER;
  story.startOrderWorkers(4);
  story.pass(SLOW_START_MS);
  for (let first = 0; first < 1_400; first += 200) {
    story.callOrders(200, 500, first);
    story.pass(600);
  }
  // A prefix gets two thirds of 192 MiB, and a state counts three times.
  expect(story.orders.begun).toBeWithin(650, 800);
  story.timeGames(1);
});

test("messages behind alarms without a slot keep out none of another prefix", () => {
  const story = new NeighborStory(1);
  story.onOrder = () => NEVER;
  story.startOrderWorkers(1, 1);
  story.setOrderAlarms(150);
  story.pass(1_000);
  for (const _ of [1, 2, 3]) story.callOrders(150, 10_000);
  // The games' slots are all taken too, but only for a moment.
  story.handlers.onAlarm = () => story.sleep(1_000);
  const keys = Array.from({ length: 193 }, (_, n) => PREFIX + n);
  story.value(Promise.all(keys.map((key) => story.start(key, "alarm:0"))));
  const calls = keys.map((key) => story.start(key, "move"));
  story.value(Promise.all(calls));
});

test("the crash of a large service, whose attempts hold their slots for a lease, delays no alarm of a small one", () => {
  const story = new NeighborStory(1);
  const usual = story.timeGames();
  story.onOrder = () => NEVER;
  const workers = story.startOrderWorkers(4);
  story.setOrderAlarms(800);
  story.until("the orders fill their workers", 10_000, () => story.orders.begun === 4 * 192);
  for (const worker of workers) worker.crash();
  story.pass(100);
  story.expectGamesWithinTwice(usual);
});

test("while a service with calls and due alarms crashes in a loop, the other keeps its latency", () => {
  const story = new NeighborStory();
  const usual = story.timeGames();
  story.setOrderAlarms(600);
  for (let crashes = 0; crashes < 4; crashes++) {
    story.callOrders(300, 5_000);
    const [worker] = story.startOrderWorkers(1);
    story.onOrder = () => story.sleep(20).then(() => worker?.crash() ?? NEVER);
    const { begun } = story.orders;
    story.until("the worker has a step", 5_000, () => story.orders.begun > begun);
    story.expectGamesWithinTwice(usual);
    story.pass(1_500);
  }
});

test("a worker that dies at its first steps gets only a few of its service's backlog", () => {
  const story = new NeighborStory();
  story.setOrderAlarms(600);
  story.callOrders(900, 30_000, 600);
  const [worker] = story.startOrderWorkers(1);
  story.onOrder = () => story.sleep(100).then(() => worker?.crash() ?? NEVER);
  story.pass(2_000);
  expect(story.orders.begun).toBeWithin(1, 150);
});

test("the backlog of a service whose workers are all busy causes little work", () => {
  const story = new NeighborStory();
  const idleWork = story.countWork();
  story.onOrder = () => NEVER;
  story.startOrderWorkers(3);
  story.pass(SLOW_START_MS);
  story.setOrderAlarms(3_000);
  story.pass(4_000);
  expect(story.orders.begun).toBe(3 * 192);
  expect(story.countWork()).toBeLessThan(10 * idleWork);
});

test.each([
  [undefined, 4_000],
  [4, 500],
])(
  "with a limit of %p, twelve workers run 1.8 times as many alarms of %d ms as six",
  (limit, handlerMs) => {
    const endedBy = (workers: number) => {
      const story = new NeighborStory();
      story.onOrder = () => story.sleep(handlerMs);
      story.startOrderWorkers(workers, limit);
      story.pass(500);
      story.setOrderAlarms(limit === undefined ? 3_000 : 1_000);
      story.pass(limit === undefined ? 7_000 : 5_000);
      return story.orders.ended;
    };
    expect(endedBy(12)).toBeGreaterThanOrEqual(1.8 * endedBy(6));
  },
);

test("an owner holds a limited size of states for attempts, however many workers are free", () => {
  const story = new NeighborStory(1);
  story.onOrder = () => NEVER;
  story.startOrderWorkers(12);
  story.setOrderAlarms(1_000, JSON.stringify({ text: "x".repeat(60_000) }));
  story.pass(3_000);
  expect(story.orders.begun).toBeWithin(400, 600);
  story.timeGames(1);
});
