import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ScheduleStory, untilAborted } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** A cluster whose nodes hold and wait for all that a program can. */
function busyStory(seed: number) {
  const story = new ScheduleStory(
    { configure: () => ({ sharding: { shards: 7, placement: "rendezvous" } }) },
    seed,
  );
  const work = (node: SimulatedNode) => {
    const { core, address: owner } = node;
    const ignore = () => {}; // a stop fails the calls that wait
    core.locks.lock("lock").acquire().catch(ignore);
    core.semaphores.semaphore("permits", 2).acquire({ owner }).catch(ignore);
    core.log.watch("key").next().catch(ignore);
    core.tasks.whileLeader((run) => untilAborted({ run }));
    core.tasks.whileOwner("key", (run) => untilAborted({ run }));
    story.declare({ job: untilAborted }, [node]);
  };
  for (const node of story.cluster.nodes) work(node);
  story.untilCalls(1);
  return { story, work };
}

const SEEDS = [1, 2, 3, 4];

test.each(SEEDS)("a rolling restart of busy nodes logs no warning (seed %i)", (seed) => {
  const { story, work } = busyStory(seed);
  for (const node of story.cluster.nodes) {
    story.cluster.stop(node);
    story.until("the node has stopped", 10_000, () => !node.machine.alive);
    story.cluster.restart(node);
    story.until("the node runs", 10_000, () => node.core.running);
    work(node);
    story.pass(5_000);
  }
  expect(story.lines).toEqual([]);
});

test.each(SEEDS)("busy nodes that stop together log no warning (seed %i)", (seed) => {
  const { story } = busyStory(seed);
  for (const node of story.cluster.nodes) story.cluster.stop(node);
  story.pass(20_000);
  expect(story.lines).toEqual([]);
});
