// One case of `bench growth`: the life of some items. Each size has a new PostgreSQL server with two nodes.
import { SCHEDULE_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { parseState } from "../../../src/schedules/schedule-state.ts";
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
  type DueTime,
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
  /** Time by which the creation and the failover have overrun the due time. */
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
  /** Leases that were lost, and jobs or alarms whose first attempt did not succeed. */
  readonly lost: number;
}

const PATIENCE_MS = 60_000;
/** The idle phase lasts at least this long, also if the creation has used up its time. */
const MIN_IDLE_MS = 2_000;
/**
 * Interval of the periodic reads of watches in the cases with actors. The leader watches their alarms, and so reads past
 * all other rows: after each 5,000 written keys, or else periodically. With the default of 30 s a small run would end first.
 */
const POLL_MS = 2_000;
const ACTOR_FLAGS = ["--state-prefix", "customers/", "--sync-interval", `${POLL_MS}ms`];
const STATISTICS = { shared_preload_libraries: "pg_stat_statements" };

/**
 * Runs all sizes through each phase together. A size that ended sooner would miss the work that follows the clock, such
 * as renewals and periodic reads. `takeTurn` resolves when the items may be created, and its result is disposed afterwards.
 */
export async function measure(
  name: ThingName,
  language: Language,
  counts: readonly number[],
  takeTurn: () => Promise<Disposable>,
): Promise<Costs[]> {
  const { dueAfterMs, mustBeInTime, attaches, expiry }: Thing = THINGS[name];
  await using stack = new AsyncDisposableStack();
  const starts = counts.map((count) => GrowthRun.start(stack, name, language, count));
  await Promise.allSettled(starts); // after a failure, the stack must still get the other processes
  const runs = await Promise.all(starts);
  const inEach = <T>(step: (run: GrowthRun) => Promise<T>): Promise<T[]> =>
    Promise.all(runs.map(step));
  const endPhase = (phase: Phase): Promise<unknown> => inEach((run) => run.endPhase(phase));
  const awaitPolls = (): Promise<void> => Bun.sleep(attaches ? POLL_MS : 0);

  using turn = new DisposableStack();
  turn.use(await takeTurn());
  await inEach((run) => run.beginPhases());
  const due = dueTimeAfter(dueAfterMs);
  await inEach((run) => run.step("create", due));
  turn.dispose();
  if (mustBeInTime && Date.now() > due.atMs)
    throw new Error(`the ${name} were not created in time: run this case on a quiet machine`);
  await awaitPolls();
  await endPhase("create");

  // The crash would lose the count of the keys that a late run is expiring.
  if (expiry?.after === "due" && Date.now() > due.atMs - MIN_IDLE_MS)
    await inEach((run) => run.untilExpired());
  await inEach((run) => run.crashLeader());
  await endPhase("failover");

  await Bun.sleep(Math.max(MIN_IDLE_MS, due.atMs - 500 - Date.now()));
  const lateMs = Math.max(0, Date.now() - due.atMs);
  const handles = await inEach((run) => run.handles());
  await endPhase("idle");

  await inEach((run) => run.step("due", due));
  await awaitPolls();
  await endPhase("due");
  await inEach((run) => run.step("end", due));
  await endPhase("end");
  const totals = await inEach((run) => run.finish());
  return totals.map((total, i) => ({
    ...total,
    lateMs,
    handles: handles[i] as Costs["handles"],
  }));
}

/** The processes of one size. */
class GrowthRun {
  readonly #cpuMs = {} as Record<Phase, CpuMs>;
  #before: CpuMs = { nodes: 0, database: 0, client: 0 };
  #lostByDriver = 0;

  private constructor(
    private readonly thing: Thing,
    private readonly count: number,
    private readonly postgres: PostgresServer,
    private readonly nodes: NodeMeter,
    private readonly driver: GrowthDriver,
  ) {}

  /** `stack` ends the processes. */
  static async start(
    stack: AsyncDisposableStack,
    name: ThingName,
    language: Language,
    count: number,
  ): Promise<GrowthRun> {
    const thing: Thing = THINGS[name];
    const { attaches = false } = thing;
    const postgres = stack.use(await PostgresServer.start(STATISTICS));
    await postgres.sql("CREATE EXTENSION pg_stat_statements");
    const flags = ["--store", postgres.url, ...(attaches ? ACTOR_FLAGS : [])];
    const binary = await buildBinary(repository);
    const cluster = stack.use(await Cluster.start({ nodes: 2, binary, flags, lease: "" }));
    const nodes = stack.use(new NodeMeter(cluster));
    const urls = (await cluster.leaderAndFollowers()).map(({ url }) => url);
    const job = { things: [name], count, urls, attaches, shareRequests: true };
    const driver = stack.use(await GrowthDriver.start(language, job));
    return new GrowthRun(thing, count, postgres, nodes, driver);
  }

  async beginPhases(): Promise<void> {
    this.#before = await this.#readCpuMs();
  }

  async endPhase(phase: Phase): Promise<void> {
    const after = await this.#readCpuMs();
    const spent = PARTIES.map((party) => [party, after[party] - this.#before[party]]);
    this.#cpuMs[phase] = Object.fromEntries(spent);
    this.#before = after;
  }

  async step(step: "create" | "due" | "end", due: DueTime): Promise<void> {
    this.#lostByDriver = await this.driver.run(step, due);
    if (this.thing.expiry?.after === step) await this.untilExpired();
  }

  async untilExpired(): Promise<void> {
    const { expiry } = this.thing;
    if (expiry !== undefined) await this.nodes.untilExpired(expiry.cause, this.count);
  }

  crashLeader(): Promise<void> {
    return this.nodes.crashLeader(this.thing.attaches ?? false);
  }

  async handles(): Promise<Costs["handles"]> {
    return { nodes: await this.nodes.handles(), client: await handlesOf(this.driver.child) };
  }

  /** Kills the nodes, and reads the totals. */
  async finish(): Promise<Omit<Costs, "lateMs" | "handles">> {
    const { thing, count, nodes, driver, postgres } = this;
    const memoryMb = { nodes: await nodes.peakMb(), client: await peakMemoryMb(driver.child) };
    nodes.killAll();
    const counts = await readCounts(postgres); // before the histories, whose read must not count
    const lost = thing.hasHistory
      ? count - (await countFirstSuccesses(postgres))
      : this.#lostByDriver;
    if (lost > 0) console.error(`\n${lost} of ${count} are lost: ${driver.log.split("\n", 1)}`);
    return { cpuMs: this.#cpuMs, memoryMb, lost, ...counts };
  }

  async #readCpuMs(): Promise<CpuMs> {
    return {
      nodes: await this.nodes.cpuMs(),
      database: (await treeProcessorTimeUs(this.postgres.pid)) / 1_000,
      client: (await processorTimeUs(this.driver.child)) / 1_000,
    };
  }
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

/** Counts the schedules whose first attempt has succeeded. A job cannot tell, since its attempt may be lost after it has run. */
async function countFirstSuccesses(postgres: PostgresServer): Promise<number> {
  const query = "SELECT value FROM logtable WHERE starts_with(key, $1)";
  const rows = await postgres.sql(query, [`${SCHEDULE_ROWS}state/`]);
  const runs = rows.flatMap(({ value }) => parseState(String(value))?.runs ?? []);
  return runs.filter(({ attempt, outcome }) => attempt === 1 && outcome === "ok").length;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
