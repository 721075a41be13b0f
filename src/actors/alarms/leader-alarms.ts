// Under each prefix of actors' keys, the store has two kinds of alarm rows, each under its own root (a key prefix such
// as `__alarms/`): plain alarms and named alarms. For each prefix and root the leader runs a ringer and a sweep. The
// ringer tracks the alarms in pools in memory, and notifies their keys' owners when they are due. The sweep deletes the
// alarms of keys that no longer exist.
import { ALARM_ROWS, type AlarmRoot, NAMED_ALARM_ROWS } from "../../keys/read/prefix-rules.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleepWithBackoff } from "../../runtime/operation.ts";
import { type AlarmSweepOptions, sweepAlarms } from "./alarm-sweep.ts";
import { AlarmWarner } from "./alarm-warner.ts";
import type { Logger } from "../../observe/logger.ts";
import { countLateCauses } from "./late-causes.ts";
import { NamedAlarmFinder, type NamedAlarmFinderOptions } from "./named-alarm-finder.ts";
import { type PrefixAlarmCounts, PrefixRinger, type PrefixRingerOptions } from "./prefix-ringer.ts";
import { NO_ALARMS, sumOfTallies } from "./tracked-alarm.ts";

/** Maximum estimated bytes of the tracked alarms of all prefixes: about 150,000 with short keys. */
const MAX_TRACKED_BYTES = 36 * 1024 * 1024;
/**
 * Back-off in milliseconds before a failed ringer is replaced. A ringer fails at a lasting error of the store, or when
 * the store no longer has the changes that its watch needs.
 */
const RESTART_PAUSE_MS = { first: 1_000, longest: 30_000 } as const;

export interface LeaderAlarmsOptions extends Omit<
  PrefixRingerOptions & AlarmSweepOptions & NamedAlarmFinderOptions,
  "root" | "prefix" | "signal" | "warner" | "onGrowth" | "skipsPage"
> {
  readonly logger: Logger;
  /** The memory limit for the tracked alarms. The default is `MAX_TRACKED_BYTES`. */
  readonly maxBytes?: number | undefined;
}

export interface LeaderAlarmCounts {
  readonly prefixes: PrefixAlarmCounts[];
  /**
   * Whether the counts may be incomplete, since the stored alarms are still being read, or do not all fit in memory.
   */
  readonly partial: boolean;
}

interface FollowedPrefix {
  readonly prefix: string;
  /** Ends the work for the prefix. */
  readonly controller: AbortController;
  readonly finder: NamedAlarmFinder;
  /**
   * The ringers for plain and for named alarms. One is missing during the pause after its error, and that for named
   * alarms starts only when `finder` has found such an alarm.
   */
  readonly ringers: Map<AlarmRoot, PrefixRinger>;
}

/** The leader's work for alarms: a `PrefixRinger` and a sweep for each prefix and root, within one limit of memory. */
export class LeaderAlarms {
  readonly #followed = new Map<string, FollowedPrefix>();
  readonly #warner: AlarmWarner;

  constructor(private readonly options: LeaderAlarmsOptions) {
    this.#warner = new AlarmWarner(options.runtime.clock, options.logger);
  }

