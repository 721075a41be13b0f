// How three nodes behind HAProxy scale with the number of workers: the cost of a step, and the slow handlers that run at once.
import { $ } from "bun";
import { MAX_CONCURRENT_ALARMS } from "../../../src/portable/actors/checked-key-state.ts";
import { BalancedCluster } from "../../../test/interop/balanced-cluster.ts";
import {
  COUNTER_FLAGS,
  COUNTERS,
  ManyWorkers,
  type ManyWorkersOptions,
} from "../../../test/interop/worker-trial/many-workers.ts";
import type { Node } from "../../../test/process/processes.ts";
import type { Case, Contender, Running } from "../../harness/harness.ts";
import { closedLoop } from "../../harness/load.ts";
import { processorTimeUs, repository, requireProgram } from "../../harness/processes.ts";
import { atLeastOf, atMostTimes } from "../../harness/targets.ts";
import { buildBinary } from "../client/client-drivers.ts";
import { startPostgres } from "../postgres/server.ts";
import { postJson } from "./counter-bed.ts";

const COST_KEYS = 1_000;
const messageOf = (method: string): string => JSON.stringify({ method, args: [] });
const nameOf = (workers: number): string => `${workers} workers`;

interface WorkerBed extends AsyncDisposable {
  readonly workers: ManyWorkers;
  /** Calls a method of the counter with this number, at the nodes in turn. */
  call(counter: number, method: string): Promise<unknown>;
  /** Queues `count` slow calls, for `keys` counters in turn. */
  queue(count: number, keys: number): Promise<unknown>;
  nodesTimeUs(): Promise<number>;
}

