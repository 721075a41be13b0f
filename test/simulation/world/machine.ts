import type { Clock, Timer } from "../../../src/runtime/runtime.ts";
import type { Scheduler } from "./scheduler.ts";

/** The wall clock at the simulation's start, in microseconds since the epoch. */
const EPOCH_MICROS = 1_700_000_000_000_000;

/** Minimum milliseconds of a timer with a delay. A wait for a mere rounding error would otherwise let no time pass. */
const MIN_DELAY_MS = 1e-6;

/** Maximum error of a clock's rate. */
export const MAX_DRIFT = 0.05;

/**
 * The machine of one process: its clocks, and whether the process runs. After a pause, events from outside run before
 * timers, as on real machines.
 */
export class Machine implements Clock {
  /** Machines with one rate show the same time. */
  readonly bootId: string;
  alive = true;
  #paused = false;
  #arrivals: (() => void)[] = [];
  #dueTimers: (() => void)[] = [];
  /** Called at the end of the process. */
  readonly onKilled = new Set<() => void>();

  /** Called when a pause begins. Its result is called at the pause's end. */
  onPaused: (() => () => void) | null = null;
  #onResumed: (() => void) | undefined;

  /** `rate`: milliseconds of its clock per simulated millisecond. `wallOffMs`: error of its wall clock. */
  constructor(
    private readonly scheduler: Scheduler,
    readonly rate = 1,
    private wallOffMs = 0,
  ) {
    this.bootId = `simulated ${rate}`;
  }

  get paused(): boolean {
    return this.#paused;
  }

  now(): number {
    return this.scheduler.now * this.rate;
  }

  wallMicros(): number {
    return EPOCH_MICROS + Math.floor((this.now() + this.wallOffMs) * 1e3);
  }

  /** Changes the wall clock. */
  jump(ms: number): void {
    this.wallOffMs += ms;
  }

  schedule(ms: number, run: () => void): Timer {
    let cancelled = false;
    const due = () => {
      if (cancelled || !this.alive) return;
      if (this.#paused) this.#dueTimers.push(due);
      else run();
    };
    const timer = this.scheduler.after(ms > 0 ? Math.max(MIN_DELAY_MS, ms / this.rate) : 0, due);
    return {
      cancel() {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  /** Delivers an event from outside: a request or a response. */
  arrive(run: () => void): void {
    if (!this.alive) return;
    if (this.#paused) this.#arrivals.push(() => this.arrive(run));
    else run();
  }

  pause(): void {
    if (!this.#paused) this.#onResumed = this.onPaused?.();
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#onResumed?.();
    for (const run of [...this.#arrivals.splice(0), ...this.#dueTimers.splice(0)]) {
      this.scheduler.after(0, () => {
        if (this.alive) run();
      });
    }
  }

  kill(): void {
    this.alive = false;
    for (const notify of this.onKilled) notify();
    this.onKilled.clear();
  }

  /** Returns a machine for the next process, with the same clocks. */
  successor(): Machine {
    return new Machine(this.scheduler, this.rate, this.wallOffMs);
  }
}
