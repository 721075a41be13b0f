// Fake time of bun:test. test/interop/fake-timers.test.ts has the other test runners.
import { afterEach, expect, jest, setSystemTime, test } from "bun:test";
import { connect } from "../../../src/client/node.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { leaseRuntime } from "../../../src/runtime/web.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";

const DAY_MS = 86_400_000;

afterEach(() => {
  jest.useRealTimers();
  setSystemTime();
});

test.each([
  ["client", () => leaseRuntime().clock],
  ["library", systemClock],
])("under fake timers the clock of the %s counts real time", async (_, createClock) => {
  const clock = createClock();
  const start = clock.now();
  jest.useFakeTimers();
  const slept = sleep(clock, 50);
  jest.advanceTimersByTime(DAY_MS);
  await slept;
  expect(clock.now() - start).toBeWithin(45, DAY_MS);
  jest.useRealTimers();
  expect(clock.now() - start).toBeWithin(45, DAY_MS);
});

test("a day passes in fake time: a client keeps its lock, and its calls work afterwards", async () => {
  await using client = connect((await serve(await testFolder())).url);
  await using held = await client.lock("orders", { leaseMs: 600_000 }).acquire();
  const putMany = () =>
    Promise.all([..."abcdef"].map((key) => client.put(key, "v", { fence: held })));
  setSystemTime(Date.now() + DAY_MS);
  expect(held.signal.aborted).toBe(false);
  jest.useFakeTimers();
  jest.advanceTimersByTime(DAY_MS);
  await putMany();
  jest.useRealTimers();
  await putMany();
  expect(held.signal.aborted).toBe(false);
});
