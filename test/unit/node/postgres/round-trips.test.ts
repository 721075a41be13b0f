// The cost of each call of a client at a follower, on three nodes. On a real network these counts decide its latency.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { connect } from "../../../../src/client/index.ts";
import { actor, Hedgerow, method } from "../../../../src/index.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { AbsentReplica } from "../../../kit/postgres/absent-replica.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { STALL_PROOF } from "../../../kit/started.ts";
import { until, untilStill } from "../../../kit/wait.ts";
import { untilOneCluster, urlOf } from "./kit.ts";

/** Longer than a node trusts an idle connection. */
const IDLE_MS = 270;
/** Time for the statements and calls that follow a response. */
const AFTERMATH_MS = 20;
/** A node's background work and the first use of a prepared statement add to the counts, so a call has several samples. */
const MAX_SAMPLES = 20;

/** Round trips to the database, commits that wait for the replica, and calls between nodes. */
type Cost = readonly [statements: number, replicaWaits: number, peerCalls: number];
type Client = ReturnType<typeof connect>;

interface World {
  /** Calls a follower. */
  readonly client: Client;
  readonly leader: Hedgerow;
  /** The other follower. */
  readonly third: Hedgerow;
  readonly proxy: PostgresProxy;
  readonly totals: () => Promise<Cost>;
}

/** Prepares a call for a new name, and returns it. */
type Prepare = (world: World, name: string) => Promise<() => Promise<unknown>>;

const Counter = actor({
  prefix: "counters/",
  initial: { count: 0 },
  methods: {
    add: method([], (counter) => ++counter.count),
    read: method([], (counter) => counter.count),
  },
});

const put: Prepare =
  async ({ client }, key) =>
  () =>
    client.put(key, "v");
const transaction: Prepare =
  async ({ client }, key) =>
  () =>
    client.transaction({ if: [{ key, version: "" }], put: [{ key, value: "v" }] });
const lock: Prepare =
  async ({ client }, name) =>
  () =>
    client.lock(name, { leaseMs: 600_000 }).acquire();
const unlock: Prepare = async ({ client }, name) => {
  const held = await client.lock(name).acquire();
  return () => held.release();
};

function failCondition(caller: Pick<Client, "put">, key: string): () => Promise<unknown> {
  return () => expectCode(caller.put(key, "w", { ifVersion: "" }), "conflict");
}

function afterIdle(prepare: Prepare): Prepare {
  return async (world, name) => {
    const call = await prepare(world, name);
    await untilStill(() => world.proxy.sent.length, IDLE_MS);
    return call;
  };
}

/** A step of an actor that the other follower owns, and has in memory. */
function step(methodName: "add" | "read"): Prepare {
  return async ({ client, third }, name) => {
    let n = 0;
    await until("the node owns a key", () => third.owned(`counters/${name}${++n}`));
    const counter = client.actor(Counter, `${name}${n}`);
    await counter.add();
    return () => counter[methodName]();
  };
}

