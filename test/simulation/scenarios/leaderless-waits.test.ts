// A wait for a permit that begins while the leader is away. With a lease of 20 s, that outlasts a client's timeout.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { SemaphoreStory } from "./semaphore-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const WAIT_MS = 8_000;
/** A client with several addresses takes a node for silent this many milliseconds after the end of a call's wait. */
const RESPONSE_MS = 1_000;

function withoutLeader(fault: "crash" | "pause") {
  const story = new SemaphoreStory({ leaseMs: 20_000 });
  const [leader, { core }] = story.leaderFirst();
  story.cluster[fault](leader);
  return { story, core };
}

test.each(["crash", "pause"] as const)(
  "after the leader's %s, each call of a client's wait elapses in time, until the next leader grants the permit",
  (fault) => {
    const { story, core } = withoutLeader(fault);
    const since = story.now;
    for (let calls = 0; ; calls++) {
      const ids = { hold: `${calls}`, waitId: `${calls}`, nextWaitId: `${calls + 1}` };
      const request = { semaphore: "jobs", limit: 1, owner: "ada", waitMs: WAIT_MS, ...ids };
      const call = core.semaphores.leases.acquire(
        { ...request, waitedMs: story.now - since },
        { timeoutMs: 13_000 },
      );
      const { error, tookMs } = story.outcome(call);
      if (error === null) break;
      expect(error.code).toBe("not_acquired");
      expect(tookMs).toBeLessThan(WAIT_MS + RESPONSE_MS);
      expect(calls).toBeLessThan(5);
    }
    expect(story.now - since).toBeGreaterThan(WAIT_MS);
    expect(story.owners()).toEqual(["ada"]);
  },
);

test.each(["crash", "pause"] as const)(
  "after the leader's %s, the library waits for the next leader",
  (fault) => {
    const { story, core } = withoutLeader(fault);
    const { value, tookMs } = story.outcome(core.semaphores.semaphore("jobs", 1).acquire());
    expect(value?.held).toBe(true);
    expect(tookMs).toBeGreaterThan(WAIT_MS);
  },
);
