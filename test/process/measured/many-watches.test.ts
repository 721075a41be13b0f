// One client of each language with 20,000 watches of distinct keys, on PostgreSQL: watch-load/DRIVER.md.
// `bun run bench growth --case watches` measures the memory and CPU time of watches.
import { describe, expect } from "bun:test";
import { connect, silentLogger } from "../../../src/client/node.ts";
import { preparedDrivers } from "../../interop/client-trial/prepared-drivers.ts";
import { atEnd } from "../../kit/at-end.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { expectWithin, realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";
import { StallMeter } from "../../kit/stall-meter.ts";
import { failureOf } from "../../kit/wait.ts";
import { Cluster, type Node } from "../processes.ts";
import { postgresSettings } from "../stores.ts";
import {
  LANGUAGES,
  type Language,
  median,
  PATIENCE_MS,
  PeakMeter,
  versionValue,
  WATCHER_DRIVERS,
  WatcherProcess,
  watchesOf,
} from "./watch-load/watcher-process.ts";

type Client = ReturnType<typeof connect>;

const WATCHES = 20_000;
const MAX_CONNECTIONS = 10;
const MAX_DELAY_RATIO = 1.5;
const MAX_QUERIES_PER_SECOND = 10;
const MAX_RESUME_MS = 15_000;
/** A node reads its watched keys again each 30 s. */
const IDLE_MS = 31_000;
/** The default lease of a client's locks, and a second for the report of a loss. */
const LEASE_MS = 11_000;
const DELAY_SAMPLES = 200;
const TRANSACTION_KEYS = 100;
const WRITERS = 4;

const KEYS = Array.from({ length: WATCHES }, (_, i) => `many/${i}`);

const commandOf = preparedDrivers(WATCHER_DRIVERS);

function clientOf(node: Node): Client {
  const client = connect(node.url, { timeoutMs: PATIENCE_MS, logger: silentLogger });
  atEnd(() => client.close());
  return client;
}

/** Starts three nodes with the default lease. */
async function startCluster(server: PostgresServer, database: string): Promise<Cluster> {
  await server.sql(`CREATE DATABASE ${database}`);
  return Cluster.start({ lease: "5s", store: postgresSettings(server.host, database) });
}

