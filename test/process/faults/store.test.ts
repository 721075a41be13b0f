// Clusters whose database server is suspended, badly connected, or loses the database.
import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { describeTimed, MAX_RUNS } from "../../kit/real-time.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { createDatabase, databasePath, dropDatabase } from "../../kit/spanner/database.ts";
import { startEmulator } from "../../kit/spanner/emulator.ts";
import { describeWithOwnEmulator } from "../../kit/spanner/rule.ts";
import { BINARY, Cluster, type Node, UNPROTECTED_BINARY } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { onPostgres, onSpanner, POSTGRES, type ServedStore, SPANNER } from "../stores.ts";
import { Figures } from "./figures.ts";
import { LeaderWatch } from "./leader-watch.ts";
import { PERFECT, type Quality, TcpProxy } from "../../kit/tcp-proxy.ts";
import { withTimeBounds } from "./time-bounds.ts";
import { Trial } from "./trial.ts";
import { upgradeFormat } from "./upgrade-format.ts";

const LEASE_MS = 2_000;
/** Maximum time from the end of an outage until writes are accepted. */
const RECOVERY_MS = 3 * LEASE_MS;
/** Limit of waits that no promise bounds. */
const WAIT_MS = 90_000;
/** A connection carries some hundred chunks in a second. */
const BAD: Quality = { delayMs: 10, lost: 0.01, broken: 0.002 };
const WRITES_ON_A_BAD_WAY = LONG ? 300 : 50;
/** Leaders may change again and again. */
const BAD_WAY_MS = 300_000;
/** Lengths of the outages of the extended suite, in leases. */
const OUTAGES = [0.5, 1, 3];
const DATABASE = { project: "hedgerow", instance: "faults", database: "cluster" };

/** A database server that one cluster alone uses. */
interface OwnServer extends AsyncDisposable {
  /** Suspends the server until `resume`. Its connections stay open. */
  pause(): void;
  resume(): void;
}

async function startSpanner() {
  const server = await startEmulator();
  return { server, served: onSpanner(server.host, await createDatabase(server.host, DATABASE)) };
}

async function startPostgres() {
  const server = await PostgresServer.start();
  return { server, served: onPostgres(server) };
}

/** A cluster that reaches its own database server through a relay. */
async function start<Server extends OwnServer>(
  startServer: () => Promise<{ readonly server: Server; readonly served: ServedStore }>,
  binary = BINARY,
) {
  const stack = new AsyncDisposableStack();
  try {
    const { server, served } = await startServer();
    stack.use(server);
    const relay = stack.use(await TcpProxy.before(served.host));
    const store = served.settingsAt(relay.host);
    const cluster = stack.use(await Cluster.start({ store, binary }));
    await cluster.settled();
    return { server, relay, store, cluster, [Symbol.asyncDispose]: () => stack.disposeAsync() };
  } catch (error) {
    await stack.disposeAsync();
    throw error;
  }
}

/** `outages`: their lengths in leases. */
function testFaults(
  kind: typeof SPANNER,
  startServer: () => Promise<{ readonly server: OwnServer; readonly served: ServedStore }>,
  outages: readonly number[],
): void {
  test(
    `outages of ${outages.join(" and ")} leases: no node leads wrongly, and nothing is lost, twice, out of order or held by too many`,
    async () => {
      await using world = await start(startServer);
      const { server, cluster } = world;
      await upgradeFormat(world.store);
      await using trial = new Trial(kind, cluster);
      await using watch = new LeaderWatch(cluster.nodes, LEASE_MS);
      const figures = new Figures();
      for (const leases of outages) {
        server.pause();
        watch.storeGone();
        await Bun.sleep(leases * LEASE_MS);
        watch.storeBack();
        server.resume();
        const recoveryMs = await trial.writable(cluster.nodes);
        figures.worst("ms at worst to recover from an outage", recoveryMs);
        await trial.settled();
      }
      expect(await watch.stop()).toEqual([]);
      expect(await trial.finish()).toEqual([]);
      expect(cluster.living.length).toBe(cluster.nodes.length);
      figures.add({ outages: outages.length, ...trial.figures });
      figures.print(`outages of ${kind.name}`);
    },
    (outages.length + 2) * 120_000,
  );

  test(
    "a connection delays and loses data, and breaks: writes continue, and no fault is found",
    async () => {
      await using world = await start(startServer);
      const { relay, cluster } = world;
      await upgradeFormat(world.store);
      await using trial = new Trial(kind, cluster);
      const figures = new Figures();
      relay.quality = BAD;
      await until(
        "writes go on",
        () => {
          return trial.recorder.acknowledged > WRITES_ON_A_BAD_WAY && relay.broken > 0;
        },
        BAD_WAY_MS,
      );
      relay.quality = PERFECT;
      await trial.settled();
      expect(await trial.finish()).toEqual([]);
      figures.add({ "chunks lost": relay.lost, "connections broken": relay.broken });
      figures.add(trial.figures);
      figures.print(`a bad way to ${kind.name}`);
    },
    2 * BAD_WAY_MS,
  );
}

