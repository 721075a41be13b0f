// The times of test/process/shared-nodes/paused-follower.test.ts without a machine's noise.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { WorkerStory } from "../workers/worker-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test.each([1, 4, 7])(
  "calls with an id go on when a paused follower's keys have moved, and hardly wait after its resume, with seed %d",
  (seed) => {
    const story = new WorkerStory({ leaseMs: 5_000 }, {}, seed);
    const nodes = story.leaderFirst();
    const [leader, follower, third] = nodes;
    for (const home of nodes) story.addWorker(undefined, { home, via: home });
    story.pass(1_000 + 130 * seed);
    const keys = story.keysOf(follower, 6);
    const calls: { sentAt: number; endedAt: number }[] = [];
    const keepCalling = async (key: string, from: typeof leader) => {
      for (let id = 0; ; id++) {
        const call = { sentAt: story.now, endedAt: Infinity };
        calls.push(call);
        await story.start(key, "move", { from, id: `${id}`, timeoutMs: 10_000 });
        call.endedAt = story.now;
        await story.sleep(100);
      }
    };
    /** The longest time for which a call has gone on after `since`, until now. */
    const longestWaitMs = (since: number) =>
      Math.max(
        ...calls.map(
          ({ sentAt, endedAt }) => Math.min(endedAt, story.now) - Math.max(sentAt, since),
        ),
      );
    for (const [index, key] of keys.slice(0, 4).entries())
      void keepCalling(key, index % 2 === 0 ? leader : third);
    story.pass(500);

    story.cluster.pause(follower);
    for (const key of keys) story.ownerOf(key);
    const movedAt = story.now;
    story.pass(1_000 + 170 * seed);
    const moved = longestWaitMs(movedAt);

    story.cluster.resume(follower);
    const resumedAt = story.now;
    for (const key of keys.slice(4)) void keepCalling(key, follower);
    story.pass(2_000);
    expect(keys.map((key) => story.ownerOf(key) === follower)).not.toContain(false);
    expect(moved).toBeLessThan(100);
    expect(longestWaitMs(resumedAt)).toBeLessThan(300);
  },
);
