/** Maximum attempts in one call of `passTime`. An alarm that fails for a year has 52,569 with the default pauses. */
const MAX_ATTEMPTS = 100_000;
/** Maximum attempts in a row between which no time passes. */
const MAX_ATTEMPTS_AT_ONCE = 10_000;

/** Ends a call of `passTime` whose chain of alarms would never end. */
export class AttemptBudget {
  #attempts = 0;
  #attemptsAtOnce = 0;
  #lastMs = -Infinity;

  /** Counts an attempt of the alarm or activity with this title at this time. Throws `RangeError` beyond the limits. */
  spend(title: string, timeMs: number): void {
    this.#attemptsAtOnce = timeMs > this.#lastMs ? 1 : this.#attemptsAtOnce + 1;
    this.#lastMs = timeMs;
    if (this.#attemptsAtOnce > MAX_ATTEMPTS_AT_ONCE) {
      const problem = `${title} is still due after ${MAX_ATTEMPTS_AT_ONCE} attempts in which no time has passed`;
      throw new RangeError(`passTime: ${problem}: end the chain of alarms, or give it a delay`);
    }
    if (++this.#attempts > MAX_ATTEMPTS) {
      const problem = `${title} is still due after ${MAX_ATTEMPTS} attempts`;
      const fix = "end the chain of alarms, or let less time pass in one call";
      throw new RangeError(`passTime: ${problem}: ${fix}`);
    }
  }
}
