import type { Sample } from "../../harness/harness.ts";
import { waitUntil } from "../../harness/processes.ts";
import type { Member } from "./cluster.ts";

const CALLERS = 64;
/** Pause of a caller between its puts, and between two probes, in milliseconds. */
const PAUSE_MS = 10;
const WATCH_DEADLINE_MS = 40_000;

/**
 * Callers that put through some members, each on a key of its own, and a watcher of the first caller's key on another
 * member. Probes are puts at a steady rate that wait for no response, so they find the first moment with a writer.
 */
export class PutLoad {
  /** For each caller: when each of its values was acknowledged. */
  readonly #acknowledged: Map<string, number>[] = [];
  /** When the watcher got each value. */
  readonly #watched = new Map<string, number>();
  readonly #endOfWatch = new AbortController();
  readonly #running: Promise<unknown>[] = [];
  readonly #watching: Promise<void>;
  #isOver = false;
  #measuresFrom = Infinity;
  #acceptedAt = 0;
  #openProbes = 0;
  readonly #figures = { gapMs: 0, longestPutMs: 0, failed: 0 };

  constructor(
    private readonly members: readonly Member[],
    private readonly prefix: string,
  ) {
    for (let caller = 0; caller < CALLERS; caller++) this.#running.push(this.#call(caller));
    this.#running.push(this.#probe());
    this.#watching = this.#watch();
  }

  /** Returns the present time. */
  startMeasuring(): number {
    this.#measuresFrom = this.#acceptedAt = performance.now();
    return this.#measuresFrom;
  }

  /** Ends the load. Figures that the members cannot tell are absent. */
  async end(): Promise<Sample> {
    this.#isOver = true;
    await Promise.all(this.#running);
    return { ...this.#figures, ...(await this.#endWatch()), ...(await this.#countLost()) };
  }

  async #call(caller: number): Promise<void> {
    const acknowledged = new Map<string, number>();
    this.#acknowledged[caller] = acknowledged;
    for (let n = 0; !this.#isOver; n++) {
      const startedAt = performance.now();
      const isAccepted = await this.#put(caller, this.#keyOf(caller), `${n}`);
      const now = performance.now();
      if (isAccepted) acknowledged.set(`${n}`, now);
      else this.#figures.failed++;
      if (now > this.#measuresFrom) {
        this.#figures.longestPutMs = Math.max(this.#figures.longestPutMs, now - startedAt);
      }
      await Bun.sleep(PAUSE_MS);
    }
  }

  async #probe(): Promise<void> {
    const probes: Promise<boolean>[] = [];
    while (!this.#isOver) {
      // Bun runs 256 requests at once, so probes pause while many are open.
      if (this.#openProbes < CALLERS * 2) probes.push(this.#sendProbe(probes.length));
      await Bun.sleep(PAUSE_MS);
    }
    await Promise.all(probes);
  }

  async #sendProbe(n: number): Promise<boolean> {
    this.#openProbes++;
    return this.#put(n, `${this.prefix}/probe-${n}`, "").finally(() => this.#openProbes--);
  }

  async #put(turn: number, key: string, value: string): Promise<boolean> {
    if (!(await this.#member(turn).put(key, value))) return false;
    const now = performance.now();
    if (now > this.#measuresFrom && !this.#isOver) {
      this.#figures.gapMs = Math.max(this.#figures.gapMs, now - this.#acceptedAt);
    }
    this.#acceptedAt = now;
    return true;
  }

  async #watch(): Promise<void> {
    const { signal } = this.#endOfWatch;
    try {
      for await (const value of this.#member(1).watch?.(this.#keyOf(0), signal) ?? []) {
        this.#watched.set(value, performance.now());
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async #endWatch(): Promise<Sample> {
    if (this.#member(1).watch === undefined) return {};
    const written = [...(this.#acknowledged[0] ?? [])];
    await waitUntil("the watcher has all values", WATCH_DEADLINE_MS, () =>
      written.every(([value]) => this.#watched.has(value)),
    );
    this.#endOfWatch.abort();
    await this.#watching;
    const delays = written.map(([value, at]) => {
      const watchedAt = this.#watched.get(value) as number;
      return watchedAt > this.#measuresFrom ? watchedAt - at : 0;
    });
    return { watchLateMs: Math.max(0, ...delays) };
  }

  /** Counts the acknowledged values that are not in their key's history exactly once. */
  async #countLost(): Promise<Sample> {
    const { history } = this.#member(0);
    if (history === undefined) return {};
    let lost = 0;
    for (const [caller, acknowledged] of this.#acknowledged.entries()) {
      const stored = Map.groupBy(await history(this.#keyOf(caller)), (value) => value);
      for (const value of acknowledged.keys()) if (stored.get(value)?.length !== 1) lost++;
    }
    return { lost };
  }

  #keyOf(caller: number): string {
    return `${this.prefix}/${caller}`;
  }

  #member(turn: number): Member {
    return this.members[turn % this.members.length] as Member;
  }
}
