// Compares steps with a recipe that keeps the same JSON in memory, and puts it with a fence and a version. Each has its own
// cluster and PostgreSQL. A round fails unless the stored states have every move.
//
// - A step saves the service's call to its node. In the library the recipe makes no such call, so expect a step to cost more
//   there.
// - The recipe has no alarms, and reads from memory. A step checks that its state is the newest, and carries it to the service
//   and back.
// - Trimming begins a minute after the writes. `--case "500 keys" --rounds 1 --seconds 120` includes its cost.
// - "neither feature" also runs the nodes and the Python client of the last release. The ids of "a call with an id" are all new, and none
//   expires during a run, so its figure lacks the cost of the expiry.
// - `--with 18001a7e6` adds that release's nodes and Python client to the steps and alarms.
// - Direct writes set the simultaneous alarms, so each owner must first read the state. `ALARMS_SCALE=0.01` sets fewer alarms.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import type { PostgresServer } from "../../../test/kit/postgres/server.ts";
import { LAST_RELEASE, type Release } from "../../../test/kit/released.ts";
import { buildBinary, buildRelease } from "../client/client-drivers.ts";
import type { Benchmark, Case, Contender, Sample } from "../../harness/harness.ts";
import { Histogram } from "../../harness/histogram.ts";
import { closedLoop } from "../../harness/load.ts";
import {
  processorTimeUs,
  repository,
  treeProcessorTimeUs,
  waitUntil,
} from "../../harness/processes.ts";
import {
  forEachConcurrently,
  GAMES,
  quantileOf,
  scaled,
  StateCluster,
  type StateClusterOptions,
} from "./state-cluster.ts";
import {
  alwaysAtMost,
  atLeastOf,
  atMost,
  atMostTimes,
  timesAsFast,
} from "../../harness/targets.ts";
import { startPostgres } from "./server.ts";

const STEP = "step";
const RECIPE = "recipe";
const METHOD = "method";
const BY_HAND = "by hand";
const ALARMS = "hedgerow";
/** Under full load a stall must not move keys, since that fails the round. */
const LEASE = "60s";
const HOUR_MS = 3_600_000;
/** Single alarms of one round: their number, the milliseconds between two, and from a step to its alarm. */
const SINGLE = { count: scaled(100), paceMs: 20, aheadMs: 500 } as const;
const BURST = scaled(10_000);
/** Maximum puts of a transaction. */
const PUTS_AT_ONCE = 100;
/** A round fails if its alarms take longer. */
const GIVE_UP_MS = 120_000;
/** Minimum share of the last release's speed. */
const RELEASE_SHARE = 0.95;

interface Bed {
  readonly server: PostgresServer;
  readonly games: StateCluster;
}

type Measure = (seconds: number) => Promise<Sample>;

/** A contender with its own server and cluster. `prepare` returns the function that measures a round. */
function onCluster(
  name: string,
  handlers: StateClusterOptions["handlers"],
  prepare: (bed: Bed) => Measure | Promise<Measure>,
  release?: Release,
): Contender {
  return {
    name,
    role: release || handlers === "recipe" || handlers === "decoding" ? "peer" : "ours",
    async start() {
      await using stack = new AsyncDisposableStack();
      const server = stack.use(await startPostgres());
      const root = release ? await buildRelease(release) : repository;
      const binary = release ? join(root, "dist/hedgerow") : await buildBinary(repository);
      const options = { binary, root, store: server.url, handlers, lease: LEASE };
      const games = stack.use(await StateCluster.start(options));
      const measure = await prepare({ server, games });
      const running = stack.move();
      return { measure, [Symbol.asyncDispose]: () => running.disposeAsync() };
    },
  };
}

/** The last release as an optional contender. */
function onLastRelease(
  handlers: StateClusterOptions["handlers"],
  prepare: (bed: Bed) => Measure | Promise<Measure>,
): Contender {
  return { ...onCluster(LAST_RELEASE.name, handlers, prepare, LAST_RELEASE), isOptional: true };
}