describeWithPostgres("PostgreSQL out of reach", () => {
  testFaults(POSTGRES, startPostgres, LONG ? OUTAGES : [3]);

  test("control: without deadline checks a node leads beyond its lease, which is detected", async () => {
    await using world = await start(startPostgres, UNPROTECTED_BINARY);
    await using watch = new LeaderWatch(world.cluster.nodes, LEASE_MS);
    world.server.pause();
    watch.storeGone();
    await until("a violation is found", () => watch.violations.length > 0, WAIT_MS).finally(() =>
      world.server.resume(),
    );
    expect(await watch.stop()).toContainEqual(expect.stringContaining("leads without a lease"));
  });
});

if (LONG)
  describeWithOwnEmulator("Spanner out of reach", () => testFaults(SPANNER, startSpanner, OUTAGES));

describeTimed("promised times", () =>
  describeWithOwnEmulator("Spanner without its database", () => {
    test(
      "the database is lost: the nodes name the fix, and recover once it is applied",
      () =>
        withTimeBounds(async (bounds) => {
          await using world = await start(startSpanner);
          const { server, cluster } = world;
          const path = databasePath(DATABASE);
          const fix = ["schema", "apply", "--store", `spanner:${path}`];
          const isMissing = async ({ url }: Node) => {
            const ready = await fetch(`${url}/readyz`);
            return (
              ready.status === 503 && (await ready.text()).includes(`hedgerow ${fix.join(" ")}`)
            );
          };
          await using watch = new LeaderWatch(cluster.nodes, LEASE_MS);
          const recovery = (what: string, condition: () => Promise<boolean>) =>
            bounds.measure(what, RECOVERY_MS, () => until(what, condition, WAIT_MS));
          const restartEmpty = async () => {
            await server.stop("SIGKILL");
            watch.storeGone();
            await Bun.sleep(LEASE_MS + 500);
            await server.start();
          };
          for (const lose of [restartEmpty, () => dropDatabase(server.host, path)]) {
            await lose();
            await recovery("all nodes say what is missing", async () =>
              (await Promise.all(cluster.nodes.map(isMissing))).every(Boolean),
            );
            watch.storeBack();
            const env = { ...process.env, SPANNER_EMULATOR_HOST: server.host };
            const { stderr, exitCode } = Bun.spawnSync([BINARY, ...fix], { env });
            expect([exitCode, stderr.toString()]).toEqual([0, ""]);
            for (const node of cluster.nodes) {
              const isWritten = async () => (await node.put("key", "value", node.address)).ok;
              await recovery(`a write through ${node.address}`, isWritten);
            }
            await cluster.settled();
          }
          expect(await watch.stop()).toEqual([]);
          // The cluster's authority is in the database again, so a new node can join.
          const [first] = cluster.nodes as [Node];
          first.signal("SIGTERM");
          expect(await first.exited()).toBe(0);
          first.start();
          await cluster.settled();
        }),
      MAX_RUNS * 120_000,
    );
  }),
);
