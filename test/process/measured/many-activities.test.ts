// 10,000 running and 100,000 waiting activities on three nodes with the manifests' memory limit, beside a tenth of them.
import { expect, test } from "bun:test";
import { forEachConcurrently } from "../../../bench/cases/postgres/state-cluster.ts";
import { processorTimeUs, treeProcessorTimeUs } from "../../../bench/harness/processes.ts";
import { MemoryLimit, missingForMemoryLimits } from "../../kit/memory-limit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { describeTimed } from "../../kit/real-time.ts";
import { describeUnless } from "../../kit/root.ts";
import { freePlaces } from "../processes.ts";
import { Holders } from "./held-activities/holders.ts";

const LIMIT_MIB = 512;
const RUNNING = 10_000;
const WAITING_PER_RUNNING = 10;
const PER_ACTOR = 10;
const MAX_RATIO = 12;
const IDLE_MS = 5_000;
const SETTLE_MS = 3_000;
const WINDOW_MS = 20_000;
/** An attempt whose renewals have stopped at the kill has had its signal by then. */
const AFTER_KILL_MS = 30_000;

/** A smaller cost counts as this much, since it is noise. */
const NOISE = {
  "start: CPU ms of the nodes": 100,
  "start: CPU ms of the database": 100,
  "CPU ms/s of the nodes": 10,
  "CPU ms/s of the database": 10,
  "rows written/s": 10,
  "MB of the nodes": 10,
};
type Costs = Record<keyof typeof NOISE, number>;

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** Returns what the nodes and the database have spent while `work` ran. */
async function spentDuring({ cluster, server }: Holders, work: () => Promise<unknown>) {
  const read = async () => {
    const [written] = await server.sql(
      "SELECT sum(n_tup_ins + n_tup_upd + n_tup_del) AS rows FROM pg_stat_user_tables",
    );
    return {
      seconds: performance.now() / 1e3,
      nodesMs: sum(await Promise.all(cluster.nodes.map(processorTimeUs))) / 1e3,
      databaseMs: (await treeProcessorTimeUs(server.pid)) / 1e3,
      rows: Number(written?.rows),
    };
  };
  const before = await read();
  await work();
  const after = await read();
  const total = (part: keyof typeof after): number => after[part] - before[part];
  return {
    total,
    perSecond: (part: keyof typeof after): number => total(part) / total("seconds"),
    memoryMb: sum(cluster.nodes.map(({ memoryMb }) => memoryMb)),
  };
}

/** Starts the activities, and returns their costs beyond those of idle nodes. */
async function measureCosts(holders: Holders, running: number): Promise<Costs> {
  await Bun.sleep(SETTLE_MS);
  const idle = await spentDuring(holders, () => Bun.sleep(IDLE_MS));
  const actors = Array.from(
    { length: (running * (1 + WAITING_PER_RUNNING)) / PER_ACTOR },
    (_, n) => n,
  );
  const start = await spentDuring(holders, async () => {
    await forEachConcurrently(actors, 32, (n) => holders.call(n, "hold", [PER_ACTOR]));
    await holders.untilReported("the workers are full", (report) => report.running === running);
    await Bun.sleep(SETTLE_MS);
  });
  console.log(`${running} run after ${start.total("seconds").toFixed(1)} s`);
  const steady = await spentDuring(holders, () => Bun.sleep(WINDOW_MS));
  type Part = Parameters<typeof idle.total>[0];
  // The first attempts are renewed while the others start. That grows with the duration too, and counts in the window.
  const ofStart = (part: Part): number =>
    start.total(part) - steady.perSecond(part) * start.total("seconds");
  const ofWindow = (part: Part): number => steady.perSecond(part) - idle.perSecond(part);
  return {
    "start: CPU ms of the nodes": ofStart("nodesMs"),
    "start: CPU ms of the database": ofStart("databaseMs"),
    "CPU ms/s of the nodes": ofWindow("nodesMs"),
    "CPU ms/s of the database": ofWindow("databaseMs"),
    "rows written/s": ofWindow("rows"),
    "MB of the nodes": steady.memoryMb - idle.memoryMb,
  };
}

/** Kills the leader, and ends one attempt. A new activity of another name and a waiting one must then begin. */
async function failOver(holders: Holders, running: number): Promise<void> {
  (await holders.cluster.settled()).signal("SIGKILL");
  const killedAt = performance.now();
  const printTime = (what: string) => (): void =>
    console.log(`${what} ${((performance.now() - killedAt) / 1e3).toFixed(1)} s after the kill`);
  await holders.releaseOne();
  const printNew = printTime("a new activity runs");
  await Promise.all([
    holders.call(0, "probe", [], "probe"),
    holders.untilReported("a new activity runs", ({ probes }) => probes > 0).then(printNew),
  ]);
  await holders.untilReported("a waiting activity runs", ({ begun }) => begun > running);
  printTime("a waiting activity has run")();
  await Bun.sleep(killedAt + AFTER_KILL_MS - performance.now());
}

async function runTrial(
  running: number,
  { killsLeader }: { killsLeader: boolean },
): Promise<Costs> {
  using stack = new DisposableStack();
  const limits = [0, 1, 2].map(() => stack.use(new MemoryLimit(LIMIT_MIB)));
  const places = freePlaces(3).map((place, i) => ({ ...place, within: limits[i]?.prefix ?? [] }));
  await using holders = await Holders.start({ capacity: running, places });
  const costs = await measureCosts(holders, running);
  if (killsLeader) await failOver(holders, running);
  console.log(`peaks ${limits.map(({ peakMib }) => peakMib).join(", ")} of ${LIMIT_MIB} MiB`);
  const { signals, ...counts } = await holders.report();
  const kills = Number(killsLeader);
  expect({
    ...counts,
    signals: Object.keys(signals).length,
    nodes: holders.cluster.living.length,
  }).toEqual({
    running,
    begun: running + kills,
    repeated: 0,
    probes: kills,
    signals: 0,
    nodes: 3 - kills,
  });
  return costs;
}

describeUnless(missingForMemoryLimits(), "three nodes with 512 MiB", () => {
  describeWithPostgres("with 10,000 running and 100,000 waiting activities", () => {
    describeTimed("and a kill of the leader", () => {
      test("lose no attempt, and cost at most twelve times as much as with a tenth of them", async () => {
        const tenth = await runTrial(RUNNING / 10, { killsLeader: false });
        const full = await runTrial(RUNNING, { killsLeader: true });
        const rows = (Object.keys(NOISE) as (keyof Costs)[]).map((cost) => ({
          cost,
          tenth: Math.round(tenth[cost]),
          full: Math.round(full[cost]),
          ratio: Number((full[cost] / Math.max(tenth[cost], NOISE[cost])).toFixed(1)),
        }));
        console.table(rows);
        expect(rows.filter(({ ratio }) => !(ratio <= MAX_RATIO))).toEqual([]);
      }, 400_000);
    });
  });
});
