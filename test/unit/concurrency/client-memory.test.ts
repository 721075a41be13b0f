import { expect, mock, test } from "bun:test";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const LIMITS = { containerBytes: 512 * 2 ** 20, spillBytes: 0 };

test.each(["release", "change"] as const)(
  "%s frees the memory for which a response waits: the waiter is called once",
  (method) => {
    const memory = new ClientMemory(new ManualClock(), silentLogger, LIMITS);
    const free = (bytes: number) =>
      memory[method]("responses", method === "change" ? -bytes : bytes);
    const waiter = { onCapacity: mock() };
    memory.change("responses", memory.limit);
    memory.addWaiter(waiter);
    free(1);
    expect(waiter.onCapacity).not.toHaveBeenCalled();
    free(memory.limit - 2);
    expect(waiter.onCapacity).toHaveBeenCalledTimes(1);
    free(1);
    expect([waiter.onCapacity.mock.calls.length, memory.used.responses]).toEqual([1, 0]);
  },
);
