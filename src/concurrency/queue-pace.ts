import { HedgerowError } from "../errors.ts";
import { CALLER_MARGIN_MS } from "../runtime/operation.ts";

/** Number of the latest periods that count, and the minimum for an estimate. */
const PERIODS = { kept: 16, min: 4 } as const;
/** Share of its timeout within which a call must be expected to end. The rest allows for an error of the estimate. */
const MAX_EXPECTED_SHARE = 0.75;

interface Period {
  readonly ms: number;
  readonly calls: number;
  readonly name: string;
}

/** The averages of the periods with one name. */
export interface Estimate {
  readonly msPerCall: number;
  readonly msPerPeriod: number;
}

/** Measures how fast the queue of one key moves. Periods with different names, such as their methods, have separate estimates. */
export class QueuePace {
  readonly #periods: Period[] = [];
  /** null after a new period. */
  #estimates: Map<string, Estimate> | null = null;

  /** Records that these many calls have ended in `ms` milliseconds. */
  record(ms: number, calls: number, name = ""): void {
    if (this.#periods.push({ ms, calls, name }) > PERIODS.kept) this.#periods.shift();
    this.#estimates = null;
  }

  /** By name. A name with only one period has none. */
  get estimates(): ReadonlyMap<string, Estimate> {
    this.#estimates ??= estimatesOf(this.#periods);
    return this.#estimates;
  }

  /** 0 without an estimate. */
  msPerCall(name = ""): number {
    return this.estimates.get(name)?.msPerCall ?? 0;
  }
}

/** Leaves out each name's slowest period, since that may be an outage or a cold start. */
function estimatesOf(all: readonly Period[]): Map<string, Estimate> {
  const estimates = new Map<string, Estimate>();
  if (all.length < PERIODS.min) return estimates;
  for (const name of new Set(all.map((period) => period.name))) {
    const periods = all.filter((period) => period.name === name);
    if (periods.length === 1) continue;
    const slowest = periods.reduce((a, b) => (b.ms / b.calls > a.ms / a.calls ? b : a));
    const ms = periods.reduce((sum, each) => sum + each.ms, -slowest.ms);
    const calls = periods.reduce((sum, each) => sum + each.calls, -slowest.calls);
    estimates.set(name, { msPerCall: ms / calls, msPerPeriod: ms / (periods.length - 1) });
  }
  return estimates;
}

/** Throws `overloaded` unless a call should end within `timeoutMs`. It needs `expectedMs`, together with the `ahead` others before it. */
export function checkExpectedEnd(
  key: string,
  ahead: number,
  expectedMs: number,
  timeoutMs: number,
): void {
  if (expectedMs > MAX_EXPECTED_SHARE * timeoutMs)
    throw longQueueError(key, ahead, expectedMs, timeoutMs);
}

/** The error of a call that cannot end within `timeoutMs`. */
export function longQueueError(
  key: string,
  ahead: number,
  expectedMs: number,
  timeoutMs: number,
): HedgerowError {
  const problem = `${ahead} calls of ${JSON.stringify(key)} are ahead, which need about ${Math.round(expectedMs)} ms`;
  const why = `${problem}: send fewer, spread them over more keys, make the method faster, or declare the actor pure`;
  // The delay keeps nodes and clients from retries, which would only wait again.
  const extras = { retryDelayMs: Math.ceil(timeoutMs) + CALLER_MARGIN_MS, facts: { why } };
  return new HedgerowError("overloaded", `sendToOwner: not started, ${why}`, extras);
}
