// A node that makes all kinds of calls for some time.
import { heapStats } from "bun:jsc";
import { readFileSync } from "node:fs";
import { Failures, serveParent } from "../../../unit/node/load-child.ts";

export interface SteadyLoad {
  readonly seconds: number;
  /** Number of concurrent callers. */
  readonly callers: number;
}

export interface SteadyOutcome {
  readonly calls: number;
  readonly failures: Record<string, number>;
  /** 99 % of all event loop turns were shorter, in milliseconds. */
  readonly turnP99Ms: number;
  readonly longestTurnMs: number;
  /** Memory after a garbage collection. */
  readonly heapMb: number;
  readonly residentMb: number;
}

const KEYS = 100;
/** Longer turns are counted as this many milliseconds. */
const MAX_TURN_MS = 10_000;
const LOOK_MS = 5;
const READINGS = { count: 6, everyMs: 400 };

/** Milliseconds for which this thread waited for a processor. */
function delayedMs(): number {
  return Number(readFileSync("/proc/thread-self/schedstat", "utf8").split(" ")[1]) / 1e6;
}

/** Measures event loop turns, without the time that other processes used. */
class TurnTimes {
  /** Number of turns by their duration in milliseconds. */
  readonly #counts = new Uint32Array(MAX_TURN_MS + 1);
  readonly #timer: Timer;
  #count = 0;
  #last = performance.now();
  #lastDelayed = delayedMs();

  constructor() {
    this.#timer = setInterval(() => this.#look(), LOOK_MS);
  }

  stop(): { p99Ms: number; longestMs: number } {
    clearInterval(this.#timer);
    let p99Ms = 0;
    for (let seen = 0; seen < 0.99 * this.#count; p99Ms++) seen += this.#counts[p99Ms] as number;
    return { p99Ms, longestMs: this.#counts.findLastIndex((count) => count > 0) };
  }

  #look(): void {
    const [now, delayed] = [performance.now(), delayedMs()];
    const turnMs = now - this.#last - (delayed - this.#lastDelayed) - LOOK_MS;
    (this.#counts[Math.min(MAX_TURN_MS, Math.max(0, Math.round(turnMs)))] as number)++;
    this.#count++;
    [this.#last, this.#lastDelayed] = [now, delayed];
  }
}

/** Memory of the process without mapped files. */
function residentMb(): number {
  const status = readFileSync("/proc/self/status", "utf8");
  return (Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024) / 1e6;
}

/** The allocator returns freed pages with a delay, so a single reading may be 70 MB too high. */
async function settledResidentMb(): Promise<number> {
  let leastMb = Number.POSITIVE_INFINITY;
  for (let i = 0; i < READINGS.count; i++) {
    Bun.gc(true);
    Bun.shrink();
    await Bun.sleep(READINGS.everyMs);
    leastMb = Math.min(leastMb, residentMb());
  }
  return leastMb;
}

function heapMb(): number {
  for (let i = 0; i < 3; i++) Bun.gc(true);
  Bun.shrink();
  const { heapSize, extraMemorySize } = heapStats();
  return (heapSize + extraMemorySize) / 1e6;
}

const options = { onSend: (data: Uint8Array) => data, keepVersions: 10 };

await serveParent(options, async (node, { seconds, callers }: SteadyLoad) => {
  const kinds = [
    (key: string) => node.put(key, `value of ${key}`),
    (key: string) => node.get(key),
    (key: string) => node.send(key),
    async (_: string, owner: string) => (await node.lock(owner).acquire()).release(),
    async (key: string, owner: string) =>
      (await node.semaphore(key, 1_000).acquire({ owner })).release(),
  ];
  const failures = new Failures();
  const end = performance.now() + seconds * 1e3;
  let calls = 0;
  const turns = new TurnTimes();
  const caller = async (first: number) => {
    for (let i = first; performance.now() < end; i++) {
      const call = kinds[i % kinds.length] as (typeof kinds)[number];
      await call(`key-${i % KEYS}`, `${process.pid}-${first}`).catch(failures.add);
      calls++;
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, i) => caller(i)));
  const { p99Ms, longestMs } = turns.stop();
  return {
    ...{ calls, failures: failures.counts, turnP99Ms: p99Ms, longestTurnMs: longestMs },
    heapMb: heapMb(),
    residentMb: await settledResidentMb(),
  } satisfies SteadyOutcome;
});
