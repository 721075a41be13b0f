// The cases of `bench client` for topics, beside NATS and Redis.
//
// The main figure is the CPU time of all servers, with their idle work and without PostgreSQL, divided by the deliveries. A run
// fails if a message is lost or duplicated. Hedgerow's nodes warm up 6 s longer, since they compile under load.
//
// - Publishers and subscribers call different servers, except with Redis. Only Hedgerow's servers use TLS between them.
// - Each publish waits until the server has the message, which takes a flush with NATS.
// - A client's subscribers share a connection, on which Hedgerow sends a message once, and NATS once for each. Redis needs a
//   connection for each.
// - `16 nodes` has 64 publishers, and a subscriber at each server. On separate machines the busiest server would set the limit.
// - `frozen pod` publishes 32 KiB each 5 ms, while a third node and a subscribing process have SIGSTOP. In its baseline they
//   run.
// - `--with 18001a7e6` adds the nodes and the client of 0.11.0 to the cases with three nodes and no fault.
import { join } from "node:path";
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { StartStore } from "./client-cluster.ts";
import {
  type BuildDriver,
  buildRelease,
  goProgram,
  nodeProgram,
  startDriver,
} from "./client-drivers.ts";
import type { TopicJob } from "../../contenders/topic-work.ts";
import type { Case, Contender, Metric, Running, Sample } from "../../harness/harness.ts";
import { processorTimeUs, repository } from "../../harness/processes.ts";
import { alwaysAtMost, atLeastOf, atMostTimes } from "../../harness/targets.ts";
import {
  hedgerowServers,
  natsServers,
  redisServer,
  type StartServers,
  type TopicServer,
} from "./topic-servers.ts";

interface TopicLanguage {
  readonly name: string;
  readonly build: BuildDriver;
  readonly warmUpSeconds: number;
}

/** A product's servers, and the client that calls them. */
interface System {
  readonly client: TopicJob["client"];
  readonly startServers: StartServers;
  /** Returns the source tree of the client. Default: today's. */
  readonly buildRoot?: () => Promise<string>;
}

/** Returns the load for the servers with these URLs. */
type TopicLoad = (urls: readonly string[]) => Omit<TopicJob, "client" | "work">;

const LANGUAGES: readonly TopicLanguage[] = [
  { name: "Go", build: goProgram(".", "topics-on-go"), warmUpSeconds: 1 },
  { name: "Node", build: nodeProgram("topics-on-node.ts"), warmUpSeconds: 2 },
];

const NATS_SYSTEM: System = { client: "nats", startServers: natsServers };
const UNCONFIRMED_SYSTEM: System = { client: "nats without flush", startServers: natsServers };
const REDIS_SYSTEM: System = { client: "redis", startServers: redisServer };

const OURS = "ours, 3 nodes";
const NATS = "NATS, 3 servers";
const OURS_WITH_16 = "ours, 16 nodes";
const NATS_WITH_16 = "NATS, 16 servers";
const POD_RUNS = "ours, the pod runs";
const POD_IS_FROZEN = "ours, the pod is frozen";

const SERVERS_CPU: Metric = { key: "serversUs", title: "servers' µs/delivery", digits: 1 };
const BUSIEST_CPU: Metric = { key: "busiestUs", title: "busiest server's µs/message", digits: 1 };
const CLIENT_CPU: Metric = { key: "cpuUs", title: "client's µs/delivery", digits: 1 };
const RATE: Metric = { key: "perSecond", title: "messages/s", digits: 0 };
const P50: Metric = { key: "p50Ms", title: "p50 ms", digits: 2 };
const P99: Metric = { key: "p99Ms", title: "p99 ms", digits: 2 };
const GAPS: Metric = { key: "gaps", title: "gaps", digits: 0, isPeak: true };

const SMALL_MESSAGES = { bytes: 64, paceMs: 0 };
/** 6.5 MB a second, so a frozen pod's socket buffers fill, and it falls behind a node's ring. */
const PACED_MESSAGES = { bytes: 32 * 1_024, paceMs: 5 };
/** Time for a pod to catch up after its freeze, which would otherwise load the next round. */
const CATCH_UP_MS = 500;
/** Further warm-up of Hedgerow's nodes, whose compiler would otherwise count as the cost of a delivery. */
const COMPILE_SECONDS = 6;

/** The publishers call the first server, and the subscribers the second if there is one. */
function acrossServers(publishers: number, clients: number, subscriptions: number): TopicLoad {
  return ([first = "", second = first]) => ({
    ...SMALL_MESSAGES,
    publishAt: [first],
    publishers,
    subscribeAt: new Array<string>(clients).fill(second),
    subscriptions,
  });
}

const atEachServer: TopicLoad = (urls) => ({
  ...SMALL_MESSAGES,
  publishAt: urls,
  publishers: 64,
  subscribeAt: urls,
  subscriptions: 1,
});

/** `maxOfNats`: the target for the servers' processor time, as a multiple of NATS's. */
const DELIVERIES: readonly { title: string; load: TopicLoad; maxOfNats?: number }[] = [
  { title: "1 subscriber", load: acrossServers(1, 1, 1) },
  { title: "64 publishers", load: acrossServers(64, 1, 1), maxOfNats: 2 },
  { title: "200 subscribers", load: acrossServers(1, 1, 200), maxOfNats: 2 },
  { title: "200 clients", load: acrossServers(1, 200, 1) },
];

