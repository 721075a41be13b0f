// Makes puts, gets, messages, locks and permits at once, on the leader and on a follower.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { LoadProcess } from "../../unit/node/load-process.ts";
import type { SteadyLoad, SteadyOutcome } from "./children/steady-load.ts";

const SCRIPT = join(import.meta.dir, "children/steady-load.ts");
const SECONDS = { warmUp: 90, load: 180 };
const CALLERS = 64;
/** Maximum duration of 99 % of the event loop turns. */
const MAX_TURN_MS = 50;
/** Maximum growth per 100,000 calls. */
const MAX_GROWN_MB = 1;

test(
  "under steady load memory does not grow, and the event loop is not blocked",
  () =>
    inFolder(async (folder) => {
      // Uses a file system in memory if there is one, since a slow disk would reduce the load.
      await using stack = new AsyncDisposableStack();
      const inMemory = existsSync("/dev/shm") ? await mkdtemp("/dev/shm/hedgerow-load-") : folder;
      stack.defer(() => rm(inMemory, { recursive: true, force: true }));
      const store = join(inMemory, "shared.db");
      await using leader = await LoadProcess.start(SCRIPT, store);
      await until("the node leads", async () => (await leader.status()).isLeader);
      await using follower = await LoadProcess.start(SCRIPT, store);
      await until("both are members", async () => (await leader.status()).members === 2);
      const nodes = { leader, follower };
      const load = (seconds: number) =>
        Promise.all(
          Object.entries(nodes).map(async ([name, node]) => {
            const asked: SteadyLoad = { seconds, callers: CALLERS };
            return { name, outcome: await node.ask<SteadyOutcome>(asked) };
          }),
        );
      const before = await load(SECONDS.warmUp);
      for (const [i, { name, outcome }] of (await load(SECONDS.load)).entries()) {
        const first = before[i]?.outcome as SteadyOutcome;
        console.log(name, JSON.stringify({ first, outcome }));
        expect(outcome.failures).toEqual({});
        expect(outcome.turnP99Ms).toBeLessThan(MAX_TURN_MS);
        const most = MAX_GROWN_MB * Math.max(1, outcome.calls / 100_000);
        expect(outcome.heapMb - first.heapMb).toBeLessThan(most);
        expect(outcome.residentMb - first.residentMb).toBeLessThan(most);
      }
    }),
  (SECONDS.warmUp + SECONDS.load) * 1e3 + 60_000,
);
