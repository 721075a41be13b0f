import { expect, test } from "bun:test";
import { CallGate } from "../../../src/concurrency/call-gate.ts";

const MIB = 1024 * 1024;

test("at its limit of large calls, a gate refuses those until one ends, and admits small ones", () => {
  const gate = new CallGate(Infinity, () => 2 * MIB);
  const large = { calls: 1, bytes: MIB };
  const leave = gate.enter(large);
  gate.enter(large);
  expect(() => gate.enter(large)).toThrow("with the maximum of 2 MiB");
  gate.enter({ calls: 10, bytes: 5_000 });
  leave();
  gate.enter(large);
  expect(gate.count).toBe(12);
});
