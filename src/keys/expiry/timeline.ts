/**
 * Minimum age of a version before the older versions of its key are deleted, in milliseconds. The database accepts a
 * retry of a write for less time than this, so no late retry can store a deleted version again. Watchers also get this
 * time to read the older versions.
 */
export const MIN_KEEP_MS = 60_000;

/**
 * Limits the error that `#thin` causes. Once a sample is dropped, its versions get the moment of the next sample, and
 * so seem younger. The error is at most `leastMs`, or `share` times the version's age if that is more.
 */
const TOLERANCE = { leastMs: 250, share: 1 / 2_000 } as const;
const MIN_SAMPLES_TO_THIN = 1_024;

/** At the moment `at` all versions up to the timestamp `position` had been committed. */
interface Sample {
  readonly at: number;
  readonly position: number;
}

/**
 * Records when the leader first knew of each timestamp of the table that stores the keys' versions. A version's age is
 * counted from then by the leader's monotonic clock, so a forward jump of the database's clock makes no version look
 * older. DESIGN.md has an example.
 *
 * Moments come from `Clock.now`, and `time` is the log's time.
 */
export class Timeline {
  #samples: Sample[];
  #thinAtLength = MIN_SAMPLES_TO_THIN;

  /**
   * `start` describes when this leader began to expire keys: the moment `at`, the table's latest timestamp then as
   * `position`, and the log's time then as `time`.
   */
  constructor(readonly start: Sample & { readonly time: number }) {
    this.#samples = [start];
  }

  /** The greatest timestamp that the leader knows of. */
  get position(): number {
    return (this.#samples.at(-1) as Sample).position;
  }

  observe(position: number, now: number): void {
    if (position <= this.position) return;
    this.#samples.push({ at: now, position });
    if (this.#samples.length >= this.#thinAtLength) this.#thin(now);
  }

  /** The moment since which the leader knows that the version exists; Infinity if it is beyond `position`. */
  knownAt(timestamp: number): number {
    return this.#samples[this.#firstIndex(({ position }) => position >= timestamp)]?.at ?? Infinity;
  }

  /**
   * The latest moment at which the version may have been written. The leader did not see the writes before `start`. It
   * computes their ages from the log's time at `start` minus their timestamps.
   */
  writtenAt(timestamp: number): number {
    const { at, position, time } = this.start;
    if (timestamp > position) return this.knownAt(timestamp);
    return at - Math.max(0, time - timestamp) / 1e3;
  }

  /** The first moment at which the version is `ageMs` old and the leader has also known it for MIN_KEEP_MS. */
  agedAt(timestamp: number, ageMs: number): number {
    return Math.max(this.writtenAt(timestamp) + ageMs, this.knownAt(timestamp) + MIN_KEEP_MS);
  }

  /** The greatest timestamp that is at least `ageMs` old by both the monotonic clock and the log's time. */
  agedUpTo(ageMs: number, now: number, time: number): number {
    const moment = now - ageMs;
    const sample = this.#samples[this.#firstIndex(({ at }) => at > moment) - 1];
    const { start } = this;
    const inherited = Math.min(start.position, start.time - (start.at - moment) * 1e3);
    return Math.max(0, Math.floor(Math.min(sample?.position ?? inherited, time - ageMs * 1e3)));
  }

  /** Binary search. `isReached` must be false for the first samples and true for the others. */
  #firstIndex(isReached: (sample: Sample) => boolean): number {
    let [low, high] = [0, this.#samples.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isReached(this.#samples[middle] as Sample)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /**
   * Bounds the memory by dropping each sample whose neighbors are within `TOLERANCE` of each other. The tolerance grows
   * with a sample's age, so the number of samples grows only with the logarithm of the time since `start`.
   */
  #thin(now: number): void {
    let keptAt = -Infinity;
    this.#samples = this.#samples.filter(({ at }, i, all) => {
      const nextAt = all[i + 1]?.at ?? Infinity;
      if (nextAt - keptAt <= Math.max(TOLERANCE.leastMs, (now - nextAt) * TOLERANCE.share)) {
        return false;
      }
      keptAt = at;
      return true;
    });
    this.#thinAtLength = Math.max(MIN_SAMPLES_TO_THIN, 2 * this.#samples.length);
  }
}
