// An actor's calls and cancellations while its activity runs, on three nodes with PostgreSQL.
import { expect } from "bun:test";
import { quantileOf } from "../../../bench/cases/postgres/state-cluster.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { judgesTime, realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";
import { Holders } from "./held-activities/holders.ts";

const MAX_LATENCY_RATIO = 1.2;
const MAX_CANCELLATION_MS = 1_000;
const CANCELLATIONS = 300;
const ACTORS = Array.from({ length: 24 }, (_, n) => n);
const OPTIONS = { capacity: 2 * CANCELLATIONS, postgres: { fsync: "on" } };

/** Begins slow work at these actors. Returns the function that ends it. */
type SlowWork = (holders: Holders, actors: readonly number[]) => Promise<() => Promise<unknown>>;

const activities: SlowWork = async (holders, actors) => {
  const ids = await Promise.all(actors.map((n) => holders.call<[string]>(n, "hold", [1])));
  await holders.untilReported("the activities run", ({ running }) => running === actors.length);
  return async () => {
    expect((await holders.report()).running).toBe(actors.length);
    await Promise.all(actors.map((n, i) => holders.call(n, "cancel", ids[i])));
    await holders.untilReported("the activities end", ({ running }) => running === 0);
  };
};

const alarms: SlowWork = async (holders, actors) => {
  const occupy = (isOccupied: boolean) =>
    Promise.all(actors.map((n) => holders.call(n, "occupy", [isOccupied])));
  await occupy(true);
  return () => occupy(false);
};

/**
 * Returns the median latency beside slow work, relative to that without. The calls alternate between both halves of the
 * actors, and the halves change roles. So neither the machine's speed nor a key's owner affects the ratio.
 */
async function measureLatencyRatio(
  holders: Holders,
  begin: SlowWork,
  rounds: number,
): Promise<number> {
  const latenciesMs = { usual: [] as number[], beside: [] as number[] };
  for (const half of [0, 1]) {
    const end = await begin(
      holders,
      ACTORS.filter((n) => n % 2 === half),
    );
    for (let round = 0; round < rounds; round++) {
      for (const n of ACTORS) {
        const startedAt = performance.now();
        await holders.call(n, "add");
        latenciesMs[n % 2 === half ? "beside" : "usual"].push(performance.now() - startedAt);
      }
    }
    await end();
  }
  const [usual, beside] = [quantileOf(latenciesMs.usual, 0.5), quantileOf(latenciesMs.beside, 0.5)];
  console.log(`median latency: usually ${usual.toFixed(2)} ms, now ${beside.toFixed(2)} ms`);
  return beside / usual;
}

describeWithPostgres("an actor whose activity runs", () => {
  const timedTest = realTimeTests(120_000);

  timedTest(
    "responds within 1.2 times its usual latency, unlike one whose alarm runs",
    async () => {
      await using holders = await Holders.start(OPTIONS);
      const ratio = await measureLatencyRatio(holders, activities, 30);
      const controlRatio = await measureLatencyRatio(holders, alarms, 3);
      if (!judgesTime()) return;
      expect(ratio).toBeLessThanOrEqual(MAX_LATENCY_RATIO);
      expect(controlRatio).toBeGreaterThan(MAX_LATENCY_RATIO);
    },
  );

  timedTest("signals a canceled attempt within 1 s at the 99th percentile", async () => {
    await using holders = await Holders.start(OPTIONS);
    const actors = Array.from({ length: CANCELLATIONS }, (_, n) => n);
    const ids = (
      await Promise.all(actors.map((n) => holders.call<[string]>(n, "hold", [1])))
    ).flat();
    await holders.untilReported("all run", ({ running }) => running === CANCELLATIONS);
    const stopwatch = new Stopwatch();
    // The cancellations span two polls of a worker. Each time includes the step's commit.
    const requestedAt = await Promise.all(
      actors.map(async (n) => {
        await Bun.sleep(Math.random() * 10_000);
        const time = performance.timeOrigin + performance.now();
        await holders.call(n, "cancel", [ids[n]]);
        return time;
      }),
    );
    await holders.untilReported("all end", ({ running }) => running === 0);
    const { signals, begun } = await holders.report();
    const waitsMs = ids.map((id, n) => (signals[id] as number) - (requestedAt[n] as number));
    const [p50, p99] = [quantileOf(waitsMs, 0.5), quantileOf(waitsMs, 0.99)];
    console.log(`cancellation: p50 ${p50.toFixed(0)} ms, p99 ${p99.toFixed(0)} ms`);
    expect([begun, Object.keys(signals).length]).toEqual([CANCELLATIONS, CANCELLATIONS]);
    unlessStalled(stopwatch.read(), MAX_CANCELLATION_MS / 2, () =>
      expect(p99).toBeLessThan(MAX_CANCELLATION_MS),
    );
  });
});
