// The promised durations of a run with faults. Imports nothing of src.
import {
  allConclusive,
  conclusively,
  type Duration,
  expectWithin,
  Stopwatch,
} from "../../kit/real-time.ts";

/** Measures durations during a run, and judges them after its checks of safety. */
export class TimeBounds {
  readonly #measured: [what: string, duration: Duration, boundMs: number][] = [];

  /** Returns the milliseconds that `work` took. */
  async measure(what: string, boundMs: number, work: () => Promise<unknown>): Promise<number> {
    const stopwatch = new Stopwatch();
    await work();
    const duration = stopwatch.read();
    this.#measured.push([what, duration, boundMs]);
    return Math.round(duration.ms);
  }

  /** Throws like `expectWithin`. */
  async judge(): Promise<void> {
    await allConclusive(this.#measured.map(async (each) => expectWithin(...each)));
  }
}

/** Runs a test and judges its durations. Repeats an inconclusive run. */
export function withTimeBounds(run: (bounds: TimeBounds) => Promise<void>): Promise<void> {
  return conclusively(async () => {
    const bounds = new TimeBounds();
    await run(bounds);
    await bounds.judge();
  });
}
