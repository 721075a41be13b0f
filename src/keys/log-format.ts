import { HedgerowError } from "../errors.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import {
  type FormatSetting,
  MARKS_FORMAT,
  NOT_MIGRATED,
  readFormatSetting,
} from "../store/format-setting.ts";
import type { LogAbilities } from "../store/ports.ts";
import { FormatUpgrade } from "./format-upgrade.ts";
import type { StoredLogOptions } from "./options.ts";
import { isPlainPut, type Write } from "./write.ts";

/** Minimum milliseconds between two reads that no call waits for. */
const REFRESH_EVERY_MS = 5_000;
/** Maximum milliseconds that a node's status waits for the store. */
const CURRENT_TIMEOUT_MS = 250;

const NO_ABILITIES: LogAbilities = { hasTableOrder: false, versionsPerKey: "one" };

/**
 * Decides what this node may write into the log table. That depends on the store's abilities, and on the setting
 * `log-format`, which the `FormatUpgrade` or an operator raises. The node reads them only while something is missing:
 * when it finds a leader, when a call needs more, and at most every 5 s while it commits.
 */
export class LogFormat {
  readonly #upgrade: FormatUpgrade;
  #abilities = NO_ABILITIES;
  #setting: FormatSetting = { format: 1, noGoReaders: false };
  #nextRefreshAt = Number.NEGATIVE_INFINITY;
  /** Concurrent calls share one search. */
  #obstacle: Promise<string | null> | null = null;

  constructor(private readonly options: StoredLogOptions) {
    this.#upgrade = new FormatUpgrade(options, (setting) => this.#learn(setting));
    options.directory.onChange(() => this.#onLeaderChange());
  }

  /** Number of rows of one key that a commit may have. Read before each commit, and never waits. */
  get versionsPerKey(): LogAbilities["versionsPerKey"] {
    const { hasTableOrder, versionsPerKey } = this.#abilities;
    const isWithheld = this.#needsGoOrder;
    if (!hasTableOrder || isWithheld) this.#refreshSoon();
    return isWithheld ? "one" : versionsPerKey;
  }

  /** See LogAbilities. */
  get backgroundRowsPerCommit(): number {
    return this.#abilities.backgroundRowsPerCommit ?? Infinity;
  }

  /** The format that this node writes. If the store does not respond in time, the last known one. */
  async current(): Promise<number> {
    if (!this.#allowsMarks) await this.#refresh({ timeoutMs: CURRENT_TIMEOUT_MS }).catch(() => {});
    return this.#allowsMarks ? MARKS_FORMAT : 1;
  }

  /** Whether the format, as far as this node knows it, allows the write. If not, `requireMarks` decides. */
  allows(write: Write): boolean {
    return this.#allowsMarks || isPlainPut(write);
  }

  /**
   * Throws `not_supported` with the fix, unless the table may have marks and transactions. Upgrades the format if
   * nothing prevents that. `what` names the call.
   */
  async requireMarks(what: string, options: CallOptions): Promise<void> {
    if (this.#allowsMarks) return;
    const { runtime, putTimeoutMs, shutdown } = this.options;
    using operation = new Operation(runtime.clock, what, options, putTimeoutMs, shutdown);
    operation.check();
    const search = () => this.#findObstacleShared(what);
    // An earlier call's search may fail by an outage that is over.
    const obstacle = await operation.race(this.#obstacle?.catch(search) ?? search());
    if (obstacle !== null) throw new HedgerowError("not_supported", `${what}: ${obstacle}`);
  }

  /**
   * Called when the store rejects a commit as beyond its abilities. That happens after the promotion of a PostgreSQL
   * replica that lacks the migration. Returns whether this node had relied on the table's order.
   */
  forgetOrder(): boolean {
    const { hasTableOrder } = this.#abilities;
    this.#abilities = NO_ABILITIES;
    return hasTableOrder;
  }

  memberJoined(address: string): void {
    if (this.#setting.format >= MARKS_FORMAT) void this.#upgrade.warnIfOld(address);
  }

  get #allowsMarks(): boolean {
    return this.#abilities.hasTableOrder && this.#setting.format >= MARKS_FORMAT;
  }

  /** Go's `Get` returns the wrong one of several versions with the same timestamp. */
  get #needsGoOrder(): boolean {
    return this.options.mayHaveGoReaders && !this.#setting.noGoReaders;
  }

  #onLeaderChange(): void {
    if (!this.#allowsMarks || this.#needsGoOrder) this.#refreshSoon();
    this.#upgrade.onLeaderChange(() => this.#setting.format >= MARKS_FORMAT);
  }

  /** Starts a read of abilities and setting, unless one started recently. */
  #refreshSoon(): void {
    const now = this.options.runtime.clock.now();
    if (now < this.#nextRefreshAt) return;
    this.#nextRefreshAt = now + REFRESH_EVERY_MS;
    // The node logs outages of its store. The known state stays valid, and a later commit reads again.
    this.#refresh({ signal: this.options.shutdown }).catch(() => {});
  }

  #findObstacleShared(what: string): Promise<string | null> {
    this.#obstacle ??= this.#findObstacle(what).finally(() => {
      this.#obstacle = null;
    });
    return this.#obstacle;
  }

  async #findObstacle(what: string): Promise<string | null> {
    const { runtime, putTimeoutMs, shutdown } = this.options;
    using operation = new Operation(runtime.clock, what, {}, putTimeoutMs, shutdown);
    await this.#refresh({ signal: operation.signal });
    if (!this.#abilities.hasTableOrder) return NOT_MIGRATED;
    return this.#allowsMarks ? null : await this.#upgrade.attempt(operation.signal);
  }

  async #refresh(options: CallOptions): Promise<void> {
    const { store, settings } = this.options;
    const needsSetting = this.#setting.format < MARKS_FORMAT || this.#needsGoOrder;
    const [abilities, setting] = await Promise.all([
      store.abilities(options),
      needsSetting ? readFormatSetting(settings, options) : this.#setting,
    ]);
    if (!this.#abilities.hasTableOrder) this.#abilities = abilities;
    this.#learn(setting);
  }

  /** Responses may arrive out of order. */
  #learn({ format, noGoReaders }: FormatSetting): void {
    this.#setting = {
      format: Math.max(format, this.#setting.format),
      noGoReaders: noGoReaders || this.#setting.noGoReaders,
    };
  }
}
