// The alarms of several owners in the same workers.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { LATE_ALARM_MS } from "../../../src/actors/alarms/stored-alarm.ts";
import { Worker } from "../../../src/actors/workers/worker.ts";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import * as broken from "../workers/broken-rules.ts";
import type { SimulatedWorker, WorkerRoute } from "../workers/simulated-worker.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import { PREFIX } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const OTHER_PREFIX = "others/";
const LIMIT = 2;
/** Longer than a lease, after which a crash is known. */
const TIMEOUT_MS = 2_500;

/** Workers that run two alarms at a time. A message sets its key's alarm if it is a number of milliseconds. */
class AlarmStory extends WorkerStory {
  /** Each call of a handler: "alarm" or the message. */
  readonly calls: { key: string; what: string; attempt: number; worker: string }[] = [];
  /** The most alarms that have run at once, in all workers together. */
  maxRunning = 0;
  onAlarm: (step: KeyStep<null>, worker: SimulatedWorker) => unknown = () => {};
  #running = 0;

  constructor() {
    super({}, { statePrefixes: [PREFIX, OTHER_PREFIX] });
  }

  add(route?: WorkerRoute, limit = LIMIT): SimulatedWorker {
    return this.addWorker((worker) => this.stepsOf(worker, limit), route);
  }

