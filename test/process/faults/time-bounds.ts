// Tells a missed time bound from a machine that had no CPU to spare. Imports nothing of src.
import { expectWithin, Inconclusive, Stopwatch } from "../../kit/real-time.ts";
import { untilConclusive } from "../stores.ts";

/** Maximum runs of a test that stalls make inconclusive. */
export const MAX_RUNS = 3;

/** Checks the promised durations of one run. An inconclusive run goes on to its checks of safety. */
export class TimeBounds {
  /** False once a bound was missed by no more than the machine stalled. The run must then be repeated. */
  isConclusive = true;

  constructor(private readonly startStopwatch = (): Pick<Stopwatch, "read"> => new Stopwatch()) {}

  /** Returns the milliseconds that `work` took. Throws if they exceed the bound and stalls do not explain the excess. */
  async check(what: string, boundMs: number, work: () => Promise<unknown>): Promise<number> {
    const stopwatch = this.startStopwatch();
    await work();
    const duration = stopwatch.read();
    try {
      expectWithin(what, duration, boundMs);
    } catch (error) {
      if (!(error instanceof Inconclusive)) throw error;
      process.stderr.write(`inconclusive: ${error.message}\n`);
      this.isConclusive = false;
    }
    return Math.round(duration.ms);
  }
}

/** Runs a test, and repeats it if it has passed but for a bound that stalls explain. */
export function withTimeBounds(run: (bounds: TimeBounds) => Promise<void>): Promise<void> {
  return untilConclusive(MAX_RUNS, async () => {
    const bounds = new TimeBounds();
    await run(bounds);
    return bounds.isConclusive;
  });
}
