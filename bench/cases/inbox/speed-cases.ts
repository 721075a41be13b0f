// Queued calls beside those of 0.11.0, beside direct calls with an id, and beside graphile-worker. Each contender has its own PostgreSQL.
import { LAST_RELEASE } from "../../../test/kit/released.ts";
import type { Case, Contender, Sample, Target } from "../../harness/harness.ts";
import { atLeastOf, atMost, atMostTimes, timesAsFast } from "../../harness/targets.ts";
import { forEachConcurrently, quantileOf } from "../postgres/state-cluster.ts";
import { ActorCounters } from "./actor-counters.ts";
import { COUNTERS, type Counters, now } from "./counters.ts";
import { GraphileCounters } from "./graphile-counters.ts";

const QUEUED = "queued";
const DIRECT = "direct, with an id";
const RELEASED = "queued, on 0.11.0";
/** Share of that release's speed that queued calls must keep. */
const KEPT = 0.95;
const KEYS = 1_000;
/** A round of the throughput has this many calls for each of its `--seconds`. */
const CALLS_PER_SECOND = 1_500;
const STEADY_GAP_MS = 20;
/** After the shortest pause the drainer polls at its slowest. The pauses differ, so they cannot keep step with those polls. */
const PAUSES_MS = Array.from({ length: 5 }, (_, n) => 4_000 + 50 * n);

/** One way to call the counters. */
interface Caller {
  readonly counters: Counters;
  /** Resolves when the caller may go on: after the commit of a queued call, and after the reply to a direct one. */
  call(key: string): Promise<unknown>;
  /** Makes a call. Returns a function that gives its latency, once its handler has started. */
  time(key: string): Promise<() => number>;
}

type Measure = (caller: Caller, seconds: number) => Promise<Sample>;
type TimeCalls = (caller: Caller, seconds: number) => Promise<(() => number)[]>;

/** The latency lasts from sending COMMIT to the handler's start, so it includes the commit's sync. */
function queueingCaller(counters: Counters): Caller {
  return {
    counters,
    call: (key) => counters.queue(key),
    time: (key) =>
      counters.pool.begin(async (session) => {
        const call = await counters.queue(key, session);
        const committingAt = now();
        return () => (counters.starts.get(call) as number) - committingAt;
      }),
  };
}

/** The latency lasts from the request to the reply. */
function directCaller(counters: ActorCounters): Caller {
  return {
    counters,
    call: (key) => counters.callDirectly(key),
    async time(key) {
      const sentAt = now();
      await counters.callDirectly(key);
      const ms = now() - sentAt;
      return () => ms;
    },
  };
}

const CALLERS = {
  [QUEUED]: async () => queueingCaller(await ActorCounters.start()),
  [RELEASED]: async () => queueingCaller(await ActorCounters.start({ release: LAST_RELEASE })),
  [DIRECT]: async () => directCaller(await ActorCounters.start()),
  "graphile-worker": async () => queueingCaller(await GraphileCounters.start({ isOrdered: false })),
  "graphile-worker, a queue for each key": async () =>
    queueingCaller(await GraphileCounters.start({ isOrdered: true })),
} satisfies Record<string, () => Promise<Caller>>;

function contendersOf(measure: Measure): Contender[] {
  return Object.entries(CALLERS).map(([name, startCaller]) => ({
    name,
    role: name === QUEUED ? "ours" : "peer",
    async start() {
      const caller = await startCaller();
      return {
        measure: (seconds) => measure(caller, seconds),
        [Symbol.asyncDispose]: () => caller.counters[Symbol.asyncDispose](),
      };
    },
  }));
}

/** Each queued call has its own transaction. The time lasts until all effects are stored. */
function throughputCase(callers: number): Case {
  const measure: Measure = async ({ counters, call }, seconds) => {
    const length = Math.ceil(CALLS_PER_SECOND * seconds);
    const keys = Array.from({ length }, (_, n) => COUNTERS + (n % KEYS));
    const startedAt = now();
    await forEachConcurrently(keys, callers, call);
    await counters.untilStored();
    return { perSecond: (length * 1e3) / (now() - startedAt) };
  };
  return {
    title: `1,000 keys, ${callers} callers`,
    metrics: [{ key: "perSecond", title: "calls/s", digits: 0 }],
    warmUpSeconds: 2,
    startsTogether: true,
    baseline: DIRECT,
    contenders: contendersOf(measure),
    targets: [atLeastOf(QUEUED, 1, DIRECT), atLeastOf(QUEUED, KEPT, RELEASED)],
  };
}

function latencyCase(title: string, timeCalls: TimeCalls, target: Target): Case {
  const measure: Measure = async (caller, seconds) => {
    const timed = await timeCalls(caller, seconds);
    await caller.counters.untilStored();
    const latencies = timed.map((read) => read());
    return { p50Ms: quantileOf(latencies, 0.5), maxMs: Math.max(...latencies) };
  };
  return {
    title,
    metrics: [
      { key: "p50Ms", title: "p50 ms", digits: 1 },
      { key: "maxMs", title: "max ms", digits: 1, isPeak: true },
    ],
    startsTogether: true,
    baseline: DIRECT,
    contenders: contendersOf(measure),
    targets: [target, timesAsFast(QUEUED, KEPT, RELEASED, "p50Ms")],
  };
}

/** No call waits for the one before it. The gaps are random, since equal ones could keep step with the drainer's polls. */
const timeSteadyCalls: TimeCalls = ({ time }, seconds) => {
  const length = Math.ceil((seconds * 1e3) / STEADY_GAP_MS);
  let offsetMs = 0;
  const timeNext = (_: unknown, n: number): Promise<() => number> => {
    offsetMs += 2 * STEADY_GAP_MS * Math.random();
    return Bun.sleep(offsetMs).then(() => time(COUNTERS + (n % KEYS)));
  };
  return Promise.all(Array.from({ length }, timeNext));
};

/** A pause counts from the last call's effect, as the drainer's back-off does. Otherwise each latency would shift the next. */
const timeAfterPauses: TimeCalls = async ({ counters, call, time }) => {
  const timed: (() => number)[] = [];
  await call(`${COUNTERS}first`);
  for (const [n, pauseMs] of PAUSES_MS.entries()) {
    await counters.untilStored();
    await Bun.sleep(pauseMs);
    timed.push(await time(COUNTERS + n));
  }
  return timed;
};

export const SPEED_CASES: readonly Case[] = [
  throughputCase(8),
  throughputCase(64),
  {
    ...latencyCase(
      "latency at 50 calls/s",
      timeSteadyCalls,
      atMostTimes(QUEUED, 3, DIRECT, "p50Ms"),
    ),
    warmUpSeconds: 2,
  },
  {
    ...latencyCase("latency after a pause", timeAfterPauses, atMost(QUEUED, 200, "p50Ms")),
    warmUpSeconds: 0,
  },
];
