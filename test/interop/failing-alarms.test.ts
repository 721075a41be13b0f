// A named alarm of each of 1,000 actors fails for two minutes. All begin at the same moment, and have the default policy.
// TEST_SCALE=0.1 gives a short form, with 100 actors for 12 s.
import { expect } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { atEnd } from "../kit/at-end.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { expectWithin, Inconclusive, realTimeTests, Stopwatch } from "../kit/real-time.ts";
import { scaled } from "../kit/scaled.ts";
import { random } from "../kit/seeds.ts";
import { BINARY, type Node } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import {
  type AlarmRun,
  type DueAlarm,
  type KeyEvent,
  latenessOf,
  listDelaysOf,
  type MetricSample,
  metricDelaysOf,
  secondFailuresOf,
  summaryOf,
} from "./failing-alarms/delays.ts";
import { startLocalPods } from "./state-trial/local-pods.ts";
import type { PodGroup } from "./state-trial/pod-group.ts";

const PREFIX = "subs/";
const SERVICE = ["node", join(import.meta.dir, "failing-alarms/service.mjs")];
const KEYS = Array.from({ length: scaled(1_000) }, (_, n) => `${PREFIX}${n}`);
const OUTAGE_MS = scaled(120_000);
/** Each actor has two healthy alarms with this period. They go on during the retry. */
const PERIOD_MS = OUTAGE_MS / 3;
const DAY_MS = 86_400_000;
const SETTERS = 20;
const POLL_MS = 1_000;
const RUN_MS = 600_000;
/** The manual calls an alarm late after 10 s. */
const BOUNDS_MS = { p99: 1_000, late: 10_000, shown: 10_000, retried: 10_000 } as const;

const METRIC = `hedgerow_alarms{prefix="${PREFIX}",phase="retrying"}`;
const LISTED = /^(\S+) \(charge\) +retrying .* the bank has declined \1$/gm;

function eventsOf<Event extends KeyEvent>({ services }: PodGroup, kind: string): Event[] {
  const events = services.flatMap<{ event: string }>((service) => service.events);
  return events.filter((each): each is Event & { event: string } => each.event === kind);
}

function hedgerow({ url }: Node, ...words: string[]): Promise<string> {
  return $`${BINARY} ${words} --server ${url}`.text();
}

/** Sets all alarms. Returns the first time of each healthy one. */
async function startActors(group: PodGroup, chargeAt: number): Promise<DueAlarm[]> {
  const alarms: DueAlarm[] = [];
  const keys = KEYS.values();
  const startAll = async () => {
    for (const key of keys) {
      const own = ["renew", "unnamed"].map((name) => {
        return { key, name, dueAt: chargeAt + Math.floor(random() * PERIOD_MS) };
      });
      alarms.push(...own);
      const times = [chargeAt, ...own.map(({ dueAt }) => dueAt), PERIOD_MS];
      const request = { id: key.slice(PREFIX.length), times };
      await group.until(
        `${key} starts`,
        async () => (await group.serving[0]?.call("Start", request))?.ok,
      );
    }
  };
  await Promise.all(Array.from({ length: SETTERS }, startAll));
  return alarms;
}

/** Polls `hedgerow alarms` at a follower, and the leader's metric, until both show all charges. */
async function watchAsOperator(group: PodGroup, follower: Node) {
  const listedAt = new Map<string, number>();
  const samples: MetricSample[] = [];
  await group.until("the operator sees all charges", async () => {
    await Bun.sleep(POLL_MS);
    const value = await (await group.leader()).metric(METRIC);
    samples.push({ at: Date.now(), value });
    for (const [, key = ""] of (await hedgerow(follower, "alarms")).matchAll(LISTED))
      if (!listedAt.has(key)) listedAt.set(key, Date.now());
    return listedAt.size === KEYS.length && value === KEYS.length;
  });
  return { listedAt, samples };
}

/** Repairs the bank, and runs `alarms retry` once. Returns the time from that command until all charges are stored. */
async function repairAndRetry(group: PodGroup, follower: Node) {
  await Promise.all(group.serving.map((service) => service.call("Repair", {})));
  const stopwatch = new Stopwatch();
  const output = await hedgerow(follower, "alarms", "retry", PREFIX);
  const charges = await group.until("all charges are stored", async () => {
    if (eventsOf(group, "charged").length < KEYS.length) return null;
    const states = await group.readStates<{ charges: number }>(PREFIX);
    const counts = KEYS.map((key) => states.get(key)?.charges);
    return counts.every(Boolean) ? counts : null;
  });
  const duration = stopwatch.read();
  expect(new Set(charges)).toEqual(new Set([1]));
  return { duration, output };
}

POSTGRES.describe(`one alarm of each of ${KEYS.length} actors fails`, () => {
  const test = realTimeTests(RUN_MS);

  test("the others are on time, the operator sees each error, and `alarms retry` fires all at once", async () => {
    const postgres = await PostgresServer.start();
    atEnd(() => postgres[Symbol.asyncDispose]());
    const flags = ["--state-prefix", PREFIX];
    const group = await startLocalPods(postgres.host, flags, [SERVICE, SERVICE, SERVICE]);
    const leader = await group.leader();
    const follower = group.nodes.find((node) => node !== leader) as Node;
    // A first round shows how long this machine needs to set all alarms.
    const setup = new Stopwatch();
    await startActors(group, Date.now() + DAY_MS);
    const chargeAt = Date.now() + Math.ceil(2 * setup.read().ms);
    const firstAlarms = await startActors(group, chargeAt);
    if (Date.now() > chargeAt) throw new Inconclusive("the charges were due before all were set");
    await Bun.sleep(new Date(chargeAt));

    const stopwatch = new Stopwatch();
    const { listedAt, samples } = await watchAsOperator(group, follower);
    await Bun.sleep(new Date(chargeAt + OUTAGE_MS));
    const outage = stopwatch.read();
    const retry = await repairAndRetry(group, follower);

    const healthy = firstAlarms.flatMap((alarm) =>
      [0, 1, 2].map((n) => ({ ...alarm, dueAt: alarm.dueAt + n * PERIOD_MS })),
    );
    const lateness = await group.until("all healthy alarms have run", () => {
      const summary = summaryOf(latenessOf(healthy, eventsOf<AlarmRun>(group, "alarm")));
      return summary.max < Infinity ? summary : null;
    });
    const failures = eventsOf(group, "declined");
    const secondFailures = secondFailuresOf(failures);
    const list = summaryOf(listDelaysOf(secondFailures, listedAt));
    const metric = summaryOf(metricDelaysOf(secondFailures, samples));
    const figures = { failures: failures.length, lateness, list, metric };
    console.log(`in ms: ${JSON.stringify(figures)}`);
    console.log(`${retry.output.trim()}; all stored after ${Math.round(retry.duration.ms)} ms`);

    expect(secondFailures).toHaveLength(KEYS.length);
    expect(lateness.min, "no alarm is early").toBeGreaterThanOrEqual(0);
    expectWithin("99 % of the healthy alarms", { ...outage, ms: lateness.p99 }, BOUNDS_MS.p99);
    expectWithin("all healthy alarms", { ...outage, ms: lateness.max }, BOUNDS_MS.late);
    expectWithin("the list shows each failure", { ...outage, ms: list.max }, BOUNDS_MS.shown);
    expectWithin("the metric counts each failure", { ...outage, ms: metric.max }, BOUNDS_MS.shown);
    expectWithin("all charges succeed", retry.duration, BOUNDS_MS.retried);
  });
});
