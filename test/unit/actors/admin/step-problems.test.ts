import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { expect, test } from "bun:test";
import { findStepProblems } from "../../../../src/actors/admin/step-problems.ts";
import {
  ListRunningStepsResponseSchema,
  RunningStepSchema,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

const MINUTE = durationFromMs(60_000);
const MOMENT = durationFromMs(20);

function stepWith(fields: Omit<MessageInitShape<typeof RunningStepSchema>, "$typeName">) {
  const usual = { key: "orders/7", kind: "call", name: "pay", stage: "handler", age: MINUTE };
  const place = { worker: "web-1/17", owner: "node-1:9191", deployment: "worker" };
  return create(RunningStepSchema, { ...usual, ...place, stageAge: MINUTE, ...fields } as never);
}

function problemsOf(view: MessageInitShape<typeof ListRunningStepsResponseSchema>): string[] {
  const problems = findStepProblems(create(ListRunningStepsResponseSchema, view));
  return problems.map(({ kind, problem, fix }) => `${kind}: ${problem}: ${fix}`);
}

test.each([
  ["a slow step that has just begun its commit", { stage: "database", stageAge: MOMENT }],
  ["a handler that has just got its signal", { isAbandoned: true, stageAge: MOMENT }],
  ["an alarm within its timeout, for which no call waits", { kind: "alarm" }],
  ["a queue that moves fast", { stageAge: MOMENT, waitingCalls: 50, longestWait: MOMENT }],
])("%s is no problem", (_, fields) => {
  expect(problemsOf({ steps: [stepWith(fields)] })).toEqual([]);
});

test.each([
  [{ stage: "database" }, /^database: .* at node-1:9191: check the database/],
  [{ stage: "memory" }, /^waiting: .*raise the nodes' memory limit$/],
  [{ stage: "worker" }, /^waiting: .*start more workers/],
  [{ stage: "worker", deployment: "callback" }, /^waiting: .*--callback-concurrency/],
  [{ stage: "slot", deployment: "library" }, /^waiting: .*run more nodes$/],
  [{ kind: "alarm", waitingCalls: 1 }, /^slow: the alarm "pay" .*1 call waits behind it/],
  [{ isAbandoned: true, deployment: "library" }, /^hung: .*restart the process web-1\/17,/],
])("the step %j gets the advice %p", (fields, advice) => {
  expect(problemsOf({ steps: [stepWith(fields)] })).toEqual([expect.stringMatching(advice)]);
});

test("the hung handlers of one worker share a problem, and more capacity is no advice for a worker that they fill", () => {
  const steps = ["orders/1", "orders/2"].map((key) => stepWith({ key, isAbandoned: true }));
  const full = { name: "web-1/17", capacity: 2, abandoned: 2, oldest: steps[0], fullFor: MINUTE };
  expect(problemsOf({ steps, fullWorkers: [full] })).toEqual([
    expect.stringMatching(/^hung: .*"orders\/1".*\(and 1 more like it\)/),
    expect.stringMatching(/^full_worker: the worker web-1\/17 is full.*: restart it, /),
  ]);
});
