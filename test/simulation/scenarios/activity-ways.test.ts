// The way of starts and ends between an owner and an attached process, also through nodes that act as 0.11.0 does.
import { create } from "@bufbuild/protobuf";
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { OwnWorkerList } from "../../../src/actors/workers/worker-lists.ts";
import { ProcessStateHandlers } from "../../../src/attach/state-handlers.ts";
import { StateHandlerSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { PlainProcess } from "../states/plain-process.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import {
  idOf,
  range,
  RESULT,
  ScriptedActor,
  ScriptedSteps,
  started,
} from "./activity-steps-kit.ts";
import { PREFIX, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const REJECTED = { kind: "rejected", code: "no_card" } as const;

/** One worker, whose home, whose stream's node and whose key's owner all differ. `prepare` runs before it attaches. */
function setUp(prepare: (via: SimulatedNode) => void = () => {}) {
  const story = new WorkerStory();
  const [home, via, owner] = story.leaderFirst();
  const script = new ScriptedSteps();
  prepare(via);
  const worker = story.addWorker(script, { home, via });
  const actor = new ScriptedActor(story, script, () => home, story.keyOf(owner));
  return { story, script, worker, actor, home, owner };
}

/** Drops a field from the node's calls or streams, as if the node did not know it. */
function dropField({ core: { peers } }: SimulatedNode, method: "unary" | "stream", field: string) {
  const call = peers[method].bind(peers) as (...all: unknown[]) => never;
  return spyOn(peers, method).mockImplementation(
    (...[address, kind, request, ...rest]: unknown[]) =>
      call(address, kind, { ...(request as object), [field]: undefined }, ...rest),
  );
}

function expectBothEnds(
  story: StepStory | WorkerStory,
  script: ScriptedSteps,
  actor: ScriptedActor,
) {
  actor.send({ startedActivities: [started(1, "7"), started(2), started(3)] });
  actor.finish(1);
  story.pass(500);
  actor.finish(2, REJECTED, { error: "declined", attempts: 2, begun: true });
  story.pass(500);
  actor.send({ canceledActivities: [idOf(3)] });
  story.pass(500);
  const failure = {
    reason: "rejected",
    message: "declined",
    code: "no_card",
    hasBegun: true,
    attempts: 2,
  } as const;
  expect(script.ends.slice(0, 2)).toEqual([
    { ...started(1, "7"), result: "42" },
    { ...started(2), failure },
  ]);
  expect([actor.steps, actor.marker]).toEqual([
    ["message", "done", "failed", "message", "failed"],
    null,
  ]);
}

test("a sidecar's process starts, cancels and ends activities", () => {
  const story = new StepStory({ nodes: 1, attach: () => true });
  const script = new ScriptedSteps();
  story.value(new PlainProcess(story.cluster, story.client, { steps: script }).member.start());
  expectBothEnds(story, script, new ScriptedActor(story, script, () => story.client));
});

test("a worker starts, cancels and ends activities through three nodes", () => {
  const { story, script, actor } = setUp();
  expectBothEnds(story, script, actor);
});

test("a worker's step starts 1,000 activities with 2 MiB of inputs", () => {
  const { actor } = setUp();
  const input = JSON.stringify("x".repeat(2_095));
  actor.send({ startedActivities: range(1_000).map((number) => started(number, input)) });
  expect([actor.marker?.count, actor.inputOf(999)]).toEqual([1_000, input]);
});

test("a result waits without a write while no worker has `done`, and then goes only to one that has", () => {
  const { story, script, worker, actor, home } = setUp();
  actor.send({ startedActivities: range(8).map((number) => started(number)) });
  story.value(worker.close());
  const older = new ScriptedSteps();
  older.declared.delete("work");
  for (const _ of range(4)) story.addWorker(older);
  story.pass(5_000);
  for (const number of range(8)) actor.finish(number);
  story.pass(5_000);
  expect(story.value(home.core.log.get(actor.rowOf(0), { limit: -1 }))).toHaveLength(2);
  const withoutDone = new ScriptedSteps();
  withoutDone.declared.set("work", { hasDone: false, hasFailed: true });
  script.onEnd = () => story.sleep(1_000).then(() => ({}));
  story.addWorker(script);
  for (const _ of range(4)) story.addWorker(withoutDone);
  story.pass(15_000);
  expect([script.ends.length, older.requests, withoutDone.requests, actor.marker]).toEqual([
    8,
    [],
    [],
    null,
  ]);
});

test("a `done` that kills each worker stops after three attempts", () => {
  const { story, script, actor } = setUp();
  actor.send({ startedActivities: [started(1)] });
  script.onEnd = () => new Promise(() => {});
  actor.finish(1);
  for (const attempt of [1, 2, 3]) {
    story.until(`attempt ${attempt}`, 30_000, () => script.ends.length === attempt);
    story.workers.at(-1)?.crash();
    story.pass(5_000);
    story.addWorker(script);
  }
  story.pass(30_000);
  const { outcome, ending } = actor.activity(1) ?? {};
  expect([script.ends.length, outcome, ending?.at]).toEqual([3, RESULT, undefined]);
});

test("if the owner does not say that it stores activities, the home fails a step that starts one", () => {
  const { story, actor, owner } = setUp();
  using _ = dropField(owner, "unary", "storesActivities");
  actor.send({});
  const { error } = story.outcome(actor.start({ startedActivities: [started(1)] }));
  expect(error?.message).toContain("its key's owner runs 0.11.0: update all nodes");
  expect([actor.steps, actor.activity(1)]).toEqual([["message"], null]);
});

test("an end waits while the stream's node does not say that it passes activities on", () => {
  using spies = new DisposableStack();
  const { story, script, actor } = setUp((via) =>
    spies.use(dropField(via, "stream", "passesActivities")),
  );
  actor.send({ startedActivities: [started(1)] });
  actor.finish(1);
  story.pass(20_000);
  expect(script.requests).toHaveLength(1);
  spies.dispose();
  story.addWorker(script);
  story.pass(15_000);
  expect(actor.steps).toEqual(["message", "done"]);
});

test("an end waits while the home does not say that it passes activities on", () => {
  const { story, script, worker, actor, home } = setUp();
  actor.send({ startedActivities: [started(1)] });
  story.value(worker.close());
  const { listedAfter } = OwnWorkerList.prototype;
  using _ = spyOn(OwnWorkerList.prototype, "listedAfter").mockImplementation(function (
    this: OwnWorkerList,
    revision,
  ) {
    return listedAfter
      .call(this, revision)
      .map((group) => Object.assign(group, { passesActivities: false }));
  });
  story.addWorker(script, { home });
  story.pass(5_000);
  actor.finish(1);
  story.pass(10_000);
  actor.send({});
  expect([script.ends, actor.steps]).toEqual([[], ["message", "message"]]);
});

test.each([
  ["the invalid name", ["a:b"]],
  ['the name "a" twice', ["a", "a"]],
  ["65 names: give at most 64", range(65).map((number) => `a${number}`)],
])("a process whose activities have %s is refused", (text, names) => {
  const activities = names.map((name) => ({ name }));
  const handler = create(StateHandlerSchema, { prefix: PREFIX, activities });
  expect(() => new ProcessStateHandlers([handler])).toThrow(text);
});
