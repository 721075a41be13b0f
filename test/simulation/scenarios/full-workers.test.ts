// Workers whose slots or threads are taken. Those with threads only declare them, as Python does.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { LATE_ALARM_MS } from "../../../src/actors/alarms/stored-alarm.ts";
import { WorkerServer } from "../../../src/actors/workers/worker-server.ts";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedWorker } from "../workers/simulated-worker.ts";
import { serverOf, WorkerStory } from "../workers/worker-story.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { PREFIX } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const NEVER = new Promise<never>(() => {});

/** The handlers of a shop. The message `hang` and the alarm `charge` never end. A message that names an alarm sets it. */
function shopOf(begun: string[], work: () => unknown, maxConcurrentAlarms?: number) {
  const alarm = (name: string, result?: unknown) => ({
    timeoutMs: 600_000,
    run() {
      begun.push(name);
      return result;
    },
  });
  const handlers = {
    initial: {},
    maxConcurrentAlarms,
    async onMessage(_: object, data: Uint8Array, step: KeyStep<null>) {
      const message = textOf(data);
      begun.push(`call ${message}`);
      if (message === "hang") await NEVER;
      if (message === "work") await work();
      else if (message === "remind later") step.setAlarm(1_000, "remind");
      else if (message !== "") step.setAlarm(0, message);
    },
    alarms: { charge: alarm("charge", NEVER), remind: alarm("remind") },
  };
  return stepRunnerOf({ keyStates: { [PREFIX]: handlers } });
}

class ShopStory extends WorkerStory {
  #keys = 0;

  constructor(
    options: Partial<ClusterOptions> = {},
    /** The handlers that have begun. */
    readonly begun: string[] = [],
  ) {
    super(options);
  }

  add(limits: { threads?: number; alarms?: number }, home?: SimulatedNode): SimulatedWorker {
    const steps = shopOf(this.begun, () => this.sleep(100), limits.alarms);
    const { attach } = WorkerServer.prototype;
    using _ = spyOn(WorkerServer.prototype, "attach").mockImplementation(function (
      this: WorkerServer,
      request,
    ) {
      for (const handler of request.stateHandlers?.handlers ?? [])
        handler.maxThreads = limits.threads;
      return attach.call(this, request);
    });
    const worker = this.startWorker(steps, { home });
    this.until("the worker is ready", 10_000, () => worker.member.isReady);
    this.pass(2_500);
    return worker;
  }

  /** Sends a message to each of this many new keys. */
  callNew(count: number, message: string, timeoutMs = 600_000): Promise<string[]> {
    const call = () => this.start(PREFIX + this.#keys++, message, { timeoutMs });
    return Promise.all(Array.from({ length: count }, call));
  }

  countOf(handler: string): number {
    return this.begun.filter((each) => each === handler).length;
  }
}

test("if one worker hangs and the one at another home is only busy, the calls wait for the busy one", () => {
  const story = new ShopStory();
  const [first, second] = story.cluster.nodes;
  story.add({ threads: 8 }, first);
  void story.callNew(8, "hang");
  story.add({ threads: 2 }, second);
  const { error, tookMs } = story.outcome(story.callNew(40, "work"));
  expect([error, story.countOf("call hang")]).toEqual([null, 8]);
  expect(tookMs).toBeWithin((40 / 2) * 100, (40 / 2) * 100 + 300);
});

test("if all workers are full, a call and the one behind it fail once, with time left for the error's way", () => {
  const story = new ShopStory();
  story.add({ threads: 1 });
  void story.callNew(1, "hang");
  story.pass(100);
  const [from, owner] = story.leaderFirst();
  const key = story.keysOf(owner, 2)[1] as string;
  for (const isBehind of [false, true]) {
    if (isBehind) story.start(key, "", { timeoutMs: 600_000 }).catch(() => {});
    story.pass(100);
    const { error, tookMs } = story.outcome(story.start(key, "", { from, timeoutMs: 5_000 }));
    expect(error?.message).toContain('the workers of "games/" are full');
    expect(tookMs).toBeWithin(4_400, 4_600);
  }
});

test("if calls hang in all threads of the only worker, its reserve runs the due alarms", () => {
  const story = new ShopStory();
  story.add({ threads: 8 });
  story.send(`${PREFIX}due`, "remind later");
  void story.callNew(8, "hang");
  story.until("the alarm fires", 1_500, () => story.countOf("remind") === 1);
  expect(story.countOf("call hang")).toBe(8);
});

test.each([
  ["hang", "call hang", 8],
  ["charge", "charge", 6],
])(
  "after its key has moved, a step that waits behind its own hung handler takes no second slot (%s)",
  (message, handler, limit) => {
    const story = new ShopStory({ nodes: 2 });
    const [home, owner] = story.leaderFirst();
    story.add({ threads: 8 }, home);
    const keys = story.keysOf(owner, 2, `${PREFIX}moved-`);
    const callKeys = () =>
      Promise.allSettled(
        keys.map((key) => story.start(key, message, { from: home, timeoutMs: 600_000 })),
      );
    void callKeys();
    story.until("both handlers hang", 1_000, () => story.countOf(handler) === 2);
    story.cluster.stop(owner);
    story.pass(10_000);
    void callKeys();
    story.pass(1_000);
    expect([...serverOf(home).home.all()].map(({ open }) => open.steps)).toEqual([4]);
    void story.callNew(limit, message);
    story.pass(3_000);
    expect(story.countOf(handler)).toBe(limit);
  },
);

test.each([
  ["a worker", 1],
  ["the library", 0],
])("in %s, a backlog of one hanging alarm delays no alarm of another name", (_, workers) => {
  const begun: string[] = [];
  const library = {
    workers: () => false,
    configure: () => ({ stepRunner: shopOf(begun, () => {}) }),
  };
  const story = new ShopStory({ nodes: 1, ...(workers === 0 && library) }, begun);
  if (workers > 0) story.add({});
  else story.pass(2_000);
  story.value(story.callNew(800, "charge"));
  story.pass(3_000);
  story.value(story.callNew(5, "remind"));
  story.until("the other alarms fire", 200, () => story.countOf("remind") === 5);
  expect(story.countOf("charge")).toBe(172);
});

test.each([1, 3])(
  "with %d owners, a full worker is the cause of late alarms and of the calls behind them, and a second worker ends that",
  (nodes) => {
    const story = new ShopStory({ nodes });
    story.add({ alarms: 4 });
    story.value(story.callNew(3, "charge"));
    story.pass(500);
    story.value(story.callNew(3, "charge"));
    story.pass(2 * LATE_ALARM_MS);
    const cause =
      /the workers of "games\/" are full \(.*3 handlers of the alarm "charge".* 4\b.*\): run more workers, raise the actor's max_concurrent_alarms/;
    for (const key of [3, 4, 5]) {
      const { error } = story.outcome(story.start(PREFIX + key, "", { timeoutMs: 3_000 }));
      expect([error?.code, error?.message]).toEqual(["unavailable", expect.stringMatching(cause)]);
    }
    const late = story.warnings.filter(({ text }) => text.startsWith("alarms are late"));
    expect(new Set(late.map(({ text }) => text))).toEqual(
      new Set([expect.stringContaining("their workers are full: run more workers")]),
    );
    expect(late[0]?.fields?.error).toMatch(cause);
    story.add({ alarms: 4 });
    expect(story.countOf("charge")).toBe(6);
  },
);
