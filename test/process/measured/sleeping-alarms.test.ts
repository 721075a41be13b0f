// Three nodes with Python services, on PostgreSQL with many sleeping alarms. `bench states` has the cost and delay of alarms.
import { expect } from "bun:test";
import { afterPause } from "../../../bench/cases/client/client-cluster.ts";
import { peakMemoryMb } from "../../../bench/harness/processes.ts";
import {
  forEachConcurrently,
  GAMES,
  quantileOf,
  scaled,
  StateCluster,
} from "../../../bench/cases/postgres/state-cluster.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { expectWithin, Inconclusive, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { BINARY, type Node } from "../processes.ts";
import { gameAt, storeSleepingAlarms } from "./sleeping-alarms.ts";

const MANY = scaled(100_000);
const MILLION = scaled(1_000_000);
const DUE = scaled(1_000);
const MAX_CRASH_DELAY_MS = 15_000;
const MAX_MEMORY_MB = 400;
/** A new leader trims the history of states 60 to 75 s after its start, and reads it once more 10 s later. */
const SETTLE_MS = 90_000;
/** The leader looks for alarms without a state every 30 s. The window has two such visits. */
const IDLE_MS = 60_000;
/** Queries by which two idle clusters differ, since each periodic query may fall just inside the window or outside. */
const EDGE_QUERIES = { all: 12, ofLog: 2 } as const;
/** Milliseconds from the first step that sets an alarm to the alarms' time. */
const AHEAD_MS = { one: 2_000, thousand: 20_000 } as const;
const PATIENCE_MS = 300_000;

interface Bed extends AsyncDisposable {
  readonly server: PostgresServer;
  readonly games: StateCluster;
}