/** Processor time so far of the nodes, the services and PostgreSQL, in µs. */
async function processorTimes({ server, games }: Bed): Promise<[number, number, number]> {
  const sum = async (processes: readonly { readonly pid: number }[]): Promise<number> =>
    (await Promise.all(processes.map(processorTimeUs))).reduce((a, b) => a + b, 0);
  const pidFile = await readFile(join(server.folder, "data/postmaster.pid"), "utf8");
  return await Promise.all([
    sum(games.cluster.nodes),
    sum(games.services),
    treeProcessorTimeUs(Number.parseInt(pidFile, 10)),
  ]);
}

/** Throws unless the key's stored game has this many turns. */
async function checkTurns(games: StateCluster, key: string, turns: number): Promise<void> {
  const { entries } = await games.nextClient().get({ key });
  const stored: unknown = JSON.parse(entries[0]?.value ?? "{}").turns;
  if (stored !== turns) throw new Error(`${key} has ${stored} turns instead of ${turns}`);
}

interface StepLoad {
  readonly title: string;
  readonly keys: number;
  readonly senders: number;
  readonly verb: "move" | "move o 1" | "alarm" | "named" | "read";
  /** Whether each call has a new id. */
  readonly hasIds?: boolean;
  /** Notes of 60 B in each state. */
  readonly notes?: number;
  /** Maximum ratio of a step's processor time to the recipe's. */
  readonly bound?: number;
}

async function prepareSteps(bed: Bed, load: StepLoad): Promise<Measure> {
  const { games } = bed;
  const { senders, verb, hasIds, notes = 0 } = load;
  // A leader commits without a call to another node, so a single key must have the same kind of owner in each cluster.
  const [, follower] = await games.cluster.leaderAndFollowers();
  const keys =
    load.keys === 1
      ? [await games.keyOwnedBy(follower, GAMES)]
      : Array.from({ length: load.keys }, (_, n) => GAMES + n);
  await forEachConcurrently(keys, senders, (key) => games.send(key, `fill ${notes}`));
  const turns = new Map(keys.map((key) => [key, 1]));
  let sent = 0;
  const send = (): Promise<string> => {
    const key = keys[sent++ % keys.length] as string;
    if (verb !== "read") turns.set(key, (turns.get(key) as number) + 1);
    const message = verb === "alarm" || verb === "named" ? `${verb} ${Date.now() + HOUR_MS}` : verb;
    return games.send(key, message, hasIds ? `event-${sent}` : undefined);
  };
  return async (seconds) => {
    const before = await processorTimes(bed);
    const { calls, elapsedMs, latencies } = await closedLoop(send, { callers: senders, seconds });
    const after = await processorTimes(bed);
    await forEachConcurrently([...turns], senders, ([key, count]) => checkTurns(games, key, count));
    const perCall = (part: 0 | 1 | 2): number => (after[part] - before[part]) / calls;
    const times = new Histogram();
    times.add(latencies);
    return {
      cpuUs: perCall(0) + perCall(1) + perCall(2),
      nodesUs: perCall(0),
      servicesUs: perCall(1),
      postgresUs: perCall(2),
      perSecond: (calls * 1e3) / elapsedMs,
      p50Ms: times.quantile(0.5),
    };
  };
}

function stepCase(load: StepLoad): Case {
  return {
    title: load.title,
    metrics: [
      { key: "cpuUs", title: "CPU µs", digits: 0 },
      { key: "nodesUs", title: "nodes", digits: 0 },
      { key: "servicesUs", title: "services", digits: 0 },
      { key: "postgresUs", title: "PostgreSQL", digits: 0 },
      { key: "perSecond", title: "calls/s", digits: 0 },
      { key: "p50Ms", title: "p50 ms", digits: 1 },
    ],
    warmUpSeconds: 3,
    startsTogether: true,
    baseline: RECIPE,
    contenders: [
      onCluster(STEP, "steps", (bed) => prepareSteps(bed, load)),
      onCluster(RECIPE, "recipe", (bed) => prepareSteps(bed, load)),
      onLastRelease("steps", (bed) => prepareSteps(bed, load)),
    ],
    targets: [
      ...(load.bound === undefined ? [] : [atMostTimes(STEP, load.bound, RECIPE, "cpuUs")]),
      atLeastOf(STEP, RELEASE_SHARE, LAST_RELEASE.name),
    ],
  };
}