  /** Makes the alarms of exactly these prefixes fire from now on. The work for a prefix that stays continues. */
  follow(prefixes: readonly string[]): void {
    for (const { prefix, controller } of this.#followed.values()) {
      if (prefixes.includes(prefix)) continue;
      this.#followed.delete(prefix);
      controller.abort();
    }
    for (const prefix of prefixes) if (!this.#followed.has(prefix)) void this.#follow(prefix);
  }

  /**
   * Checks again which prefixes have named alarms. It is called when this node becomes leader: while there was no
   * leader, other nodes may have committed such alarms without reporting them to this node.
   */
  findNamedAlarms(): void {
    for (const { finder } of this.#followed.values()) finder.readAgain();
  }

  count(): LeaderAlarmCounts {
    const followed = [...this.#followed.values()].sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
    return { prefixes: followed.map(countsOf), partial: !followed.every(isComplete) };
  }

  /** Whether the handler of one of the key's alarms runs. */
  isRunning(key: string): boolean {
    return this.#followed
      .values()
      .some(({ ringers }) => ringers.values().some((ringer) => ringer.isRunning(key)));
  }

  async #follow(prefix: string): Promise<void> {
    const controller = new AbortController();
    const options = { ...this.options, prefix, warner: this.#warner, signal: controller.signal };
    const finder = new NamedAlarmFinder(options);
    const followed: FollowedPrefix = { prefix, controller, finder, ringers: new Map() };
    this.#followed.set(prefix, followed);
    void this.#ring(followed, ALARM_ROWS);
    void sweepAlarms({ ...options, root: ALARM_ROWS, skipsPage: () => finder.beforeSweepPage() });
    await finder.find();
    void this.#ring(followed, NAMED_ALARM_ROWS);
    void sweepAlarms({ ...options, root: NAMED_ALARM_ROWS });
  }

  async #ring(followed: FollowedPrefix, root: AlarmRoot): Promise<void> {
    const { prefix, ringers } = followed;
    const { signal } = followed.controller;
    const { runtime } = this.options;
    for (let failures = 0; !signal.aborted; failures++) {
      const startedAt = runtime.clock.now();
      const error = await this.#runRinger(followed, root);
      if (signal.aborted) return;
      ringers.delete(root);
      this.#warner.warnOfFailure("read alarms", prefix, error);
      if (runtime.clock.now() - startedAt > RESTART_PAUSE_MS.longest) failures = 0;
      await sleepWithBackoff(runtime, failures, RESTART_PAUSE_MS, signal).catch(() => {}); // the loop ends
    }
  }

  /** Resolves to the error that has ended the ringer. */
  async #runRinger(
    { prefix, controller, ringers }: FollowedPrefix,
    root: AlarmRoot,
  ): Promise<unknown> {
    const ended = new AbortController();
    const { signal, leave } = anySignal(controller.signal, ended.signal);
    const onGrowth = () => this.#limitMemory();
    const ringer = new PrefixRinger({
      ...this.options,
      root,
      prefix,
      warner: this.#warner,
      signal,
      onGrowth,
    });
    ringers.set(root, ringer);
    const error = await ringer.run().catch((thrown: unknown) => thrown);
    ended.abort();
    leave();
    return error;
  }

  /**
   * Halves the largest pool until all fit the memory limit. So a prefix with very many alarms displaces none of a
   * small one.
   */
  #limitMemory(): void {
    const { maxBytes = MAX_TRACKED_BYTES } = this.options;
    const all = [...this.#followed.values()].flatMap(({ prefix, ringers }) =>
      [...ringers.values()].flatMap(({ pools }) => pools.map((pool) => ({ prefix, pool }))),
    );
    while (all.reduce((sum, { pool }) => sum + pool.bytes, 0) > maxBytes) {
      const { prefix, pool } = all.reduce((a, b) => (b.pool.bytes > a.pool.bytes ? b : a));
      if (pool.size < 2) return;
      pool.forgetLaterHalf();
      this.#warner.warnOfForgottenAlarms(prefix);
    }
  }
}

function countsOf({ prefix, ringers }: FollowedPrefix): PrefixAlarmCounts {
  const counts = [...ringers.values()].map((ringer) => ringer.count());
  const tally = counts.reduce(sumOfTallies, NO_ALARMS);
  const late = counts.flatMap((each) => each.late);
  return {
    prefix,
    ...tally,
    late: late.length,
    ...(late.length > 0 && { lateCauses: countLateCauses(late) }),
  };
}

function isComplete({ finder, ringers }: FollowedPrefix): boolean {
  const hasAllOf = (root: AlarmRoot) => ringers.get(root)?.isComplete === true;
  return hasAllOf(ALARM_ROWS) && (finder.isNameless || hasAllOf(NAMED_ALARM_ROWS));
}
