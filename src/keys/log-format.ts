import { HedgerowError } from "../errors.ts";
import { Operation } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { type FormatSetting, MARKS_FORMAT, readFormatSetting } from "../store/format-setting.ts";
import type { LogAbilities } from "../store/ports.ts";
import type { StoredLogOptions } from "./options.ts";
import { isPlainPut, type Write } from "./write.ts";

/** Minimum milliseconds between two reads that no call waits for. */
const REFRESH_EVERY_MS = 5_000;
/** Maximum milliseconds that a node's status waits for the store. */
const CURRENT_TIMEOUT_MS = 250;

const HEDGE_FORMAT: FormatSetting = { format: 1, noGoReaders: false };
const OWN_FORMAT: FormatSetting = { format: MARKS_FORMAT, noGoReaders: true };
const HEDGE_FORMAT_PROBLEM =
  "the log has format 1, since programs of Go's hedge may read it: if they tolerate empty values for deleted keys, run `hedgerow schema upgrade`";

/**
 * Decides what this node may write into the log table. On Spanner, Go's hedge may read the table, so that depends on the
 * setting `log-format`, which only an operator raises. Until it allows everything, the node reads it when it finds a
 * leader, when a call needs more, and at most every 5 s while it commits. Other stores have format 2 once a node has started.
 */
export class LogFormat {
  #abilities: LogAbilities | null = null;
  #setting: FormatSetting;
  #nextRefreshAt = Number.NEGATIVE_INFINITY;
  /** Concurrent calls share one read. */
  #sharedRefresh: Promise<void> | null = null;

  constructor(private readonly options: StoredLogOptions) {
    this.#setting = options.mayHaveGoReaders ? HEDGE_FORMAT : OWN_FORMAT;
    options.directory.onChange(() => this.#refreshSoon());
  }

  /**
   * Number of rows of one key that a commit may have. Read before each commit, and never waits. Go's `Get` returns the
   * wrong one of several versions with the same timestamp.
   */
  get versionsPerKey(): LogAbilities["versionsPerKey"] {
    this.#refreshSoon();
    return this.#setting.noGoReaders ? (this.#abilities?.versionsPerKey ?? "one") : "one";
  }

  /** See LogAbilities. */
  get backgroundRowsPerCommit(): number {
    return this.#abilities?.backgroundRowsPerCommit ?? Infinity;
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

  /** Throws `not_supported` with the fix, unless the table may have marks and transactions. `what` names the call. */
  async requireMarks(what: string, options: CallOptions): Promise<void> {
    if (this.#allowsMarks) return;
    const { runtime, putTimeoutMs, shutdown } = this.options;
    using operation = new Operation(runtime.clock, what, options, putTimeoutMs, shutdown);
    operation.check();
    const refresh = () => this.#refreshShared(what);
    // An earlier call's read may fail by an outage that is over.
    await operation.race(this.#sharedRefresh?.catch(refresh) ?? refresh());
    if (!this.#allowsMarks)
      throw new HedgerowError("not_supported", `${what}: ${HEDGE_FORMAT_PROBLEM}`);
  }

  get #allowsMarks(): boolean {
    return this.#setting.format >= MARKS_FORMAT;
  }

  /** Starts a read of abilities and setting, unless both are final or a read started recently. */
  #refreshSoon(): void {
    if (this.#abilities !== null && this.#setting.noGoReaders) return;
    const now = this.options.runtime.clock.now();
    if (now < this.#nextRefreshAt) return;
    this.#nextRefreshAt = now + REFRESH_EVERY_MS;
    // The node logs outages of its store. The known state stays valid, and a later commit reads again.
    this.#refresh({ signal: this.options.shutdown }).catch(() => {});
  }

  #refreshShared(what: string): Promise<void> {
    const { runtime, putTimeoutMs, shutdown } = this.options;
    const refresh = async (): Promise<void> => {
      using operation = new Operation(runtime.clock, what, {}, putTimeoutMs, shutdown);
      await this.#refresh({ signal: operation.signal });
    };
    this.#sharedRefresh ??= refresh().finally(() => {
      this.#sharedRefresh = null;
    });
    return this.#sharedRefresh;
  }

  async #refresh(options: CallOptions): Promise<void> {
    const { store, settings } = this.options;
    this.#abilities ??= await store.abilities(options);
    if (this.#setting.noGoReaders) return;
    const { format, noGoReaders } = await readFormatSetting(settings, options);
    // Responses may arrive out of order.
    this.#setting = {
      format: Math.max(format, this.#setting.format),
      noGoReaders: noGoReaders || this.#setting.noGoReaders,
    };
  }
}