/** Runs a round, and adds the servers' processor time to its sample. */
async function withServersTime(
  servers: readonly TopicServer[],
  round: () => Promise<Sample>,
): Promise<Sample> {
  const read = (): Promise<number[]> =>
    Promise.all(servers.map(({ process }) => processorTimeUs(process)));
  const before = await read();
  const sample = await round();
  const used = (await read()).map((after, i) => after - (before[i] as number));
  return {
    ...sample,
    serversUs: used.reduce((sum, each) => sum + each) / (sample.deliveries as number),
    busiestUs: Math.max(...used) / (sample.messages as number),
  };
}

function contenderOf(
  name: string,
  language: TopicLanguage,
  { client, startServers, buildRoot }: System,
  count: number,
  load: TopicLoad,
): Contender {
  const start = async (): Promise<Running> => {
    await using stack = new AsyncDisposableStack();
    const command = await language.build((await buildRoot?.()) ?? repository);
    const servers = await startServers(count, stack);
    const job = { ...load(servers.map(({ url }) => url)), client, work: "topic" } as const;
    const driver = stack.use(await startDriver(command, job));
    if (client === "hedgerow") await driver.measure(COMPILE_SECONDS);
    const running = stack.move();
    return {
      measure: (seconds) => withServersTime(servers, () => driver.measure(seconds)),
      [Symbol.asyncDispose]: () => running.disposeAsync(),
    };
  };
  return { name, role: client === "hedgerow" ? "ours" : "peer", start };
}

/**
 * The pod is the third node, and a process that subscribes there. That process also subscribes at the node of the measured
 * subscriber, as a pod without a sidecar does.
 */
async function startBesidePod(
  language: TopicLanguage,
  { client, startServers }: System,
  state: "running" | "frozen",
): Promise<Running> {
  await using stack = new AsyncDisposableStack();
  const command = await language.build(repository);
  const servers = await startServers(3, stack);
  const [first, second, third] = servers as [TopicServer, TopicServer, TopicServer];
  const job = { ...PACED_MESSAGES, client, work: "topic", subscriptions: 1 } as const;
  const podJob = { ...job, publishAt: [], publishers: 0, subscribeAt: [second.url, third.url] };
  const pod = [stack.use(await startDriver(command, podJob)).process, third.process];
  const ownJob = { ...job, publishAt: [first.url], publishers: 1, subscribeAt: [second.url] };
  const driver = stack.use(await startDriver(command, ownJob));
  const running = stack.move();
  return {
    async measure(seconds) {
      if (state === "running") return driver.measure(seconds);
      for (const process of pod) process.kill("SIGSTOP");
      const sample = await driver.measure(seconds);
      for (const process of pod) process.kill("SIGCONT");
      await Bun.sleep(CATCH_UP_MS);
      return sample;
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

function casesOf(language: TopicLanguage, ours: System, released: System): Case[] {
  const titled = (title: string): Pick<Case, "title" | "warmUpSeconds"> => ({
    title: `${language.name}, topic, ${title}`,
    warmUpSeconds: language.warmUpSeconds,
  });
  const deliveries = DELIVERIES.map(({ title, load, maxOfNats }): Case => ({
    ...titled(title),
    metrics: [SERVERS_CPU, RATE, P50, P99, CLIENT_CPU, GAPS],
    startsTogether: true,
    baseline: NATS,
    contenders: [
      contenderOf(OURS, language, ours, 3, load),
      contenderOf(NATS, language, NATS_SYSTEM, 3, load),
      contenderOf("NATS, without flush", language, UNCONFIRMED_SYSTEM, 3, load),
      contenderOf("Redis, 1 server", language, REDIS_SYSTEM, 1, load),
      {
        ...contenderOf(LAST_RELEASE.name, language, released, 3, load),
        role: "peer",
        isOptional: true,
      },
    ],
    targets: [
      ...(maxOfNats === undefined ? [] : [atMostTimes(OURS, maxOfNats, NATS, SERVERS_CPU.key)]),
      alwaysAtMost(OURS, 0, GAPS.key),
      atLeastOf(OURS, 0.95, LAST_RELEASE.name),
    ],
  }));
  const frozenPod: Case = {
    ...titled("frozen pod"),
    metrics: [P99, P50, RATE, GAPS],
    startsTogether: true,
    baseline: POD_RUNS,
    contenders: [
      { name: POD_RUNS, role: "ours", start: () => startBesidePod(language, ours, "running") },
      { name: POD_IS_FROZEN, role: "ours", start: () => startBesidePod(language, ours, "frozen") },
    ],
    targets: [atMostTimes(POD_IS_FROZEN, 2, POD_RUNS, P99.key)],
  };
  const manyNodes: Case = {
    ...titled("16 nodes"),
    metrics: [RATE, P50, P99, SERVERS_CPU, BUSIEST_CPU, GAPS],
    baseline: NATS_WITH_16,
    contenders: [
      contenderOf(OURS_WITH_16, language, ours, 16, atEachServer),
      contenderOf(OURS, language, ours, 3, atEachServer),
      contenderOf(NATS_WITH_16, language, NATS_SYSTEM, 16, atEachServer),
    ],
    targets: [alwaysAtMost(OURS_WITH_16, 0, GAPS.key)],
  };
  return [...deliveries, frozenPod, manyNodes];
}

export function topicCases(startStore: StartStore): Case[] {
  const ours: System = { client: "hedgerow", startServers: hedgerowServers(startStore) };
  const buildRoot = () => buildRelease(LAST_RELEASE);
  const startServers: StartServers = async (count, stack) =>
    hedgerowServers(startStore, join(await buildRoot(), "dist/hedgerow"))(count, stack);
  const released: System = { client: "hedgerow", startServers, buildRoot };
  return LANGUAGES.flatMap((language) => casesOf(language, ours, released));
}