async function startBed(options: ManyWorkersOptions): Promise<WorkerBed> {
  requireProgram("haproxy", "haproxy");
  const binary = await buildBinary(repository);
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(await startPostgres());
  const store = ["--store", `${postgres.url}?schema=hedgerow`];
  await postgres.sql(await $`${binary} schema print ${store}`.text());
  await postgres.sql(await $`${binary} schema inbox ${COUNTERS} queue ${store}`.text());
  const flags = [...COUNTER_FLAGS, ...store];
  const { url, cluster } = stack.use(await BalancedCluster.start({ binary, flags, lease: "" }));
  await cluster.settled();
  const workers = stack.use(await ManyWorkers.start(url, options));
  const { nodes } = cluster;
  let [calls, queued] = [0, 0];
  const running = stack.move();
  return {
    workers,
    call(counter, method) {
      const request = { key: `${COUNTERS}${counter}`, data: btoa(messageOf(method)) };
      const node = nodes[calls++ % nodes.length] as Node;
      return postJson(
        `${node.url}/hedgerow.v1.HedgerowService/SendToOwner`,
        JSON.stringify(request),
      );
    },
    queue(count, keys) {
      queued += count;
      return postgres.sql(`SELECT count(hedgerow.queue('${COUNTERS}' || n % ${keys}, '${messageOf("work")}'))
        FROM generate_series(${queued - count + 1}, ${queued}) n`);
    },
    nodesTimeUs: async () =>
      (await Promise.all(nodes.map(processorTimeUs))).reduce((a, b) => a + b),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

function contender(
  options: ManyWorkersOptions,
  prepare: (bed: WorkerBed) => Promise<Running["measure"]>,
): Contender {
  return {
    name: nameOf(options.workers),
    role: "ours",
    async start() {
      await using stack = new AsyncDisposableStack();
      const measure = await prepare(stack.use(await startBed(options)));
      const running = stack.move();
      return { measure, [Symbol.asyncDispose]: () => running.disposeAsync() };
    },
  };
}

/** Each round measures the idle nodes, and then subtracts that from their CPU time under two loads. */
async function prepareCosts(bed: WorkerBed): Promise<Running["measure"]> {
  let calls = 0;
  const add = () => bed.call(calls++ % COST_KEYS, "add");
  const spend = async <T>(work: () => Promise<T>) => {
    const [startedAt, beforeUs] = [performance.now(), await bed.nodesTimeUs()];
    const result = await work();
    return { result, us: (await bed.nodesTimeUs()) - beforeUs, ms: performance.now() - startedAt };
  };
  return async (seconds) => {
    const idle = await spend(() => Bun.sleep(seconds * 1e3));
    const costWith = async (callers: number): Promise<number> => {
      const { result, us, ms } = await spend(() => closedLoop(add, { callers, seconds }));
      return (us - (ms * idle.us) / idle.ms) / result.calls;
    };
    return {
      fewCallersUs: await costWith(4),
      manyCallersUs: await costWith(64),
      idleCores: idle.us / idle.ms / 1e3,
    };
  };
}

const COST_CASE: Case = {
  title: "number of workers: the nodes' CPU time for a step, beyond their idle costs",
  metrics: [
    { key: "fewCallersUs", title: "µs, 4 callers", digits: 0 },
    { key: "manyCallersUs", title: "µs, 64 callers", digits: 0 },
    { key: "idleCores", title: "idle cores", digits: 2 },
  ],
  baseline: nameOf(3),
  warmUpSeconds: 5,
  contenders: [3, 300].map((workers) => contender({ workers }, prepareCosts)),
  targets: ["fewCallersUs", "manyCallersUs"].map((key) =>
    atMostTimes(nameOf(300), 1.2, nameOf(3), key),
  ),
};

/** The handlers are so slow that two cores can keep twelve workers full. */
const LIMITS = [
  { title: "a limit of 4", maxConcurrentAlarms: 4, slowMs: 500 },
  { title: "the default limit", maxConcurrentAlarms: undefined, slowMs: 8_000 },
] as const;

/** More keys are always due than twelve workers can run. */
function slowHandlersCase(
  kind: "alarms" | "queued calls",
  { title, ...limit }: (typeof LIMITS)[number],
): Case {
  const capacity = 12 * (limit.maxConcurrentAlarms ?? MAX_CONCURRENT_ALARMS);
  const keys = Math.max(500, 1.5 * capacity);
  const prepare = async (bed: WorkerBed): Promise<Running["measure"]> => {
    const counters = Array.from({ length: kind === "alarms" ? keys : 0 }).keys();
    const setAlarms = async (): Promise<void> => {
      for (const counter of counters) await bed.call(counter, "repeat");
    };
    await Promise.all(Array.from({ length: 32 }, setAlarms));
    let queued = 0;
    return async (seconds) => {
      if (kind === "queued calls") {
        // The backlog must also outlast the other contender's turn.
        const { ended } = await bed.workers.counts();
        const backlog = keys + Math.ceil((capacity * 3 * seconds * 1e3) / limit.slowMs);
        const missing = Math.max(0, ended + backlog - queued);
        queued += missing;
        await bed.queue(missing, keys);
      }
      const [before, startedAt] = [await bed.workers.counts(), performance.now()];
      await Bun.sleep(seconds * 1e3);
      const [after, ms] = [await bed.workers.counts(), performance.now() - startedAt];
      return {
        running: (after.busyMs - before.busyMs) / ms,
        perSecond: ((after.ended - before.ended) * 1e3) / ms,
      };
    };
  };
  return {
    title: `number of workers: slow ${kind}, with ${title}`,
    metrics: [
      { key: "running", title: "mean handlers at once", digits: 1 },
      { key: "perSecond", title: "handlers/s", digits: 0 },
    ],
    baseline: nameOf(6),
    warmUpSeconds: 3,
    startsTogether: true,
    contenders: [6, 12].map((workers) => contender({ workers, ...limit }, prepare)),
    targets: [atLeastOf(nameOf(12), 1.8, nameOf(6), "running")],
  };
}

export const WORKER_COUNT_CASES: readonly Case[] = [
  COST_CASE,
  ...LIMITS.flatMap((limit) => [
    slowHandlersCase("alarms", limit),
    slowHandlersCase("queued calls", limit),
  ]),
];
