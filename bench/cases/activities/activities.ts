// Callers start a piece of work, it runs a side effect that only prints a line, and its end is stored. That is an activity with
// its `done`, a queued workflow of DBOS with one step, and a one-way call of Restate with one `ctx.run`. All commits are synced.
import type { Benchmark, Case, Contender, Metric, Sample } from "../../harness/harness.ts";
import { atLeastOfBest, atMost } from "../../harness/targets.ts";
import { goProgram, nodeProgram, pythonProgram } from "../client/client-drivers.ts";
import type { ActivityBed } from "./activity-bed.ts";
import { ActivityLoad, LOW_RATE } from "./activity-load.ts";
import { startDbos } from "./dbos-bed.ts";
import { startHedgerow } from "./hedgerow-bed.ts";
import { startRestate } from "./restate-bed.ts";

interface System extends Omit<Contender, "start"> {
  startBed(): Promise<ActivityBed>;
}

const buildNodeWorker = nodeProgram("activity-service.ts");
const WORKERS = {
  Node: buildNodeWorker,
  Go: goProgram("activities"),
  "Python with asyncio": pythonProgram("activities_python.py", "asyncio"),
  "Python with threads": pythonProgram("activities_python.py", "threads"),
};
const PEERS: readonly System[] = [
  { name: "DBOS in Node", role: "peer", startBed: () => startDbos("node") },
  { name: "DBOS in Python", role: "peer", startBed: () => startDbos("python") },
  { name: "Restate", role: "peer", startBed: startRestate },
];
const SYSTEMS: readonly System[] = [
  ...Object.entries(WORKERS).map(([name, build]): System => ({
    name,
    role: "ours",
    startBed: () => startHedgerow(build, 1),
  })),
  {
    name: "Node, three nodes",
    role: "ours",
    group: "three nodes",
    isOptional: true,
    startBed: () => startHedgerow(buildNodeWorker, 3),
  },
  ...PEERS,
];

const THROUGHPUT: readonly Metric[] = [
  { key: "perSecond", title: "activities/s", digits: 0 },
  { key: "cpuUs", title: "CPU µs each", digits: 0 },
  { key: "serversUs", title: "servers", digits: 0 },
  { key: "servicesUs", title: "service", digits: 0 },
  { key: "postgresUs", title: "PostgreSQL", digits: 0 },
  { key: "commits", title: "commits", digits: 2 },
];
const LATENCY: readonly Metric[] = [
  { key: "p50Ms", title: "p50 ms", digits: 1 },
  { key: "p99Ms", title: "p99 ms", digits: 1 },
];

/** The first case's warm-up lets each runtime compile its code. Later cases have the same processes. */
const INPUTS = [
  { title: "small inputs", bytes: 64, warmUpSeconds: 10 },
  { title: "large inputs", bytes: 60_000, warmUpSeconds: 1 },
] as const;

const loads = new Map<string, ActivityLoad>();

function contendersOf(
  measure: (load: ActivityLoad, seconds: number) => Promise<Sample>,
): Contender[] {
  return SYSTEMS.map(({ startBed, ...system }) => ({
    ...system,
    async start(keptServers) {
      if (keptServers === undefined)
        throw new Error("unreachable: the benchmark keeps its servers");
      const load = loads.get(system.name) ?? new ActivityLoad(keptServers.use(await startBed()));
      loads.set(system.name, load);
      return { measure: (seconds) => measure(load, seconds), async [Symbol.asyncDispose]() {} };
    },
  }));
}

function throughputCase({ title, bytes, warmUpSeconds }: (typeof INPUTS)[number]): Case {
  const peers = PEERS.map(({ name }) => name);
  return {
    title: `throughput, ${title}`,
    metrics: THROUGHPUT,
    baseline: "Restate",
    warmUpSeconds,
    contenders: contendersOf((load, seconds) => load.measureThroughput(bytes, seconds)),
    targets: Object.keys(WORKERS).map((name) => atLeastOfBest(name, 2, peers)),
  };
}

function latencyCase({ title, bytes }: (typeof INPUTS)[number]): Case {
  return {
    title: `latency at ${LOW_RATE} a second, ${title}`,
    metrics: LATENCY,
    baseline: "Restate",
    contenders: contendersOf((load, seconds) => load.measureLatency(bytes, seconds)),
    targets: Object.keys(WORKERS).map((name) => atMost(name, 50, "p50Ms")),
  };
}

export const benchmark: Benchmark = {
  summary: "activities in each client, beside DBOS's queued workflows and Restate",
  keepsServers: true,
  cases: INPUTS.flatMap((input) => [throughputCase(input), latencyCase(input)]),
};
