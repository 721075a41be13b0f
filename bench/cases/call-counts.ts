// The share of a call's CPU time that a node spends on counting and timing the call, and its calls to the store.
import { Hedgerow } from "../../src/hedgerow.ts";
import { CallCounts } from "../../src/observe/call-counts.ts";
import { systemClock } from "../../src/runtime/system.ts";
import { newFile } from "../contenders/node.ts";
import type { Benchmark, Contender, Sample } from "../harness/harness.ts";
import { waitUntil } from "../harness/processes.ts";
import { atLeast, atMost } from "../harness/targets.ts";

const CALLS = 10_000;
/** Runs that measure the counting alone. They take a second in all, so no pause of the machine disturbs each. */
const COUNTING_RUNS = 150;
const CALLERS = 50;
const MAX_PERCENT = 3;

type NodeCall = (node: Hedgerow, i: number) => Promise<unknown>;

const NODE_CALLS: Readonly<Record<string, NodeCall>> = {
  put: (node, i) => node.put(`key-${i % 100}`, "value"),
  get: (node, i) => node.get(`key-${i % 100}`),
  send: (node) => node.send("message"),
};

function processorNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1e3;
}

/** Nanoseconds of CPU time per call in the best run, since other processes disturb some runs. */
async function cost(runs: number, run: () => Promise<unknown>): Promise<number> {
  let best = Infinity;
  for (let i = 0; i < runs; i++) {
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
  const costInTurn = (call: () => Promise<unknown>) =>
    cost(COUNTING_RUNS, async () => {
      for (let i = 0; i < CALLS; i++) await call();
    });
  const bare = await costInTurn(put);
  return (await costInTurn(() => counts.track("put", put))) - bare;
}

async function measure(node: Hedgerow, call: NodeCall, countingNs: number): Promise<Sample> {
  const before = await countedCalls(node);
  const caller = async (_: unknown, first: number) => {
    for (let i = first; i < CALLS; i += CALLERS) await call(node, i);
  };
  const callNs = await cost(1, () => Promise.all(Array.from({ length: CALLERS }, caller)));
  const counted = ((await countedCalls(node)) - before) / CALLS;
  return { percent: (100 * counted * countingNs) / callNs, counted, countingNs, callNs };
}

let measuredCounting: Promise<number> | undefined;

function contender([name, call]: [string, NodeCall]): Contender {
  return {
    name,
    role: "ours",
    async start() {
      measuredCounting ??= countingCost();
      const countingNs = await measuredCounting;
      await using stack = new AsyncDisposableStack();
      const { store } = await newFile(stack);
      const node = stack.use(
        await Hedgerow.start({ store, address: "127.0.0.1:0", onSend: (data) => data }),
      );
      await waitUntil("the node leads", 15_000, () => node.isLeader);
      const running = stack.move();
      return {
        measure: () => measure(node, call, countingNs),
        [Symbol.asyncDispose]: () => running.disposeAsync(),
      };
    },
  };
}

export const benchmark: Benchmark = {
  summary: "the share of a call's CPU time that its metrics take",
  cases: [
    {
      title: `${CALLERS} callers in the leader`,
      metrics: [
        { key: "percent", title: "%", digits: 2 },
        { key: "counted", title: "counts a call", digits: 2 },
        { key: "countingNs", title: "ns a count", digits: 0 },
        { key: "callNs", title: "ns a call", digits: 0 },
      ],
      contenders: Object.entries(NODE_CALLS).map(contender),
      targets: Object.keys(NODE_CALLS).flatMap((name) => [
        atMost(name, MAX_PERCENT, "percent"),
        atLeast(name, 1, "counted"),
      ]),
    },
  ],
};
