import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import { backoffMs } from "../../runtime/runtime.ts";
import { type AlarmSweepOptions, sweepAlarms } from "./alarm-sweep.ts";
import { AlarmWarner } from "./alarm-warner.ts";
import type { Logger } from "../../observe/logger.ts";
import { type PrefixAlarmCounts, PrefixRinger, type PrefixRingerOptions } from "./prefix-ringer.ts";

/** Maximum estimated bytes of the tracked alarms of all prefixes: about 150,000 with short keys. */
const MAX_TRACKED_BYTES = 36 * 1024 * 1024;
/** Pauses in milliseconds before a prefix is read again after a lasting error, or after its watch has expired. */
const RESTART_PAUSE_MS = { first: 1_000, longest: 30_000 } as const;

export interface LeaderAlarmsOptions extends Omit<
  PrefixRingerOptions & AlarmSweepOptions,
  "prefix" | "signal" | "warner" | "onGrowth"
> {
  readonly logger: Logger;
  /** Default MAX_TRACKED_BYTES. */
  readonly maxBytes?: number | undefined;
}

export interface LeaderAlarmCounts {
  readonly prefixes: PrefixAlarmCounts[];
  /** Whether a scan runs, or some alarms are not in memory. */
  readonly partial: boolean;
}

/** The leader's work for alarms: a `PrefixRinger` and a sweep for each prefix, within one limit of memory. */
export class LeaderAlarms {
  /** Each controller ends the work for its prefix. */
  readonly #followed = new Map<string, AbortController>();
  /** A followed prefix has no ringer during the pause after an error. */
  readonly #ringers = new Map<string, PrefixRinger>();
  readonly #warner: AlarmWarner;

  constructor(private readonly options: LeaderAlarmsOptions) {
    this.#warner = new AlarmWarner(options.runtime.clock, options.logger);
  }

  /** Rings the alarms of exactly these prefixes from now on. The work for a prefix that stays continues. */
  follow(prefixes: readonly string[]): void {
    for (const [prefix, controller] of this.#followed) {
      if (prefixes.includes(prefix)) continue;
      this.#followed.delete(prefix);
      this.#ringers.delete(prefix);
      controller.abort();
    }
    for (const prefix of prefixes) {
      if (this.#followed.has(prefix)) continue;
      const controller = new AbortController();
      const { signal } = controller;
      this.#followed.set(prefix, controller);
      void this.#ring(prefix, signal);
      void sweepAlarms({ ...this.options, prefix, warner: this.#warner, signal });
    }
  }

  count(): LeaderAlarmCounts {
    const prefixes = [...this.#followed.keys()].sort();
    return {
      prefixes: prefixes.map(
        (prefix) =>
          this.#ringers.get(prefix)?.count() ?? { prefix, pending: 0, late: 0, failed: 0 },
      ),
      partial: prefixes.some((prefix) => this.#ringers.get(prefix)?.isComplete !== true),
    };
  }

  /** Whether the handler of the key's alarm runs. */
  isRunning(key: string): boolean {
    return this.#ringers.values().some((ringer) => ringer.isRunning(key));
  }

  async #ring(prefix: string, followed: AbortSignal): Promise<void> {
    const { clock, random } = this.options.runtime;
    const { first, longest } = RESTART_PAUSE_MS;
    for (let failures = 0; !followed.aborted; failures++) {
      const startedAt = clock.now();
      const error = await this.#runRinger(prefix, followed);
      if (followed.aborted) return;
      this.#ringers.delete(prefix);
      this.#warner.warnOfFailure("read alarms", prefix, error);
      if (clock.now() - startedAt > longest) failures = 0;
      await sleep(clock, backoffMs(random, failures, first, longest), followed).catch(() => {}); // the loop ends
    }
  }

  /** Resolves to the error that has ended the ringer. */
  async #runRinger(prefix: string, followed: AbortSignal): Promise<unknown> {
    const ended = new AbortController();
    const { signal, leave } = anySignal(followed, ended.signal);
    const onGrowth = () => this.#limitMemory();
    const ringer = new PrefixRinger({
      ...this.options,
      prefix,
      warner: this.#warner,
      signal,
      onGrowth,
    });
    this.#ringers.set(prefix, ringer);
    const error = await ringer.run().catch((thrown: unknown) => thrown);
    ended.abort();
    leave();
    return error;
  }

  /** The largest pool forgets alarms, so a huge prefix costs a small one nothing. */
  #limitMemory(): void {
    const { maxBytes = MAX_TRACKED_BYTES } = this.options;
    const all = [...this.#ringers].flatMap(([prefix, { pools }]) =>
      pools.map((pool) => ({ prefix, pool })),
    );
    while (all.reduce((sum, { pool }) => sum + pool.bytes, 0) > maxBytes) {
      const { prefix, pool } = all.reduce((a, b) => (b.pool.bytes > a.pool.bytes ? b : a));
      if (pool.size < 2) return;
      pool.forgetLaterHalf();
      this.#warner.warnOfForgottenAlarms(prefix);
    }
  }
}
