// A waiter at a node of an older release, beside callers of today's nodes.
import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { LockQueue, LockQueueServer } from "../../../../src/lock/lock-queue-server.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { RELEASE_57A2479A } from "../../../kit/released.ts";
import { start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { podStarter } from "../pod.ts";

test.each([
  ["does not take a lock that is free for a waiter of an older release", false],
  ["takes it if the leader hides its queues (control)", true],
])(
  "a newcomer %s",
  async (_, hides) => {
    const store = `sqlite:${join(await temporaryFolder(), "h.db")}`;
    const leader = await start({ store, address: "127.0.0.1:0", lease: "60s" });
    await until("a leader", () => leader.isLeader);
    const pod = await (await podStarter({}, RELEASE_57A2479A))("released", { store });
    await until("the pod has joined", () => leader.members().length === 2);
    const { leases, queues } = leader.core.locks;
    using find = spyOn(LockQueueServer.prototype, "serveFind");
    if (hides) find.mockReturnValue({ names: [] });
    // The waiter gets a late position and no notification, so its hand-over lasts.
    const { enter } = LockQueue.prototype;
    using _enter = spyOn(LockQueue.prototype, "enter").mockImplementation(function (
      this: LockQueue,
      ...given
    ) {
      return enter.apply(this, given) + 100;
    });
    using _release = spyOn(LockQueue.prototype, "release").mockReturnValue();
    const held = await leader.lock("jobs").acquire();
    pod.call("lock", "jobs", "acquire").catch(() => {}); // it ends with the pod
    await until("the waiter", () => queues.queues.has("jobs"));
    await held.release();
    const request = { name: "jobs", leaseMs: 60_000, waitMs: 60_000, waitedMs: 0 };
    expect((await leases.acquireIfFree(request, {})) !== null).toBe(hides);
  },
  120_000,
);
