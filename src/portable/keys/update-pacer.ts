import type { Clock } from "../../runtime/runtime.ts";

/** Milliseconds of rest for each millisecond that a successful read and write took. */
const REST_RATIO = { alone: 0.1, contended: 3 } as const;
/** Rest is taken in pauses that are long enough for a slower process's back-off, read and write. */
const PAUSE_MS = { min: 100, max: 200 } as const;
/** Milliseconds for which a key counts as contended after another process has written it. */
const CONTENDED_MS = 2_000;

interface LastWrite {
  readonly version: string;
  readonly contendedUntil: number;
  /** The time at which the process has had all its rest, if it writes no more. */
  readonly restedAt: number;
}

/**
 * Makes a process that updates a key without a break pause for other processes. Back-off alone would starve them: a
 * slower process loses every race, and the winner sees no conflict.
 */
export class UpdatePacer {
  readonly #lastWrites = new Map<string, LastWrite>();
  #sweepAt = 0;

  constructor(private readonly clock: Clock) {}

  /** Milliseconds to wait before the next update of the key. */
  pauseMs(key: string): number {
    const restMs = (this.#lastWrites.get(key)?.restedAt ?? -Infinity) - this.clock.now();
    return restMs < PAUSE_MS.min ? 0 : restMs;
  }

  /** Records a write that replaced the version `previous`. Its read began at `startedAt`. */
  recordWrite(key: string, previous: string, version: string, startedAt: number): void {
    const now = this.clock.now();
    this.#sweep(now);
    const last = this.#lastWrites.get(key) ?? {
      version: previous,
      contendedUntil: now,
      restedAt: startedAt,
    };
    const contendedUntil = last.version === previous ? last.contendedUntil : now + CONTENDED_MS;
    const ratio = now < contendedUntil ? REST_RATIO.contended : REST_RATIO.alone;
    const restMs = Math.max(0, last.restedAt - startedAt) + (now - startedAt) * ratio;
    const restedAt = now + Math.min(restMs, PAUSE_MS.max);
    this.#lastWrites.set(key, { version, contendedUntil, restedAt });
  }

  #sweep(now: number): void {
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + CONTENDED_MS;
    for (const [key, { restedAt }] of this.#lastWrites)
      if (restedAt + CONTENDED_MS < now) this.#lastWrites.delete(key);
  }
}