/** Writes the version with this number of each key. */
async function putAll(node: Node, keys: readonly string[], number: number): Promise<void> {
  const client = clientOf(node);
  const unwritten = keys.map((key) => ({ key, value: versionValue(number) }));
  const write = async (): Promise<void> => {
    while (unwritten.length > 0)
      await client.transaction({ put: unwritten.splice(0, TRANSACTION_KEYS) });
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/** The median time from a put until another client's watch has it, at each node. The nodes take turns. */
async function medianDelays(nodes: readonly Node[]): Promise<number[]> {
  const probes = nodes.map(clientOf).map((client) => ({
    client,
    versions: client.watch("other", { fromId: "" }),
    delays: [] as number[],
  }));
  for (let i = 0; i < 2 * DELAY_SAMPLES; i++) {
    for (const { client, versions, delays } of probes) {
      const before = performance.now();
      const arrival = versions.next().then(() => performance.now());
      const [arrivedAt] = await Promise.all([arrival, client.put("other", `${i}`)]);
      if (i >= DELAY_SAMPLES) delays.push(arrivedAt - before); // the first half warms up
    }
  }
  await Promise.all(probes.map(({ client }) => client.close()));
  return probes.map(({ delays }) => median(delays));
}

/** Statements a second in each database during IDLE_MS, as PostgreSQL counts them. */
async function queryRates(server: PostgresServer, databases: readonly string[]): Promise<number[]> {
  await server.sql("SELECT pg_stat_statements_reset()");
  const before = performance.now();
  await Bun.sleep(IDLE_MS);
  const rows = await server.sql(
    "SELECT datname, sum(calls) FROM pg_stat_statements JOIN pg_database ON oid = dbid GROUP BY datname",
  );
  const seconds = (performance.now() - before) / 1_000;
  return databases.map((name) => Number(rows.find((row) => row.datname === name)?.sum) / seconds);
}

async function checkManyWatches(language: Language): Promise<void> {
  const print = (figures: string): void => console.log(`${language}: ${figures}`);
  await using server = await PostgresServer.start({
    shared_preload_libraries: "'pg_stat_statements'",
  });
  await server.sql("CREATE EXTENSION pg_stat_statements");
  await using cluster = await startCluster(server, "watched");
  // The same cluster with the same keys, but without watches.
  await using idle = await startCluster(server, "idle");
  const [leader, node, nextNode] = await cluster.leaderAndFollowers();
  const [idleLeader, idleNode] = await idle.leaderAndFollowers();
  await using driver = new WatcherProcess(commandOf(language), [node.url, nextNode.url]);
  using connections = new PeakMeter(() => driver.connections);

  using stalls = new StallMeter(() => [node]);
  await driver.run("hold");
  await driver.run(`watch many/ 0 ${WATCHES}`);
  await driver.untilWatched([node, nextNode], WATCHES);
  // A client leaves a node that does not respond for seconds.
  if ((await watchesOf(node)) < WATCHES)
    throw stalls.errorFor("the client has left its first node", 1_000);
  const deliver = async (writer: Node, keys: readonly string[], number: number): Promise<void> => {
    const received = driver.arrivals.awake.length;
    await putAll(writer, keys, number);
    await driver.untilReceived("awake", received + keys.length);
  };
  await deliver(leader, KEYS, 1);
  await putAll(idleLeader, KEYS, 1);

  const delayStopwatch = new Stopwatch();
  const [delay = 0, idleDelay = 0] = await medianDelays([node, idleNode]);
  const delayPhase = delayStopwatch.read();
  print(`another watcher's delay ${delay.toFixed(2)} ms, at an idle node ${idleDelay.toFixed(2)}`);
  const [rate = 0, idleRate = 0] = await queryRates(server, ["watched", "idle"]);
  print(`${rate.toFixed(1)} queries a second, without watches and leases ${idleRate.toFixed(1)}`);
  for (const each of idle.living) each.signal("SIGKILL");

  const sinceNodeKill = new Stopwatch();
  node.signal("SIGKILL");
  await deliver(leader, KEYS, 2);
  await driver.untilWatched([nextNode], WATCHES);
  const afterNode = sinceNodeKill.read();
  print(`resumed ${afterNode.ms.toFixed(0)} ms after the kill of their node`);
  await node.exited();
  node.start();

  const lastLeader = await cluster.settled();
  const sinceLeaderKill = new Stopwatch();
  lastLeader.signal("SIGKILL");
  await deliver(node, KEYS.slice(0, WATCHES / 2), 3);
  await lastLeader.exited();
  await cluster.settled(); // a follower can commit and deliver without a leader
  await deliver(node, KEYS.slice(WATCHES / 2), 3);
  const afterLeader = sinceLeaderKill.read();
  print(`resumed ${afterLeader.ms.toFixed(0)} ms after the kill of the leader`);
  await Bun.sleep(Math.max(0, LEASE_MS - sinceLeaderKill.read().ms));
  print(`at most ${connections.peak()} connections`);

  await driver.until("no lease is lost", () => true);
  expect(await clientOf(node).getEntry("ephemeral")).toBeDefined();
  expect(await failureOf(clientOf(node).lock("held").tryAcquire())).toMatchObject({
    code: "taken",
  });
  expect(connections.peak()).toBeGreaterThan(0);
  expect(connections.peak()).toBeLessThanOrEqual(MAX_CONNECTIONS);
  expect(rate - idleRate).toBeLessThanOrEqual(MAX_QUERIES_PER_SECOND);
  unlessStalled(delayPhase, delayPhase.ms / 10, () =>
    expect(delay / idleDelay).toBeLessThanOrEqual(MAX_DELAY_RATIO),
  );
  expectWithin("the watches resume after the kill of their node", afterNode, MAX_RESUME_MS);
  expectWithin("the watches resume after the kill of the leader", afterLeader, MAX_RESUME_MS);
}

describe("20,000 watches of one client", () => {
  for (const language of LANGUAGES) {
    realTimeTests(5 * PATIENCE_MS)(
      `${language}: they need few connections and queries, delay no other watcher, and resume after kills`,
      () => checkManyWatches(language),
    );
  }
});
