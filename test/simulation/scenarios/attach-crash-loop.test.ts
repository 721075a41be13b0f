// Services that keep crashing, or that are replaced again and again.
import { expect, setDefaultTimeout, test } from "bun:test";
import { silentLogger } from "../../../src/observe/logger.ts";
import { CrashLoop } from "../attach/crash-loop.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { AttachedProcess } from "../world/attached-process.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AttachStory, SHARDING, SHARDS } from "./attach-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LEASE_MS = 5_000;

function crashLoop(story: AttachStory, node: SimulatedNode, lifeMs = 1_000): CrashLoop {
  return new CrashLoop(story.cluster.scheduler, lifeMs, () => story.attach(node));
}

/** Passes time, and throws if these processes gain or lose anything. */
function expectUndisturbed(story: AttachStory, processes: AttachedProcess[], ms: number): void {
  const gains = () => processes.map(({ gained }) => gained.length);
  const before = gains();
  story.pass(ms);
  story.untilServed(processes, 0);
  expect(gains()).toEqual(before);
  expect([...story.overlaps, ...story.wrong]).toEqual([]);
}

test("while the service at the leader's node keeps crashing, the others lead and own all keys, and the log says why", () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const configure = () => ({ logger, sharding: SHARDING });
  const story = new AttachStory({ leaseMs: LEASE_MS, configure });
  const first = story.attachAll();
  const healthy = story.except(first);
  first.crash();
  using _ = crashLoop(story, first.node);
  story.untilServed(healthy, LEASE_MS + 1_000);
  expectUndisturbed(story, healthy, 70_000);
  expect(warnings.filter((each) => each.includes("keep crashing"))).toHaveLength(1);
});

test.each([
  ["the process has crashed", "stopped renewing"],
  ["the node was paused", "while this node was blocked or suspended"],
])("if an attachment expires since %s, the node's warning names that cause", (cause, text) => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const story = new AttachStory({
    leaseMs: LEASE_MS,
    configure: () => ({ logger, sharding: SHARDING }),
  });
  const process = story.attachAll();
  process.crash(); // else a queued renewal may come before the node's timer
  if (cause === "the node was paused") story.cluster.pause(process.node);
  story.pass(2 * LEASE_MS);
  story.cluster.resume(process.node);
  story.pass(LEASE_MS);
  expect(warnings.filter((each) => /attach/.test(each))).toEqual([expect.stringContaining(text)]);
});

/** Runs a process that drops its roles and detaches after `lifeMs`, as a client's `close` does. */
function runAndClose(story: AttachStory, node: SimulatedNode, lifeMs: number): AttachedProcess {
  const process = story.attach(node);
  story.pass(lifeMs);
  process.setRoles({});
  story.pass(10);
  process.close();
  story.pass(10);
  return process;
}

test("a service that detaches as it dies takes no keys from its third start on, until a process has run for longer", () => {
  const story = new AttachStory({ nodes: 2, leaseMs: LEASE_MS });
  const [leader, other] = story.leaderFirst();
  story.untilServed([story.attach(leader)], 2_000);
  const lives = [2_000, 2_000, 2_000, 8_000, 2_000];
  const gains = lives.map((ms) => runAndClose(story, other, ms).gained.length > 0);
  expect(gains).toEqual([true, true, false, false, true]);
});

test("on a single node, each of many short processes leads and owns all keys", () => {
  const story = new AttachStory({ nodes: 1, leaseMs: LEASE_MS });
  const node = story.settledLeader();
  const gains = [1, 2, 3, 4].map(() => runAndClose(story, node, 1_000).gained.length);
  expect(gains).toEqual(Array(4).fill(SHARDS + 1));
});

test("a healthy process that attaches beside a crash loop leads and owns all keys", () => {
  const story = new AttachStory({ nodes: 1, leaseMs: LEASE_MS });
  const node = story.settledLeader();
  using _ = crashLoop(story, node);
  story.pass(20_500);
  const healthy = story.attach(node);
  story.untilServed([healthy], 2 * LEASE_MS);
  expectUndisturbed(story, [healthy], 20_000);
});

test("a service that restarts only every five minutes takes no keys from its third crash on", () => {
  const story = new AttachStory({ nodes: 2, leaseMs: 30_000 });
  const [leader, other] = story.leaderFirst();
  story.untilServed([story.attach(leader)], 2_000);
  const gains = [1, 2, 3, 4].map(() => {
    const process = story.attach(other);
    story.pass(2_000);
    process.crash();
    story.pass(300_000);
    return process.gained.length > 0;
  });
  expect(gains).toEqual([true, true, false, false]);
});

/** A cluster of two nodes, in which the service of `node` has crashed repeatedly, and now stays. */
function afterCrashLoop() {
  const story = new AttachStory({ nodes: 2, leaseMs: LEASE_MS });
  const [leader, node] = story.leaderFirst();
  const other = story.attach(leader);
  {
    using _ = crashLoop(story, node);
    story.pass(15_500);
  }
  return { story, other, repaired: story.attach(node) };
}

test("after a crash loop, a process gets keys once it has run for a minute", () => {
  const { story, repaired } = afterCrashLoop();
  const ms = story.until("it owns keys", 65_000, () => repaired.shards.length > 0);
  expect(ms).toBeGreaterThan(60_000);
});

test("after a crash loop, a process does not wait if no other one can do the work", () => {
  const { story, other, repaired } = afterCrashLoop();
  story.pass(LEASE_MS);
  other.close();
  story.untilServed([repaired], LEASE_MS);
});

test("after one crash of all workers of a node, the next process gets keys as soon as their time is over", () => {
  const story = new AttachStory({ leaseMs: LEASE_MS });
  const first = story.attachAll();
  const workers = [first, story.attach(first.node), story.attach(first.node)];
  story.pass(LEASE_MS);
  for (const worker of workers) worker.crash();
  const next = story.attach(first.node);
  story.until("it owns keys", LEASE_MS + 500, () => next.shards.length > 0);
});

test.each([1, 3])(
  "workers that close and are replaced every 8 s cause no gap, while a permit is held: %d nodes",
  (nodes) => {
    const story = new AttachStory({ nodes, leaseMs: LEASE_MS });
    const { node } = story.attachAll();
    const permit = story.value(node.core.semaphores.semaphore("jobs", 1).acquire());
    for (let round = 0; round < 22; round++) {
      const former = story.processes.splice(0);
      for (const worker of former) worker.close();
      for (const worker of former) story.attach(worker.node);
      story.pass(8_000 - story.untilServed(story.processes, 1_500));
    }
    expect([permit.held, story.processes.flatMap(({ shards }) => shards).length]).toEqual([
      true,
      SHARDS,
    ]);
  },
);
