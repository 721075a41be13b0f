// One run of `bench growth`: the life of some items on a new PostgreSQL server with two nodes.
import { PostgresServer } from "../../../test/kit/postgres/server.ts";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import {
  type Handles,
  handlesOf,
  peakMemoryMb,
  processorTimeUs,
  repository,
  treeProcessorTimeUs,
  waitUntil,
} from "../../harness/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { buildBinary } from "../client/client-drivers.ts";
import {
  dueTimeAfter,
  GrowthDriver,
  type Language,
  type Thing,
  type ThingName,
  THINGS,
} from "./things.ts";

export const PARTIES = ["nodes", "database", "client"] as const;
export const PHASES = ["create", "failover", "idle", "due", "end"] as const;
export type Party = (typeof PARTIES)[number];
export type Phase = (typeof PHASES)[number];
type CpuMs = Readonly<Record<Party, number>>;

export interface Costs {
  /** Time by which the creation and the failover have overrun the due time. A late run has more idle costs. */
  readonly lateMs: number;
  /** The start of the processes is in no phase. */
  readonly cpuMs: Readonly<Record<Phase, CpuMs>>;
  readonly statements: number;
  readonly rowsRead: number;
  readonly rowsWritten: number;
  /** Rows of all tables after the last phase. */
  readonly rowsLeft: number;
  readonly databaseMb: number;
  /** Peak memory. Of the nodes, the larger one counts. */
  readonly memoryMb: Readonly<Record<"nodes" | "client", number>>;
  /** At the end of the idle phase. */
  readonly handles: Readonly<Record<"nodes" | "client", Handles>>;
  /** Leases that were lost, and jobs or alarms that did not run at their first attempt. */
  readonly lost: number;
}

const PATIENCE_MS = 60_000;
/** The idle phase lasts at least this long, also if the creation has used up its time. */
const MIN_IDLE_MS = 2_000;
const STATISTICS = { shared_preload_libraries: "pg_stat_statements" };

/** `takeTurn` resolves when the run may create its items. The run disposes the result afterwards. */
export async function measure(
  name: ThingName,
  language: Language,
  count: number,
  takeTurn?: () => Promise<Disposable>,
): Promise<Costs> {
  const { dueAfterMs, mustBeInTime, attaches = false, expiry }: Thing = THINGS[name];
  await using postgres = await PostgresServer.start(STATISTICS);
  await postgres.sql("CREATE EXTENSION pg_stat_statements");
  const flags = ["--store", postgres.url, ...(attaches ? ["--state-prefix", "customers/"] : [])];
  const binary = await buildBinary(repository);
  await using cluster = await Cluster.start({ nodes: 2, binary, flags, lease: "" });
  using nodes = new NodeMeter(cluster);
  const urls = (await cluster.leaderAndFollowers()).map(({ url }) => url);
  const job = { things: [name], count, urls, attaches, shareRequests: true };
  await using driver = await GrowthDriver.start(language, job);

  using turn = new DisposableStack();
  turn.use(await takeTurn?.());
  const readCpuMs = async (): Promise<CpuMs> => ({
    nodes: await nodes.cpuMs(),
    database: (await treeProcessorTimeUs(postgres.pid)) / 1_000,
    client: (await processorTimeUs(driver.child)) / 1_000,
  });
  const cpuMs = {} as Record<Phase, CpuMs>;
  let before = await readCpuMs();
  const endPhase = async (phase: Phase): Promise<void> => {
    const after = await readCpuMs();
    const spent = PARTIES.map((party) => [party, after[party] - before[party]]);
    cpuMs[phase] = Object.fromEntries(spent);
    before = after;
  };
  const due = dueTimeAfter(dueAfterMs);
  const runPhase = async (phase: "create" | "due" | "end"): Promise<number> => {
    const lost = await driver.run(phase, due);
    if (expiry?.after === phase) await nodes.untilExpired(expiry.cause, count);
    await endPhase(phase);
    return lost;
  };

  await runPhase("create");
  turn.dispose();
  if (mustBeInTime && Date.now() > due.atMs)
    throw new Error(`${count} ${name} were not created in time: run this case on a quiet machine`);
  // The crash would lose the count of the keys that a late run is expiring.
  if (expiry?.after === "due" && Date.now() > due.atMs - MIN_IDLE_MS)
    await nodes.untilExpired(expiry.cause, count);
  await nodes.crashLeader(attaches);
  await endPhase("failover");
  await Bun.sleep(Math.max(MIN_IDLE_MS, due.atMs - 500 - Date.now()));
  const lateMs = Math.max(0, Date.now() - due.atMs);
  const handles = { nodes: await nodes.handles(), client: await handlesOf(driver.child) };
  await endPhase("idle");
  await runPhase("due");
  const lost = await runPhase("end");
  if (lost > 0) console.error(`${count} ${name}, ${language}: ${driver.log.split("\n", 1)}`);
  const memoryMb = { nodes: await nodes.peakMb(), client: await peakMemoryMb(driver.child) };
  nodes.killAll();
  return { lateMs, cpuMs, memoryMb, handles, lost, ...(await readCounts(postgres)) };
}

