// The report about all nodes that `hedgerow doctor` gets from one of them.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

/** The report of a node, in the order of the addresses. */
function reportOf({ core }: SimulatedNode) {
  const { nodes = [] } = story.value(core.reporter.report());
  return nodes.toSorted((a, b) => (a.address ?? "").localeCompare(b.address ?? ""));
}

test("all nodes report their leader, members and readiness", () => {
  story = new Story();
  const leader = story.settledLeader();
  const report = reportOf(leader);
  expect(report.map(({ address }) => address)).toEqual(
    story.cluster.nodes.map(({ address }) => address),
  );
  for (const { condition, error } of report) {
    expect(error).toBeUndefined();
    expect(condition).toMatchObject({ leader: leader.address, problem: "" });
    expect(condition?.members).toHaveLength(3);
  }
});

test("concurrent callers share a report, and later callers get a new one", () => {
  story = new Story();
  const { core } = story.settledLeader();
  const first = core.reporter.report();
  expect(core.reporter.report()).toBe(first);
  expect(story.value(first).nodes).toHaveLength(3);
  expect(core.reporter.report()).not.toBe(first);
});

test("the report on an unreachable node names the nodes that reach it", () => {
  story = new Story();
  const [asked, silent, helper] = story.leaderFirst();
  story.cluster.network.cut(asked.address, silent.address);
  expect(reportOf(asked)).toContainEqual({
    address: silent.address,
    error: "timeout",
    reachedBy: [helper.address],
  });
});

test("the report has the difference of the wall clocks", () => {
  story = new Story();
  const [asked, ahead, behind] = story.leaderFirst();
  const clocks = () =>
    new Map(reportOf(asked).map(({ address, clockAheadMs = 0 }) => [address, clockAheadMs]));
  const before = clocks();
  story.cluster.jump(ahead.machine, 5_000);
  story.cluster.jump(behind.machine, -90_000);
  const after = clocks();
  const seconds = [asked, ahead, behind].map(({ address }) =>
    Math.round(((after.get(address) ?? 0) - (before.get(address) ?? 0)) / 1e3),
  );
  expect(seconds).toEqual([0, 5, -90]);
});
