// What operators see of running steps, when the owner, the worker's home and the called node differ.
import { create } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { expect, setDefaultTimeout, test } from "bun:test";
import { SEES_ALL } from "../../../src/actors/admin/cluster-steps.ts";
import {
  type ListRunningStepsResponse,
  ListRunningStepsResponseSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { PlainProcess } from "../states/plain-process.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ALARM_TIMEOUT_MS, KEY, StepStory } from "./step-story.ts";
import { LEASE_MS, type Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const PAY = '{"method":"pay","args":[]}';
const HOUR_MS = 3_600_000;
const hang = () => new Promise<never>(() => {});

function viewAt(story: Story, { core }: SimulatedNode, limit = 0): ListRunningStepsResponse {
  const view = story.value(core.runningSteps.list({ prefix: "", limit }, SEES_ALL, {}));
  return create(ListRunningStepsResponseSchema, view);
}

function kindsOf({ problems }: ListRunningStepsResponse): string[] {
  return problems.map(({ kind }) => kind);
}

/** One worker at a node that is neither the key's owner nor the operator's node. */
class ApartStory extends WorkerStory {
  readonly asked = this.leaderFirst()[0];
  readonly owner = this.leaderFirst()[1];
  readonly home = this.leaderFirst()[2];
  readonly worker = this.addWorker(undefined, { home: this.home, via: this.home });
  readonly key = this.keyOf(this.owner);

  /** Sends a call, and does not wait for it. */
  pay(timeoutMs: number, key = this.key): void {
    void Promise.allSettled([this.start(key, PAY, { from: this.asked, timeoutMs })]);
  }
}

test("a method in another node's worker is listed with its queue, as slow while its caller waits, and then as hung", () => {
  const story = new ApartStory();
  story.handlers.beforeMessage = hang;
  story.pay(10_000);
  story.pass(100);
  for (let count = 0; count < 2; count++) story.pay(HOUR_MS);
  story.pass(900);
  const young = viewAt(story, story.asked);
  const [step] = young.steps;
  expect(young).toMatchObject({ count: 1, problems: [], unreported: [], steps: [{}] });
  expect(step).toMatchObject({
    ...{ key: story.key, kind: "call", name: "pay", stage: "handler", deployment: "worker" },
    ...{ worker: story.worker.name, owner: story.owner.address, waitingCalls: 2 },
    isAbandoned: false,
  });
  expect(step?.age && durationMs(step.age)).toBeWithin(900, 1_100);

  story.pass(5_000);
  expect(kindsOf(viewAt(story, story.asked))).toEqual(["slow"]);
  story.pass(5_000);
  expect(viewAt(story, story.asked).problems).toMatchObject([
    { kind: "hung", key: story.key, fix: expect.stringContaining(`restart the worker worker 1`) },
  ]);
  const ofKey = story.value(story.asked.core.runningSteps.ofKeys([story.key], SEES_ALL, {}));
  expect(ofKey.steps).toMatchObject([{ worker: story.worker.name, isAbandoned: true }]);

  story.worker.crash();
  story.handlers.beforeMessage = () => {};
  story.addWorker();
  story.pass(3 * LEASE_MS);
  expect(viewAt(story, story.asked)).toMatchObject({ count: 0, steps: [], problems: [] });
});

test("a handler that outlasts its owner stays listed, and the key's next call waits for it", () => {
  const story = new ApartStory();
  story.handlers.beforeMessage = hang;
  story.pay(2_000);
  story.pass(500);
  story.cluster.crash(story.owner);
  story.pass(4 * LEASE_MS);
  story.pay(HOUR_MS);
  story.pass(1_000);
  const view = viewAt(story, story.asked);
  expect(view.steps).toMatchObject([
    { key: story.key, stage: "handler", owner: "", worker: story.worker.name, isAbandoned: true },
    { key: story.key, stage: "worker", owner: story.ownerOf(story.key).address },
  ]);
  expect(kindsOf(view)).toContain("hung");
});

test("a queued call is listed with its id and method", () => {
  const story = new WorkerStory({ hasInbox: true });
  const { name: worker } = story.addWorker();
  story.handlers.beforeMessage = hang;
  const { id } = story.cluster.inbox.queue(KEY, '{"args": [], "method": "pay"}');
  story.until("the handler begins", 10_000, () => story.handlers.seen.length > 0);
  expect(viewAt(story, story.follower()).steps).toMatchObject([
    { key: KEY, kind: "queued_call", name: "pay", id, stage: "handler", worker },
  ]);
});

test("beyond the limit, the oldest steps and the longest queues of all owners are listed", () => {
  const story = new ApartStory();
  story.handlers.beforeMessage = hang;
  const keys = story.cluster.nodes.flatMap((node) => story.keysOf(node, 10));
  const [oldest, second] = [keys[12] as string, keys[25] as string];
  for (const key of [oldest, second, ...keys.filter((key) => key !== oldest && key !== second)]) {
    story.pay(HOUR_MS, key);
    story.pass(50);
  }
  const queues = { [keys[29] as string]: 5, [keys[28] as string]: 4, [keys[5] as string]: 1 };
  for (const [key, calls] of Object.entries(queues))
    for (let count = 0; count < calls; count++) story.pay(HOUR_MS, key);
  story.pass(1_100);
  const view = viewAt(story, story.asked, 2);
  expect(view.count).toBe(30);
  expect(view.steps.map(({ key }) => key)).toEqual([oldest, second, ...keys.slice(28)]);
  expect(kindsOf(view)).toEqual(["long_queue", "long_queue"]);
});

test("a paused node is named as silent, also after it has left the member list, until it resumes", () => {
  const story = new ApartStory();
  const silent = { address: story.home.address, cause: "silent" };
  story.cluster.pause(story.home);
  expect(viewAt(story, story.asked).unreported).toMatchObject([{ ...silent, isLost: false }]);
  story.pass(60_000);
  expect(viewAt(story, story.asked).unreported).toMatchObject([{ ...silent, isLost: true }]);
  story.cluster.resume(story.home);
  story.pass(10_000);
  expect(viewAt(story, story.asked).problems).toEqual([]);
});

test("a sidecar's alarm is no problem within its timeout, and hangs after it", () => {
  const story = new StepStory({ nodes: 1, attach: () => true });
  const node = story.client;
  const process = new PlainProcess(story.cluster, node, { steps: story.handlers.runner });
  story.value(process.member.start());
  story.handlers.onAlarm = hang;
  story.send("move alarm:0");
  story.pass(ALARM_TIMEOUT_MS - 1_000);
  const worker = node.core.attachServer?.processes()[0]?.name;
  const step = { key: KEY, kind: "alarm", stage: "handler", deployment: "sidecar", worker };
  expect(viewAt(story, node)).toMatchObject({ steps: [step], problems: [] });
  story.pass(3_000);
  expect(viewAt(story, node)).toMatchObject({
    steps: [{ ...step, isAbandoned: true }],
    problems: [{ kind: "hung" }],
  });
});
