// A million actors, each with two named alarms and an id, on three nodes with the manifests' memory limit.
// Real steps write a tenth of them. SQL copies the others from the rows of the first thousand, since steps would take half an hour.
import { expect } from "bun:test";
import { forEachConcurrently } from "../../../bench/cases/postgres/state-cluster.ts";
import { peakMemoryMb } from "../../../bench/harness/processes.ts";
import { attach, connect } from "../../../src/client/node.ts";
import { actor, Integer, method, silentLogger } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { MemoryLimit, missingForMemoryLimits } from "../../kit/memory-limit.ts";
import { hashOf } from "../../kit/postgres/released-tables.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { expectWithin, Inconclusive, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { describeUnless } from "../../kit/root.ts";
import { scaled } from "../../kit/scaled.ts";
import { until } from "../../kit/wait.ts";
import { Cluster, freePlaces, type Node } from "../processes.ts";
import { copyActors, idAt, ORIGINALS, PREFIX } from "./copied-actors.ts";

const COPIES = { batches: scaled(900), endingBatches: scaled(30) };
const STORED = COPIES.batches * ORIGINALS;
const ALL = STORED + scaled(100_000);
const LIMIT_MIB = 512;
const CALLERS = 64;
const DAY_MS = 86_400_000;
const TTL_MS = 3_000;
const PATIENCE_MS = 900_000;
const FLAGS = ["--attach", "--shards", "251", "--state-prefix", PREFIX, "--spill-memory", "128MiB"];
const CLIENT = { timeoutMs: 120_000, logger: silentLogger };

const Subscription = actor({
  prefix: PREFIX,
  initial: { starts: 0 },
  methods: {
    start: method([Integer], (sub, step, chargeInMs) => {
      step.setAlarm(chargeInMs, "charge");
      step.setAlarm(30 * DAY_MS, "renew");
      sub.starts++;
    }),
  },
  alarms: {
    charge: {
      attempts: 1,
      run() {
        throw new Error("declined");
      },
    },
    renew() {},
  },
});

type Bed = Awaited<ReturnType<typeof startNodes>>;

