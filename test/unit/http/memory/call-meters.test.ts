import { expect, test } from "bun:test";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { callMeters } from "../../../../src/http/memory/call-meters.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test("a node whose memory is full of waiting calls still tells an operator what runs", () => {
  const clock = new ManualClock();
  const memory = new ClientMemory(clock, silentLogger, { containerBytes: 1, spillBytes: 0 });
  const meters = callMeters(memory, clock);
  const call = (method: string) => () => meters(`/hedgerow.v1.${method}`)?.countBody(100);
  memory.take("requests", memory.limit);
  expect(call("HedgerowService/SendToOwner")).toThrow("short of memory");
  expect(call("HedgerowService/Status")).not.toThrow();
  expect(call("ActorService/ListRunningSteps")).not.toThrow();
});
