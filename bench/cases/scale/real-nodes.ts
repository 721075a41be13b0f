import { join } from "node:path";
import type { PostgresServer } from "../../../test/kit/postgres/server.ts";
import { scaled } from "../../../test/kit/scaled.ts";
import type { Node } from "../../../test/process/processes.ts";
import {
  countConnections,
  maxConnectionsDuring,
} from "../../../test/process/scale/connection-counts.ts";
import { PodCluster } from "../../../test/process/scale/pod-cluster.ts";
import { PUTS_PER_SECOND, PutLoad } from "../../../test/process/scale/put-load.ts";
import { hedgerowBinary } from "../../harness/binary.ts";
import type { Case, Contender, Metric, Sample } from "../../harness/harness.ts";
import { peakMemoryMb, processorTimeUs, treeProcessorTimeUs } from "../../harness/processes.ts";
import { atMost, atMostTimes } from "../../harness/targets.ts";
import { requirePostgres, startPostgres } from "../postgres/server.ts";
import { nameOf } from "./sizes.ts";

const SIZES = [3, scaled(10), scaled(30)] as const;
/** Each phase lasts this many times `--seconds`: 16 s by default. A wait of that length precedes the idle phase. */
const PHASE_FACTOR = 8;

const metric = (key: string, title: string, digits = 1): Metric => ({ key, title, digits });
const IDLE_METRICS = [
  metric("idleFollower", "follower, ms/s"),
  metric("idleLeader", "leader, ms/s"),
  metric("idleDatabase", "database, ms/s"),
  metric("idleQueries", "queries/s", 0),
  metric("idleConnections", "connections", 0),
  metric("idleMb", "follower, max MB", 0),
];
const LOAD_METRICS = [
  ...IDLE_METRICS.map((each) => ({ ...each, key: each.key.replace("idle", "busy") })),
  metric("failures", "failed calls", 0),
  metric("gaps", "gaps", 0),
];

function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] as number) + (sorted[Math.ceil(middle)] as number)) / 2;
}

/** The nodes' calls to the database since their starts. */
async function countQueries(nodes: readonly Node[]): Promise<number> {
  const texts = await Promise.all(
    nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()),
  );
  const samples = texts.join("").matchAll(/^hedgerow_store_calls_total\S* (\S+)$/gm);
  return samples.reduce((sum, [, count]) => sum + Number(count), 0);
}

/** Measures while `work` runs, which returns the number of connections. The metrics are read outside of the CPU times. */
async function measurePhase(
  phase: "idle" | "busy",
  server: PostgresServer,
  pods: PodCluster,
  work: () => Promise<number>,
): Promise<Sample> {
  const leader = await pods.leader();
  const followers = pods.nodes.filter((node) => node !== leader);
  const serverPid = Number.parseInt(
    await Bun.file(join(server.folder, "data/postmaster.pid")).text(),
    10,
  );
  const readCpuUs = () =>
    Promise.all([treeProcessorTimeUs(serverPid), ...[leader, ...followers].map(processorTimeUs)]);
  const queries = await countQueries(pods.nodes);
  const startedAt = performance.now();
  const before = await readCpuUs();
  const connections = await work();
  const after = await readCpuUs();
  const tookMs = performance.now() - startedAt;
  const [databaseCpu = 0, leaderCpu = 0, ...followerCpu] = after.map(
    (us, i) => (us - (before[i] as number)) / tookMs,
  );
  return {
    [`${phase}Follower`]: median(followerCpu),
    [`${phase}Leader`]: leaderCpu,
    [`${phase}Database`]: databaseCpu,
    [`${phase}Queries`]: (((await countQueries(pods.nodes)) - queries) * 1e3) / tookMs,
    [`${phase}Connections`]: connections,
    [`${phase}Mb`]: median(await Promise.all(followers.map(peakMemoryMb))),
  };
}

async function measureCluster(nodes: number, phaseSeconds: number): Promise<Sample> {
  await using server = await startPostgres({ max_connections: "100" });
  await hedgerowBinary();
  await using pods = await PodCluster.start(server.url, nodes);
  await Bun.sleep(phaseSeconds * 1e3);
  pods.takeGaps();
  const idle = await measurePhase("idle", server, pods, async () => {
    await Bun.sleep(phaseSeconds * 1e3);
    return countConnections(server);
  });
  const load = new PutLoad(pods);
  const busy = await measurePhase("busy", server, pods, () =>
    maxConnectionsDuring(server, load.run(phaseSeconds)),
  );
  const problems = pods.problems;
  if (problems.length > 0) throw new Error(problems.join("\n"));
  return { ...idle, ...busy, failures: load.failures.length, gaps: pods.takeGaps() };
}

/** A cluster runs only while it is measured, so no other one takes its cores. Both cases show the same run. */
const contenders = SIZES.map((nodes): Contender => {
  let sample: Promise<Sample> | undefined;
  const measure = (seconds: number) => (sample ??= measureCluster(nodes, PHASE_FACTOR * seconds));
  return {
    name: nameOf(nodes),
    role: "ours",
    start: async () => {
      requirePostgres();
      return { measure, [Symbol.asyncDispose]: async () => {} };
    },
  };
});
const [SMALLEST, LARGEST] = [nameOf(SIZES[0]), nameOf(SIZES[2])];
const SHARED = { contenders, baseline: SMALLEST, warmUpSeconds: 0 };

export const REAL_CASES: readonly Case[] = [
  {
    ...SHARED,
    title: "real, idle: CPU time",
    metrics: IDLE_METRICS,
    targets: [atMostTimes(LARGEST, 2, SMALLEST, "idleFollower")],
  },
  {
    ...SHARED,
    title: `real, ${PUTS_PER_SECOND} puts a second: CPU time`,
    metrics: LOAD_METRICS,
    targets: [atMost(LARGEST, 0, "failures"), atMost(LARGEST, 0, "gaps")],
  },
];
