// Two services with scoped tokens share three nodes with --workers. This process is the healthy one, and times its own work.
import { $, SQL, type Subprocess } from "bun";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { createClient } from "../../../src/client/index.ts";
import { attach, textOf } from "../../../src/client/node.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import type { Benchmark, Contender, Sample } from "../../harness/harness.ts";
import {
  contenderPath,
  killProcess,
  peakMemoryMb,
  processorTimeUs,
  repository,
  track,
  waitUntil,
} from "../../harness/processes.ts";
import { alwaysAtMost, atLeast, atMost } from "../../harness/targets.ts";
import { buildBinary } from "../client/client-drivers.ts";
import { startPostgres } from "./server.ts";
import { quantileOf } from "./state-cluster.ts";

/** The number of the troubled service's direct callers, of its queued calls, and of its due alarms. */
const BACKLOG = Number(process.env.BENCH_CALLS ?? 20_000);
const TOKENS = {
  full: "full-0123456789abcdef",
  games: "games-0123456789abcdef",
  orders: "orders-0123456789abcdef",
};
const TOKEN_LINES = `rw ${TOKENS.full},scope games ${TOKENS.games} rw:games/*,scope orders ${TOKENS.orders} rw:orders/*`;
/** Those of `k8s manifest`. */
const LIMITS = ["--memory-limit", "512MiB", "--spill-memory", "128MiB"];
const MANIFEST_LIMIT_MB = 536;
const PHASE_MS = { warmUp: 3_000, usual: 6_000, ramp: 11_000, troubled: 20_000 };
const GAP_MS = 100;
const ALARM_IN_MS = 200;
/** Kubernetes waits at least 10 s before it restarts a container, so this is a service with five crashing pods. */
const RESTART_MS = 2_000;
const GIVE_UP_MS = 10_000;

const KINDS = ["call", "alarm", "queued"] as const;
type Kind = (typeof KINDS)[number];
type Trouble = "is down" | "crashes" | "hangs";

const now = (): number => performance.timeOrigin + performance.now();

class HealthyService {
  failures = 0;
  /** For each key whose handler is awaited, the function that gets the time of its start. */
  readonly #onStart = new Map<string, (time: number) => void>();
  #keys = 0;

  private constructor(
    private readonly pool: SQL,
    private readonly send: (key: string, message: string) => Promise<unknown>,
  ) {}

  static async start(url: string, pool: SQL, resources: AsyncDisposableStack) {
    const games = {
      initial: { moves: 0 },
      onMessage(game: { moves: number }, data: Uint8Array, step: KeyStep<unknown>) {
        game.moves++;
        if (textOf(data) === "1") service.#onStart.get(step.key)?.(now());
        else if (data.length > 0) step.setAlarmAt(new Date(Number(textOf(data))));
      },
      onAlarm: (_: unknown, { key }: KeyStep<unknown>) => service.#onStart.get(key)?.(now()),
    };
    const worker = await attach(url, { token: TOKENS.games, keyStates: { "games/": games } });
    resources.defer(() => worker.close());
    const service: HealthyService = new HealthyService(pool, (...call) =>
      worker.sendToOwner(...call),
    );
    return service;
  }

