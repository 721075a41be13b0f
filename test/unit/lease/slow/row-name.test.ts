import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { findLockName } from "../../../../src/lease/find-lock-name.ts";
import { lockRowName, namedRowName, nameOfRow } from "../../../../src/lease/row-name.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { markerName } from "../../../../src/store/spanner/lock-row.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { MemoryDatabase } from "../../../kit/memory-store/database.ts";

const NAMES = [..."a a_ a_1x a/1 a_1_ a%2F1 'a' named/a/1 _ 1".split(" "), " a ", "a\n"];
const ESCAPED_NAMES = ["a_1", "_1"];

test("a named lock's row is the bare name, a leader lock's has the Go system's prefix", () => {
  expect(namedRowName("demo")).toBe("demo");
  expect(lockRowName("demo")).toBe("hedge/spindle/lockname/demo");
});

test("each name has the same row as in the last release", async () => {
  const program = await LAST_RELEASE.extract(await temporaryFolder());
  const released = await import(join(dirname(program), "lease/row-name.ts"));
  for (const name of [...NAMES, ...ESCAPED_NAMES]) {
    expect(namedRowName(name)).toBe(released.namedRowName(name));
    expect(lockRowName(name)).toBe(released.lockRowName(name));
  }
});

test("no valid name is the row or a marker of another lock", () => {
  const message = expect.stringMatching(/^lock name.*: [a-z ]+[^\n]*$/);
  const refusal = expect.objectContaining({ code: "invalid_argument", message });
  for (const row of [lockRowName("demo"), "hedge/spindle/", "hedge/spindle/named/demo/1", ""])
    expect(() => namedRowName(row)).toThrow(refusal);
  const marker = markerName("demo", 1_735_787_045_123_456);
  expect(namedRowName(marker)).toBe(`hedge/spindle/named/${marker.replace("_", "/")}`);
  for (const name of ["demo_", "demo_1a", "demo-1", "1", "hedge/spindl", "demo_１", "demo_1\n"])
    expect(namedRowName(name)).toBe(name);
});

test("a name that ends like a marker has an escaped row, from which the name is restored", () => {
  const names = ["order_42", "order/42", "order_4_2", "order_4/2", "order/4_2", "_7", "a\nb_0"];
  const rows = names.map(namedRowName);
  expect(new Set(rows).size).toBe(names.length);
  expect(rows.map(nameOfRow)).toEqual(names);
  for (const row of rows) expect(row).not.toMatch(/_\d+$/);
});

test("white space around a lock's name is ignored, unless a lock has exactly this name", async () => {
  const { lock } = new MemoryDatabase(systemRuntime().clock).connect();
  expect(await findLockName(lock, "prod\n")).toBe("prod");
  const takeover = { writer: "a:1", leaseMs: 2_000, expectedToken: null, minAgeMs: 0 };
  await lock.acquire({ ...takeover, name: lockRowName("prod\n") });
  expect(await findLockName(lock, "prod\n")).toBe("prod\n");
  expect(await findLockName(lock, " prod")).toBe("prod");
});
