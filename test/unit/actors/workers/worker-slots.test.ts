import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { ProcessStateHandlers } from "../../../../src/attach/state-handlers.ts";
import { StateHandlerSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { StepCall } from "../../../../src/actors/workers/step-call.ts";
import { WorkerSlots } from "../../../../src/actors/workers/worker-slots.ts";

test.each([
  { limits: { maxThreads: 8 }, slots: 8 },
  { limits: { maxThreads: 8, maxConcurrentAlarms: 3 }, slots: 3 },
  { limits: { maxThreads: 256 }, slots: 192 },
])("a worker with $limits gets $slots alarms and queued calls at once", ({ limits, slots }) => {
  const handler = create(StateHandlerSchema, { prefix: "holds/", ...limits });
  const workerSlots = new WorkerSlots(new ProcessStateHandlers([handler]));
  const steps = [false, true].map(
    (isQueued) => ({ prefix: "holds/", isQueued }) as StepCall["step"],
  );
  let taken = 0;
  for (let round = 0; round < 300; round++) {
    for (const step of steps) {
      if (!workerSlots.hasFree(step)) continue;
      workerSlots.take(step);
      taken++;
    }
  }
  expect(taken).toBe(slots);
});
