import { join } from "node:path";
import { until } from "../../kit/wait.ts";
import { Driver } from "../client-trial/driver.ts";

export const COUNTERS = "counters/";
/** The flags of nodes for these workers. */
export const COUNTER_FLAGS = ["--workers", "--state-prefix", COUNTERS];
const PROCESSES = 3;
const DRIVER = join(import.meta.dir, "many-workers.mjs");
const START_MS = 90_000;

export interface ManyWorkersOptions {
  /** A multiple of three. */
  readonly workers: number;
  /** The mean milliseconds of a slow handler. */
  readonly slowMs?: number;
  readonly maxConcurrentAlarms?: number | undefined;
}

export interface WorkerCounts {
  /** The workers that have run `add` since the last reset. */
  readonly served: number;
  /** The slow handlers that have ended. */
  readonly ended: number;
  /** The milliseconds that all slow handlers together have run so far. */
  readonly busyMs: number;
}

/**
 * Workers of a counter, in three processes of Node. The method `add` returns the new count. `work` is slow, and `repeat`
 * sets a slow alarm that sets itself again.
 */
export class ManyWorkers implements AsyncDisposable {
  private constructor(private readonly drivers: readonly Driver<{ event: string }>[]) {}

  /** Returns when all have attached. */
  static async start(url: string, options: ManyWorkersOptions): Promise<ManyWorkers> {
    await using starting = new AsyncDisposableStack();
    const each = JSON.stringify({ ...options, workers: options.workers / PROCESSES });
    const drivers = Array.from({ length: PROCESSES }, (_, i) =>
      starting.use(new Driver(["node", DRIVER, each], `process-${i}`, [], [url])),
    );
    for (const driver of drivers) {
      await until(`${driver.name} attaches`, () => driver.events[0] ?? !driver.running, START_MS);
      if (!driver.running) throw new Error(driver.report);
    }
    starting.move();
    return new ManyWorkers(drivers);
  }

  get report(): string {
    return this.drivers.map(({ report }) => report).join("\n");
  }

  /** With "Reset", `served` then begins again at 0. */
  async counts(method: "Read" | "Reset" = "Read"): Promise<WorkerCounts> {
    const sums = { served: 0, ended: 0, busyMs: 0 };
    const calls = this.drivers.map((driver) => driver.call<WorkerCounts>(method, {}));
    for (const answer of await Promise.all(calls)) {
      if (!answer.ok) throw new Error(answer.message);
      for (const name of ["served", "ended", "busyMs"] as const) sums[name] += answer.value[name];
    }
    return sums;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.drivers.map((driver) => driver[Symbol.asyncDispose]()));
  }
}
