import { expect, test } from "bun:test";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { CallCounts } from "../../../src/observe/call-counts.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";

const CALLS = 10_000;
/** Rounds that measure the counting alone. They take a second in all, so no pause of the machine disturbs each. */
const ROUNDS = 150;
const CONCURRENT = 50;
/** Maximum share of a call's processor time. */
const MAX_SHARE = 0.03;

function processorNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1e3;
}

/** Nanoseconds of processor time per call in the best round, since other processes disturb some rounds. */
async function cost(rounds: number, run: () => Promise<unknown>): Promise<number> {
  let best = Infinity;
  for (let round = 0; round < rounds; round++) {
    const before = processorNs();
    await run();
    best = Math.min(best, (processorNs() - before) / CALLS);
  }
  return best;
}

/** Number of calls that the node has counted, including those to its store. */
async function countedCalls(node: Hedgerow): Promise<number> {
  const counts = (await node.metrics()).matchAll(/^hedgerow_(?:store_)?calls_total\{.*\} (\d+)$/gm);
  return [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
}

/** Nanoseconds for counting and timing one call. */
async function countingCost(): Promise<number> {
  const counts = new CallCounts(systemClock(), ["put"]);
  const put = async () => 1;
  const inTurn = (call: () => Promise<unknown>) => async () => {
    for (let i = 0; i < CALLS; i++) await call();
  };
  const bare = await cost(ROUNDS, inTurn(put));
  return (
    (await cost(
      ROUNDS,
      inTurn(() => counts.track("put", put)),
    )) - bare
  );
}

test("counting takes at most 3 % of a call's processor time", () =>
  inFolder(async (folder) => {
    const countingNs = await countingCost();
    await using node = await Hedgerow.start({
      store: `sqlite:${join(folder, "x.db")}`,
      address: "127.0.0.1:0",
      onSend: (data) => data,
    });
    await until("the node leads", () => node.isLeader);
    const calls = {
      put: (i: number) => node.put(`key-${i % 100}`, "value"),
      get: (i: number) => node.get(`key-${i % 100}`),
      send: () => node.send("message"),
    };
    for (const [name, call] of Object.entries(calls)) {
      const before = await countedCalls(node);
      const caller = async (first: number) => {
        for (let i = first; i < CALLS; i += CONCURRENT) await call(i);
      };
      const callNs = await cost(3, () =>
        Promise.all(Array.from({ length: CONCURRENT }, (_, i) => caller(i))),
      );
      const counted = ((await countedCalls(node)) - before) / (3 * CALLS);
      const share = (counted * countingNs) / callNs;
      console.log(
        `${name}: ${(share * 100).toFixed(2)} % (${counted.toFixed(2)} x ${Math.round(countingNs)} of ${Math.round(callNs)} ns)`,
      );
      expect(counted).toBeGreaterThanOrEqual(1);
      expect(share).toBeLessThan(MAX_SHARE);
    }
  }));
