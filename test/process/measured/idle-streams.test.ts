// The CPU time of idle streams, at nodes with the manifests' memory limit.
import { expect } from "bun:test";
import { processorTimeUs } from "../../../bench/harness/processes.ts";
import { BulkDriver } from "../../interop/bulk-trial/bulk-driver.ts";
import { PAIRS } from "../../interop/bulk-trial/drivers.ts";
import { runEchoes, startLimitedNodes } from "../../interop/bulk-trial/limited-nodes.ts";
import { startBalancer, startLeadingHandler, TIMEOUT_MS } from "../../interop/bulk-trial/scene.ts";
import { realTimeTests, within } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";

const testInRealTime = realTimeTests(TIMEOUT_MS);

const STREAMS = 1_000;
const MAX_PERCENT = 5;
/** Time in which the streams begin to share their calls, and their own connections close. */
const SETTLING_MS = 15_000;
const WINDOW_MS = 20_000;

/** The percent of a core that each process uses. */
async function cpuPercents(processes: readonly { readonly pid: number }[]): Promise<number[]> {
  const read = () => Promise.all(processes.map(processorTimeUs));
  const [before, since] = [await read(), performance.now()];
  await Bun.sleep(WINDOW_MS);
  const [after, ms] = [await read(), performance.now() - since];
  return after.map((us, i) => Math.round((us - (before[i] as number)) / ms) / 10);
}

for (const [from, to] of PAIRS) {
  testInRealTime(
    `${STREAMS} idle streams from ${from} to ${to} cost each process at most ${MAX_PERCENT} % of a core, and fail within 15 s of a node's silence`,
    async () => {
      const { cluster, peaksMib } = await startLimitedNodes(2);
      const { handler, leader } = await startLeadingHandler(to, cluster);
      // Half of the streams open at the other node, and half of all calls are forwarded.
      const sender = await BulkDriver.start(from, (await startBalancer(cluster.nodes)).url);
      let outcomes: Record<string, number> | null = null;
      const load = { streams: STREAMS, atOnce: 25, count: 2, bytes: 100, idleMs: TIMEOUT_MS };
      const ended = runEchoes(sender, load).then((counts) => (outcomes = counts));
      await until(
        "all have an echo",
        () => sender.has("started") || sender.has("ended"),
        TIMEOUT_MS,
      );
      await Bun.sleep(SETTLING_MS);
      const percents = await cpuPercents([sender, handler, ...cluster.nodes]);
      console.log(`CPU of sender, handler, nodes: ${percents} %; peak memory ${peaksMib()} MiB`);
      const earlyEnd = sender.has("ended") ? await sender.next("ended") : null;
      expect(earlyEnd).toBeNull();
      expect(Math.max(...percents)).toBeLessThanOrEqual(MAX_PERCENT);

      leader.signal("SIGSTOP");
      const inTime = within("all streams fail", 15_000, () => outcomes !== null);
      inTime.catch(() => {}); // judged after the outcomes
      expect(await ended).toEqual({ outcome_unknown: STREAMS });
      await inTime;
    },
  );
}
