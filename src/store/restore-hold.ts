import { errorFields, HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { onAbort } from "../runtime/abort.ts";
import type { CallOptions, Clock, Timer } from "../runtime/runtime.ts";
import type { SettingStore } from "./ports.ts";

/** The setting that has the hold. It applies to all clusters on the tables. */
export const RESTORE_HOLD_SETTING = "restore-hold";
export const HELD = "held";
const RELEASED = "released";

/** Milliseconds between a node's reads of the setting while it holds. */
export const RELEASE_CHECK_MS = 1_000;

export const HOLD_PROBLEM =
  "the database is a restored backup or a copy, so alarms, queued calls and cron jobs are held";
export const HOLD_FIX =
  "cancel the work that must not run again, and then run `hedgerow restore release`";

/** The error for `what`, which needs held work to run. No caller retries its code, so it fails at once. */
export function restoreHoldError(what: string): HedgerowError {
  return new HedgerowError("no_handler", `${what}, since ${HOLD_PROBLEM}: ${HOLD_FIX}`);
}

export async function readRestoreHold(
  settings: SettingStore,
  options?: CallOptions,
): Promise<boolean> {
  return (await settings.read(RESTORE_HOLD_SETTING, options)) === HELD;
}

/** Stores or releases the hold. Resolves to false if that changes nothing. */
export async function changeRestoreHold(
  settings: SettingStore,
  isHeld: boolean,
  options?: CallOptions,
): Promise<boolean> {
  let stored = await settings.read(RESTORE_HOLD_SETTING, options);
  if ((stored === HELD) === isHeld) return false;
  const wanted = isHeld ? HELD : RELEASED;
  while (stored !== wanted)
    stored = await settings.change(RESTORE_HOLD_SETTING, stored, wanted, options);
  return true;
}

interface RestoreHoldOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** null: the node has no store, or no log table, and so no work to hold. */
  readonly settings: SettingStore | null;
  readonly shutdown: AbortSignal;
}

/**
 * A node's copy of the hold. A backup or a copy has work that the original has done or canceled since, such as a
 * charge. So all work that starts without a caller must check `isHeld` first.
 *
 * A store that notices a restore writes the hold before `Store.identity` resolves. So a node reads the setting at its
 * start, and afterwards only until the release.
 */
export class RestoreHold {
  #isHeld = false;
  #nextRead: Timer | null = null;

  constructor(private readonly options: RestoreHoldOptions) {}

  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Reads the hold. Throws the store's errors. */
  async start(): Promise<void> {
    const { settings, logger, shutdown } = this.options;
    if (settings === null || !(await readRestoreHold(settings))) return;
    this.#isHeld = true;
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
    else logger.info("the hold is released: alarms, queued calls and cron jobs run");
  }
}
