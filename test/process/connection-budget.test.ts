// The user's service is never refused by the PostgreSQL that it shares with real nodes. CI has the small scenarios.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { createUser } from "../kit/postgres/services.ts";
import { scaled } from "../kit/scaled.ts";
import { until } from "../kit/wait.ts";
import { NeighborService } from "./neighbor-service.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";

setDefaultTimeout(600_000);

interface Scenario {
  readonly name: string;
  /** Number of nodes of each cluster. All use the same tables. */
  readonly clusters: readonly number[];
  readonly maxConnections: number;
  /** Sets a lower limit. */
  readonly statement?: string;
  /** Connections that the service keeps. */
  readonly kept: number;
  /** Length of the burst, and of the tables' lock. */
  readonly seconds: number;
}

const SMALL = { maxConnections: 100, kept: 3, seconds: 1 };
const ROLE: Scenario = {
  ...SMALL,
  name: "two clusters under the role's limit",
  clusters: [2, 1],
  statement: "ALTER ROLE app CONNECTION LIMIT 18",
};
const DATABASE: Scenario = {
  ...SMALL,
  name: "three nodes under the database's limit",
  clusters: [3],
  statement: "ALTER DATABASE postgres CONNECTION LIMIT 18",
};
const LARGE = { maxConnections: scaled(100), kept: scaled(15), seconds: 3 };
const ONE_CLUSTER: Scenario = { ...LARGE, name: `${scaled(30)} nodes`, clusters: [scaled(30)] };
const TWO_CLUSTERS: Scenario = {
  ...LARGE,
  name: `two clusters of ${scaled(10)}`,
  clusters: [scaled(10), scaled(10)],
};

/** Calls all nodes in all lanes until `end` resolves. `fetch` has at most 256 requests pending. */
async function callUntil(nodes: readonly Node[], end: Promise<unknown>): Promise<void> {
  let hasEnded = false;
  const callers = nodes.flatMap((node) => {
    const key = (i: number) => `${node.address}/${i}`;
    const calls = [
      ...[0, 1, 2, 3].map((i) => () => node.call("Get", { key: key(i), limit: "2" })),
      ...[0, 1].map((i) => () => node.call("Put", { key: key(i), value: "v", directWrite: true })),
      () => node.call("Put", { key: key(2), value: "v" }),
    ];
    return calls.map(async (call) => {
      while (!hasEnded) await call();
    });
  });
  try {
    await end;
  } finally {
    hasEnded = true;
    await Promise.all(callers);
  }
}

/** Waits until each node has served a put and a get. */
async function untilServing(nodes: readonly Node[]): Promise<void> {
  for (const node of nodes) {
    const serves = async () =>
      (await node.call("Put", { key: "k", value: "v", directWrite: true })).ok &&
      (await node.call("Get", { key: "k" })).ok;
    await until(`${node.address} serves calls`, serves, 120_000);
  }
}

/** Returns the service's refusals in each phase, and prints its figures. */
async function countRefusals(scenario: Scenario, urlQuery = "") {
  const { name, clusters: sizes, maxConnections, statement, kept, seconds } = scenario;
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await PostgresServer.start({ max_connections: `${maxConnections}` }));
  await createUser(server, "app");
  if (statement !== undefined) await server.sql(statement);
  const url = `postgres://app@${server.host}/postgres`;
  const service = stack.use(await NeighborService.start(url, kept));
  const refusals: Record<string, number> = {};
  const runPhase = async (phase: string, run: () => Promise<unknown>) => {
    await run();
    await until("the service has tried to connect", () => service.attempts > 0);
    const { attempts, refusals: refused, peak } = service.takeFigures();
    refusals[phase] = refused;
    const figures = `${refused} of ${attempts} connects refused, the nodes had up to ${peak} connections`;
    process.stderr.write(`${name}, ${phase}: ${figures}\n`);
  };

  const clusters: Cluster[] = [];
  await runPhase("start", async () => {
    for (const [index, size] of sizes.entries()) {
      const places = freePlaces(size);
      const flags = ["--lock-name", `cluster${index}`];
      const store = { flags, env: { HEDGEROW_STORE: url + urlQuery } };
      clusters.push(stack.use(await Cluster.start({ places, store, lease: "10s" })));
    }
    for (const cluster of clusters) await cluster.settled(240_000);
  });
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  await runPhase("burst", () => callUntil(nodes, Bun.sleep(seconds * 1e3)));
  await runPhase("locked tables", async () => {
    const locking = service.lockTables(seconds).then(() => Bun.sleep(seconds * 500));
    await callUntil(nodes, locking);
    await untilServing(nodes);
  });
  expect(nodes.filter((node) => !node.running).map((node) => node.stderr)).toEqual([]);
  return refusals;
}

describeWithPostgres("a service on the nodes' PostgreSQL", () => {
  for (const scenario of LONG ? [ONE_CLUSTER, TWO_CLUSTERS] : [ROLE, DATABASE]) {
    test(`beside ${scenario.name}, it is never refused`, async () => {
      const refusals = await countRefusals(scenario);
      expect(refusals).toEqual({ start: 0, burst: 0, "locked tables": 0 });
    });
  }

  test("control: beside nodes whose pool_size replaces their share, it is refused", async () => {
    const scenario = { ...(LONG ? TWO_CLUSTERS : DATABASE), name: "control" };
    const refusals = Object.values(await countRefusals(scenario, "?pool_size=10"));
    expect(Math.max(...refusals)).toBeGreaterThan(0);
  });
});