/** Compares a typed method with a step that decodes the same JSON by hand. */
function methodCase(): Case {
  const load: StepLoad = { title: "a method", keys: 500, senders: 64, verb: "move o 1" };
  return {
    ...stepCase(load),
    baseline: BY_HAND,
    contenders: [
      onCluster(METHOD, "methods", (bed) => prepareSteps(bed, load)),
      onCluster(BY_HAND, "decoding", (bed) => prepareSteps(bed, load)),
    ],
    targets: ["cpuUs", "servicesUs"].map((key) => atMostTimes(METHOD, 1.15, BY_HAND, key)),
  };
}

/** The costs of named alarms and of ids, and of their existence for a step that uses neither. */
function featureCases(): Case[] {
  const load: StepLoad = { title: "", keys: 500, senders: 64, verb: "move" };
  const contender = (name: string, handlers: "steps" | "names", own: Partial<StepLoad> = {}) =>
    onCluster(name, handlers, (bed) => prepareSteps(bed, { ...load, ...own }));
  const caseOf = (title: string, baseline: Contender, ...others: Contender[]): Case => ({
    ...stepCase({ ...load, title }),
    baseline: baseline.name,
    contenders: [...others, baseline],
  });
  const featureCase = (
    title: string,
    baseline: Contender,
    name: string,
    handlers: "steps" | "names",
    own: Partial<StepLoad>,
  ): Case => ({
    ...caseOf(
      title,
      baseline,
      contender(name, handlers, own),
      onLastRelease(handlers, (bed) => prepareSteps(bed, { ...load, ...own })),
    ),
    targets: [atLeastOf(name, RELEASE_SHARE, LAST_RELEASE.name)],
  });
  const release = LAST_RELEASE;
  const released = onCluster(release.name, "steps", (bed) => prepareSteps(bed, load), release);
  return [
    {
      ...caseOf("neither feature", released, contender(STEP, "steps")),
      targets: [atMostTimes(STEP, 1.05, release.name, "cpuUs")],
    },
    featureCase(
      "a named alarm",
      contender("without a name", "steps", { verb: "alarm" }),
      "with a name",
      "names",
      { verb: "named" },
    ),
    featureCase("a call with an id", contender("without an id", "steps"), "with an id", "steps", {
      hasIds: true,
    }),
  ];
}

/** Steps set alarms at a steady pace. The node counts a delay from the step's result, so the figures include that transfer. */
async function measureSingleAlarms({ games }: Bed): Promise<Sample> {
  games.rings.clear();
  const keys = Array.from({ length: SINGLE.count }, (_, n) => GAMES + n);
  const setAlarm = async (key: string, n: number): Promise<number> => {
    await Bun.sleep(n * SINGLE.paceMs);
    const at = Date.now() + SINGLE.aheadMs;
    await games.send(key, `alarm ${at}`);
    return at;
  };
  const times = await Promise.all(keys.map(setAlarm));
  await games.untilRung(keys, GIVE_UP_MS);
  const delays = keys.map((key, n) => (games.rings.get(key) as number) - (times[n] as number));
  const [minMs, p50Ms, p99Ms] = [0, 0.5, 0.99].map((share) => quantileOf(delays, share));
  return { minMs, p50Ms, p99Ms } as Sample;
}

