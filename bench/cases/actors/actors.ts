// One counter as an actor on workers and on sidecars, and as a virtual object of Restate. All commits are synced, all services
// run on one version of Node, and the same code calls them. A round fails unless each counter has replied with each number once.
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { Benchmark, Case, Contender, Metric, Running } from "../../harness/harness.ts";
import { Histogram } from "../../harness/histogram.ts";
import { closedLoop } from "../../harness/load.ts";
import { atLeastOf, atMostTimes } from "../../harness/targets.ts";
import type { CounterBed } from "./counter-bed.ts";
import { type HedgerowBedOptions, startHedgerow } from "./hedgerow-bed.ts";
import { startRestate } from "./restate-bed.ts";
import { WORKER_COUNT_CASES } from "./worker-counts.ts";

const WORKERS = "workers";
const BY_CONNECTIONS = "workers, balanced connections";
const BY_REQUESTS = "workers, balanced requests";
const SIDECARS = "sidecars";
const RELEASED = "sidecars of 0.11.0";
const RESTATE = "Restate";
/** Under full load a node compiles its code for about this long, and needs up to twice the CPU time meanwhile. */
const WARM_UP_SECONDS = 10;

interface CounterLoad {
  readonly title: string;
  readonly keys: number;
  readonly callers: number;
  /** Whether each call has a new id. */
  readonly hasIds?: boolean;
}

const MANY_KEYS: CounterLoad = { title: "500 keys, 64 callers", keys: 500, callers: 64 };
const LOADS: readonly CounterLoad[] = [
  { title: "one caller", keys: 1, callers: 1 },
  { title: "one key, 64 callers", keys: 1, callers: 64 },
  MANY_KEYS,
  { ...MANY_KEYS, title: `${MANY_KEYS.title}, with ids`, hasIds: true },
];

const METRICS: readonly Metric[] = [
  { key: "perSecond", title: "calls/s", digits: 0 },
  { key: "p50Ms", title: "p50 ms", digits: 1 },
  { key: "cpuUs", title: "CPU µs a call", digits: 0 },
  { key: "serversUs", title: "servers", digits: 0 },
  { key: "servicesUs", title: "services", digits: 0 },
  { key: "postgresUs", title: "PostgreSQL", digits: 0 },
];

async function prepare(bed: CounterBed, { keys, callers, hasIds }: CounterLoad): Promise<Running> {
  const names = Array.from({ length: keys }, (_, n) => `c${n}`);
  // A single key must have the same kind of owner in each cluster.
  while (keys === 1 && (await bed.isAtLeader?.(names[0] as string))) names[0] += "x";
  let calls = 0;
  /** Each counter's replies must be 1, 2, 3 and so on. So their sum follows from their number. */
  const replies = names.map(() => ({ count: 0, sum: 0 }));
  const add = async (): Promise<void> => {
    const index = calls++ % keys;
    const reply = await bed.add(names[index] as string, hasIds ? `call-${calls}` : undefined);
    const seen = replies[index] as (typeof replies)[number];
    seen.count++;
    seen.sum += reply;
  };
  return {
    async measure(seconds) {
      const before = await bed.processorTimes();
      const load = await closedLoop(add, { callers, seconds });
      const after = await bed.processorTimes();
      if (replies.some(({ count, sum }) => sum !== (count * (count + 1)) / 2))
        throw new Error("a counter has lost a call, or has counted one twice");
      const perCall = (part: keyof typeof after): number =>
        (after[part] - before[part]) / load.calls;
      const latencies = new Histogram();
      latencies.add(load.latencies);
      return {
        perSecond: (load.calls * 1e3) / load.elapsedMs,
        p50Ms: latencies.quantile(0.5),
        cpuUs: perCall("serversUs") + perCall("servicesUs") + perCall("postgresUs"),
        serversUs: perCall("serversUs"),
        servicesUs: perCall("servicesUs"),
        postgresUs: perCall("postgresUs"),
      };
    },
    [Symbol.asyncDispose]: () => bed[Symbol.asyncDispose](),
  };
}

function hedgerow(name: string, options: HedgerowBedOptions, load: CounterLoad): Contender {
  const role = options.release ? "peer" : "ours";
  return { name, role, start: async () => prepare(await startHedgerow(options), load) };
}

function sidecars(nodes: number, load: CounterLoad): Contender[] {
  return [
    hedgerow(SIDECARS, { nodes, mode: "sidecars" }, load),
    hedgerow(RELEASED, { nodes, mode: "sidecars", release: LAST_RELEASE }, load),
  ];
}

function oneNodeCase(load: CounterLoad): Case {
  return {
    title: `one node: ${load.title}`,
    metrics: METRICS,
    baseline: RESTATE,
    warmUpSeconds: WARM_UP_SECONDS,
    contenders: [
      hedgerow(WORKERS, { nodes: 1, mode: "workers" }, load),
      ...sidecars(1, load),
      { name: RESTATE, role: "peer", start: async () => prepare(await startRestate(), load) },
    ],
    targets: [atLeastOf(WORKERS, 0.9, SIDECARS), atLeastOf(SIDECARS, 0.95, RELEASED)],
  };
}

function threeNodesCase(load: CounterLoad): Case {
  return {
    title: `three nodes: ${load.title}`,
    metrics: METRICS,
    baseline: SIDECARS,
    warmUpSeconds: WARM_UP_SECONDS,
    contenders: [
      hedgerow(BY_CONNECTIONS, { nodes: 3, mode: "workers", balances: "connections" }, load),
      hedgerow(BY_REQUESTS, { nodes: 3, mode: "workers", balances: "requests" }, load),
      ...sidecars(3, load),
    ],
    targets: [
      ...[BY_CONNECTIONS, BY_REQUESTS].map((name) => atMostTimes(name, 1.5, SIDECARS, "cpuUs")),
      atLeastOf(SIDECARS, 0.95, RELEASED),
    ],
  };
}

export const benchmark: Benchmark = {
  summary: "a counter on workers, on sidecars and on Restate",
  cases: [...LOADS.map(oneNodeCase), threeNodesCase(MANY_KEYS), ...WORKER_COUNT_CASES],
};
