// The leader keeps the stored alarms in memory, in pools. When memory runs short, a pool forgets the alarms that are
// due last. A scan reads all stored alarms under the key prefix, and so finds the forgotten ones again.
import { sleep } from "../../runtime/operation.ts";
import { AlarmFollower, type AlarmFollowerOptions } from "./alarm-follower.ts";
import { AlarmNotifier, type AlarmNotifierOptions } from "./alarm-notifier.ts";
import { AlarmPool } from "./alarm-pool.ts";
import type { AlarmRow } from "./alarm-rows.ts";
import { AlarmSchedule } from "./alarm-schedule.ts";
import type { LateCauseCount } from "./late-causes.ts";
import {
  type AlarmHealth,
  type AlarmTally,
  isLateAlarm,
  isRunningAlarm,
  NEVER,
  sumOfTallies,
  type TrackedAlarm,
  trackedAlarmOf,
  worstHealthOf,
} from "./tracked-alarm.ts";

/**
 * Minimum milliseconds between two scans. After a scan that took longer, the pause is as long as that scan, so scans
 * take at most half of the time.
 */
const SCAN_PAUSE_MS = 5_000;
/**
 * A scan starts this many milliseconds, plus twice the last scan's duration, before the first forgotten alarm is due.
 */
const SCAN_AHEAD_MS = 30_000;

export interface PrefixRingerOptions extends AlarmFollowerOptions, AlarmNotifierOptions {
  /** Called after the pools may have grown. */
  readonly onGrowth: () => void;
  /** Called with each version that the leader reads. */
  readonly onRows?: ((rows: readonly AlarmRow[]) => void) | undefined;
}

export interface PrefixAlarmCounts {
  readonly prefix: string;
  readonly pending: number;
  /** The number of pending alarms that have failed at least twice. */
  readonly retrying?: number | undefined;
  readonly failed: number;
  /** The number of late alarms. Several late named alarms of one key count as one. */
  readonly late: number;
  /** Absent if no alarm is late. */
  readonly lateCauses?: LateCauseCount[];
}

/**
 * Makes the alarms under one key prefix fire, either the named ones or those without a name, as `options.root`
 * selects. It runs on the leader. The `AlarmFollower` reads the alarms into `AlarmPool`s. The `AlarmSchedule` passes
 * due ones to the `AlarmNotifier`, which notifies their keys' owners. That repeats until the stored alarm changes.
 */
export class PrefixRinger {
  /**
   * A stored row may have several alarms of one key, and goes to the pool of the one with the worst health. Only the
   * largest pool forgets rows, so a million healthy alarms cannot push a failed one out of the counts.
   */
  readonly #poolOf: Readonly<Record<AlarmHealth, AlarmPool>> = {
    healthy: new AlarmPool((alarm) => this.#unschedule(alarm)),
    retrying: new AlarmPool((alarm) => this.#unschedule(alarm)),
    failed: new AlarmPool((alarm) => this.#unschedule(alarm)),
  };
  readonly pools: readonly AlarmPool[] = Object.values(this.#poolOf);
  readonly #follower: AlarmFollower;
  readonly #schedule: AlarmSchedule;
  readonly #notifier: AlarmNotifier;

  constructor(private readonly options: PrefixRingerOptions) {
    const { runtime, signal, onGrowth } = options;
    this.#follower = new AlarmFollower(options, (rows) => {
      for (const row of rows) this.#apply(row);
      onGrowth();
      options.onRows?.(rows);
    });
    this.#schedule = new AlarmSchedule(runtime.clock, signal, (due) => this.#notifier.notify(due));
    this.#notifier = new AlarmNotifier(options, (alarm, ms) => this.#schedule.pause(alarm, ms));
    for (const pool of this.pools) pool.beginScan();
  }

  /** Whether all alarms of the prefix are in memory, so the counts are exact. */
  get isComplete(): boolean {
    return this.pools.every((pool) => pool.isComplete);
  }

  /**
   * Makes the alarms fire until the signal aborts. If it rejects before that, this ringer may have missed changes of
   * alarms, and the caller must replace it with a new one.
   */
  async run(): Promise<void> {
    const position = await this.#follower.readPosition();
    await Promise.all([this.#follower.watch(position), this.#scanWhenNeeded()]);
  }

  /**
   * Counts all alarms, and lists the late ones: those that are overdue by more than LATE_ALARM_MS and whose handler is
   * not running. The counts include the alarms that a pool has forgotten, but the list does not.
   */
  count(): AlarmTally & { readonly late: TrackedAlarm[] } {
    const wallMs = this.options.runtime.clock.wallMicros() / 1e3;
    const late: TrackedAlarm[] = [];
    for (const pool of this.pools) {
      for (const alarm of pool.values()) if (isLateAlarm(alarm, wallMs)) late.push(alarm);
    }
    return { ...this.pools.map(({ tally }) => tally).reduce(sumOfTallies), late };
  }

  /** Whether the handler of the key's alarm runs. */
  isRunning(key: string): boolean {
    const alarm = this.#find(key);
    return alarm !== undefined && isRunningAlarm(alarm);
  }

  async #scanWhenNeeded(): Promise<never> {
    const { runtime, signal } = this.options;
    const { clock } = runtime;
    for (;;) {
      const startedAt = clock.now();
      const found = await this.#follower.scanAndCount();
      for (const health of Object.keys(found) as AlarmHealth[])
        this.#poolOf[health].endScan(found[health]);
      const scanMs = clock.now() - startedAt;
      const dueBy = () => clock.wallMicros() / 1e3 + 2 * scanMs + SCAN_AHEAD_MS;
      await sleep(clock, Math.max(SCAN_PAUSE_MS, scanMs), signal);
      while (!this.pools.some((pool) => pool.needsScan(dueBy()))) {
        await sleep(clock, SCAN_PAUSE_MS, signal);
      }
      for (const pool of this.pools) pool.beginScan();
    }
  }

  #apply(row: AlarmRow): void {
    const { key, timestamp } = row;
    const known = this.#find(key);
    if (known !== undefined && known.timestamp >= timestamp) return;
    for (const pool of this.pools) pool.delete(key);
    if (row.alarms.length === 0) return;
    const tracked = trackedAlarmOf(row);
    const isKept = this.#poolOf[worstHealthOf(tracked.tally)].add(tracked);
    if (isKept && tracked.at !== NEVER) this.#schedule.add(tracked);
  }

  #find(key: string): TrackedAlarm | undefined {
    const { healthy, retrying, failed } = this.#poolOf;
    return healthy.get(key) ?? retrying.get(key) ?? failed.get(key);
  }

  #unschedule(alarm: TrackedAlarm): void {
    if (alarm.stage === "due") this.#notifier.remove(alarm);
    this.#schedule.remove(alarm);
  }
}
