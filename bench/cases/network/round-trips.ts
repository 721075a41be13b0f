// Counts the sequential round trips of one call: the time that a delay of one kind adds, divided by that delay.
import { LAST_RELEASE, type Release } from "../../../test/kit/released.ts";
import type { NetworkWork } from "../../contenders/network-job.ts";
import type {
  Case,
  CaseResult,
  Contender,
  Metric,
  Row,
  Running,
  Sample,
  Target,
} from "../../harness/harness.ts";
import { markdownTable } from "../client/client-figures.ts";
import { CALLERS, type CallerName, DelayedCluster } from "./delayed-cluster.ts";
import { type Delays, type Hop, HOPS, NO_DELAYS } from "./relays.ts";

type Counts = Readonly<Record<Hop, number>>;

export const TYPICAL_DELAYS: Delays = { K: 1, N: 1, D: 1, C: 3 };
/** Long against the variation of a call's CPU time. */
const DELAY_MS = 60;

const METRICS: readonly Metric[] = [
  { key: "typicalMs", title: "ms of typical delays", digits: 1 },
  ...HOPS.map((key) => ({ key, title: key, digits: 1 })),
  { key: "restMs", title: "ms without delays", digits: 1 },
];

/** Each call with its maximum round trips, and the others that have such a call. */
const CALLS: readonly (readonly [NetworkWork, Counts, ...CallerName[]])[] = [
  ["put", { K: 1, N: 1, D: 1, C: 1 }, "etcd", "bare statement"],
  ["put after a pause", { K: 1, N: 1, D: 1, C: 1 }, "etcd"],
  ["transaction", { K: 1, N: 1, D: 1, C: 1 }, "etcd"],
  ["get", { K: 1, N: 0, D: 1, C: 0 }, "etcd", "bare statement"],
  ["failed condition", { K: 1, N: 1, D: 1, C: 0 }, "etcd"],
  ["repeated put", { K: 1, N: 1, D: 3, C: 1 }],
  ["lock", { K: 1, N: 1, D: 1, C: 1 }, "etcd"],
  ["release of a lock", { K: 1, N: 0, D: 1, C: 0 }, "etcd"],
  ["permit", { K: 1, N: 1, D: 2, C: 1 }],
  ["release of a permit", { K: 1, N: 1, D: 1, C: 1 }],
  ["put until its watcher", { K: 1, N: 1, D: 2, C: 1 }, "etcd"],
  ["step", { K: 1, N: 2, D: 1, C: 1 }],
  ["step that only reads", { K: 1, N: 1, D: 1, C: 0 }],
  ["publish until its subscriber", { K: 1, N: 0.5, D: 0, C: 0 }],
];
const OURS: readonly CallerName[] = ["ours", "ours behind PgBouncer"];

const titleOf = (work: NetworkWork): string => `round trips, ${work}`;

function countsOf(countOf: (hop: Hop) => number): Counts {
  return { K: countOf("K"), N: countOf("N"), D: countOf("D"), C: countOf("C") };
}

/** A row's medians, rounded to halves of a round trip. Undefined if the row was not measured. */
function roundedCounts(row: Row | undefined): Counts | undefined {
  if (row === undefined || row.absent !== undefined) return undefined;
  return countsOf((hop) => Math.max(0, Math.round(2 * (row.spread[hop]?.median ?? NaN)) / 2));
}

/** Such as `K+N+2D+C`. */
function formulaOf(counts: Counts): string {
  const terms = HOPS.filter((hop) => counts[hop] > 0);
  return terms.map((hop) => `${counts[hop] === 1 ? "" : counts[hop]}${hop}`).join("+");
}

async function measureCounts(cluster: DelayedCluster, caller: Running): Promise<Sample> {
  const timeCall = async (delays: Delays): Promise<number> => {
    await cluster.setDelays(delays);
    const { meanMs = NaN } = await caller.measure(0);
    // A call may leave a message on its way, as a release does. It and its response would hold back the next call's data.
    await Bun.sleep(1.5 * Math.max(...Object.values(delays)));
    return meanMs;
  };
  const times = [await timeCall(NO_DELAYS), await timeCall(NO_DELAYS)];
  for (const hop of HOPS) times.push(await timeCall({ ...NO_DELAYS, [hop]: DELAY_MS }));
  await cluster.setDelays(NO_DELAYS);
  const restMs = Math.min(...times);
  const counts = countsOf((hop) => ((times[2 + HOPS.indexOf(hop)] as number) - restMs) / DELAY_MS);
  const typicalMs = HOPS.reduce((ms, hop) => ms + counts[hop] * TYPICAL_DELAYS[hop], 0);
  return { ...counts, typicalMs, restMs };
}

function contenderOf(name: CallerName, work: NetworkWork, release?: Release): Contender {
  const { role, system, client } = CALLERS[name];
  return {
    name,
    role,
    ...(release && {
      name: name.replace("ours", release.name),
      role: "peer",
      isOptional: true,
      group: release.name,
    }),
    async start(keptServers) {
      const cluster = await DelayedCluster.of(system, keptServers, release);
      const caller = await cluster.startCallers({ client, work, callers: 1 });
      // New nodes have not compiled the call's code yet.
      await caller.measure(0.2);
      return {
        measure: () => measureCounts(cluster, caller),
        [Symbol.asyncDispose]: () => caller[Symbol.asyncDispose](),
      };
    },
  };
}

function withinBudget(name: CallerName, budget: Counts): Target {
  return {
    text: `${name}: no round trip beyond ${formulaOf(budget)}`,
    judge(rows) {
      const counts = roundedCounts(rows.find((row) => row.name === name));
      if (counts === undefined) return null;
      const figure = HOPS.reduce((sum, hop) => sum + Math.max(0, counts[hop] - budget[hop]), 0);
      return { figure, met: figure === 0 };
    },
  };
}

export const ROUND_TRIP_CASES: readonly Case[] = CALLS.map(([work, budget, ...others]) => ({
  title: titleOf(work),
  metrics: METRICS,
  warmUpSeconds: 0,
  startsTogether: true,
  baseline: "etcd",
  contenders: [
    ...[...OURS, ...others].map((name) => contenderOf(name, work)),
    ...OURS.map((name) => contenderOf(name, work, LAST_RELEASE)),
  ],
  targets: OURS.map((name) => withinBudget(name, budget)),
}));

/** Formats the counts of all measured calls as a Markdown table. Null if there are none. */
export function roundTripTable(results: readonly CaseResult[]): string | null {
  const measured = CALLS.flatMap(([work]) => {
    const rows = results.find(({ title }) => title === titleOf(work))?.rows;
    return rows?.some(({ absent }) => absent === undefined) ? [{ work, rows }] : [];
  });
  if (measured.length === 0) return null;
  const columnOf = (name: string): string[] => {
    const all = measured.map(({ rows }) => roundedCounts(rows.find((row) => row.name === name)));
    return [name, ...all.map((counts) => (counts === undefined ? "" : formulaOf(counts)))];
  };
  const calls = ["call", ...measured.map(({ work }) => work)];
  return markdownTable([calls, ...Object.keys(CALLERS).map(columnOf)]);
}
