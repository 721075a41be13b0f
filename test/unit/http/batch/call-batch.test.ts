import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import {
  CallBatch,
  type BatchKind,
  type CallInBatch,
} from "../../../../src/http/batch/call-batch.ts";
import { BATCH_METHODS, batchKinds } from "../../../../src/http/batch/batch-methods.ts";
import { BatchSizes } from "../../../../src/node/metrics/batch-sizes.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import type { PeerRoute, ServedCall } from "../../../../src/rpc/port.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { callOf, methods } from "../../../kit/http/batches.ts";

function startClaims(calls: CallInBatch[], handle: PeerRoute["handle"]): CallBatch {
  const routes = BATCH_METHODS.flatMap(({ carries }) =>
    carries.map((method) => ({ method, handle })),
  );
  const options = { clock: systemClock(), logger: silentLogger, timeoutMs: 10_000 };
  const kind = batchKinds(routes, handle, new BatchSizes(), options).get(
    methods.batchClaims,
  ) as BatchKind;
  return new CallBatch(kind, { calls, timeoutMs: undefined, reply: undefined });
}

test("a late call has an aborted signal and no second result, and the others go on", async () => {
  const grant = Promise.withResolvers<object>();
  const served: ServedCall[] = [];
  const calls = [1, 0].map((timeoutMs) => callOf(methods.acquireLock, {}, { timeoutMs }));
  const batch = startClaims(calls, (_, call) => {
    served.push(call);
    return grant.promise;
  });
  expect(await batch.next()).toMatchObject([
    { index: 0, outcome: { value: { detail: { code: "timeout" } } } },
  ]);
  expect(served.map(({ signal }) => signal?.aborted)).toEqual([true, false]);
  grant.resolve({ token: "1" });
  expect(await batch.next()).toMatchObject([{ index: 1, outcome: { case: "response" } }]);
  expect(batch.isDone).toBe(true);
});

test("a call that starts late does not expire before its handler's own deadline", async () => {
  const calls = [0, 20].map((timeoutMs) => callOf(methods.acquireSemaphore, {}, { timeoutMs }));
  const clock = systemClock();
  let handlerDeadline = Infinity;
  const batch = startClaims(calls, async (_, { timeoutMs }) => {
    if (timeoutMs !== 20) {
      Bun.sleepSync(200);
      return {};
    }
    handlerDeadline = clock.now() + timeoutMs;
    return new Promise(() => {});
  });
  while (!batch.isDone) await batch.next();
  expect(clock.now()).toBeGreaterThanOrEqual(handlerDeadline);
});

test("long errors are shortened, and divided among messages of about 1 MiB", async () => {
  const error = new HedgerowError("invalid_argument", "x".repeat(1_000_000));
  const calls = Array(40).fill(callOf(methods.acquireLock, {}));
  const batch = startClaims(calls, () => Promise.reject(error));
  const counts: number[] = [];
  while (!batch.isDone) counts.push((await batch.next()).length);
  expect(counts).toEqual([17, 17, 6]);
});
