import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LEASE_MS, ScaleStory, SHARDS } from "./scale-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Both are far below the time between two renewals. New nodes are added after 200 ms. */
const JOIN_MS = 400;
const LEAVE_MS = 150;

/** Whether each running node holds shards, and all of them name each shard's holder as its owner. */
function isSettled({ running }: ScaleStory): boolean {
  const holders = running.map(({ core }) => core.owners.shardHolder);
  const claims = holders.map((holder) => holder.claims());
  const isKnown = (shard: number, address?: string) =>
    holders.every((holder) => holder.ownerOf(shard)?.address === address);
  return (
    claims.flat().length === SHARDS &&
    claims.every(
      (own, i) => own.length > 0 && own.every(({ shard }) => isKnown(shard, running[i]?.address)),
    )
  );
}

/** Replaces pods, `surge` at a time. Returns the reads of all sessions per pod, beyond those of the regular renewals. */
function readsPerPod(nodes: number, surge: number): number {
  const story = new ScaleStory({ nodes, watches: 0, subscribes: false });
  const old = story.running;
  const from = story.now;
  const costs = story.measure(() => {
    while (old.length > 0) {
      story.addNodes(surge);
      story.poll("the new pods have their shards", JOIN_MS, () => isSettled(story));
      const stopped = old.splice(0, surge);
      for (const node of stopped) story.cluster.stop(node);
      story.poll("the old pods have handed over", LEAVE_MS, () => isSettled(story));
      story.poll("they end", 10_000, () => stopped.every(({ machine }) => !machine.alive));
    }
  });
  expect(story.wrong).toEqual([]);
  const renewals = ((nodes + surge) * (story.now - from)) / (LEASE_MS / 3);
  return (costs.total("queries", "session_heartbeat") - renewals) / nodes;
}

test.each([
  [4, 1],
  [12, 1],
  [12, 12],
])("if %d pods are replaced, %d at a time, each adds at most three reads", (nodes, surge) => {
  expect(readsPerPod(nodes, surge)).toBeLessThanOrEqual(3);
});

test("notices without data, as older releases send them, move shards as fast but cost reads", () => {
  const { onNotice } = ShardHolder.prototype;
  using _ = spyOn(ShardHolder.prototype, "onNotice").mockImplementation(function (
    this: ShardHolder,
  ) {
    onNotice.call(this, "");
  });
  expect(readsPerPod(4, 1)).toBeGreaterThan(6);
});
