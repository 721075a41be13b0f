// Throughput and latency under load, with a delay on each hop.
import { LAST_RELEASE, type Release } from "../../../test/kit/released.ts";
import type { WorkName } from "../../contenders/client-work.ts";
import type { NetworkWork } from "../../contenders/network-job.ts";
import type { Case, Contender, Metric, Running } from "../../harness/harness.ts";
import { repository } from "../../harness/processes.ts";
import { atLeastOf, atMostTimes } from "../../harness/targets.ts";
import {
  type BuildDriver,
  buildGoDriver,
  buildNodeDriver,
  buildRelease,
  pythonDriver,
} from "../client/client-drivers.ts";
import { CALLERS, type CallerName, DelayedCluster } from "./delayed-cluster.ts";
import { type Delays, HOPS, NO_DELAYS } from "./relays.ts";
import { TYPICAL_DELAYS } from "./round-trips.ts";

/** Starts the measured driver first, and then any that run beside it. */
type StartDrivers = (cluster: DelayedCluster) => Promise<Running>[];

/** So long that CPU time hardly counts. */
const LONG_DELAYS: Delays = { K: 10, N: 10, D: 10, C: 30 };
const SHORT_DELAYS: Delays = { K: 2, N: 2, D: 2, C: 8 };
const CALLERS_OF_A_LOAD = 64;
const FAILING_CALLERS = 8;
/** With their pauses they make about 270 puts a second, of which five are in progress at a time. */
const RANDOM_CALLERS = 16;

const RATE: Metric = { key: "perSecond", title: "calls/s", digits: 0 };
const LATENCY: Metric = { key: "meanMs", title: "mean ms", digits: 1 };

const LANGUAGES: Readonly<Record<string, BuildDriver>> = {
  Go: buildGoDriver,
  Node: buildNodeDriver,
  "Python with asyncio": pythonDriver("asyncio"),
  "Python with threads": pythonDriver("threads"),
};

const titleOf = (load: string, delays: Delays): string =>
  `${load}, at ${HOPS.map((hop) => delays[hop]).join(", ")} ms`;

function delayed(
  name: string,
  caller: CallerName,
  delays: Delays,
  startDrivers: StartDrivers,
  release?: Release,
): Contender {
  const { role, system } = CALLERS[caller];
  return {
    name,
    role,
    async start(keptServers) {
      const cluster = await DelayedCluster.of(system, keptServers, release);
      const drivers = await Promise.all(startDrivers(cluster));
      const stack = new AsyncDisposableStack();
      for (const driver of drivers) stack.use(driver);
      return {
        async measure(seconds) {
          await cluster.setDelays(delays);
          const [sample = {}] = await Promise.all(drivers.map((each) => each.measure(seconds)));
          return sample;
        },
        [Symbol.asyncDispose]: () => stack.disposeAsync(),
      };
    },
  };
}

function closedLoop(
  caller: CallerName,
  work: NetworkWork,
  delays: Delays,
  name: string = caller,
): Contender {
  const job = { client: CALLERS[caller].client, work, callers: CALLERS_OF_A_LOAD };
  return delayed(name, caller, delays, (cluster) => [cluster.startCallers(job)]);
}

/** The failing callers call the other follower. */
function besideFailures(caller: CallerName): Contender {
  const { client } = CALLERS[caller];
  return delayed(`${caller}, beside them`, caller, LONG_DELAYS, (cluster) => [
    cluster.startCallers({ client, work: "put", callers: CALLERS_OF_A_LOAD }),
    cluster.startCallers({ client, work: "failed condition", callers: FAILING_CALLERS }, 1),
  ]);
}

const FAILED_CONDITIONS: Case = {
  title: titleOf("puts beside failed conditions", LONG_DELAYS),
  metrics: [RATE, LATENCY],
  baseline: "ours",
  contenders: (["ours", "etcd"] as const).flatMap((caller) => [
    closedLoop(caller, "put", LONG_DELAYS),
    besideFailures(caller),
  ]),
  targets: [atLeastOf("ours, beside them", 0.85, "ours")],
};

