// Three nodes with the manifests' memory limit on PostgreSQL, a service that asks for far more, and its neighbor.
import { join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import { MemoryLimit } from "../../../kit/memory-limit.ts";
import { hashOf } from "../../../kit/postgres/released-tables.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { TIMED } from "../../../kit/real-time.ts";
import { Cluster, freePlaces } from "../../processes.ts";
import { ReportingProgram } from "../reporting-program.ts";

export const LIMIT_MIB = 512;
const PREFIXES = Array.from({ length: 20 }, (_, i) => `greedy${i}/`);
const PROGRAM = join(import.meta.dir, "program.mjs");
const WARM_UP_MS = 3_000;
const USUAL_MS = 3_000;
const ALARMS_PER_COMMIT = 100;

export interface GreedyLoad {
  readonly keys: number;
  readonly stateBytes: number;
  readonly callers: number;
  readonly handlerMs: number;
  readonly messageBytes: number;
  readonly replyBytes: number;
  /** Whether each key also has a due alarm or a queued call. */
  readonly hasBacklog: boolean;
  readonly durationMs: number;
}

export interface NeighborCalls {
  readonly latenciesMs: readonly number[];
  readonly failures: readonly string[];
}

export interface TrialResult {
  readonly killedNodes: number;
  readonly peaksMib: readonly number[];
  readonly usual: NeighborCalls;
  readonly loaded: NeighborCalls;
  /** The greedy service's handlers that have ended, and its calls by their outcomes. */
  readonly steps: Readonly<Record<"calls" | "alarms" | "queued", number>>;
  readonly outcomes: Readonly<Record<string, number>>;
}

type Role = "worker" | "callers" | "neighbor";

/** In a real cluster the greedy service has CPUs of its own. Here it gets a lower priority. */
function spawnProgram(role: Role, settings: object): ReportingProgram {
  const nice = role === "neighbor" ? [] : ["nice", "-n", "5"];
  return new ReportingProgram([...nice, "node", PROGRAM], [role, JSON.stringify(settings)]);
}

/** Ends early if a node is killed. */
export async function runTrial(load: GreedyLoad, flags: readonly string[]): Promise<TrialResult> {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await PostgresServer.start());
  const limits = [0, 1, 2].map(() => stack.use(new MemoryLimit(LIMIT_MIB)));
  const places = freePlaces(3).map((place, i) => ({ ...place, within: limits[i]?.prefix ?? [] }));
  const cluster = stack.use(
    await Cluster.start({
      places,
      ...(process.env.TEST_BINARY && { binary: process.env.TEST_BINARY }),
      lease: TIMED ? "5s" : "60s",
      flags: [
        ...["--store", server.url, "--workers", "--spill-memory", "128MiB"],
        ...["--state-prefix", [...PREFIXES, "neighbor/"].join()],
        ...(load.hasBacklog ? PREFIXES.flatMap((prefix) => ["--inbox", prefix]) : []),
        ...flags,
      ],
    }),
  );
  await cluster.settled();
  const urls = cluster.nodes.map(({ url }) => url);
  const start = (role: Role): Promise<ReportingProgram> =>
    stack.use(spawnProgram(role, { ...load, urls, prefixes: PREFIXES })).started();
  await storeStates(server, urls, load);

  const [neighbor, worker] = await Promise.all([start("neighbor"), start("worker")]);
  await Bun.sleep(WARM_UP_MS);
  await neighbor.report();
  await Bun.sleep(USUAL_MS);
  const usual = await neighbor.report<NeighborCalls>();

  if (load.hasBacklog) await storeBacklog(server, urls, load.keys);
  const callers = await start("callers");
  await Promise.race([Bun.sleep(load.durationMs), ...cluster.nodes.map((node) => node.exited())]);
  return {
    usual,
    loaded: await neighbor.report(),
    steps: await worker.report(),
    outcomes: await callers.report(),
    killedNodes: cluster.nodes.length - cluster.living.length,
    peaksMib: limits.map(({ peakMib }) => peakMib),
  };
}

/** The key with this number, as SQL and as program.mjs names it. */
const KEY = `'greedy' || number % ${PREFIXES.length} || '/' || number`;

/** Puts one state, and copies it by SQL, since a gigabyte of puts would take a minute. */
async function storeStates(
  server: PostgresServer,
  urls: readonly string[],
  { keys, stateBytes }: GreedyLoad,
): Promise<void> {
  await using client = connect(urls);
  await client.put("original", JSON.stringify({ steps: 0, text: "x".repeat(stateBytes) }));
  await server.sql(`WITH copies AS (SELECT ${hashOf("key")} AS hash, * FROM (
        SELECT ${KEY} AS key, id, l.timestamp - 3600000000 + number AS timestamp, value, leader, expected
        FROM generate_series(0, ${keys - 1}) AS number, logtable AS l JOIN logtable_keys USING (hash)
        WHERE l.key = 'original') AS renamed),
      versions AS (INSERT INTO logtable SELECT hash, id, timestamp, key, value, leader FROM copies)
    INSERT INTO logtable_keys SELECT hash, key, timestamp, id, expected FROM copies`);
}

/** Gives the first half of the keys a due alarm, and the second half a queued call. */
async function storeBacklog(
  server: PostgresServer,
  urls: readonly string[],
  keys: number,
): Promise<void> {
  await using client = connect(urls);
  const value = JSON.stringify({ at: Date.now() });
  for (let first = 0; first < keys / 2; first += ALARMS_PER_COMMIT) {
    const numbers = Array.from({ length: ALARMS_PER_COMMIT }, (_, i) => first + i);
    const rows = numbers.map((number) => `__alarms/${PREFIXES[number % PREFIXES.length]}${number}`);
    await client.transaction({ put: rows.map((key) => ({ key, value })) }, { timeoutMs: 60_000 });
  }
  for (const i of PREFIXES.keys())
    await server.sql(`SELECT count(queue_greedy${i}(${KEY}, '{"method":"run","args":[]}'))
      FROM generate_series(${keys / 2 + i}, ${keys - 1}, ${PREFIXES.length}) AS number`);
}
