// A plain actor with a method of 10 ms is offered more calls than it can run. Each round first measures its capacity, and
// another key's latency on the idle node.
import type { Case, Metric } from "../../harness/harness.ts";
import { atLeast, atMost } from "../../harness/targets.ts";
import { type CounterSystem, contendersOf, type Measure } from "./counter-cases.ts";

const BUSY = { actor: "plain", method: "addSlowly", keys: 1, callers: 8 } as const;
const OFFERS = [
  { times: 2, hasIds: false },
  { times: 10, hasIds: false },
  { times: 10, hasIds: true },
] as const;
/** Three timeouts of an offered call. */
const MIN_OFFER_SECONDS = 3;
const METRICS: readonly Metric[] = [
  { key: "servedShare", title: "served, of capacity", digits: 2 },
  { key: "capacity", title: "capacity/s", digits: 0 },
  { key: "refused", title: "refused", digits: 0 },
  { key: "timedOut", title: "timed out", digits: 0 },
  { key: "p50Ms", title: "other key's p50 ms", digits: 1 },
  { key: "slowdown", title: "of idle", digits: 2 },
];

function offering(times: number, hasIds: boolean): Measure {
  return async ({ callers }, name, seconds) => {
    const round = { ...BUSY, hasIds, name, seconds: seconds / 2 };
    const capacity = (await callers.run(round)).perSecond as number;
    const idle = await callers.run({ ...round, offeredPerSecond: 0 });
    const offered = await callers.run({
      ...round,
      seconds: Math.max(seconds, MIN_OFFER_SECONDS),
      offeredPerSecond: times * capacity,
    });
    const servedShare = (offered.perSecond as number) / capacity;
    const slowdown = (offered.p50Ms as number) / (idle.p50Ms as number);
    return { ...offered, capacity, servedShare, slowdown };
  };
}

export function overloadCases(ours: CounterSystem, released: CounterSystem): Case[] {
  return OFFERS.map(({ times, hasIds }) => ({
    title: `overload: ${times} times the capacity${hasIds ? ", with ids" : ""}`,
    metrics: METRICS,
    contenders: contendersOf([ours, released], offering(times, hasIds)),
    targets: [atLeast(ours.name, 0.9, "servedShare"), atMost(ours.name, 2, "slowdown")],
  }));
}
