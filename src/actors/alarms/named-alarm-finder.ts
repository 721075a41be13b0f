// Named alarms are stored in rows of their own, and most key prefixes have none. The leader's sweep reads one page
// of a prefix's alarms every 30 s.
import type { Log } from "../../keys/log.ts";
import { onAbort } from "../../runtime/abort.ts";
import { sleepWithBackoff } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { NAMED_ALARM_ROWS } from "./stored-alarm.ts";
import { isEmptyRow, readAlarmRows } from "./alarm-rows.ts";
import type { AlarmWarner } from "./alarm-warner.ts";

/** Pauses in milliseconds after a failed read. */
const RETRY_PAUSE_MS = { first: 100, longest: 5_000 } as const;
/**
 * Once in this many pages, which is every 5 minutes, the sweep skips a page and the finder reads instead. That finds
 * named alarms whose commit no node has reported to the leader.
 */
const PAGES_PER_READ = 10;

export interface NamedAlarmFinderOptions {
  readonly runtime: Runtime;
  readonly prefix: string;
  readonly store: Pick<LogStore, "newest">;
  readonly log: Pick<Log, "statePrefixes">;
  readonly warner: AlarmWarner;
  readonly signal: AbortSignal;
  /** Whether this node's service declares named alarms for the prefix. Default: it does not. */
  readonly declaresNames?: (prefix: string) => boolean;
}

/**
 * Waits until a prefix has its first named alarm. Until then the leader saves the cost of watching the rows of named
 * alarms. Each periodic read of the finder replaces one page of the sweep, so an idle leader makes no extra queries.
 * Only if this node's service declares named alarms does the finder read in addition to the sweep.
 */
export class NamedAlarmFinder {
  /** Whether the last read has found no named alarm, and `find` still waits for one. */
  isNameless = false;
  #sweepPages = 0;

  constructor(private readonly options: NamedAlarmFinderOptions) {}

  /** Resolves when the prefix has a named alarm, or the signal has aborted. Never rejects. */
  async find(): Promise<void> {
    const { runtime, prefix, log, warner, signal } = this.options;
    const leave = onAbort(signal, () => this.readAgain());
    for (let failures = 0; !signal.aborted;) {
      try {
        if (await log.statePrefixes.nameless.check(prefix, () => this.#read())) break;
        failures = 0;
      } catch (error) {
        if (!signal.aborted) warner.warnOfFailure("read alarms", prefix, error);
        await sleepWithBackoff(runtime, failures++, RETRY_PAUSE_MS, signal).catch(() => {}); // the loop ends
      }
    }
    leave();
    this.isNameless = false;
  }

  /** Makes a waiting `find` read the prefix again. Returns false if no `find` waits, as after the first named alarm. */
  readAgain(): boolean {
    return this.options.log.statePrefixes.nameless.doubt(this.options.prefix);
  }

  /**
   * Called before each page of the sweep. Returns true if the finder reads instead, so the sweep must skip the page.
   * If the service declares named alarms, one is likely to appear, so the finder reads in addition to every page.
   */
  beforeSweepPage(): boolean {
    if (this.options.declaresNames?.(this.options.prefix)) {
      this.readAgain();
      return false;
    }
    return ++this.#sweepPages % PAGES_PER_READ === PAGES_PER_READ / 2 && this.readAgain();
  }

  async #read(): Promise<boolean> {
    const { store, prefix, signal } = this.options;
    const { rows, next } = await readAlarmRows(store, NAMED_ALARM_ROWS, prefix, null, { signal });
    this.isNameless = next === null && rows.every(isEmptyRow);
    return !this.isNameless;
  }
}
