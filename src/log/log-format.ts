import { HedgerowError } from "../errors.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { LogAbilities, LogStore } from "../store/ports.ts";

/** Tells what this node may write into the log table. */
export class LogFormat {
  #abilities: LogAbilities | null = null;

  constructor(private readonly store: LogStore) {}

  /** Rows of one key that a commit may have. Asked before each commit, and never waits. */
  get versionsPerKey(): LogAbilities["versionsPerKey"] {
    return this.#abilities?.versionsPerKey === "any" ? "any" : "one";
  }

  /** Reads the store's abilities. */
  async refresh(options?: CallOptions): Promise<void> {
    this.#abilities = await this.store.abilities(options);
  }

  /** Throws `not_supported` unless the table may have marks and transactions. `what` names the call. */
  async requireMarks(what: string, options: CallOptions): Promise<void> {
    if (this.#abilities?.hasTableOrder !== true) await this.refresh(options);
    if (this.#abilities?.hasTableOrder === true) return;
    const message = `${what}: the tables are not migrated: run \`hedgerow schema apply\``;
    throw new HedgerowError("not_supported", message);
  }
}