function poolerCase(work: NetworkWork, ...others: CallerName[]): Case {
  const callers: CallerName[] = ["ours", "ours behind PgBouncer", ...others];
  return {
    title: titleOf(`pooler, ${work}`, LONG_DELAYS),
    metrics: [RATE, LATENCY],
    baseline: "ours",
    contenders: callers.map((caller) => closedLoop(caller, work, LONG_DELAYS)),
    targets: [atLeastOf("ours behind PgBouncer", 0.9, "ours")],
  };
}

/** Without delays CPU time decides, so the check of the server in each read shows its cost. */
function undelayedGetsCase(caller: CallerName): Case {
  const job = { client: "hedgerow", work: "get", callers: CALLERS_OF_A_LOAD } as const;
  const startDrivers: StartDrivers = (cluster) => [cluster.startCallers(job)];
  const released = delayed(LAST_RELEASE.name, caller, NO_DELAYS, startDrivers, LAST_RELEASE);
  return {
    title: `gets without delays, ${caller}`,
    metrics: [RATE, LATENCY],
    warmUpSeconds: 2,
    contenders: [
      delayed(caller, caller, NO_DELAYS, startDrivers),
      { ...released, role: "peer", isOptional: true },
    ],
    targets: [atLeastOf(caller, 0.95, LAST_RELEASE.name)],
  };
}

const SEMAPHORES: Case = {
  title: titleOf("semaphores", SHORT_DELAYS),
  metrics: [RATE, LATENCY],
  baseline: "ours, locks",
  warmUpSeconds: 2, // CPU time counts here, so the nodes must have compiled their code
  contenders: [
    closedLoop("ours", "permit and release", SHORT_DELAYS, "ours, semaphores"),
    closedLoop("ours", "lock and release", SHORT_DELAYS, "ours, locks"),
  ],
  targets: [atLeastOf("ours, semaphores", 0.45, "ours, locks")],
};

function randomPutsCase(language: string, build: BuildDriver): Case {
  const contenderOf = (name: string, work: WorkName, release?: Release): Contender => {
    const job = { client: "hedgerow", work, callers: RANDOM_CALLERS, watchers: 0 } as const;
    const start = async (cluster: DelayedCluster): Promise<Running> =>
      cluster.startClient(await build(release ? await buildRelease(release) : repository), job);
    const contender = delayed(name, "ours", SHORT_DELAYS, (cluster) => [start(cluster)]);
    return release ? { ...contender, role: "peer", isOptional: true } : contender;
  };
  return {
    title: titleOf(`random puts, ${language}`, SHORT_DELAYS),
    metrics: [LATENCY, RATE],
    baseline: "separate clients",
    warmUpSeconds: 1,
    startsTogether: true,
    contenders: [
      contenderOf("one client", "random put"),
      contenderOf("separate clients", "random put by clients"),
      contenderOf(LAST_RELEASE.name, "random put", LAST_RELEASE),
    ],
    targets: [atMostTimes("one client", 1.1, "separate clients", LATENCY.key)],
  };
}

const HOT_ACTOR: Case = {
  title: titleOf("steps of one actor", TYPICAL_DELAYS),
  metrics: [RATE, LATENCY],
  contenders: [
    delayed("ours", "ours", TYPICAL_DELAYS, (cluster) => [
      cluster.startCallers({ client: "hedgerow", work: "step", callers: 8 }),
    ]),
  ],
  targets: [],
};

export const LOAD_CASES: readonly Case[] = [
  FAILED_CONDITIONS,
  poolerCase("put", "bare statement"),
  poolerCase("get", "etcd", "bare statement"),
  poolerCase("lock and release", "etcd"),
  undelayedGetsCase("ours"),
  undelayedGetsCase("ours behind PgBouncer"),
  SEMAPHORES,
  ...Object.entries(LANGUAGES).map(([language, build]) => randomPutsCase(language, build)),
  HOT_ACTOR,
];
