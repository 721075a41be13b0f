// Many keys expire at one moment, while callers put other keys. Each expiry writes a tombstone, and a row that hides the key's
// history. These inserts take a share of each commit, for which the other puts wait. `--with 18001a7e6` adds that
// release's nodes, from its source.
import { join } from "node:path";
import type { HedgerowNode } from "../../src/index.ts";
import { LAST_RELEASE } from "../../test/kit/released.ts";
import { joined, startNodes } from "../contenders/node.ts";
import type { Benchmark, Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { VALUE } from "../harness/keys.ts";
import type { Server } from "../harness/pair.ts";
import { waitUntil } from "../harness/processes.ts";
import { alwaysAtMost, atLeast, atLeastOf, timesAsFast } from "../harness/targets.ts";
import { buildRelease } from "./client/client-drivers.ts";

const OURS = "ours, from a follower";
const KEYS = 100_000;
/** Milliseconds from the first put to the moment at which all keys are due. */
const DUE_AFTER_MS = 25_000;
const WAIT_MS = 60_000;

/** Calls `work` for each key's index, 256 at a time. */
async function forAllKeys(work: (index: number) => Promise<void>): Promise<void> {
  let next = 0;
  const caller = async () => {
    while (next < KEYS) await work(next++);
  };
  await Promise.all(Array.from({ length: 256 }, caller));
}

/** Puts other keys with 16 callers until `done` settles. */
async function putDuring(node: HedgerowNode, done: Promise<unknown>): Promise<Sample> {
  const times = new Histogram();
  const start = performance.now();
  let puts = 0;
  let isDone = false;
  const caller = async () => {
    while (!isDone) {
      const sentAt = performance.now();
      await node.put(`other/${puts++ % 10_000}`, VALUE);
      times.record(performance.now() - sentAt);
    }
  };
  await Promise.all([done.finally(() => (isDone = true)), ...Array.from({ length: 16 }, caller)]);
  return { perSecond: (puts * 1e3) / (performance.now() - start), p99Ms: times.quantile(0.99) };
}

async function expireAll(node: HedgerowNode, prefix: string): Promise<Sample> {
  const dueAt = performance.now() + DUE_AFTER_MS;
  /** The end of each key's ttl, and below its tombstone's time, by the database's clock. */
  const endsAt = new Float64Array(KEYS);
  await forAllKeys(async (i) => {
    const ttl = Math.max(1_000, Math.ceil(dueAt - performance.now()));
    endsAt[i] = (await node.put(prefix + i, VALUE, { ttl })).timestamp + ttl * 1e3;
  });
  const purgedAt = async (i: number) => {
    let timestamp = 0;
    await waitUntil(`${prefix}${i} is purged`, WAIT_MS, async () => {
      const [newest] = await node.get(prefix + i, { limit: -1 });
      if (newest?.value === "") timestamp = newest.timestamp;
      return timestamp > 0;
    });
    return timestamp;
  };
  await Bun.sleep(Math.max(0, dueAt - performance.now()));
  const last = endsAt.indexOf(endsAt.reduce((a, b) => Math.max(a, b)));
  const puts = await putDuring(node, purgedAt(last));
  let [earliest, latest] = [Infinity, -Infinity];
  await forAllKeys(async (i) => {
    const lateSeconds = ((await purgedAt(i)) - (endsAt[i] as number)) / 1e6;
    [earliest, latest] = [Math.min(earliest, lateSeconds), Math.max(latest, lateSeconds)];
  });
  return { latest, earliest, ...puts };
}

/** The benchmark on the store of this leader. A round takes about 45 s. */
export function expiryBenchmark(
  startLeader: (library: string) => Promise<Server>,
  limits: Readonly<Partial<Record<"latest" | "p99Ms", number>>>,
): Benchmark {
  const start = async (library = "") => {
    await using stack = new AsyncDisposableStack();
    const { info } = stack.use(await startLeader(library));
    const node = stack.use(await joined(info, 2));
    const running = stack.move();
    let round = 0;
    return {
      measure: () => expireAll(node, `round-${round++}/`),
      [Symbol.asyncDispose]: () => running.disposeAsync(),
    };
  };
  const released = LAST_RELEASE.name;
  const startReleased = async () => start(join(await buildRelease(LAST_RELEASE), "src/index.ts"));
  return {
    summary: "100,000 keys whose ttl ends at one moment, while 16 callers put other keys",
    cases: [
      {
        title: "from the end of a key's ttl to its tombstone",
        metrics: [
          { key: "latest", title: "latest, s", digits: 2 },
          { key: "earliest", title: "earliest, s", digits: 3 },
          { key: "perSecond", title: "other puts/s", digits: 0 },
          { key: "p99Ms", title: "their p99 ms", digits: 1 },
        ],
        contenders: [
          { name: OURS, role: "ours", start: () => start() },
          { name: released, role: "peer", isOptional: true, start: startReleased },
        ],
        targets: [
          ...Object.entries(limits).map(([key, limit]) => alwaysAtMost(OURS, limit, key)),
          atLeast(OURS, 0, "earliest"),
          timesAsFast(OURS, 0.95, released, "latest"),
          atLeastOf(OURS, 0.95, released),
        ],
        warmUpSeconds: 0,
      },
    ],
  };
}

export const benchmark = expiryBenchmark(
  (library) => startNodes(1, undefined, undefined, library),
  { latest: 10 },
);
