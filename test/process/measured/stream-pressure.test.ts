// Many and large streams at nodes with the manifests' memory limit, whose spill stores are full.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/node.ts";
import { messageOf } from "../../../src/errors.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { missingForMemoryLimits } from "../../kit/memory-limit.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import type { Node } from "../processes.ts";
import { BulkDriver } from "../../interop/bulk-trial/bulk-driver.ts";
import { PAIRS } from "../../interop/bulk-trial/drivers.ts";
import {
  type EchoLoad,
  runEchoes,
  startLimitedNodes,
} from "../../interop/bulk-trial/limited-nodes.ts";
import { startLeadingHandler, TIMEOUT_MS } from "../../interop/bulk-trial/scene.ts";
import { buildGoProgram } from "../../interop/go-kit.ts";
import type { Language } from "../../interop/watch-trial/programs.ts";

const SPILLED_MB = 125;

const LOADS = {
  "16 streams of 4 MB to slow handlers": { streams: 16, count: 10, bytes: 4e6, delayMs: 1_500 },
  "100 streams of 10 KB": { streams: 100, count: 300, bytes: 1e4 },
  "100 streams of 10 KB to handlers that pause": {
    streams: 100,
    count: 400,
    bytes: 1e4,
    pauseMs: 25_000,
  },
  "100 streams of 4 MB": { streams: 100, count: 2, bytes: 4e6 },
} satisfies Record<string, EchoLoad>;

/** Another client, which runs a job each second, and keeps subscribing, watching and waiting for a free lock. */
async function startNeighbour({ url }: Node) {
  const cluster = connect(url);
  atEnd(() => cluster.close());
  const store = await cluster.spill("full");
  const writer = store.writer();
  for (let i = 0; i < SPILLED_MB * 10; i++) await writer.append(new Uint8Array(1e5).fill(i));
  await writer.flush();
  const runTimes: number[] = [];
  cluster.schedule("job", "@every 1s", (run) => void runTimes.push(run.time.getTime()));
  const failures: string[] = [];
  let isOver = false;
  const round = async (): Promise<void> => {
    await using _subscription = await cluster.subscribe("topic");
    await cluster.withLock("free", () => cluster.put("k", "v"), { timeoutMs: 10_000 });
    for await (const _entry of cluster.watch("k", { initial: true })) break;
  };
  const rounds = (async () => {
    for (; !isOver; await Bun.sleep(200))
      await round().catch((error) => failures.push(messageOf(error)));
  })();
  return async function end() {
    isOver = true;
    await rounds;
    await writer.close(); // an open writer keeps its store alive
    const seconds = 1 + ((runTimes.at(-1) ?? NaN) - (runTimes[0] ?? NaN)) / 1e3;
    return { failures, missedRuns: seconds - runTimes.length };
  };
}

async function expectNoHarm(
  load: EchoLoad,
  nodes: number,
  [from, to]: readonly [Language, Language],
  command?: string[],
) {
  const { cluster, peaksMib } = await startLimitedNodes(nodes);
  const { leader } = await startLeadingHandler(to, cluster, command);
  const senderNode = cluster.nodes.find((node) => node !== leader) ?? leader;
  const endNeighbour = await startNeighbour(leader);
  const sender = await BulkDriver.start(from, senderNode.url, command);
  const since = performance.now();
  const outcomes = await runEchoes(sender, load);
  const neighbour = await endNeighbour();
  console.log(`${Math.round(performance.now() - since)} ms, peak memory ${peaksMib()} MiB`);
  expect({ outcomes, ...neighbour, living: cluster.living.length }).toEqual({
    outcomes: { complete: load.streams },
    failures: [],
    missedRuns: 0,
    living: nodes,
  });
}

const missing = missingForMemoryLimits();
if (missing !== null) process.stderr.write(`SKIPPED: streams under a memory limit: ${missing}\n`);

describe.skipIf(missing !== null).each(Object.entries(LOADS))("%s", (_, load) => {
  test.each(PAIRS.map((pair, i) => [...pair, i === 0 ? 1 : 2] as const))(
    "from %s to %s through %d nodes all complete, and another client notices nothing",
    (from, to, nodes) => expectNoHarm(load, nodes, [from, to]),
    TIMEOUT_MS,
  );

  test(
    "with clients of the last release all complete, and another client notices nothing",
    async () => {
      const folder = await temporaryFolder();
      await LAST_RELEASE.extract(folder, "clients/go");
      const client = { name: LAST_RELEASE.name, folder: join(folder, "clients/go") };
      const driver = await buildGoProgram(
        join(import.meta.dir, "../../interop/bulk-trial/driver.go"),
        client,
      );
      await expectNoHarm(load, 1, ["Go", "Go"], [driver]);
    },
    TIMEOUT_MS,
  );
});
