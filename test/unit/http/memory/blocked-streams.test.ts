import { expect, test } from "bun:test";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { BlockedStreams, STALLED_CHECKS } from "../../../../src/http/memory/blocked-streams.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { CHECK_INTERVAL_MS } from "../../../../src/rpc/unsent-replies.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test("a stalled stream stays until other work waits for memory, then ends, and later is cut", async () => {
  const clock = new ManualClock();
  const memory = new ClientMemory(clock, silentLogger, { containerBytes: 2 ** 29, spillBytes: 0 });
  const sent = Promise.withResolvers<void>();
  const events: string[] = [];
  new BlockedStreams(memory, clock).add(sent.promise, 1_000, {
    abort: ({ code }) => void events.push(code),
    cut: () => void events.push("cut"),
  });
  const eventsAfter = (checks: number): string[] => {
    for (let i = 0; i < checks; i++) clock.pass(CHECK_INTERVAL_MS);
    return events.splice(0);
  };
  expect(eventsAfter(100)).toEqual([]);
  memory.addWaiter({ onCapacity: () => {} });
  expect(eventsAfter(1)).toEqual(["overloaded"]);
  expect(eventsAfter(STALLED_CHECKS)).toEqual([]);
  expect(eventsAfter(1)).toEqual(["cut"]);
  sent.resolve();
  await sent.promise;
  expect([memory.used.responses, clock.timers.size]).toEqual([0, 0]);
});
