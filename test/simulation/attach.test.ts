// Up to three processes at a node run the TypeScript client's code for attaching, each with its own clock rate. HTTP
// and PostgreSQL's rules are not part of these runs. Messages that the network between nodes may have duplicated are
// not counted.
import { expect, setDefaultTimeout, test } from "bun:test";
import { countGrantsFromResponse, releaseWithoutConfirmation } from "./attach/broken-rules.ts";
import { PROCESS_FAULT_KINDS } from "./attach/process-faults.ts";
import { runAttachSeed } from "./attach/run-seed.ts";
import { expectFound } from "./control.ts";
import { cleanRun } from "./seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const TWO_HOLDERS = / hold (the leadership|shard \d) at once/;

const violationsOf = (seed: number) => runAttachSeed(seed).violations;

test("with attached processes equal seeds give equal histories, and different seeds different ones", () => {
  const hashOf = (seed: number) => runAttachSeed(seed, { faultsMs: 10_000 }).traceHash;
  const first = hashOf(3);
  expect(hashOf(3)).toBe(first);
  expect(hashOf(4)).not.toBe(first);
});

test("six runs with attached processes break no promise, and cover all their faults, hand-overs, replies and fenced writes", () => {
  const runs = [1, 2, 3, 4, 5, 6].map((seed) => cleanRun("attach", runAttachSeed(seed)));
  const total = (field: "acknowledged" | "refused" | "replies" | "gains" | "crashLoops") =>
    runs.reduce((sum, run) => sum + run[field], 0);
  expect(total("acknowledged")).toBeGreaterThan(300);
  expect(total("refused")).toBeGreaterThan(0);
  expect(total("replies")).toBeGreaterThan(300);
  expect(total("gains")).toBeGreaterThan(100);
  expect(total("crashLoops")).toBeGreaterThan(0);
  const seen = new Set(runs.flatMap((run) => [...run.faults.keys()]));
  expect(PROCESS_FAULT_KINDS.filter((kind) => !seen.has(kind))).toEqual([]);
});

test("control: if a process counts its grants from the response, two processes hold one grant", () => {
  using _ = countGrantsFromResponse();
  expectFound([1], violationsOf, TWO_HOLDERS);
});

test("control: if a node releases a grant without a confirmation, two processes hold one grant", () => {
  using _ = releaseWithoutConfirmation();
  expectFound([1], violationsOf, TWO_HOLDERS);
});
