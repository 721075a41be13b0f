// Overload must end with its cause. STARVED_NODES, STARVED_SECONDS and STARVED_CORES change the size of the run.
import { describe, expect } from "bun:test";
import { atEnd } from "../../kit/at-end.ts";
import { limitCpu, missingForCpuLimits } from "../../kit/cpu-limit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { expectWithin, realTimeTests, timeUntil } from "../../kit/real-time.ts";
import { DEFECTIVE_RELEASE } from "../../kit/released.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { leaderOf, type Pod, podStarter, type Version } from "../releases/pod.ts";
import { POSTGRES, type ServedStore } from "../stores.ts";

const NODES = Number(process.env.STARVED_NODES ?? 10);
const SECONDS = Number(process.env.STARVED_SECONDS ?? 60);
/** The CPU limit of each starved node. */
const CORES = Number(process.env.STARVED_CORES ?? 0.01);
const WATCHES = 150;
const RECOVERY_MS = 15_000;
/** Milliseconds in which the gossip about the joins ends. */
const SETTLE_MS = 5_000;

interface CountedPod {
  readonly pod: Pod;
  /** Carries only this pod's connections to the database. */
  readonly database: TcpProxy;
}

/** Starts nodes with the default lease. Each has shards, a subscriber and watches. */
async function startCluster(version: Version): Promise<CountedPod[]> {
  const store = await POSTGRES.make();
  atEnd(() => store[Symbol.asyncDispose]());
  const served = store.served as ServedStore;
  const start = await podStarter({}, DEFECTIVE_RELEASE);
  const cluster: CountedPod[] = [];
  for (let index = 0; index < NODES; index++) {
    const database = await TcpProxy.before(served.host);
    atEnd(() => database[Symbol.asyncDispose]());
    const url = served.settingsAt(database.host).env.HEDGEROW_STORE as string;
    const pod = await start(version, { store: url, shards: 251, lease: undefined });
    await pod.call("countConnections");
    await pod.call("subscribe", "room");
    await pod.call(
      "watch",
      Array.from({ length: WATCHES }, (_, key) => `watched/${index}/${key}`),
    );
    cluster.push({ pod, database });
  }
  return cluster;
}

/** Makes every kind of call at each node. Rejects if one fails or misses a node. */
async function callAll(pods: readonly Pod[], round: string): Promise<void> {
  await leaderOf(pods);
  const messages = pods.map((_, index) => `message ${round}/${index}`);
  const calls = pods.map(async (pod, index) => {
    const name = `${round}/${index}`;
    await pod.call("publish", "room", messages[index] as string);
    await pod.call("put", `watched/${(index + 1) % pods.length}/0`, `value ${round}`);
    await pod.call("transaction", { put: [{ key: name, value: name }] });
    expect(await pod.call("get", name)).toMatchObject([{ value: name }]);
    await pod.call("passLock", name);
    await pod.call("permit", name, "acquire");
    await pod.call("sendToOwner", `owned/${name}`, name);
    expect(await pod.call("send", name)).toBe(name);
    expect(await pod.call("stream", "ab")).toBe("ab");
    expect(await pod.call("broadcast", name)).toBe(pods.length);
    const texts = [...messages, `value ${round}`];
    await until("the messages and the value", () => pod.call("hasReceived", texts), 5_000);
  });
  await Promise.all(calls);
}

/** Waits until a round of all calls succeeds. */
function untilServing(pods: readonly Pod[], name: string) {
  let rounds = 0;
  return timeUntil("each node serves every kind of call", () =>
    callAll(pods, `${name}-${++rounds}`).then(
      () => true,
      (error: Error) => {
        console.log(`round ${rounds} ${name} the starvation: ${error.message}`);
        return false;
      },
    ),
  );
}

function connectionsOf(cluster: readonly CountedPod[]) {
  return Promise.all(
    cluster.map(async ({ pod, database }) => ({
      database: database.connections,
      peers: await pod.call("connections"),
    })),
  );
}

/** Starves the nodes. Returns them, and the maximum of the connections that one has opened meanwhile. */
async function starve(cluster: readonly CountedPod[]) {
  const pods = cluster.map(({ pod }) => pod);
  await untilServing(pods, "before");
  await Bun.sleep(SETTLE_MS);
  const before = await connectionsOf(cluster);
  expect(Math.min(...before.flatMap(Object.values))).toBeGreaterThan(0); // both counters work
  for (const pod of pods) pod.stderr = "";
  using limits = new DisposableStack();
  for (const { pid } of pods) limits.use(limitCpu(pid, CORES));
  await Bun.sleep(SECONDS * 1e3);
  limits.dispose();
  const opened = (await connectionsOf(cluster)).map(({ peers, database }, index) => ({
    peers: peers - (before[index]?.peers as number),
    database: database - (before[index]?.database as number),
  }));
  const figures = opened.map(({ peers, database }) => `${peers}+${database}`).join(" ");
  console.log(`connections to peers + to the database in ${SECONDS} s: ${figures}`);
  return { pods, most: Math.max(...opened.map(({ peers, database }) => peers + database)) };
}

const missing = missingForCpuLimits();
if (missing !== null) process.stderr.write(`SKIPPED: starved nodes: ${missing}\n`);

describe.skipIf(missing !== null)("nodes that are starved of CPU", () => {
  describeWithPostgres("on PostgreSQL", () => {
    const test = realTimeTests(SECONDS * 1e3 + 180_000);

    test("each opens at most one connection a second, and serves all calls within 15 s afterwards", async () => {
      const { pods, most } = await starve(await startCluster("current"));
      const recovery = await untilServing(pods, "after");
      console.log(`all calls were served after ${Math.round(recovery.ms)} ms`);
      expect(most).toBeLessThanOrEqual(SECONDS);
      expect(pods.map(({ stderr }) => stderr).join("")).not.toContain("open the peer port");
      expectWithin("the recovery", recovery, RECOVERY_MS);
    });

    test("negative control: nodes of 0.6.0 open more connections", async () => {
      const { most } = await starve(await startCluster("released"));
      expect(most).toBeGreaterThan(SECONDS);
    });
  });
});
