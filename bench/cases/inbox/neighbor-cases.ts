// How long a healthy actor's new call waits beside the trouble of others. Each round has a new cluster.
import type { Case, Metric, Sample, Target } from "../../harness/harness.ts";
import { waitUntil } from "../../harness/processes.ts";
import { alwaysAtMost, atLeastOf } from "../../harness/targets.ts";
import { quantileOf } from "../postgres/state-cluster.ts";
import { ActorCounters } from "./actor-counters.ts";
import { contenderOf } from "./backlog-cases.ts";
import { COUNTERS, GIVE_UP_MS, now } from "./counters.ts";

const QUEUED = "queued";
/** The calls of the trouble, each for its own key. A smaller number serves to try the cases. */
const CALLS = Number(process.env.BENCH_CALLS ?? 100_000);
const CALLS_TEXT = CALLS.toLocaleString("en");
const GAP_MS = 100;
/** Outlasts the pause between two sweeps. */
const WATCH_MS = 35_000;
/** All calls of a backfill must have had their first attempt by then. */
const SETTLE_MS = 900_000;
const SLOW_CALLS = 3_000;
const LATENCIES: readonly Metric[] = [
  { key: "p99Ms", title: "p99 ms", digits: 0 },
  { key: "p50Ms", title: "p50 ms", digits: 0 },
  { key: "healthy", title: "healthy calls", digits: 0 },
];

/** Queues healthy calls until `trouble` ends. A latency lasts from queuing a call to its handler's start. */
async function timeCallsDuring(
  counters: ActorCounters,
  trouble: Promise<unknown>,
  isSkipped: (key: string) => Promise<boolean> = async () => false,
): Promise<Sample> {
  const queuedAt = new Map<number, number>();
  const ended = trouble.then(() => true);
  for (let n = 0; !(await Promise.race([ended, Bun.sleep(GAP_MS)])); n++) {
    // These keys come last in a sweep.
    const key = `${COUNTERS}new-${n}`;
    if (await isSkipped(key)) continue;
    const at = now();
    queuedAt.set(await counters.queue(key), at);
  }
  const haveStarted = () => queuedAt.keys().every((call) => counters.starts.has(call));
  await waitUntil("the healthy calls start", GIVE_UP_MS, slowly(haveStarted));
  const latencies = Array.from(
    queuedAt,
    ([call, at]) => (counters.starts.get(call) as number) - at,
  );
  const [p50Ms, p99Ms] = [quantileOf(latencies, 0.5), quantileOf(latencies, 0.99)];
  return { p50Ms, p99Ms, healthy: latencies.length };
}

function slowly(check: () => boolean | Promise<boolean>): () => Promise<boolean> {
  return () => Bun.sleep(500).then(check);
}

/** Waits until each call of the trouble has run, or has had an attempt that has stored why it waits. */
function untilAllTried({ pool }: ActorCounters): Promise<unknown> {
  const untried = () => pool`SELECT 1 FROM logtable_inbox
    WHERE key < ${`${COUNTERS}new`} AND (error IS NULL OR unended > 0) LIMIT 1`;
  return waitUntil(
    "all calls are tried",
    SETTLE_MS,
    slowly(async () => (await untried()).length === 0),
  );
}

async function besideBackfill(): Promise<Sample> {
  await using counters = await ActorCounters.start();
  const backfill = counters.queueBacklog(CALLS, CALLS).then(() => untilAllTried(counters));
  const sample = await timeCallsDuring(counters, backfill);
  await counters.untilStored();
  return sample;
}

async function besideMissingMethod(): Promise<Sample> {
  await using counters = await ActorCounters.start();
  const { pool, starts } = counters;
  // A trigger counts exactly, while the server's statistics lag. It begins once the calls have settled.
  const countWrites = async (): Promise<number> => {
    await counters.queueBacklog(CALLS, CALLS, "late");
    await untilAllTried(counters);
    await pool.unsafe(`CREATE TABLE writes ();
      CREATE FUNCTION count_write() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO public.writes DEFAULT VALUES; RETURN NULL; END $$;
      CREATE TRIGGER count_write AFTER UPDATE ON logtable_inbox FOR EACH ROW
        WHEN (NEW.key < '${COUNTERS}new') EXECUTE FUNCTION count_write()`);
    await Bun.sleep(WATCH_MS);
    const [{ count }] = await pool`SELECT count(*) FROM writes`;
    await pool`DROP FUNCTION count_write CASCADE`;
    return Number(count);
  };
  const writes = countWrites();
  const sample = await timeCallsDuring(counters, writes);

  // A few calls of each owner are tried anyway, so only more of them show that the others are found too.
  const goal = starts.size + Math.min(CALLS, 1_000);
  const rolledOutAt = now();
  await counters.rollOut();
  await waitUntil(
    "the waiting calls run",
    GIVE_UP_MS,
    slowly(() => starts.size >= goal),
  );
  const wakeMs = ([...starts.values()].sort((a, b) => a - b)[goal - 1] as number) - rolledOutAt;
  return { ...sample, writes: ((await writes) * 1e3) / WATCH_MS, wakeMs };
}

async function besideCutLink(): Promise<Sample> {
  await using counters = await ActorCounters.start({ hasNetwork: true });
  const isCutOff = await counters.cutLink();
  const cutAt = now();
  await counters.queueBacklog(2_400, 2_400);
  const drained = untilAllTried(counters).then(() => now() - cutAt);
  const trouble = Promise.all([drained, Bun.sleep(WATCH_MS)]);
  const sample = await timeCallsDuring(counters, trouble, isCutOff);
  await counters.untilStored();
  return { ...sample, drainedMs: await drained };
}

/** No handler ends within the measurement, so all that have started run at once. */
async function countSlowHandlers(pods: number): Promise<Sample> {
  await using counters = await ActorCounters.start({ pods });
  const before = counters.starts.size;
  await counters.queueBacklog(SLOW_CALLS, SLOW_CALLS, "slow");
  await Bun.sleep(10_000);
  return { running: counters.starts.size - before };
}

function neighborCase(
  title: string,
  measure: () => Promise<Sample>,
  metrics: readonly Metric[] = [],
  targets: readonly Target[] = [],
): Case {
  return {
    title,
    metrics: [...LATENCIES, ...metrics],
    warmUpSeconds: 0,
    contenders: [contenderOf(QUEUED, measure)],
    targets: [alwaysAtMost(QUEUED, 2_000, "p99Ms"), ...targets],
  };
}

export const NEIGHBOR_CASES: readonly Case[] = [
  neighborCase(`beside a backfill of ${CALLS_TEXT} calls`, besideBackfill),
  neighborCase(
    `beside ${CALLS_TEXT} calls that wait for a method`,
    besideMissingMethod,
    [
      { key: "writes", title: "their writes/s", digits: 1 },
      { key: "wakeMs", title: "ms from the rollout until 1,000 have begun", digits: 0 },
    ],
    [alwaysAtMost(QUEUED, 9.9, "writes"), alwaysAtMost(QUEUED, 10_000, "wakeMs")],
  ),
  neighborCase("beside an owner that the drainer cannot reach", besideCutLink, [
    { key: "drainedMs", title: "ms until that owner's calls have run", digits: 0 },
  ]),
  {
    title: "slow handlers at once",
    metrics: [{ key: "running", title: "handlers", digits: 0 }],
    warmUpSeconds: 0,
    baseline: "3 pods",
    contenders: [6, 3].map((pods) => contenderOf(`${pods} pods`, () => countSlowHandlers(pods))),
    targets: [atLeastOf("6 pods", 1.8, "3 pods", "running")],
  },
];
