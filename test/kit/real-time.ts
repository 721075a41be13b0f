// Time bounds on a machine that may stall. A missed bound fails the test, unless a measured stall explains the delay.
// Such a run is inconclusive and repeats itself. No other failure is ever repeated. Imports nothing of src.
import { beforeEach, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { closeAll } from "./at-end.ts";
import { until } from "./wait.ts";

export const MAX_RUNS = 5;
/** Maximum milliseconds to wait for a condition that has missed its bound. */
const GIVE_UP_MS = 30_000;
const TICK_MS = 50;

/** The run has shown neither a violation nor the promise. Throw it only after the run's checks of safety. */
export class Inconclusive extends Error {}

export interface Duration {
  readonly ms: number;
  /** The part of `ms` in which the machine delayed processes. */
  readonly stalledMs: number;
}

/** Files in which Linux counts the time that processes have waited for a processor or a disk. */
const PRESSURE_FILES = ["/proc/pressure/cpu", "/proc/pressure/io"].filter(existsSync);

function waitedMs(file: string): number {
  return Number(/^some .* total=(\d+)/.exec(readFileSync(file, "utf8"))?.[1]) / 1e3;
}

/** Late timers also show the suspension of a whole virtual machine, which Linux does not count. */
let lateMs = 0;
let tickedAt = performance.now();
function tick(): number {
  const now = performance.now();
  lateMs += Math.max(0, now - tickedAt - 2 * TICK_MS);
  tickedAt = now;
  return lateMs;
}
setInterval(tick, TICK_MS).unref();

const stallCounters = (): number[] => [tick(), ...PRESSURE_FILES.map(waitedMs)];

export class Stopwatch {
  readonly #counters = stallCounters();
  readonly #startedAt = performance.now();

  read(): Duration {
    const ms = performance.now() - this.#startedAt;
    const stalls = stallCounters().map((total, i) => total - (this.#counters[i] as number));
    return { ms, stalledMs: Math.max(...stalls) };
  }
}

/** Waits until the condition holds, and returns how long that took. */
export async function timeUntil(
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<Duration> {
  const stopwatch = new Stopwatch();
  await until(what, condition, GIVE_UP_MS);
  return stopwatch.read();
}

/** Throws if the duration reaches the bound: `Inconclusive` if its stall explains that. */
export function expectWithin(what: string, { ms, stalledMs }: Duration, boundMs: number): void {
  if (ms < boundMs) return;
  const took = `${Math.round(ms)} ms, while the machine stalled for ${Math.round(stalledMs)} ms`;
  const message = `${what}: not within ${boundMs} ms but ${took}`;
  throw ms - stalledMs < boundMs ? new Inconclusive(message) : new Error(message);
}

/** Waits for a condition that must hold within the bound. Throws like `expectWithin`. */
export async function within(
  what: string,
  boundMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  expectWithin(what, await timeUntil(what, condition), boundMs);
}

/** Runs a check of progress that a stall of `toleratedMs` may break. Never pass a check of safety. */
export function unlessStalled(
  { stalledMs }: Duration,
  toleratedMs: number,
  check: () => void,
): void {
  try {
    check();
  } catch (cause) {
    if (stalledMs < toleratedMs) throw cause;
    throw new Inconclusive(`the machine stalled for ${Math.round(stalledMs)} ms: ${cause}`);
  }
}

/** Like `Promise.all`, but waits for all parts of a run: an inconclusive part must not hide another's violation. */
export async function allConclusive<T>(parts: readonly Promise<T>[]): Promise<T[]> {
  for (const outcome of await Promise.allSettled(parts)) {
    if (outcome.status === "rejected" && !(outcome.reason instanceof Inconclusive))
      throw outcome.reason;
  }
  return Promise.all(parts);
}

/** Calls `run` again while it throws `Inconclusive`, after `reset`. Throws the error of the last run. */
export async function conclusively(
  run: () => Promise<void>,
  reset: () => Promise<void> = async () => {},
): Promise<void> {
  for (let runs = 1; ; runs++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof Inconclusive) || runs === MAX_RUNS) throw error;
      process.stderr.write(`inconclusive: ${error.message.split("\n")[0]}\n`);
    }
    await reset();
  }
}

/**
 * Returns a `test` whose inconclusive runs repeat themselves. Each run has `runMs`. `setUp` is called before each
 * test of the enclosing block and before each repetition, and closes what it opens by `atEnd`.
 */
export function realTimeTests(
  runMs: number,
  setUp?: () => Promise<void>,
): (name: string, run: () => Promise<void>) => void {
  if (setUp !== undefined) beforeEach(setUp, runMs);
  const reset = async (): Promise<void> => {
    await closeAll();
    await setUp?.();
  };
  return (name, run) => test(name, () => conclusively(run, reset), MAX_RUNS * runMs);
}
