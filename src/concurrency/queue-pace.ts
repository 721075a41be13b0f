import { HedgerowError } from "../errors.ts";

/** Number of the latest periods that count, and the minimum for an estimate. */
const PERIODS = { kept: 16, min: 4 } as const;
/** Share of its timeout within which a call must be expected to end. The rest allows for an error of the estimate. */
const MAX_EXPECTED_SHARE = 0.75;
/** Factor for the time of one period. Steps that time out are measured too short. */
const PERIOD_MARGIN = 2;

/** Measures how fast the queue of one key moves, so a call that cannot end in time is refused at once. */
export class QueuePace {
  readonly #periods: { readonly ms: number; readonly calls: number; readonly name: string }[] = [];
  /** 0 until there is an estimate. */
  #msPerCall = 0;
  #msPerPeriod = 0;

  /** Milliseconds that a call needs once it is first, with a margin; 0 until there is an estimate. */
  get neededMs(): number {
    return PERIOD_MARGIN * this.#msPerPeriod;
  }

  /** Records that these many calls have ended in `ms` milliseconds. The longest period is left out, since it may be an outage. */
  record(ms: number, calls: number, name = ""): void {
    const periods = this.#periods;
    if (periods.push({ ms, calls, name }) > PERIODS.kept) periods.shift();
    if (periods.length < PERIODS.min) return;
    const longest = periods.reduce((a, b) => (b.ms / b.calls > a.ms / a.calls ? b : a));
    const sumMs = periods.reduce((sum, each) => sum + each.ms, -longest.ms);
    this.#msPerPeriod = sumMs / (periods.length - 1);
    this.#msPerCall = sumMs / periods.reduce((sum, each) => sum + each.calls, -longest.calls);
  }

  /** The names of the periods on which the estimate rests, such as their methods. */
  get names(): ReadonlySet<string> {
    return new Set(this.#periods.map(({ name }) => name));
  }

  /** Whether a call with `ahead` others before it should end within `timeoutMs`. */
  fits(ahead: number, timeoutMs: number): boolean {
    return (ahead + 1) * this.#msPerCall <= MAX_EXPECTED_SHARE * timeoutMs;
  }

  /** Throws `overloaded` unless a call with `ahead` others before it should end within `timeoutMs`. */
  check(key: string, ahead: number, timeoutMs: number): void {
    if (this.fits(ahead, timeoutMs)) return;
    const expectedMs = (ahead + 1) * this.#msPerCall;
    const problem = `${ahead} calls of ${JSON.stringify(key)} are ahead, which need about ${Math.round(expectedMs)} ms`;
    const why = `${problem}: send fewer, spread them over more keys, make the method faster, or declare the actor pure`;
    // The delay keeps nodes and clients from retries, which would only wait again.
    const extras = { retryDelayMs: Math.ceil(Math.max(1, timeoutMs)), facts: { why } };
    throw new HedgerowError("overloaded", `sendToOwner: not started, ${why}`, extras);
  }
}
