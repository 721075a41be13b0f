import { expect, test } from "bun:test";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { InboxMetrics } from "../../../../src/actors/inbox/admin/inbox-metrics.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test("a scrape each second counts six times a minute, and a node that no longer reports drops its gauges", async () => {
  const clock = new ManualClock();
  const node = { reads: 0, isReporter: true };
  const numbers = {
    waiting: 1,
    failed: 0,
    stopped: 0,
    rejected: 0,
    oldestSeconds: 5,
    estimated: false,
  };
  const count = async () => {
    node.reads++;
    return { prefixes: [], unserved: { ...numbers, prefix: "", oldestKey: "typo/1" } };
  };
  const gauges = new InboxMetrics({
    clock,
    logger: silentLogger,
    admin: { count },
    isReporter: () => node.isReporter,
  });
  const samples = () => gauges.families().flatMap((family) => [...family.samples]).length;
  for (let second = 0; second < 60; second++) {
    expect(samples()).toBe(second === 0 ? 0 : 5);
    await Bun.sleep(0);
    clock.pass(1_000);
  }
  node.isReporter = false;
  expect([samples(), node.reads]).toEqual([0, 6]);
});
