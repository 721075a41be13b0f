// Hundreds of workers on three nodes with the manifest's memory limit and the default lease.
import { expect, test } from "bun:test";
import { connect, textOf } from "../../src/client/node.ts";
import { atEnd } from "../kit/at-end.ts";
import { MemoryLimit } from "../kit/memory-limit.ts";
import { scaled } from "../kit/scaled.ts";
import { until } from "../kit/wait.ts";
import { POSTGRES } from "../process/stores.ts";
import { BalancedCluster } from "./balanced-cluster.ts";
import { LIMIT_MIB } from "./bulk-trial/limited-nodes.ts";
import { COUNTER_FLAGS, COUNTERS, ManyWorkers } from "./worker-trial/many-workers.ts";

const WORKERS = 3 * scaled(100);
const CALLERS = 16;
/** So many that each worker gets some. */
const KEYS = 20 * WORKERS;
const WAIT_MS = 120_000;
const POLL_MS = 200;
/** Longer than the default lease. */
const EXPIRY_MS = 6_000;
const TIMEOUT_MS = 600_000;
/** A node logs one of these for each attachment that expires. Its metric would end with its process. */
const EXPIRY = /an attachment has expired|an attached process stopped renewing/g;

/** Calls the counters through the balancer. Each caller has keys of its own, so it knows each reply in advance. */
class CounterLoad implements AsyncDisposable {
  readonly failures: string[] = [];
  calls = 0;
  longestMs = 0;
  #isStopping = false;
  readonly #callers: Promise<void>[];

  constructor(url: string) {
    this.#callers = Array.from({ length: CALLERS }, (_, caller) => this.#call(url, caller));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#callers);
  }

  async #call(url: string, caller: number): Promise<void> {
    const cluster = connect(url);
    const keys = Math.ceil(KEYS / CALLERS);
    for (let n = 0; !this.#isStopping; n++) {
      const [key, startedAt] = [`${COUNTERS}${caller}-${n % keys}`, performance.now()];
      const reply = await cluster
        .sendToOwner(key, '{"method":"add","args":[]}')
        .then(textOf, String);
      if (reply !== `${1 + Math.floor(n / keys)}`) this.failures.push(`${key}: ${reply}`);
      this.longestMs = Math.max(this.longestMs, Math.round(performance.now() - startedAt));
      this.calls++;
    }
    await cluster.close();
  }
}

async function startScene() {
  const limits: MemoryLimit[] = [];
  const balanced = await BalancedCluster.start({
    flags: COUNTER_FLAGS,
    lease: "",
    store: await POSTGRES.make(),
    placeFields() {
      const limit = new MemoryLimit(LIMIT_MIB);
      atEnd(() => limit[Symbol.dispose]());
      limits.push(limit);
      return { within: limit.prefix };
    },
  });
  atEnd(() => balanced[Symbol.asyncDispose]());
  const workers = await ManyWorkers.start(balanced.url, { workers: WORKERS });
  atEnd(() => workers[Symbol.asyncDispose]());
  const log = () => balanced.cluster.nodes.map(({ stderr }) => stderr).join("");
  return { balanced, workers, limits, countExpiries: () => log().match(EXPIRY)?.length ?? 0 };
}

POSTGRES.describe(`${WORKERS} workers`, () => {
  test(
    "a rollout of the nodes lets no attachment expire, and fails no call",
    async () => {
      const { balanced, workers, limits, countExpiries } = await startScene();
      const untilAllServe = async () => {
        await workers.counts("Reset");
        const allServe = async () => {
          await Bun.sleep(POLL_MS);
          return (await workers.counts()).served === WORKERS;
        };
        await until("each worker gets steps", allServe, WAIT_MS);
      };
      const load = new CounterLoad(balanced.url);
      try {
        await untilAllServe();
        console.log(`the nodes' stops took ${(await balanced.rollOut()).map(Math.round)} ms`);
        await untilAllServe();
      } finally {
        await load[Symbol.asyncDispose]();
      }
      const peaksMib = limits.map(({ peakMib }) => peakMib);
      console.log(JSON.stringify({ calls: load.calls, longestMs: load.longestMs, peaksMib }));
      expect(load.failures, workers.report).toEqual([]);
      const { nodes } = balanced.cluster;
      expect(await Promise.all(nodes.slice(0, 3).map((node) => node.exited()))).toEqual([0, 0, 0]);
      expect(balanced.cluster.living).toHaveLength(3);

      // An attachment that a worker has abandoned during the rollout expires only after its lease.
      const gauge = `hedgerow_prefix_workers{prefix="${COUNTERS}"}`;
      await Bun.sleep(EXPIRY_MS);
      for (const node of balanced.cluster.living) expect(await node.metric(gauge)).toBe(WORKERS);
      expect(countExpiries()).toBe(0);

      // The negative control: the attachments of killed processes are counted.
      await workers[Symbol.asyncDispose]();
      await until("all attachments expire", () => countExpiries() === WORKERS, WAIT_MS);
    },
    TIMEOUT_MS,
  );
});
