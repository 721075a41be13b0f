import { expect, test } from "bun:test";
import { countGrantsFromResponse, releaseWithoutConfirmation } from "./attach/broken-rules.ts";
import { PROCESS_FAULT_KINDS } from "./attach/process-faults.ts";
import { runAttachSeed } from "./attach/run-seed.ts";
import { isFound, runCleanSeed } from "./attach/seeds.ts";

const TWO_HOLDERS = / hold (the leadership|shard \d) at once/;

test("with attached processes equal seeds give equal histories, and different seeds different ones", () => {
  const hashOf = (seed: number) => runAttachSeed(seed, { faultsMs: 10_000 }).traceHash;
  const first = hashOf(3);
  expect(hashOf(3)).toBe(first);
  expect(hashOf(4)).not.toBe(first);
}, 60_000);

test("six runs with attached processes break no promise, and cover all their faults, hand-overs, replies and fenced writes", () => {
  const runs = [1, 2, 3, 4, 5, 6].map(runCleanSeed);
  const total = (field: "acknowledged" | "refused" | "replies" | "gains") =>
    runs.reduce((sum, run) => sum + run[field], 0);
  expect(total("acknowledged")).toBeGreaterThan(300);
  expect(total("refused")).toBeGreaterThan(0);
  expect(total("replies")).toBeGreaterThan(300);
  expect(total("gains")).toBeGreaterThan(100);
  const seen = new Set(runs.flatMap((run) => [...run.faults.keys()]));
  expect(PROCESS_FAULT_KINDS.filter((kind) => !seen.has(kind))).toEqual([]);
}, 60_000);

test("control: if a process counts its grants from the response, two processes hold one grant", () => {
  using _ = countGrantsFromResponse();
  expect(isFound(TWO_HOLDERS)).toBe(true);
}, 120_000);

test("control: if a node releases a grant without a confirmation, two processes hold one grant", () => {
  using _ = releaseWithoutConfirmation();
  expect(isFound(TWO_HOLDERS)).toBe(true);
}, 120_000);