async function putAll(games: StateCluster, keys: readonly string[], value: object): Promise<void> {
  const puts = keys.map((key) => ({ key, value: JSON.stringify(value) }));
  const batches = Map.groupBy(puts, (_, n) => Math.floor(n / PUTS_AT_ONCE));
  await forEachConcurrently([...batches.values()], 4, (batch) =>
    games.nextClient().transact({ puts: batch }),
  );
}

/** Direct writes give all alarms the same millisecond, and leave the owners' caches empty, as after a long sleep. */
async function measureBurst(bed: Bed): Promise<Sample> {
  const { games } = bed;
  games.rings.clear();
  const keys = Array.from({ length: BURST }, (_, n) => GAMES + n);
  const startedAt = Date.now();
  await putAll(games, keys, { player: "x", turns: 0, notes: [] });
  // The alarms take about as long to write as the states.
  const at = Date.now() + 2 * (Date.now() - startedAt) + 1_000;
  const rows = keys.map((key) => ALARM_ROWS + key);
  await putAll(games, rows, { at });
  if (Date.now() > at) throw new Error("the alarms were due before all were set: run it again");
  await Bun.sleep(at - Date.now());
  const before = await processorTimes(bed);
  await games.untilRung(keys, GIVE_UP_MS);
  await waitUntil("all commit", GIVE_UP_MS, async () => (await games.pendingAlarms()) === 0);
  const seconds = (Date.now() - at) / 1e3;
  const after = await processorTimes(bed);
  await checkRungOnce(bed.server);
  const total = (times: readonly number[]): number => times.reduce((a, b) => a + b, 0);
  return { seconds, cpuUs: (total(after) - total(before)) / BURST };
}

async function checkRungOnce(server: PostgresServer): Promise<void> {
  const [row] = await server.sql(`SELECT count(*) FROM logtable AS l JOIN logtable_keys USING (hash)
    WHERE timestamp = newest AND l.key LIKE '${GAMES}%' AND value LIKE '%"turns":1,%'`);
  if (Number(row?.count) !== BURST)
    throw new Error(`${row?.count} of ${BURST} alarms have changed their states once`);
}

const STEP_LOADS: readonly StepLoad[] = [
  { title: "500 keys", keys: 500, senders: 64, verb: "move", bound: 1 },
  { title: "one key", keys: 1, senders: 8, verb: "move", bound: 1.2 },
  { title: "sets an alarm", keys: 500, senders: 64, verb: "alarm" },
  { title: "only reads", keys: 500, senders: 64, verb: "read" },
  { title: "60 KB", keys: 50, senders: 16, verb: "move", notes: 1_000 },
];

export const benchmark: Benchmark = {
  summary: "steps against the guide's recipe, and alarms: three nodes with Python services",
  cases: [
    ...STEP_LOADS.map(stepCase),
    methodCase(),
    ...featureCases(),
    {
      title: "an alarm's delay",
      metrics: [
        { key: "p50Ms", title: "p50 ms", digits: 1 },
        { key: "minMs", title: "shortest ms", digits: 1 },
        { key: "p99Ms", title: "p99 ms", digits: 1 },
      ],
      contenders: [onCluster(ALARMS, "steps", (bed) => () => measureSingleAlarms(bed))],
      targets: [atMost(ALARMS, 50, "p50Ms")],
    },
    {
      title: `${BURST.toLocaleString("en-US")} alarms at once`,
      metrics: [
        { key: "seconds", title: "all committed, s", digits: 1 },
        { key: "cpuUs", title: "CPU µs for each", digits: 0 },
      ],
      warmUpSeconds: 0,
      contenders: [
        onCluster(ALARMS, "steps", (bed) => () => measureBurst(bed)),
        onLastRelease("steps", (bed) => () => measureBurst(bed)),
      ],
      targets: [
        alwaysAtMost(ALARMS, 20, "seconds"),
        timesAsFast(ALARMS, RELEASE_SHARE, LAST_RELEASE.name, "seconds"),
      ],
    },
  ],
};