  /** Starts one piece of work of each kind after each gap, however long the earlier ones take. */
  async measure(ms: number): Promise<Record<Kind, number[]>> {
    const latencies: Record<Kind, number[]> = { call: [], alarm: [], queued: [] };
    const timed: Promise<unknown>[] = [];
    for (const end = now() + ms; now() < end;) {
      for (const kind of KINDS) {
        const onFailure = (error: unknown) => {
          if (this.failures++ === 0) console.error(`a healthy ${kind} has failed: ${error}`);
        };
        timed.push(this.#time(kind).then((tookMs) => latencies[kind].push(tookMs), onFailure));
        await Bun.sleep(GAP_MS / KINDS.length);
      }
    }
    await Promise.all(timed);
    return latencies;
  }

  /** A call lasts until its reply, and the others until their handlers start. */
  async #time(kind: Kind): Promise<number> {
    const key = `games/${this.#keys++}`;
    const { promise: started, resolve } = Promise.withResolvers<number | null>();
    if (kind !== "call") this.#onStart.set(key, resolve);
    const from = kind === "alarm" ? Math.ceil(now() + ALARM_IN_MS) : now();
    if (kind === "queued") await this.pool`SELECT call_games(${key}, '1')`;
    else await this.send(key, kind === "alarm" ? `${from}` : "");
    if (kind === "call") return now() - from;
    const timer = setTimeout(resolve, GIVE_UP_MS, null);
    const startedAt = await started;
    clearTimeout(timer);
    if (startedAt === null) throw new Error(`its handler has not started within ${GIVE_UP_MS} ms`);
    return startedAt - from;
  }
}

/** These processes stand for other pods, so they get only the CPU time that is left. */
function startTroubled(role: string, urls: readonly string[]): Subprocess {
  const program = [process.execPath, contenderPath("troubled-service.ts")];
  const command = ["nice", "-n", "19", ...program, role, TOKENS.orders, `${BACKLOG}`, ...urls];
  const child = Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] });
  track(child);
  return child;
}

/** Stores the due alarms as an import does, and queues the calls. */
async function storeBacklog({ url }: Node, pool: SQL): Promise<void> {
  const client = createClient({ addresses: url, token: TOKENS.full });
  const alarm = JSON.stringify({ at: Date.now() });
  for (let first = 0; first < BACKLOG; first += 500) {
    const transactions = Array.from({ length: 10 }, (_, batch) => {
      const keys = Array.from({ length: 50 }, (_, n) => `orders/${first + 50 * batch + n}`);
      const puts = keys.flatMap((key) => [
        { key, value: "{}" },
        { key: ALARM_ROWS + key, value: alarm },
      ]);
      return client.transact({ puts });
    });
    await Promise.all(transactions);
  }
  await pool`SELECT count(call_orders('orders/' || n, '0')) FROM generate_series(1, ${BACKLOG}::integer) AS n`;
}

function causeTrouble(
  trouble: Trouble,
  urls: string[],
  resources: AsyncDisposableStack,
): Subprocess[] {
  const children = [startTroubled("callers", urls)];
  const startWorker = () =>
    children.push(startTroubled(trouble, [urls[children.length % urls.length] as string]));
  if (trouble === "hangs") for (const _ of urls) startWorker();
  const restarts = trouble === "crashes" ? setInterval(startWorker, RESTART_MS) : undefined;
  resources.defer(async () => {
    clearInterval(restarts);
    await Promise.all(children.map(killProcess));
  });
  return children;
}

async function sumOver(
  nodes: readonly Node[],
  read: (node: Node) => Promise<number>,
): Promise<number> {
  return (await Promise.all(nodes.map(read))).reduce((sum, each) => sum + each);
}

async function readCallsInProgress({ url }: Node): Promise<number> {
  const headers = { authorization: `Bearer ${TOKENS.full}` };
  const text = await (await fetch(`${url}/metrics`, { headers })).text();
  return Number(/^hedgerow_calls_in_flight (\d+)/m.exec(text)?.[1]);
}

