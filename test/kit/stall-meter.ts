// The evidence that a busy machine, and not the product, has caused a symptom. It comes from Linux's scheduler, so a
// process that sleeps, hangs or computes measures no stall.
import { readdirSync, readFileSync } from "node:fs";
import { Inconclusive, Stopwatch, TIMED } from "./real-time.ts";

const SAMPLE_MS = 100;

/** A time in which a process could not run, by `Date.now`. */
export interface Stall {
  readonly from: number;
  readonly to: number;
}

/** Milliseconds between `from` and `to` that at least one stall covers. */
export function coveredMs(stalls: readonly Stall[], from: number, to: number): number {
  let [total, reached] = [0, from];
  for (const stall of stalls.toSorted((a, b) => a.from - b.from)) {
    const end = Math.min(stall.to, to);
    total += Math.max(0, end - Math.max(stall.from, reached));
    reached = Math.max(reached, end);
  }
  return total;
}

/** Returns the fallback if the process or thread has ended, or the system has no /proc. */
function unlessGone<T>(read: () => T, fallback: T): T {
  try {
    return read();
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) return fallback;
    throw error;
  }
}

const readProc = (path: string) => unlessGone(() => readFileSync(`/proc/${path}`, "latin1"), "");

/**
 * Records when this process or one of `processes` waited for a CPU or the disk, and when the hypervisor withheld a CPU.
 * A timed run is alone on the machine, so the test itself causes all other waits, and only the hypervisor counts.
 */
export class StallMeter implements Disposable {
  readonly #stalls: Stall[] = [];
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MS).unref();
  /** Total milliseconds in a run queue at the last sample, by thread. */
  readonly #queuedMs = new Map<string, number>();
  #waitingForDisk = new Set<number>();
  #sinceSample = new Stopwatch();

  /** `processes` returns those on the path of the checked calls. Each counts from the first sample that has it. */
  constructor(private readonly processes: () => Iterable<{ readonly pid: number }>) {
    this.#sample();
  }

  /**
   * Returns the error for a symptom that a stall of `toleratedMs` can cause. It is `Inconclusive` only if stalls
   * filled half of some period of twice that length between `from` and `to`: short waits add up in any long run.
   */
  errorFor(symptom: string, toleratedMs: number, from = 0, to = Infinity): Error {
    this.#sample();
    const periods = this.#stalls.map((stall) => {
      const end = Math.min(stall.to, to);
      return coveredMs(this.#stalls, Math.max(from, end - 2 * toleratedMs), end);
    });
    const stalledMs = Math.round(Math.max(0, ...periods));
    return stalledMs >= toleratedMs
      ? new Inconclusive(`the machine stalled for ${stalledMs} ms: ${symptom}`)
      : new Error(
          `${symptom}, while the machine stalled for only ${stalledMs} of ${2 * toleratedMs} ms`,
        );
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    const { ms, stalledMs: stolenMs } = this.#sinceSample.read();
    this.#sinceSample = new Stopwatch();
    const pids = TIMED ? [] : [process, ...this.processes()].map(({ pid }) => pid);
    const waits = [stolenMs, ...pids.flatMap((pid) => this.#newQueuedMs(pid))];
    const waitingForDisk = new Set(pids.filter((pid) => /\) D /.test(readProc(`${pid}/stat`))));
    if (!waitingForDisk.isDisjointFrom(this.#waitingForDisk)) waits.push(ms);
    this.#waitingForDisk = waitingForDisk;
    // Linux books a wait at its end, so it may have begun before the last sample.
    const [to, longestMs] = [Date.now(), Math.max(...waits)];
    if (longestMs >= 1) this.#stalls.push({ from: to - longestMs, to });
  }

  /** For each thread, the time that it has spent in a run queue since the last sample. */
  #newQueuedMs(pid: number): number[] {
    return unlessGone(() => readdirSync(`/proc/${pid}/task`), []).map((thread) => {
      const [, queuedNs] = readProc(`${pid}/task/${thread}/schedstat`).split(" ");
      if (queuedNs === undefined) return 0;
      const total = Number(queuedNs) / 1e6;
      const before = this.#queuedMs.get(thread) ?? total;
      this.#queuedMs.set(thread, total);
      return total - before;
    });
  }
}
