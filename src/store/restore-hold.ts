import { errorFields, HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { onAbort } from "../runtime/abort.ts";
import type { CallOptions, Clock, Random, Timer } from "../runtime/runtime.ts";
import type { SettingStore } from "./ports.ts";

/**
 * The setting that has the hold, as `held/ID` and later `released/ID`. The id is random, and names the last restore. The
 * setting applies to all clusters on the tables.
 */
export const RESTORE_HOLD_SETTING = "restore-hold";
const HELD = "held/";
const RELEASED = "released/";

/** Milliseconds between a node's reads of the setting while it holds. */
const RELEASE_CHECK_MS = 1_000;

export const HOLD_PROBLEM =
  "the database is a restored backup or a copy, so alarms, activities, queued calls and cron jobs are held";
export const HOLD_FIX =
  "cancel the work that must not run again, and then run `hedgerow restore release`";

/** The error for `what`, which needs held work to run. No caller retries its code, so it fails at once. */
export function restoreHoldError(what: string): HedgerowError {
  return new HedgerowError("no_handler", `${what}, since ${HOLD_PROBLEM}: ${HOLD_FIX}`);
}

/** The setting's value for a new hold. */
export function newHoldValue(random: Random): string {
  return `${HELD}${random.id()}`;
}

function isHoldValue(value: string | null): boolean {
  return value?.startsWith(HELD) === true;
}

export async function readRestoreHold(
  settings: SettingStore,
  options?: CallOptions,
): Promise<boolean> {
  return isHoldValue(await settings.read(RESTORE_HOLD_SETTING, options));
}

/** Stores or releases the hold. Resolves to false if that changes nothing. */
export async function changeRestoreHold(
  settings: SettingStore,
  isHeld: boolean,
  random: Random,
  options?: CallOptions,
): Promise<boolean> {
  let stored = await settings.read(RESTORE_HOLD_SETTING, options);
  if (isHoldValue(stored) === isHeld) return false;
  while (isHoldValue(stored) !== isHeld) {
    const changed = isHeld ? newHoldValue(random) : `${RELEASED}${stored?.slice(HELD.length)}`;
    stored = await settings.change(RESTORE_HOLD_SETTING, stored, changed, options);
  }
  return true;
}

interface RestoreHoldOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The setting's value at the node's start; null if the database was never restored. */
  readonly stored: string | null;
  readonly shutdown: AbortSignal;
}

/**
 * A node's copy of the hold. A backup or a copy has work that the original has done or canceled since, such as a
 * charge. So all work that starts without a caller must check `isHeld` first.
 *
 * A store that notices a restore writes the hold before `Store.identity` resolves. So a node reads the setting after
 * that call, and later only until the release.
 */
export class RestoreHold {
  /** The id of the last restore; null if there was none. */
  readonly restoreId: string | null;
  #isHeld: boolean;
  #nextRead: Timer | null = null;

  constructor(private readonly options: RestoreHoldOptions) {
    const { stored } = options;
    this.restoreId = stored?.slice(stored.indexOf("/") + 1) ?? null;
    this.#isHeld = isHoldValue(stored);
  }

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** If the work is held, warns, and reads the setting until the release. */
  start(settings: SettingStore): void {
    const { logger, shutdown } = this.options;
    if (!this.#isHeld) return;
    logger.warn(`${HOLD_PROBLEM}: ${HOLD_FIX}`);
    onAbort(shutdown, () => this.#nextRead?.cancel());
    this.#scheduleRead(settings);
  }

  #scheduleRead(settings: SettingStore): void {
    const { clock, shutdown } = this.options;
    if (!shutdown.aborted)
      this.#nextRead = clock.schedule(RELEASE_CHECK_MS, () => void this.#read(settings));
  }

  async #read(settings: SettingStore): Promise<void> {
    const { logger, shutdown } = this.options;
    try {
      this.#isHeld = await readRestoreHold(settings, { signal: shutdown });
    } catch (error) {
      // The store logs its outages.
      logger.debug("cannot read whether the hold is released: retrying", errorFields(error));
    }
    if (this.#isHeld) this.#scheduleRead(settings);
    else logger.info("the hold is released: alarms, activities, queued calls and cron jobs run");
  }
}