async function startNodes(resources: AsyncDisposableStack) {
  const binary = await buildBinary(repository);
  const server = resources.use(await startPostgres());
  const store = ["--store", server.url];
  await server.sql(await $`${binary} schema print ${store}`.text());
  for (const name of ["games", "orders"])
    await server.sql(await $`${binary} schema inbox ${name}/ call_${name} ${store}`.text());
  const prefixes = ["--state-prefix", "games/", "--state-prefix", "orders/"];
  const settings = { flags: store, env: { HEDGEROW_CLIENT_TOKENS: TOKEN_LINES } };
  const flags = ["--workers", ...prefixes, ...LIMITS];
  const { nodes } = resources.use(
    await Cluster.start({ binary, store: settings, flags, lease: "5s" }),
  );
  const isReady = ({ url }: Node) =>
    fetch(`${url}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  for (const node of nodes) await waitUntil("the node is ready", 60_000, () => isReady(node));
  const pool = new SQL(server.url, { max: 4, tls: false });
  resources.defer(() => pool.close({ timeout: 0 }));
  return { nodes, pool };
}

async function measureBeside(trouble: Trouble): Promise<Sample> {
  await using resources = new AsyncDisposableStack();
  const { nodes, pool } = await startNodes(resources);
  const urls = nodes.map(({ url }) => url);
  const healthy = await HealthyService.start(urls[0] as string, pool, resources);
  await healthy.measure(PHASE_MS.warmUp);
  const usual = await healthy.measure(PHASE_MS.usual);

  await storeBacklog(nodes[0] as Node, pool);
  const children = causeTrouble(trouble, urls, resources);
  await healthy.measure(PHASE_MS.ramp);
  const cpuUs = () => sumOver(nodes, processorTimeUs);
  const cpuBeforeUs = await cpuUs();
  const troubled = await healthy.measure(PHASE_MS.troubled);
  const figures = KINDS.flatMap((kind) => [
    [`${kind}Ratio`, quantileOf(troubled[kind], 0.5) / quantileOf(usual[kind], 0.5)],
    [`${kind}Usual`, quantileOf(usual[kind], 0.5)],
    [`${kind}P99`, quantileOf(troubled[kind], 0.99)],
  ]);
  return {
    ...Object.fromEntries(figures),
    failures: healthy.failures,
    waiting: await sumOver(nodes, readCallsInProgress),
    crashes: children.filter(({ signalCode }) => signalCode === "SIGKILL").length,
    cores: ((await cpuUs()) - cpuBeforeUs) / 1e3 / PHASE_MS.troubled,
    peakMb: Math.max(...(await Promise.all(nodes.map(peakMemoryMb)))),
  };
}

function caseOf(trouble: Trouble) {
  const name = `the other ${trouble}`;
  const contender: Contender = {
    name,
    role: "ours",
    start: async () => ({
      measure: () => measureBeside(trouble),
      async [Symbol.asyncDispose]() {},
    }),
  };
  return {
    title: `beside a service that ${trouble}`,
    metrics: [
      ...KINDS.flatMap((kind) => [
        { key: `${kind}Ratio`, title: `${kind}: p50 / usual`, digits: 2 },
        { key: `${kind}Usual`, title: "usual ms", digits: 1 },
        { key: `${kind}P99`, title: "p99 ms", digits: 0 },
      ]),
      { key: "failures", title: "failures", digits: 0, isPeak: true },
      { key: "waiting", title: "calls at the nodes", digits: 0 },
      { key: "crashes", title: "crashes", digits: 0 },
      { key: "cores", title: "nodes' cores", digits: 2 },
      { key: "peakMb", title: "peak MB", digits: 0, isPeak: true },
    ],
    warmUpSeconds: 0,
    contenders: [contender],
    targets: [
      ...KINDS.map((kind) => atMost(name, 2, `${kind}Ratio`)),
      alwaysAtMost(name, 0, "failures"),
      // These show that the trouble was real. The callers beyond their prefix's share wait in their clients.
      atLeast(name, BACKLOG / 2, "waiting"),
      ...(trouble === "crashes" ? [atLeast(name, 5, "crashes")] : []),
      alwaysAtMost(name, MANIFEST_LIMIT_MB, "peakMb"),
    ],
  };
}

export const benchmark: Benchmark = {
  summary: "a service on shared nodes, beside one with 20,000 waiting calls and due alarms",
  cases: (["is down", "crashes", "hangs"] as const).map(caseOf),
};
