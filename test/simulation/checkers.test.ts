// Violations that no control produces.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";
import { checkLog } from "./world/checkers.ts";
import { Holders } from "./world/holders.ts";
import { Machine } from "./world/machine.ts";
import { Scheduler } from "./world/scheduler.ts";
import type { PutRecord } from "./world/workload.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("a duplicate entry is found", () => {
  const put: PutRecord = {
    key: "key-0",
    value: "v1",
    id: "id-1",
    ifVersion: undefined,
    node: "10.0.0.1:8080",
    startedAt: 0,
    endedAt: 1,
    outcome: "ok",
    timestamp: 7,
    current: undefined,
  };
  const entry = { key: "key-0", id: "id-1", value: "v1", leader: "10.0.0.1:8080", timestamp: 7 };
  expect(checkLog([put], new Map([["key-0", [entry]]]))).toEqual([]);
  expect(checkLog([put], new Map([["key-0", [entry, entry]]]))).toEqual([
    "key-0 id-1 is there twice",
  ]);
});

test("a permit above the limit is found", () => {
  const scheduler = new Scheduler();
  const machine = new Machine(scheduler);
  const holders = new Holders(scheduler);
  const hold = (address: string, limit: number) =>
    holders.add("s", { address, machine, claim: { held: true }, limit });
  hold("a:1", 2);
  hold("b:1", 3); // each caller counts by its own limit
  holders.check();
  expect(holders.violations).toEqual([]);
  hold("c:1", 2);
  expect(holders.violations).toEqual(["0.0: a:1 and b:1 and c:1 hold s at once, of 2"]);
});

test("a run whose events let no time pass ends with an error", () => {
  const scheduler = new Scheduler();
  const spin = () => void scheduler.after(0, spin);
  spin();
  expect(() => scheduler.runUntil(1)).toThrow("events in one simulated second");
});
