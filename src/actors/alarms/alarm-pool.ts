import { type AlarmTally, NO_ALARMS, type TrackedAlarm } from "./tracked-alarm.ts";

/** Estimated bytes of an alarm in memory, without its key. */
const ALARM_BYTES = 220;

/**
 * The leader's in-memory copy of the stored alarms under one key prefix that have the same health: healthy, retrying
 * or failed. When memory runs short, a pool forgets the alarms that are due last. A later scan, which reads all of
 * the prefix's alarms from the database table, finds them again.
 */
export class AlarmPool {
  readonly #byKey = new Map<string, TrackedAlarm>();
  #bytes = 0;
  /** The pool has all alarms before this time, and accepts none after it. Infinity: it has forgotten none. */
  #horizon = Infinity;
  /** The numbers of alarms in the pool. One entry is a stored row, which may have several alarms of its key. */
  readonly #tally = { ...NO_ALARMS };
  /** At the end of the last scan: the alarms in the table, and the number of rows in the pool. */
  #lastScan = { stored: NO_ALARMS, tracked: 0 };
  #isScanning = false;
  /**
   * Whether an alarm has changed or ended since the last scan began. If none has, another scan is useless: it would
   * keep and forget the same alarms.
   */
  #hasChanged = false;

  /** `onRemoved` is called for each alarm that leaves the pool. */
  constructor(private readonly onRemoved: (alarm: TrackedAlarm) => void) {}

  get size(): number {
    return this.#byKey.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the pool has each alarm of the table. */
  get isComplete(): boolean {
    return this.#horizon === Infinity && !this.#isScanning;
  }

  /**
   * The numbers of alarms in the table. If the pool lacks some of them, each number is the last scan's count or the
   * pool's own, whichever is larger.
   */
  get tally(): AlarmTally {
    const stored = this.isComplete ? NO_ALARMS : this.#lastScan.stored;
    return {
      pending: Math.max(this.#tally.pending, stored.pending),
      retrying: Math.max(this.#tally.retrying, stored.retrying),
      failed: Math.max(this.#tally.failed, stored.failed),
    };
  }

  get(key: string): TrackedAlarm | undefined {
    return this.#byKey.get(key);
  }

  values(): Iterable<TrackedAlarm> {
    return this.#byKey.values();
  }

  /** Returns false for an alarm that is due after `#horizon`. The key must not be in the pool. */
  add(alarm: TrackedAlarm): boolean {
    if (alarm.at > this.#horizon) return false;
    this.#byKey.set(alarm.key, alarm);
    this.#count(alarm, 1);
    return true;
  }

  delete(key: string): void {
    const alarm = this.#byKey.get(key);
    if (alarm === undefined) return;
    this.#hasChanged = true;
    this.#remove(alarm);
  }

  /** Frees memory by dropping the half of the alarms that are due last. At least one alarm stays. */
  forgetLaterHalf(): void {
    // Sort only the times, in a typed array. Sorting the alarm objects would block the event loop several times as
    // long.
    const times = new Float64Array(this.size);
    let index = 0;
    for (const { at } of this.#byKey.values()) times[index++] = at;
    const kept = Math.ceil(times.sort().length / 2);
    const horizon = times[kept];
    if (horizon === undefined) return;
    this.#horizon = horizon;
    let keptAtHorizon = kept - times.indexOf(horizon);
    for (const alarm of this.#byKey.values()) {
      if (alarm.at === horizon && keptAtHorizon > 0) keptAtHorizon--;
      else if (alarm.at >= horizon) this.#remove(alarm);
    }
  }

  beginScan(): void {
    this.#horizon = Infinity;
    this.#isScanning = true;
    this.#hasChanged = false;
  }

  /**
   * Ends a scan. `stored` counts all alarms that the scan has found for this pool, including those that it has
   * forgotten.
   */
  endScan(stored: AlarmTally): void {
    this.#isScanning = false;
    this.#lastScan = {
      stored: this.#horizon === Infinity ? NO_ALARMS : stored,
      tracked: this.size,
    };
  }

  /**
   * Whether a scan should read the forgotten alarms again: one of them is due by the wall-clock time `dueBy`, or the
   * pool has shrunk to half of its size after the last scan.
   */
  needsScan(dueBy: number): boolean {
    if (this.#horizon === Infinity || !this.#hasChanged) return false;
    return this.#horizon <= dueBy || this.size <= this.#lastScan.tracked / 2;
  }

  #remove(alarm: TrackedAlarm): void {
    this.#byKey.delete(alarm.key);
    this.#count(alarm, -1);
    this.onRemoved(alarm);
  }

  #count(alarm: TrackedAlarm, sign: 1 | -1): void {
    this.#bytes += sign * bytesOf(alarm);
    this.#tally.pending += sign * alarm.tally.pending;
    this.#tally.retrying += sign * alarm.tally.retrying;
    this.#tally.failed += sign * alarm.tally.failed;
  }
}

function bytesOf({ key }: TrackedAlarm): number {
  return ALARM_BYTES + 2 * key.length;
}
