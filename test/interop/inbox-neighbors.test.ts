// A queued call that crashes or hangs must not harm the calls of other keys.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { installPythonClient } from "../kit/python.ts";
import { type Duration, expectWithin, realTimeTests, timeUntil } from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";
import { POSTGRES } from "../process/stores.ts";
import type { Pod } from "./attach-trial/pod.ts";
import { InboxScene, serviceOf } from "./inbox-trial/inbox-scene.ts";
import type { Order } from "./inbox-trial/team-database.ts";

const TIMEOUT_MS = 600_000;
const HEALTHY_CALLS = 200;
/** A healthy handler takes this long, so a crash interrupts it. */
const HANDLER_MS = 100;
const HUNG_CALLS = 50_000;
/** Outlasts the hung handler's timeout and the pause between two sweeps, which are 30 s each. */
const HUNG_MS = 40_000;
const MAX_DELAY_MS = 1_000;

async function startPods(count: number, lease: string): Promise<InboxScene> {
  const scene = await InboxScene.start({ lease });
  await Promise.all(Array.from({ length: count }, () => scene.addPod()));
  await scene.drainer();
  return scene;
}

/** Restarts each service that has ended, as a kubelet does, until no call can run. Returns the number of restarts. */
async function restartUntilDrained(scene: InboxScene): Promise<number> {
  let restarts = 0;
  const isDrained = async (): Promise<boolean> => {
    await Bun.sleep(200);
    const waiting = await scene.countWaiting();
    for (const pod of scene.group.pods.filter((each) => !serviceOf(each).running)) {
      serviceOf(pod).isEnding = true;
      await pod.startService();
      restarts++;
    }
    return waiting === 0;
  };
  await until("all calls have run or stopped", isDrained, TIMEOUT_MS / 2);
  return restarts;
}

POSTGRES.describe("queued calls", () => {
  test.each([
    { pods: 1, keys: 200 },
    { pods: 3, keys: 200 },
    { pods: 3, keys: 20 },
  ])(
    `a call that kills its process stops after three ends, and ${HEALTHY_CALLS} calls beside it take effect: %j`,
    async ({ pods, keys }) => {
      const scene = await startPods(pods, "5s");
      const healthy = Array.from({ length: HEALTHY_CALLS }, (_, n): Order => {
        return { ledger: `${n % keys}`, delayMs: HANDLER_MS };
      });
      const fatal: Order = { ledger: "fatal", verb: "crash", delayMs: HANDLER_MS / 2 };
      const calls = await scene.team.commit([fatal, ...healthy]);
      const startedAt = performance.now();
      const restarts = await restartUntilDrained(scene);
      const interrupted = scene.countRuns(calls.slice(1)) - HEALTHY_CALLS;
      const ms = Math.round(performance.now() - startedAt);
      console.log(JSON.stringify({ restarts, interrupted, ms }));

      expect((await scene.finish()).violations, scene.group.report).toEqual([]);
      expect(await scene.listCalls()).toMatchObject([{ key: "ledgers/fatal", phase: "stopped" }]);
      expect([restarts, scene.countRuns(calls.slice(0, 1))], scene.group.report).toEqual([3, 3]);
      expect(interrupted, "the crashes have interrupted healthy calls").toBeGreaterThan(0);
    },
    TIMEOUT_MS,
  );

  test(
    "calls that wait for one of Python's four threads use no attempt, and direct calls pass them",
    async () => {
      const scene = await InboxScene.start({ lease: "60s" });
      const script = join(import.meta.dir, "inbox-trial/threads.py");
      const pod = await scene.addPod({ command: [await installPythonClient(), script] });
      const handled = () => serviceOf(pod).events.filter((each) => each.event === "handled");
      await scene.team.commit(Array.from({ length: 200 }, (_, n) => ({ ledger: `${n}` })));
      await scene.group.until("a call has run", () => handled().length);
      for (const key of ["ledgers/other", "ledgers/150"])
        expect(await pod.node.call("SendToOwner", { key }, 10_000)).toMatchObject({ ok: true });
      await scene.untilDrained();
      expect(new Set(handled().map(({ id }) => id))).toEqual(new Set(["attempt 1"]));
    },
    TIMEOUT_MS,
  );

  realTimeTests(TIMEOUT_MS)(
    `a hung key with ${HUNG_CALLS} calls delays other keys by under a second`,
    async () => {
      const scene = await startPods(3, "60s");
      const { team, group } = scene;
      const behind = Array.from({ length: HUNG_CALLS - 1 }, (): Order => ({ ledger: "hung" }));
      // The first probe shares the transaction, so it is behind all those calls in each order.
      const hung = await team.commit([
        { ledger: "hung", verb: "hang" },
        ...behind,
        { ledger: "0" },
      ]);
      let probe = hung.splice(-1);
      const delays: Duration[] = [];
      for (const endsAt = performance.now() + HUNG_MS; performance.now() < endsAt;) {
        delays.push(await timeUntil("another key's call starts", () => scene.countRuns(probe) > 0));
        await Bun.sleep(100);
        probe = await team.commit([{ ledger: `${delays.length}` }]);
      }
      const sorted = delays.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
      console.log(
        `${sorted.length} delays: median ${sorted[sorted.length >> 1]} ms, max ${sorted.at(-1)} ms`,
      );

      expect(scene.countRuns(hung.slice(0, 1))).toBeGreaterThan(0);
      expect(scene.countRuns(hung.slice(1)), "no call overtakes the hung one").toBe(0);
      await scene.remove("discard", hung, group.pods[0] as Pod);
      expect((await scene.finish()).violations).toEqual([]);
      for (const delay of delays) expectWithin("another key's call starts", delay, MAX_DELAY_MS);
    },
  );
});