/** Three nodes in cgroups of their own. Each has a service in this process. */
async function startNodes(server: PostgresServer) {
  await using stack = new AsyncDisposableStack();
  const places = freePlaces(3).map((place) => {
    const limit = stack.use(new MemoryLimit(LIMIT_MIB));
    return { ...place, within: limit.prefix, limit };
  });
  const flags = ["--store", server.url, ...FLAGS];
  // A stall must not change the leader.
  const cluster = stack.use(await Cluster.start({ places, flags, lease: "60s" }));
  stack.defer(async () => {
    for (const node of cluster.living) node.signal("SIGTERM"); // releases the leases for the next nodes
    await Promise.all(cluster.nodes.map((node) => node.exited()));
  });
  await cluster.settled();
  const urls = cluster.nodes.map(({ url }) => url);
  for (const url of urls) stack.use(await attach(url, { ...CLIENT, actors: [Subscription] }));
  const client = stack.use(await connect(urls, CLIENT));
  const running = stack.move();
  const limits = places.map(({ limit }) => limit);
  return { server, cluster, client, limits, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

/** Starts the subscriptions from `first` to `end - 1`, each by a call with an id. */
function write({ client }: Bed, first: number, end: number): Promise<void> {
  const numbers = Array.from({ length: end - first }, (_, i) => first + i);
  return forEachConcurrently(numbers, CALLERS, (number) =>
    client
      .actor(Subscription, idAt(number))
      .with({ id: "start" })
      .start(DAY_MS + ((number * 7_919) % DAY_MS)),
  );
}

async function changeLeader({ cluster }: Bed): Promise<Node> {
  const former = await cluster.settled();
  expect(await former.call("StepDown", {})).toMatchObject({ ok: true });
  const next = await cluster.settled();
  expect(next).not.toBe(former);
  return next;
}

/** Puts a key with a ttl and changes the leader. Returns how late that leader purges the key. No read hurries it. */
async function lateMsAfterChange(bed: Bed, key: string): Promise<number> {
  const { timestamp } = await bed.client.put(key, "here", { ttl: TTL_MS });
  const { address } = await changeLeader(bed);
  const query = `SELECT timestamp, leader FROM logtable
    WHERE hash = ${hashOf("$1")} AND leader LIKE '% purged'`;
  const tombstone = await poll(
    `${key} is purged`,
    async () => (await bed.server.sql(query, [key]))[0],
  );
  if (tombstone.leader !== `${address} purged`)
    throw new Inconclusive("the ttl ended before the leader changed");
  return (Number(tombstone.timestamp) - timestamp) / 1e3 - TTL_MS;
}

function poll<T>(what: string, read: () => Promise<T>): Promise<NonNullable<T>> {
  return until(what, () => Bun.sleep(1_000).then(read), PATIENCE_MS);
}

function alarmsAt(leader: Node, phase: "pending" | "failed"): Promise<number> {
  return leader.metric(`hedgerow_alarms{prefix="${PREFIX}",phase="${phase}"}`);
}

/** Lists all actors. Returns how often each number came. */
async function list({ client }: Bed): Promise<Uint8Array> {
  const times = new Uint8Array(ALL);
  for await (const { id } of client.listActors(Subscription)) (times[Number(id)] as number)++;
  return times;
}

/** The ids of the ending batches that have no tombstone yet. */
async function countEndingIds(server: PostgresServer): Promise<number> {
  const [from, to] = [1, COPIES.endingBatches + 1].map((batch) => idAt(batch * ORIGINALS));
  const [row] = await server.sql(`SELECT count(*)::int FROM logtable_keys
    WHERE left(key, 600) COLLATE "C" >= '__calls/${PREFIX}${from}' AND left(key, 600) COLLATE "C" < '__calls/${PREFIX}${to}'
      AND newest < ${(Date.now() - DAY_MS / 2) * 1e3}`);
  return Number(row?.count);
}

async function timed<T>(what: string, work: Promise<T>): Promise<T> {
  const stopwatch = new Stopwatch();
  const result = await work;
  console.log(`${what}: ${(stopwatch.read().ms / 1e3).toFixed(1)} s`);
  return result;
}

async function checkMillion(): Promise<void> {
  const settings = {
    shared_buffers: "'1GB'",
    maintenance_work_mem: "'1GB'",
    max_wal_size: "'4GB'",
  };
  await using server = await PostgresServer.start(settings);
  let controlMs: number;
  {
    await using bed = await startNodes(server);
    controlMs = await lateMsAfterChange(bed, "presence/alone");
    await write(bed, 0, ORIGINALS);
  }
  await timed(`${STORED} actors are copied`, copyActors(server, COPIES));
  expect(await countEndingIds(server)).toBe(COPIES.endingBatches * ORIGINALS);
  await using bed = await startNodes(server);
  const { cluster, client, limits } = bed;
  const pids = cluster.nodes.map(({ pid }) => pid);

  // The leader changes amid the writes, and the listing runs beside both.
  const half = Math.floor((STORED + ALL) / 2);
  const writeAll = async (): Promise<void> => {
    await write(bed, STORED, half);
    await Promise.all([changeLeader(bed), write(bed, half, ALL)]);
  };
  const [listed] = await Promise.all([
    timed("all actors are listed", list(bed)),
    timed(`${ALL - STORED} actors are written`, writeAll()),
  ]);
  expect(listed.subarray(0, STORED).findIndex((times) => times !== 1)).toBe(-1);
  expect(listed.findIndex((times) => times > 1)).toBe(-1);

  // The last key, whose `renew` is due after all other rows.
  await client.actor(Subscription, "failing").start(0);
  const leader = await cluster.settled();
  await poll("the alarm fails", async () => (await alarmsAt(leader, "failed")) === 1);
  await poll("the day-old ids expire", async () => (await countEndingIds(server)) === 0);

  const stopwatch = new Stopwatch();
  const lateMs = await lateMsAfterChange(bed, "presence/ann");
  const duration = { ...stopwatch.read(), ms: lateMs - controlMs };
  console.log(
    `a ttl ends ${lateMs.toFixed(0)} ms late, and ${controlMs.toFixed(0)} ms without the ids`,
  );
  const next = await cluster.settled();
  const hasAll = async (): Promise<boolean> => (await alarmsAt(next, "pending")) === 2 * ALL + 1;
  await timed("the next leader counts all alarms", poll("the leader has read all alarms", hasAll));
  expect(await alarmsAt(next, "failed")).toBe(1);
  const { stdout } = await cli(["doctor", "--server", next.url]);
  expect(stdout).toMatch(new RegExp(`^FAIL +alarms +1 failed under ${PREFIX}`, "m"));

  const peaksMb = await Promise.all(cluster.living.map(peakMemoryMb));
  console.log(`peak memory of the processes: ${peaksMb.map((mb) => mb.toFixed(0)).join(", ")} MB`);
  console.log(
    `peak memory of their cgroups: ${limits.map(({ peakMib }) => peakMib).join(", ")} MiB`,
  );
  expect(cluster.living.map(({ pid }) => pid)).toEqual(pids);
  expectWithin("the ttl's delay beyond that without the ids", duration, 1_000);
}

describeUnless(missingForMemoryLimits(), "nodes of 512 MiB", () => {
  describeWithPostgres("on PostgreSQL", () => {
    realTimeTests(4 * PATIENCE_MS)(
      "with a million actors no node is killed, a failed alarm counts, a listing has each actor once, and another ttl ends on time",
      checkMillion,
    );
  });
});
