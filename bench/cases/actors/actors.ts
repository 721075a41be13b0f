// One counter as a pure actor, as a virtual object of Restate, and as a Durable Object of workerd. All commits are synced. Callers
// use Hedgerow's client, and Node's `fetch` for the others. A round fails unless each counter has replied with each number once.
// `--with Go`, `--with Python` and `--with sidecars` add contenders.
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { Benchmark, Case, Target } from "../../harness/harness.ts";
import { atLeast, atLeastOf, atMostTimes } from "../../harness/targets.ts";
import {
  type CounterLoad,
  type CounterSystem,
  contendersOf,
  inClosedLoop,
  METRICS,
  WARM_UP_SECONDS,
} from "./counter-cases.ts";
import { PROGRAMS } from "./counter-programs.ts";
import { type HedgerowBedOptions, startDelayedHedgerow, startHedgerow } from "./hedgerow-bed.ts";
import { overloadCases } from "./overload-cases.ts";
import { startRestate } from "./restate-bed.ts";
import { WORKER_COUNT_CASES } from "./worker-counts.ts";
import { startWorkerd } from "./workerd-bed.ts";

const NODE = "Node";
const RELEASED = "0.11.0";
const RESTATE = "Restate";
const WORKERD = "workerd";
const SIDECARS = "sidecars";
const RELEASED_SIDECARS = "sidecars of 0.11.0";
const BY_CONNECTIONS = "workers, balanced connections";
const BY_REQUESTS = "workers, balanced requests";

const ONE_CALLER: CounterLoad = { keys: 1, callers: 1 };
const ONE_KEY: CounterLoad = { keys: 1, callers: 64 };
const MANY_KEYS: CounterLoad = { keys: 500, callers: 64 };

function hedgerow(name: string, options: HedgerowBedOptions): CounterSystem {
  return { name, role: options.release ? "peer" : "ours", startBed: () => startHedgerow(options) };
}

const optional = (group: string, system: CounterSystem): CounterSystem => ({
  ...system,
  group,
  isOptional: true,
});

const sidecars = (nodes: number): CounterSystem[] => [
  hedgerow(SIDECARS, { nodes, mode: "sidecars" }),
  hedgerow(RELEASED_SIDECARS, { nodes, mode: "sidecars", release: LAST_RELEASE }),
];

const ONE_NODE = { nodes: 1, mode: "workers" } as const;
const OURS = hedgerow(NODE, ONE_NODE);
const THE_RELEASE = hedgerow(RELEASED, { ...ONE_NODE, release: LAST_RELEASE });
const ALL_SYSTEMS: readonly CounterSystem[] = [
  OURS,
  ...(["Go", "Python with asyncio", "Python with threads"] as const).map((name) =>
    optional(
      name === "Go" ? name : "Python",
      hedgerow(name, { ...ONE_NODE, programs: PROGRAMS[name] }),
    ),
  ),
  ...sidecars(1).map((system) => optional(SIDECARS, system)),
  THE_RELEASE,
  { name: RESTATE, role: "peer", startBed: startRestate },
  { name: WORKERD, role: "peer", startBed: startWorkerd },
];
const THREE_NODES: readonly CounterSystem[] = [
  hedgerow(BY_CONNECTIONS, { nodes: 3, mode: "workers", balances: "connections" }),
  hedgerow(BY_REQUESTS, { nodes: 3, mode: "workers", balances: "requests" }),
  ...sidecars(3),
];
const DELAYED: readonly CounterSystem[] = [
  { name: NODE, role: "ours", startBed: () => startDelayedHedgerow() },
  optional(RELEASED, {
    name: RELEASED,
    role: "peer",
    startBed: () => startDelayedHedgerow(LAST_RELEASE),
  }),
];

/** Returns a function that makes the cases of these systems. */
function casesOf(group: string, systems: readonly CounterSystem[], baseline: string) {
  return (title: string, load: CounterLoad, ...targets: Target[]): Case => ({
    title: `${group}: ${title}`,
    metrics: METRICS,
    baseline,
    warmUpSeconds: WARM_UP_SECONDS,
    contenders: contendersOf(systems, inClosedLoop(load)),
    targets,
  });
}

const oneNode = casesOf("one node", ALL_SYSTEMS, WORKERD);
const heavySteps = casesOf("heavy steps", [OURS, THE_RELEASE], RELEASED);
const threeNodes = casesOf("three nodes", THREE_NODES, SIDECARS);
const network = casesOf("network", DELAYED, RELEASED);

const times = (share: number, other: string): Target => atLeastOf(NODE, share, other);
const MANY_KEYS_TARGETS = [times(5, RESTATE), times(3, WORKERD), times(1.8, RELEASED)];
const NO_SLOWER = times(0.95, RELEASED);
const ON_NETWORK = atLeast(NODE, 2_000, "perSecond");

export const benchmark: Benchmark = {
  summary: "a counter as an actor, beside 0.11.0, Restate and workerd",
  keepsServers: true,
  cases: [
    oneNode("500 keys, 64 callers", MANY_KEYS, ...MANY_KEYS_TARGETS),
    oneNode("500 keys, 64 callers, with ids", { ...MANY_KEYS, hasIds: true }, ...MANY_KEYS_TARGETS),
    oneNode("one key, 64 callers", ONE_KEY, times(2.5, WORKERD)),
    oneNode("one key, 64 callers, with ids", { ...ONE_KEY, hasIds: true }, times(2, WORKERD)),
    oneNode("one caller", ONE_CALLER, times(2, RESTATE), times(1.3, RELEASED)),
    heavySteps("60 KB, one caller", { ...ONE_CALLER, method: "addLarge" }, NO_SLOWER),
    heavySteps("60 KB, one key, 64 callers", { ...ONE_KEY, method: "addLarge" }, NO_SLOWER),
    heavySteps(
      "60 KB, 64 keys, 64 callers",
      { keys: 64, callers: 64, method: "addLarge" },
      NO_SLOWER,
    ),
    heavySteps(
      "10 ms, one key, 8 callers",
      { keys: 1, callers: 8, method: "addSlowly" },
      NO_SLOWER,
    ),
    ...overloadCases(OURS, optional(RELEASED, THE_RELEASE)),
    network("a pure actor's changes", ONE_KEY, ON_NETWORK),
    network("a plain actor's reads", { ...ONE_KEY, actor: "plain", method: "read" }, ON_NETWORK),
    network(
      "a plain actor's rejections",
      { ...ONE_KEY, actor: "plain", method: "reject" },
      ON_NETWORK,
    ),
    threeNodes(
      "500 keys, 64 callers",
      MANY_KEYS,
      ...[BY_CONNECTIONS, BY_REQUESTS].map((name) => atMostTimes(name, 1.5, SIDECARS, "cpuUs")),
      atLeastOf(SIDECARS, 0.95, RELEASED_SIDECARS),
    ),
    ...WORKER_COUNT_CASES,
  ],
};
