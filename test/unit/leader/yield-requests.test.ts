import { expect, test } from "bun:test";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { mustYield, readAskers, yieldRequestRow } from "../../../src/leader/yield-requests.ts";
import type { ListedLock } from "../../../src/store/ports.ts";

test("a node yields if more nodes ask than it reaches, including itself", () => {
  const yields = (members: string[], askers: string[]) => mustYield("a", members, new Set(askers));
  expect(yields([], [])).toBe(false);
  expect(yields(["a"], ["b"])).toBe(false);
  expect(yields(["a"], ["b", "c"])).toBe(true);
  expect(yields(["a", "b"], ["c", "d"])).toBe(false);
  expect(yields(["a", "b"], ["c", "d", "e"])).toBe(true);
});

test("a node that asks does not count as reached, even if the member list has it", () => {
  expect(mustYield("a", ["a", "b", "c"], new Set(["b", "c"]))).toBe(true);
  expect(mustYield("a", ["a", "b", "c"], new Set(["c"]))).toBe(false);
});

test("requests count while they are renewed, and only for their lock and holder", async () => {
  const holder = "10.0.0.1:8080";
  const listed = (asker: string, ageMs: number | null, lockName = "jobs"): ListedLock => ({
    name: yieldRequestRow({ lockName, holder, asker }),
    row: { token: 1, writer: asker, heartbeatId: "", ageMs, leaseMs: 2_000 },
  });
  const rows = [
    listed("10.0.0.2:8080", 2_499),
    listed("10.0.0.3:8080", 2_500),
    listed("10.0.0.4:8080", Infinity),
    listed("10.0.0.5:8080", null),
    listed("10.0.0.6:8080", 0, "other/jobs"),
    listed(holder, 0),
  ];
  const prefixes: string[] = [];
  const list = async (prefix: string) => {
    prefixes.push(prefix);
    return rows;
  };
  const askers = await readAskers({ list }, { lockName: "jobs", holder }, leaseTiming(2_000), {});
  expect([...askers]).toEqual(["10.0.0.2:8080"]);
  expect(prefixes).toEqual([`hedge/spindle/yield/${holder}/`]);
});
