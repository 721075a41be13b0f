import { expect, setDefaultTimeout, test } from "bun:test";
import type { SpillStore } from "../../../src/api/spill.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { checkAll, pour } from "../../kit/spill.ts";
import {
  claim,
  EXPIRY_MS,
  incarnationAt,
  keptBy,
  knows,
  RECORD_BYTES,
  RECORDS,
  spilled,
} from "./spill-kit.ts";
import type { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Forges an incarnation of the victim, and waits until the victim has a greater one. */
function forge(story: Story, listener: SimulatedNode, victim: SimulatedNode): void {
  const incarnation = claim(story, listener, victim);
  story.until(
    "the victim has a greater incarnation",
    10_000,
    () => incarnationAt(listener, victim) > incarnation,
  );
}

test("an owner that needs a greater incarnation keeps its remote segments", async () => {
  const { story, owner, holder, store } = await spilled();
  const before = keptBy(holder);
  forge(story, holder, owner);
  story.pass(2 * EXPIRY_MS);
  expect(keptBy(holder)).toBe(before);
  forge(story, holder, owner);
  const read = story.outcome(checkAll(store, RECORD_BYTES));
  expect([read.error, read.value]).toEqual([null, RECORDS]);
  // Segments of both incarnations stay readable.
  expect(story.outcome(pour(store, RECORDS, RECORDS + 300, RECORD_BYTES)).error).toBeNull();
  story.pass(2 * EXPIRY_MS);
  const again = story.outcome(checkAll(store, RECORD_BYTES));
  expect([again.error, again.value]).toEqual([null, RECORDS + 300]);
});

test("a host that needs a greater incarnation keeps the segments of others", async () => {
  const { story, owner, holder, store } = await spilled();
  forge(story, owner, holder);
  story.pass(2 * EXPIRY_MS);
  expect(story.outcome(pour(store, RECORDS, RECORDS + 300, RECORD_BYTES)).error).toBeNull();
  const read = story.outcome(checkAll(store, RECORD_BYTES));
  expect([read.error, read.value]).toEqual([null, RECORDS + 300]);
});

/** Appends more than a segment. Returns the error's code, or null. */
function appendError(story: Story, store: SpillStore): string | null {
  const { count } = store;
  return story.outcome(pour(store, count, count + 300, RECORD_BYTES)).error?.code ?? null;
}

test("during a partition that is shorter than the expiry writers get `out_of_reach`, and no record is lost", async () => {
  const { story, owner, holder, store } = await spilled();
  const kept = keptBy(holder);
  story.cluster.partition([owner], false);
  story.until("the owner drops the host", 15_000, () => owner.core.members().length === 1);
  story.until("writers get the error", 5_000, () => appendError(story, store) === "out_of_reach");
  story.pass(EXPIRY_MS / 2); // the next periodic renewal may be too late
  story.cluster.network.healAll();
  story.until("both nodes know each other", 5_000, () =>
    story.cluster.nodes.every((node) => knows(node, 2)),
  );
  story.until("writers can continue", 100, () => appendError(story, store) !== "out_of_reach");
  expect(appendError(story, store)).not.toBe("data_lost");
  story.pass(2 * EXPIRY_MS);
  expect(keptBy(holder)).toBeGreaterThanOrEqual(kept);
  const read = story.outcome(checkAll(store, RECORD_BYTES));
  expect([read.error, read.value]).toEqual([null, store.count]);
});

test("after a partition that is longer than the expiry the host has freed the segments, and readers get `data_lost`", async () => {
  const { story, owner, holder, store } = await spilled();
  story.cluster.partition([owner], false);
  story.until("the host has freed the segments", 2 * EXPIRY_MS, () => keptBy(holder) === 0);
  story.pass(EXPIRY_MS);
  story.cluster.network.healAll();
  story.until("both nodes know each other", 120_000, () =>
    story.cluster.nodes.every((node) => knows(node, 2)),
  );
  story.pass(EXPIRY_MS);
  const read = story.outcome(checkAll(store, RECORD_BYTES));
  expect(read.error?.code).toBe("data_lost");
  expect(read.error?.lost?.from).toBeGreaterThan(100);
  expect(appendError(story, store)).toBe("data_lost");
});