/** Resolves when the leader has read all alarms. */
async function startWithAlarms(count: number): Promise<Bed> {
  await using stack = new AsyncDisposableStack();
  const settings = { shared_buffers: "'512MB'", shared_preload_libraries: "'pg_stat_statements'" };
  const server = stack.use(await PostgresServer.start(settings));
  await server.sql("CREATE EXTENSION pg_stat_statements");
  await storeSleepingAlarms(server, count);
  const games = stack.use(
    await StateCluster.start({ binary: BINARY, store: server.url, handlers: "steps" }),
  );
  const hasAll = async (): Promise<boolean> => (await games.pendingAlarms()) === count;
  await until("the leader has read all alarms", afterPause(hasAll), PATIENCE_MS);
  const running = stack.move();
  return { server, games, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

async function countStoreCalls({ cluster }: StateCluster): Promise<number> {
  const read = async ({ url }: Node): Promise<string> => (await fetch(`${url}/metrics`)).text();
  const metrics = (await Promise.all(cluster.nodes.map(read))).join("\n");
  const samples = metrics.matchAll(/^hedgerow_store_calls_total\{.*\} (\d+)$/gm);
  return samples.reduce((sum, [, count]) => sum + Number(count), 0);
}

/**
 * Counts during IDLE_MS the nodes' calls to the store, and PostgreSQL's statements on the tables of keys. Its other
 * statements include checks of idle connections, whose number depends on the phases of a node's timers.
 */
async function countIdleQueries({ server, games }: Bed): Promise<{ all: number; ofLog: number }> {
  const before = await countStoreCalls(games);
  await server.sql("SELECT pg_stat_statements_reset()");
  await Bun.sleep(IDLE_MS);
  const [row] = await server.sql(
    "SELECT sum(calls) FROM pg_stat_statements WHERE query LIKE '%logtable%'",
  );
  return { all: (await countStoreCalls(games)) - before, ofLog: Number(row?.sum) };
}

async function checkIdleQueries(): Promise<void> {
  await using single = await startWithAlarms(1);
  await using many = await startWithAlarms(MANY);
  await Bun.sleep(SETTLE_MS);
  const [control, counted] = await Promise.all([countIdleQueries(single), countIdleQueries(many)]);
  console.log(
    `queries in ${IDLE_MS / 1e3} s: ${counted.all} with ${MANY} alarms, and ${control.all} with one; ` +
      `statements on the tables of keys: ${counted.ofLog} and ${control.ofLog}`,
  );
  expect(Math.min(control.all, control.ofLog)).toBeGreaterThan(0);
  expect(counted.ofLog).toBeLessThanOrEqual(control.ofLog + EDGE_QUERIES.ofLog);
  expect(counted.all).toBeLessThanOrEqual(control.all + EDGE_QUERIES.all);
}

/** Kills the leader before the alarms' time `at`, so only its successor can ring them. */
function killBefore(leader: Node, at: number): void {
  leader.signal("SIGKILL");
  if (Date.now() >= at) throw new Inconclusive("the alarms were due before the leader's crash");
}

async function checkCrash(): Promise<void> {
  await using bed = await startWithAlarms(MANY);
  const { server, games } = bed;
  const leader = await games.cluster.settled();
  // The worst case: the key also loses its owner, and a read in either order of the table finds its alarm last.
  const key = await games.keyOwnedBy(leader, `${GAMES}last-`);
  const at = Date.now() + AHEAD_MS.one;
  await games.send(key, `alarm ${at}`);
  const [last] =
    await server.sql(`SELECT max(key) AS by_key, (max(ARRAY[newest::text, key]))[2] AS by_time
    FROM logtable_keys WHERE starts_with(key, '__alarms/')`);
  expect(last).toEqual({ by_key: `__alarms/${key}`, by_time: `__alarms/${key}` });

  const [stopwatch, killedAt] = [new Stopwatch(), Date.now()];
  killBefore(leader, at);
  await games.untilRung([key], PATIENCE_MS);
  const ms = (games.rings.get(key) as number) - killedAt;
  console.log(`among ${MANY} alarms, a due one rang ${(ms / 1e3).toFixed(1)} s after the crash`);
  expect([...games.rings.keys()]).toEqual([key]);
  expectWithin("the alarm rings", { ...stopwatch.read(), ms }, MAX_CRASH_DELAY_MS);
}

/** Sets the alarms of these keys by steps, calls `beforeTime` shortly before their time, and returns their delays. */
async function ringAtOnce(
  games: StateCluster,
  keys: readonly string[],
  beforeTime?: (at: number) => Promise<void>,
): Promise<string> {
  games.rings.clear();
  const at = Date.now() + AHEAD_MS.thousand;
  await forEachConcurrently(keys, 64, (key) => games.send(key, `alarm ${at}`));
  if (Date.now() >= at) throw new Inconclusive("the alarms were due before all were set");
  await Bun.sleep(Math.max(0, at - Date.now() - 500));
  await beforeTime?.(at);
  await games.untilRung(keys, PATIENCE_MS);
  expect([...games.rings.keys()].sort()).toEqual(keys.toSorted());
  const delays = [...games.rings.values()].map((time) => (time - at) / 1e3);
  const [first, median, last] = [0, 0.5, 1].map((share) => quantileOf(delays, share).toFixed(1));
  return `the first after ${first} s, half after ${median} s, all after ${last} s`;
}

async function checkMillion(): Promise<void> {
  await using bed = await startWithAlarms(MILLION);
  const { games } = bed;
  const step = Math.floor(MILLION / DUE);
  const spreadKeys = (last: number): string[] =>
    Array.from({ length: DUE }, (_, n) => gameAt(last - n * step));
  const title = `${DUE} due alarms among ${MILLION}`;
  console.log(`${title}: ${await ringAtOnce(games, spreadKeys(MILLION - 2))}`);

  const leader = await games.cluster.settled();
  const peaksMb: number[] = [];
  const afterCrash = await ringAtOnce(games, spreadKeys(MILLION - 1), async (at) => {
    peaksMb.push(await peakMemoryMb(leader));
    killBefore(leader, at);
  });
  console.log(`${title}, after the leader's crash: ${afterCrash}`);
  const next = await games.cluster.settled();
  const follower = games.cluster.living.find((node) => node !== next) as Node;
  peaksMb.push(await peakMemoryMb(next), await peakMemoryMb(follower));
  const peaks = peaksMb.map((mb) => mb.toFixed(0)).join(", ");
  console.log(`peak memory of the first leader, the second, and the follower: ${peaks} MB`);
  expect(Math.max(...peaksMb)).toBeLessThan(MAX_MEMORY_MB);
}

describeWithPostgres("sleeping alarms on PostgreSQL", () => {
  const testInRealTime = realTimeTests(3 * PATIENCE_MS);
  testInRealTime(
    "an idle cluster makes no more queries with 100,000 than with one",
    checkIdleQueries,
  );
  testInRealTime("among 100,000, a due one rings within 15 s of the leader's crash", checkCrash);
  testInRealTime(
    "among a million, each of 1,000 due ones rings, and no node needs 400 MB",
    checkMillion,
  );
});