/** Measures the nodes of a cluster, including the one that it has killed. */
class NodeMeter implements Disposable {
  #killed = { cpuMs: 0, peakMb: 0, expired: 0 };

  constructor(private readonly cluster: Cluster) {
    process.on("exit", this.killAll);
  }

  async cpuMs(): Promise<number> {
    return this.#killed.cpuMs + sum(await this.#ofEach(processorTimeUs)) / 1_000;
  }

  async peakMb(): Promise<number> {
    return Math.max(this.#killed.peakMb, ...(await this.#ofEach(peakMemoryMb)));
  }

  async handles(): Promise<Handles> {
    const each = await this.#ofEach(handlesOf);
    return {
      descriptors: Math.max(...each.map(({ descriptors }) => descriptors)),
      threads: Math.max(...each.map(({ threads }) => threads)),
    };
  }

  /** Resolves when a node leads again. An attached client needs the restart, since its node may be the leader. */
  async crashLeader(restarts: boolean): Promise<void> {
    const leader = await this.cluster.settled();
    const [cpuUs, peakMb] = [await processorTimeUs(leader), await peakMemoryMb(leader)];
    this.#killed = { cpuMs: cpuUs / 1_000, peakMb, expired: await expiredKeys(leader, "ttl") };
    leader.signal("SIGKILL");
    await leader.exited();
    if (restarts) leader.start();
    const leads = async (node: Node): Promise<boolean> => (await node.status())?.isLeader === true;
    const hasLeader = async (): Promise<boolean> => (await this.#ofEach(leads)).includes(true);
    await waitUntil("a new leader", PATIENCE_MS, afterPause(hasLeader));
  }

  async untilExpired(cause: string, count: number): Promise<void> {
    const haveExpired = async (): Promise<boolean> => {
      await Bun.sleep(500); // the metrics cost the nodes CPU time
      const expired = await this.#ofEach((node) => expiredKeys(node, cause));
      return this.#killed.expired + sum(expired) >= count;
    };
    await waitUntil("all keys expire", PATIENCE_MS, haveExpired);
  }

  readonly killAll = (): void => {
    for (const node of this.cluster.living) node.signal("SIGKILL");
  };

  [Symbol.dispose](): void {
    process.off("exit", this.killAll);
  }

  #ofEach<T>(read: (node: Node) => Promise<T>): Promise<T[]> {
    return Promise.all(this.cluster.living.map(read));
  }
}

function expiredKeys(node: Node, cause: string): Promise<number> {
  return node.metric(`hedgerow_log_expired_keys_total{cause="${cause}"}`);
}

/** Call it after the nodes have ended, since a backend may report its rows only when it exits. */
async function readCounts(
  postgres: PostgresServer,
): Promise<Pick<Costs, "statements" | "rowsRead" | "rowsWritten" | "rowsLeft" | "databaseMb">> {
  const read = async (query: string): Promise<number> =>
    Number((await postgres.sql(`SELECT (${query}) AS figure`))[0]?.figure);
  const backends = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'";
  const isAlone = async (): Promise<boolean> => (await read(backends)) === 1;
  await waitUntil("the backends end", PATIENCE_MS, afterPause(isAlone));
  const ofTables = (term: string): Promise<number> =>
    read(`SELECT sum(${term}) FROM pg_stat_user_tables`);
  return {
    statements: await read("SELECT sum(calls) FROM pg_stat_statements"),
    rowsRead:
      (await ofTables("seq_tup_read")) +
      (await read("SELECT sum(idx_tup_read) FROM pg_stat_user_indexes")),
    rowsWritten: await ofTables("n_tup_ins + n_tup_upd + n_tup_del"),
    rowsLeft: await ofTables("n_tup_ins - n_tup_del"),
    databaseMb: (await ofTables("pg_total_relation_size(relid)")) / 1e6,
  };
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
