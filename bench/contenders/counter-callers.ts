// The callers of `bench actors` in Node: `PROGRAM hedgerow|restate|workerd URL...`. They use the URLs in turn.
// counter-round.ts has the protocol.
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, HedgerowError } from "hedgerow/client";
import { postJson } from "../cases/actors/counter-bed.ts";
import type { Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { closedLoop } from "../harness/load.ts";
import { COUNTERS } from "./counter-actors.ts";
import type { CounterRound } from "./counter-round.ts";

/** The timeout of an open loop's calls. A round must last for several of them. */
const OFFERED_TIMEOUT_MS = 1_000;
const PROBE_GAP_MS = 10;

const [system, ...urls] = process.argv.slice(2);
const clusters = system === "hedgerow" ? urls.map((url) => connect(url)) : [];
let turn = 0;
const nextCluster = () => clusters[turn++ % clusters.length] as (typeof clusters)[number];

function call(round: CounterRound, name: string): Promise<number> {
  const { actor = "pure", method = "add" } = round;
  const id = round.hasIds ? randomUUID() : undefined;
  if (system !== "hedgerow") {
    const path = system === "restate" ? `Counter/${name}/add` : name;
    return postJson(`${urls[0]}/${path}`, "{}", id === undefined ? {} : { "idempotency-key": id });
  }
  const counter = nextCluster().actor(COUNTERS[actor], name);
  const reply = (id === undefined ? counter : counter.with({ id }))[method]();
  return method === "reject" ? reply.catch(expectRejection) : reply;
}

function expectRejection(error: unknown): number {
  if (HedgerowError.is(error, "rejected")) return 0;
  throw error;
}

async function runClosedLoop(round: CounterRound): Promise<Sample> {
  const replies = Array.from({ length: round.keys }, (): number[] => []);
  const { calls, elapsedMs, latencies } = await closedLoop(async (n) => {
    const key = n % round.keys;
    const reply = await call(round, `${round.name}${key}`);
    replies[key]?.push(reply);
  }, round);
  const isConsecutive = (counts: number[]): boolean =>
    counts.sort((a, b) => a - b).every((count, i) => count - i === counts[0]);
  if ((round.method ?? "add").startsWith("add") && !replies.every(isConsecutive))
    throw new Error("a counter has lost a call, or has counted one twice");
  const histogram = new Histogram();
  histogram.add(latencies);
  return { calls, perSecond: (calls * 1e3) / elapsedMs, p50Ms: histogram.quantile(0.5) };
}

/** Counts only the replies within the round. `p50Ms` is the other key's latency. */
async function runOpenLoop(round: CounterRound, perSecond: number): Promise<Sample> {
  const { actor = "pure", method = "add", name, seconds } = round;
  const cluster = nextCluster();
  const busy = cluster.actor(COUNTERS[actor], name);
  const other = cluster.actor(COUNTERS[actor], `${name}other`);
  const startedAt = performance.now();
  const elapsedSeconds = (): number => (performance.now() - startedAt) / 1e3;
  const latencies = new Histogram();
  const probe = async (): Promise<void> => {
    while (elapsedSeconds() < seconds) {
      const before = performance.now();
      await other.add();
      latencies.record(performance.now() - before);
      await sleep(PROBE_GAP_MS);
    }
  };
  const ends = { served: 0, refused: 0, timedOut: 0 };
  const offer = async (): Promise<void> => {
    try {
      const id = round.hasIds ? { id: randomUUID() } : {};
      await busy.with({ ...id, timeoutMs: OFFERED_TIMEOUT_MS })[method]();
      if (elapsedSeconds() < seconds) ends.served++;
    } catch (error) {
      if (HedgerowError.is(error, "overloaded")) ends.refused++;
      else if (HedgerowError.is(error, "timeout", "outcome_unknown")) ends.timedOut++;
      else throw error;
    }
  };
  const probing = probe();
  const offers: Promise<void>[] = [];
  while (elapsedSeconds() < seconds) {
    while (offers.length < perSecond * elapsedSeconds()) offers.push(offer());
    await sleep(1);
  }
  await Promise.all([probing, ...offers]);
  const [calls, p50Ms] = [offers.length, latencies.quantile(0.5)];
  return { ...ends, calls, perSecond: ends.served / seconds, p50Ms };
}

console.log("{}");
for await (const line of createInterface({ input: process.stdin })) {
  const round: CounterRound = JSON.parse(line);
  const rate = round.offeredPerSecond;
  const sample = await (rate === undefined ? runClosedLoop(round) : runOpenLoop(round, rate));
  console.log(JSON.stringify(sample));
}
process.exit();
