import { expect, setDefaultTimeout, test } from "bun:test";
import { SWEEP_EVERY_MS } from "../../../../src/claims/locks/released-locks.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { LockStory } from "../lock-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("the rows of released locks are deleted, and later tokens are still greater", () => {
  const story = new LockStory();
  const [, node, other] = story.leaderFirst();
  const rows = () =>
    [...story.cluster.database.locks.rows.keys()].filter((row) => /order.\d+$/.test(row));
  let last = "";
  for (let i = 0; i < 600; i++) {
    const held = story.taken(node, i % 2 === 0 ? `order-${i}` : `order_${i}`);
    last = held.token;
    story.value(held.release());
  }
  const kept = story.taken(node, "kept");
  const waiter = story.waiting(other, {}, "kept");
  story.pass(SWEEP_EVERY_MS - 60_000);
  expect(rows().length).toBeGreaterThanOrEqual(600);
  story.pass(2 * SWEEP_EVERY_MS);
  expect(rows()).toEqual([]);
  expect([kept.signal.aborted, waiter.claim]).toEqual([false, null]);
  expect(Number(story.taken(other, "order_599").token)).toBeGreaterThan(Number(last));
  expect(story.wrong).toEqual([]);
});

test("with new lock names and a new leader every 2 minutes, the lock table stops growing", () => {
  const [terms, perTerm] = [8, 110];
  const story = new LockStory();
  const { cluster } = story;
  const rows = () => [...cluster.database.locks.rows.keys()].filter((row) => /^job-\d+$/.test(row));
  const tokens: number[] = [];
  const sizes: number[] = [];
  for (let term = 0; term < terms; term++) {
    const [leader, node] = story.leaderFirst();
    const endsAt = story.now + 120_000;
    for (let i = 0; i < perTerm; i++) {
      const held = story.taken(node, `job-${tokens.length}`);
      tokens.push(Number(held.token));
      story.value(held.release());
    }
    story.pass(endsAt - story.now);
    sizes.push(rows().length / perTerm);
    cluster.crash(leader);
    story.untilAnotherLeads(leader, 10_000);
    cluster.restart(leader);
  }
  expect(sizes).toEqual([1, 2, 3, 3, 3, 3, 3, 3]);
  const again = story.taken(story.settledLeader(), "job-0");
  expect(Number(again.token)).toBeGreaterThan(Math.max(...tokens));
  expect(story.wrong).toEqual([]);
});