const CALLS: Readonly<Record<string, readonly [Cost, Prepare]>> = {
  "a put": [[1, 1, 1], put],
  "a put after a pause": [[1, 1, 1], afterIdle(put)],
  "a transaction": [[1, 1, 1], transaction],
  "a transaction after a pause": [[1, 1, 1], afterIdle(transaction)],
  "a noAppend put after a pause, which checks its connection,": [
    [2, 1, 1],
    afterIdle(
      async ({ client }, key) =>
        () =>
          client.put(key, "v", { noAppend: true }),
    ),
  ],
  "a get": [
    [1, 0, 0],
    async ({ client }, key) =>
      () =>
        client.get(key),
  ],
  "the first failed condition in 32 commits": [
    [2, 0, 1],
    async ({ client, leader }, key) => {
      for (let i = 0; i < 32; i++) await leader.put(key, "v");
      return failCondition(client, key);
    },
  ],
  "a further failed condition": [
    [1, 0, 1],
    async ({ client }, key) => {
      await client.put(key, "v");
      await failCondition(client, key)();
      return failCondition(client, key);
    },
  ],
  "a further one, for a version that the leader has not confirmed,": [
    [2, 1, 1],
    async ({ client }, key) => {
      await client.put(key, "v");
      await failCondition(client, key)();
      await client.put(key, "v", { directWrite: true });
      return failCondition(client, key);
    },
  ],
  "the leader's batch with a further failed condition": [
    [1, 1, 0],
    async ({ leader }, key) => {
      await leader.put(key, "v");
      const fail = failCondition(leader, key);
      await fail();
      return () => Promise.all([fail(), fail(), leader.put(`${key}/other`, "v")]);
    },
  ],
  "a put that is repeated with its id": [
    [3, 1, 1],
    async ({ client }, key) => {
      const call = () => client.put(key, "v", { id: "same" });
      await call();
      return call;
    },
  ],
  "a lock": [[1, 1, 1], lock],
  "a lock after a pause": [[1, 1, 1], afterIdle(lock)],
  // The node notifies the leader, but does not wait for that call.
  "the release of a lock": [[1, 0, 1], unlock],
  "the release of a lock after a pause": [[1, 0, 1], afterIdle(unlock)],
  "the permit of an idle semaphore": [
    [2, 1, 1],
    async ({ client }, name) =>
      () =>
        client.semaphore(name, 5).acquire(),
  ],
  "the release of a permit": [
    [1, 1, 1],
    async ({ client }, name) => {
      const held = await client.semaphore(name, 5).acquire();
      return () => held.release();
    },
  ],
  "a step": [[1, 1, 2], step("add")],
  "a step that only reads": [[1, 0, 1], step("read")],
  "a put until its watcher": [
    [2, 1, 2],
    async ({ client, third }, key) => {
      const versions = third.watch(key, { fromId: "" });
      await Promise.all([client.put(key, "first"), versions.next()]);
      atEnd(() => versions.return?.());
      return () => Promise.all([client.put(key, "second"), versions.next()]);
    },
  ],
  // The message travels on an open stream. Only a node's first message also makes a call, which announces its ring.
  "a message until its subscriber": [
    [0, 0, 0],
    async ({ client, third }, topic) => {
      const subscription = await third.subscribe(topic);
      const messages = subscription[Symbol.asyncIterator]();
      atEnd(() => subscription.close());
      return () => Promise.all([client.publish(topic, "v"), messages.next()]);
    },
  ],
};

async function countPeerCalls(node: Hedgerow): Promise<number> {
  const samples = (await node.metrics()).matchAll(/^hedgerow_peer_calls_total\{.*\} (\d+)$/gm);
  return samples.reduce((sum, [, count]) => sum + Number(count), 0);
}

async function startWorld(isPooled: boolean, stack: AsyncDisposableStack): Promise<World> {
  const replica = stack.use(await AbsentReplica.start());
  const server = isPooled ? stack.use(await PgBouncer.start(replica.primary)) : replica.primary;
  const proxy = stack.use(await PostgresProxy.listen(server));
  const start = async () =>
    stack.use(
      await Hedgerow.start({
        ...STALL_PROOF,
        store: `${urlOf(proxy)}?pool_size=2`,
        address: "127.0.0.1:0",
        http: "127.0.0.1:0",
        shards: 61, // with few, a node may own none
        actors: [Counter],
        logger: silentLogger,
      }),
    );
  const leader = await start();
  await until("the first node leads", () => leader.isLeader);
  const [follower, third] = await Promise.all([start(), start()]);
  const nodes = [leader, follower, third];
  await untilOneCluster(...nodes);
  const totals = async (): Promise<Cost> => {
    await Bun.sleep(AFTERMATH_MS);
    const calls = await Promise.all(nodes.map(countPeerCalls));
    return [proxy.sent.length, replica.waits, calls.reduce((sum, each) => sum + each)];
  };
  const client = stack.use(connect(follower.httpUrl ?? "", { logger: silentLogger }));
  return { client, leader, third, proxy, totals };
}

describeWithPostgres("statements, waits for the replica, and calls between nodes", () => {
  for (const isPooled of [false, true]) {
    describe.skipIf(isPooled && !hasPgBouncer)(isPooled ? "behind PgBouncer" : "directly", () => {
      const stack = new AsyncDisposableStack();
      let world: World;
      let names = 0;
      beforeAll(async () => {
        world = await startWorld(isPooled, stack);
      });
      afterAll(() => stack.disposeAsync());

      for (const [name, [cost, prepare]] of Object.entries(CALLS)) {
        test(`${name} costs ${cost.join(", ")}`, async () => {
          const samples: string[] = [];
          while (samples.length < MAX_SAMPLES && !samples.includes(cost.join())) {
            const call = await prepare(world, `name${++names}`);
            const before = await world.totals();
            await call();
            const after = await world.totals();
            samples.push(after.map((total, i) => total - (before[i] as number)).join());
          }
          expect(samples).toContain(cost.join());
        });
      }
    });
  }
});
