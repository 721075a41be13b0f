import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { ProcessStateHandlers } from "../../../../src/attach/state-handlers.ts";
import { StateHandlerSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { type SlotRequest, WorkerSlots } from "../../../../src/actors/workers/worker-slots.ts";

test.each([
  { limits: { maxThreads: 8 }, slots: 8 },
  { limits: { maxThreads: 8, maxConcurrentAlarms: 3 }, slots: 3 },
  { limits: { maxThreads: 256 }, slots: 192 },
])("a worker with $limits gets $slots alarms and queued calls at once", ({ limits, slots }) => {
  const handler = create(StateHandlerSchema, { prefix: "holds/", ...limits });
  const workerSlots = new WorkerSlots(new ProcessStateHandlers([handler]));
  const steps = [false, true].map((isQueued) => ({
    step: { prefix: "holds/", isQueued, isAlarm: !isQueued },
    asAttempt: {},
  }));
  let taken = 0;
  for (let round = 0; round < 300; round++) {
    for (const step of steps) {
      if (!workerSlots.hasFree(step)) continue;
      workerSlots.take(step, `${taken}`);
      taken++;
    }
  }
  expect(taken).toBe(slots);
});

function slotsWith(
  maxThreads: number,
  earlier: Record<string, number> = {},
): (request: SlotRequest) => number {
  const handlers = ["a/", "b/"].map((prefix) => create(StateHandlerSchema, { prefix, maxThreads }));
  const slots = new WorkerSlots(new ProcessStateHandlers(handlers));
  slots.setEarlierHandlers(earlier);
  return (request) => {
    let taken = 0;
    for (; slots.hasFree(request); taken++) slots.take(request, `${taken}`);
    return taken;
  };
}

const message = (prefix: string): SlotRequest => ({ step: { prefix } });
const alarm = (prefix: string, name: string): SlotRequest => ({
  step: { prefix, isAlarm: true },
  asAttempt: { name },
});

test.each([
  [8, [8, 2, 2]],
  [1, [1, 0, 0]],
])(
  "if messages hold all %d threads, each other kind of step gets Python's reserve",
  (threads, taken) => {
    const steps = [message("a/"), message("b/"), { ...alarm("a/", ""), asAttempt: {} }];
    expect(steps.map(slotsWith(threads))).toEqual(taken);
  },
);

test("two names whose handlers hang leave a thread to a third, also across prefixes", () => {
  const steps = [alarm("a/", "charge"), alarm("b/", "mail"), alarm("a/", "remind")];
  expect(steps.map(slotsWith(8))).toEqual([6, 1, 1]);
});

test("the handlers of earlier attachments take their own kinds' reserves, and no others", () => {
  const steps = [message("a/"), message("b/"), alarm("a/", "charge")];
  expect(steps.map(slotsWith(8, { "alarm a/": 7, "call b/": 1 }))).toEqual([2, 1, 0]);
});

test("a prefix without a limit of threads neither waits for those of other prefixes, nor takes any", () => {
  const declared = [{ prefix: "a/", maxThreads: 8 }, { prefix: "tasks/" }];
  const handlers = declared.map((each) => create(StateHandlerSchema, each));
  const fill = (...prefixes: string[]) => {
    const slots = new WorkerSlots(new ProcessStateHandlers(handlers));
    return prefixes.map((prefix) => {
      let taken = 0;
      for (const step = alarm(prefix, "x"); slots.hasFree(step); taken++)
        slots.take(step, `${taken}`);
      return taken;
    });
  };
  expect(fill("a/", "tasks/")).toEqual([6, 172]);
  expect(fill("tasks/", "a/")).toEqual([172, 6]);
});

test.each([
  ["threads", message("a/"), [6, 6, 6, 7, 8]],
  ["slots of a name", alarm("a/", "charge"), [4, 4, 5, 5, 6]],
])("a key's steps of one kind share their %s until all have ended", (_, probe, expected) => {
  const handler = create(StateHandlerSchema, { prefix: "a/", maxThreads: 8 });
  const slots = new WorkerSlots(new ProcessStateHandlers([handler]));
  const countFree = () => {
    const frees = [];
    while (slots.hasFree(probe)) frees.push(slots.take(probe, `a/other-${frees.length}`));
    for (const free of frees) free();
    return frees.length;
  };
  const queued = { step: { prefix: "a/", isQueued: true }, asAttempt: {} };
  const steps = [alarm("a/", "charge"), alarm("a/", "charge"), queued, alarm("a/", "remind")];
  const frees = steps.map((step) => slots.take(step, "a/1"));
  const left = [countFree()];
  for (const free of frees) {
    free();
    left.push(countFree());
  }
  expect(left).toEqual(expected);
});
