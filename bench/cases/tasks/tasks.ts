// One Django project enqueues tasks in its transactions, and two worker processes run them. Each system has its own PostgreSQL,
// which syncs all commits. contenders/django_tasks has the systems' settings.
import type { Benchmark, Contender, Metric, Sample } from "../../harness/harness.ts";
import { atLeastOfBest, atMost } from "../../harness/targets.ts";
import { startTaskBed, type TaskSystem, WORKERS } from "./task-bed.ts";
import { LOW_RATE, TaskLoad } from "./task-load.ts";

interface System {
  readonly name: string;
  readonly id: TaskSystem;
  /** The tasks that one worker runs at once. */
  readonly concurrency: number;
}

const OURS = "Hedgerow";
const PEERS: readonly System[] = [
  { name: "django-tasks-db", id: "tasks_db", concurrency: 1 },
  { name: "Procrastinate", id: "procrastinate", concurrency: 32 },
  { name: "DBOS", id: "dbos", concurrency: 32 },
];
const SYSTEMS: readonly System[] = [{ name: OURS, id: "hedgerow", concurrency: 32 }, ...PEERS];

const BACKLOG = 1_000;
const SMALL_BACKLOG = 400;
/** Only the node compiles its code while it runs, so it needs the longer warm-up. */
const WARM_UP_TASKS = { ours: 5_000, peer: 200 };
const SLOW_SECONDS = 0.1;
/** A backlog of slow tasks has so many for each thread. */
const SLOW_WAVES = 20;

const THROUGHPUT: readonly Metric[] = [
  { key: "perSecond", title: "tasks/s", digits: 0 },
  { key: "cpuUs", title: "CPU µs each", digits: 0 },
  { key: "nodeUs", title: "node", digits: 0 },
  { key: "workersUs", title: "workers", digits: 0 },
  { key: "postgresUs", title: "PostgreSQL", digits: 0 },
  { key: "commits", title: "commits", digits: 2 },
  { key: "enqueueUs", title: "µs to enqueue", digits: 0 },
];

const loads = new Map<TaskSystem, TaskLoad>();

function contendersOf(
  measure: (load: TaskLoad, seconds: number, system: System) => Promise<Sample>,
): Contender[] {
  return SYSTEMS.map((system) => {
    const role = system.name === OURS ? "ours" : "peer";
    return {
      name: system.name,
      role,
      async start(keptServers) {
        if (keptServers === undefined)
          throw new Error("unreachable: the benchmark keeps its servers");
        const load =
          loads.get(system.id) ?? new TaskLoad(keptServers.use(await startTaskBed(system.id)));
        if (!loads.has(system.id)) await load.measureBacklog(WARM_UP_TASKS[role]);
        loads.set(system.id, load);
        return {
          measure: (seconds) => measure(load, seconds, system),
          async [Symbol.asyncDispose]() {},
        };
      },
    };
  });
}

/** `growth` is the time of the large backlog, divided by that of a tenth of it. */
async function measureGrowth(load: TaskLoad): Promise<Sample> {
  const small = await load.measureBacklog(SMALL_BACKLOG);
  const large = await load.measureBacklog(10 * SMALL_BACKLOG);
  return { ...large, growth: (10 * Number(small.perSecond)) / Number(large.perSecond) };
}

const CASES = [
  {
    title: "empty tasks",
    metrics: THROUGHPUT,
    contenders: contendersOf((load) => load.measureBacklog(BACKLOG)),
    targets: [
      atLeastOfBest(
        OURS,
        2,
        PEERS.map(({ name }) => name),
      ),
    ],
  },
  {
    title: `slow tasks of ${SLOW_SECONDS * 1e3} ms`,
    metrics: THROUGHPUT,
    contenders: contendersOf((load, _, { concurrency }) =>
      load.measureBacklog(SLOW_WAVES * WORKERS * concurrency, SLOW_SECONDS),
    ),
    targets: [],
  },
  {
    title: `latency at ${LOW_RATE} a second`,
    metrics: [
      { key: "p50Ms", title: "p50 ms", digits: 1 },
      { key: "p99Ms", title: "p99 ms", digits: 1 },
    ],
    contenders: contendersOf((load, seconds) => load.measureLatency(seconds)),
    targets: [],
  },
  {
    title: "idle",
    metrics: [
      { key: "statements", title: "statements/s", digits: 1 },
      { key: "firstMs", title: "ms until the next task starts", digits: 0 },
    ],
    contenders: contendersOf((load, seconds) => load.measureIdle(seconds)),
    targets: [],
  },
  {
    title: "growth to ten times the backlog",
    metrics: [{ key: "growth", title: "times as long", digits: 1 }, ...THROUGHPUT],
    contenders: contendersOf(measureGrowth),
    targets: [atMost(OURS, 12, "growth")],
  },
];

export const benchmark: Benchmark = {
  summary: "Django's tasks, beside django-tasks-db, Procrastinate and DBOS",
  keepsServers: true,
  cases: CASES.map((each) => ({ ...each, baseline: OURS, warmUpSeconds: 0 })),
};
