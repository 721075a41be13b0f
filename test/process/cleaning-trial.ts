// A fixed number of calls on three nodes and PostgreSQL, and counts of the rows that they leave.
// `bun run accept --only lock-names` and `--only expiring-keys` log the tables' rows and bytes under load.
//
// The sizes in docs/operate/postgres.md are the growth of `pg_total_relation_size` divided by the count, on PostgreSQL 15.18 with new
// tables, one node and random UUIDs as names: of both lock tables after each lock was acquired and released once, and of both log tables
// after puts of 100 bytes with a ttl, and again just after their expiry. The last size includes the values, which are erased a minute later.
import { Hedgerow, type HedgerowNode } from "../../src/index.ts";
import { freePort } from "../kit/ports.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { until } from "../kit/wait.ts";
import { Cluster, type Node } from "./processes.ts";
import { postgresSettings } from "./stores.ts";

/** PostgreSQL's defaults, in place of the tests' fast settings. */
const DURABLE = { fsync: "on", full_page_writes: "on", shared_buffers: "'128MB'" };
const LEASE = "60s";
const CALLERS = 500;

export interface Load {
  readonly calls: number;
  /** A slower machine takes longer. */
  readonly maxPerSecond: number;
}

/** Two processes of the binary, and a node in this process that makes the calls. */
export class CleaningTrial implements AsyncDisposable {
  private constructor(
    private readonly server: PostgresServer,
    readonly processes: readonly Node[],
    readonly caller: HedgerowNode,
    private readonly stack: AsyncDisposableStack,
  ) {}

  static async start(): Promise<CleaningTrial> {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await PostgresServer.start(DURABLE));
    const store = postgresSettings(server.host);
    const cluster = stack.use(await Cluster.start({ nodes: 2, store, lease: LEASE }));
    await cluster.settled();
    const address = `127.0.0.1:${freePort()}`;
    const caller = stack.use(await Hedgerow.start({ store: server.url, address, lease: LEASE }));
    await until(
      "the caller has joined",
      () => caller.members().length === 3 && caller.leader !== null,
    );
    return new CleaningTrial(server, cluster.nodes, caller, stack.move());
  }

  /** Prints and returns the result of a query that selects one row of numbers. */
  async count<Column extends string>(query: string): Promise<Record<Column, number>> {
    const [row = {}] = await this.server.sql(query);
    const columns = Object.entries(row).map(([name, value]) => [name, Number(value)]);
    const counts = Object.fromEntries(columns);
    console.log(JSON.stringify(counts));
    return counts;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stack.disposeAsync();
  }
}

/** Makes the calls, and throws if one fails. Prints and returns the calls a second. */
export async function makeCalls(
  { calls, maxPerSecond }: Load,
  call: () => Promise<unknown>,
): Promise<number> {
  const startedAt = performance.now();
  let next = 0;
  const caller = async () => {
    while (next < calls) {
      await Bun.sleep(Math.max(0, startedAt + (next++ * 1e3) / maxPerSecond - performance.now()));
      await call();
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const perSecond = (calls * 1e3) / (performance.now() - startedAt);
  console.log(`${calls} calls, ${Math.round(perSecond)} a second`);
  return perSecond;
}