  stepsOf(worker: SimulatedWorker, maxConcurrentAlarms: number) {
    const handlers = {
      initial: {},
      maxConcurrentAlarms,
      alarmTimeoutMs: TIMEOUT_MS,
      onMessage: (_: object, data: Uint8Array, step: KeyStep<null>) => {
        const what = textOf(data);
        this.calls.push({ key: step.key, what, attempt: step.attempt, worker: worker.name });
        if (/^\d+$/.test(what)) step.setAlarm(Number(what));
      },
      onAlarm: async (_: object, step: KeyStep<null>) => {
        this.calls.push({
          key: step.key,
          what: "alarm",
          attempt: step.attempt,
          worker: worker.name,
        });
        this.maxRunning = Math.max(this.maxRunning, ++this.#running);
        try {
          await this.onAlarm(step, worker);
        } finally {
          this.#running--;
        }
      },
    };
    return stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
  }

  get alarms(): AlarmStory["calls"] {
    return this.calls.filter(({ what }) => what === "alarm");
  }

  /** Sets the alarms of this many keys of each node. Returns the keys. */
  setAlarms(perNode: number, inMs: number): string[] {
    const keys = this.cluster.nodes.flatMap((node) => this.keysOf(node, perNode));
    this.value(Promise.all(keys.map((key) => this.start(key, `${inMs}`))));
    return keys;
  }

  /** Runs alarms that each take most of their timeout. Returns the milliseconds until all have ended. */
  runSlowAlarms(perNode: number): number {
    let ended = 0;
    this.onAlarm = async ({ signal }, { machine }) => {
      await sleep(machine, 0.8 * TIMEOUT_MS, signal);
      ended++;
    };
    const keys = this.setAlarms(perNode, 100);
    const tookMs = this.until("all alarms have ended", 60_000, () => ended >= keys.length);
    this.pass(100);
    expect(keys.filter((key) => this.alarmOf(key) !== null)).toEqual([]);
    return tookMs;
  }
}

function maxRunningInOneWorker(): number {
  const story = new AlarmStory();
  story.add();
  story.runSlowAlarms(3);
  return story.maxRunning;
}

test("a worker's limit of alarms holds for all owners together", () => {
  expect(maxRunningInOneWorker()).toBe(LIMIT);
});

test("control: if only the owners count, each of them runs the worker's limit", () => {
  using _ = broken.countAttemptsByOwner();
  expect(maxRunningInOneWorker()).toBe(3 * LIMIT);
});

test("a wait at the home costs an alarm neither an attempt nor a part of its timeout", () => {
  const story = new AlarmStory();
  story.add();
  const tookMs = story.runSlowAlarms(4);
  expect(story.alarms.map(({ attempt }) => attempt)).toEqual(Array(12).fill(1));
  // No slot stays free while an alarm waits.
  expect(tookMs).toBeLessThan((12 / LIMIT) * 0.8 * TIMEOUT_MS + 500);
});

test("if an idle worker's home skips an alarm, the warning names that cause, and no attempt counts", () => {
  const story = new AlarmStory();
  story.add();
  const keys = story.setAlarms(1, 500);
  {
    using _ = spyOn(Worker.prototype, "isGrantWithinLease").mockReturnValue(false);
    story.pass(3 * LATE_ALARM_MS);
  }
  const late = JSON.stringify(
    story.warnings.filter(({ text }) => text.startsWith("alarms are late")),
  );
  expect(late).toContain("are attached, but get no steps");
  expect(late).not.toContain("are full");
  story.until("the alarms fire", 10_000, () => story.alarms.length === keys.length);
  expect(story.alarms.map(({ attempt }) => attempt)).toEqual([1, 1, 1]);
});

test("more workers run more alarms, at one home and at several", () => {
  const story = new AlarmStory();
  const [first, second] = story.cluster.nodes;
  for (const home of [first, first, second]) story.add({ home });
  const tookMs = story.runSlowAlarms(8);
  expect(story.maxRunning).toBe(3 * LIMIT);
  expect(tookMs).toBeLessThan(5 * 0.8 * TIMEOUT_MS + 500);
});

/** A message arrives behind a due alarm while only another service is attached. Returns the order of their handlers. */
function orderAfterRestart(): string[] {
  const story = new AlarmStory();
  const first = story.add();
  story.addWorker(stepRunnerOf({ keyStates: { [OTHER_PREFIX]: { initial: {}, onMessage() {} } } }));
  const key = `${PREFIX}1`;
  story.send(key, "500");
  story.value(first.close());
  story.pass(1_000);
  const reply = story.start(key, "message");
  story.pass(500);
  story.add();
  story.value(reply);
  story.pass(2_000);
  return story.calls.slice(1).map(({ what }) => what);
}

test("a due alarm comes before a message, even if only another service was attached at its arrival", () => {
  expect(orderAfterRestart()).toEqual(["alarm", "message"]);
  using _ = broken.holdNoMessages();
  expect(orderAfterRestart()).toEqual(["alarm", "message"]);
});

test("control: if a worker of any prefix ends the wait, the message passes the alarm", () => {
  using _ = broken.awaitWorkersOfAnyPrefix();
  expect(orderAfterRestart()).toEqual(["message", "alarm"]);
});

/** One alarm kills each worker that runs it, beside healthy ones of all owners. Returns the alarms that have failed. */
function failedBesideCrashes() {
  const story = new AlarmStory();
  story.add(undefined, 20);
  const [guilty, ...healthy] = story.setAlarms(3, 100) as [string, ...string[]];
  story.onAlarm = async ({ key }, worker) => {
    await sleep(worker.machine, key === guilty ? 200 : 400);
    if (key !== guilty) return;
    worker.crash();
    // By then all retries are due.
    story.cluster.scheduler.after(7_000, () =>
      story.startWorker((next) => story.stepsOf(next, 20)),
    );
    await new Promise(() => {});
  };
  story.pass(30_000);
  const hasFailed = (key: string) =>
    story.alarmOf(key)?.error !== undefined && !story.alarmOf(key)?.at;
  return {
    guilty: hasFailed(guilty),
    healthy: healthy.filter(hasFailed).length,
    pending: healthy.filter((key) => story.alarmOf(key) !== null).length,
    crashes: story.workers.length - 1,
  };
}

test("an alarm that kills its workers fails after three crashes, and the other owners' alarms succeed", () => {
  expect(failedBesideCrashes()).toEqual({ guilty: true, healthy: 0, pending: 0, crashes: 3 });
});

test("control: if a deciding attempt shares its worker, healthy alarms fail", () => {
  using _ = broken.shareReservedWorkers();
  expect(failedBesideCrashes().healthy).toBeGreaterThan(0);
});

test("control: if a home does not report a lone crash, the guilty alarm goes on", () => {
  using _ = broken.hideLoneCrashes();
  expect(failedBesideCrashes().guilty).toBe(false);
});

test("a deciding attempt holds back no other worker", () => {
  const story = new AlarmStory();
  for (const home of story.cluster.nodes) story.add({ home });
  story.onAlarm = async ({ attempt }, worker) => {
    if (attempt >= 3) return await sleep(worker.machine, 0.9 * TIMEOUT_MS);
    worker.crash();
    story.startWorker((next) => story.stepsOf(next, LIMIT));
    await new Promise(() => {});
  };
  story.send(`${PREFIX}guilty`, "0");
  story.until("the third attempt", 20_000, () => story.alarms.length === 3);
  const keys = Array.from({ length: 30 }, (_, i) => `${PREFIX}${i}`);
  const { error, tookMs } = story.outcome(
    Promise.all(keys.map((key) => story.start(key, "message"))),
  );
  expect([error, tookMs < 100]).toEqual([null, true]);
  const workers = story.calls.filter(({ what }) => what === "message").map(({ worker }) => worker);
  expect(workers).not.toContain(story.alarms[2]?.worker);
});
