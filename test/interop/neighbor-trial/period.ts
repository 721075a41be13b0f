import { percentile } from "../../simulation/swarm/experiments.ts";
import type { DriverEvent } from "./drivers.ts";
import { isRefusal, type Load } from "./loads.ts";

/** The record of a time in which the neighbor is alone, or beside one load. */
export class Period {
  readonly startedAt = Date.now();
  /** Violations of the rule, one line each. */
  readonly harms = new Set<string>();
  readonly latenciesMs: number[] = [];
  runs = 0;
  missedRuns = 0;
  attachments = 0;
  isGranted = false;
  /** null until the load has ended. */
  loaded: { readonly rounds: number; readonly refusals: number } | null = null;

  /** The node's highest anonymous memory. */
  peakMb = 0;
  #lastRunTime: number | null = null;

  constructor(
    readonly name: string,
    private readonly load: Load | null,
  ) {}

  /** Begins the next period. A missed run counts for the period of the run after it. */
  next(name: string, load: Load | null): Period {
    const next = new Period(name, load);
    next.#lastRunTime = this.#lastRunTime;
    return next;
  }

  record(event: DriverEvent): void {
    switch (event.event) {
      case "attached":
        this.attachments++;
        break;
      case "called":
        this.latenciesMs.push(event.ms);
        if (event.error !== undefined) this.harms.add(`${event.name} failed with ${event.error}`);
        break;
      case "ran":
        this.runs++;
        if (this.#lastRunTime !== null)
          this.missedRuns += (event.time - this.#lastRunTime) / 1e3 - 1;
        this.#lastRunTime = event.time;
        break;
      case "lost":
        this.harms.add(`the ${event.name} was lost`);
        break;
      case "granted":
        this.isGranted = true;
        if (event.error !== undefined) this.harms.add(`the wait failed with ${event.error}`);
        break;
      case "loaded": {
        const failures = event.errors.filter((error) => !this.load || !isRefusal(this.load, error));
        for (const error of failures) this.harms.add(`the load failed with ${error}`);
        if (event.rounds === 0) this.harms.add("the load finished no round");
        this.loaded = { rounds: event.rounds, refusals: event.errors.length - failures.length };
      }
    }
  }

  /** The figures up to now, in one line. */
  describe(): string {
    const ascending = this.latenciesMs.toSorted((a, b) => a - b);
    const ms = (share: number) => `${percentile(ascending, share).toFixed(1)} ms`.padStart(9);
    const figures = [
      `p50 ${ms(0.5)}, p99 ${ms(0.99)}, max ${ms(1)} of ${ascending.length} calls`,
      `${this.runs} runs, ${this.missedRuns} missed, in ${((Date.now() - this.startedAt) / 1e3).toFixed(1)} s`,
      ...(this.loaded
        ? [`load: ${this.loaded.rounds} rounds, ${this.loaded.refusals} refused`]
        : []),
      `node: ${Math.round(this.peakMb)} MB`,
    ];
    return `${this.name.padEnd(14)}${figures.join("; ")}`;
  }
}
