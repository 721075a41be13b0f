import type { Clock } from "../../../src/runtime/runtime.ts";
import { LOG_FORMAT_SETTING, NEW_TABLES_FORMAT } from "../../../src/store/format-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import type { LogAbilities, Store, StoredEntry } from "../../../src/store/ports.ts";
import type { LockTable } from "./lock-table.ts";
import { memoryStore } from "./store.ts";
import { type LogObserver, MemoryTables } from "./tables.ts";

/**
 * A database in memory for simulations and tests, shared by all stores that `connect` returns. Each call is
 * synchronous, so transactions never overlap. Time comes only from `clock`, promises resolve in microtasks, and equal
 * calls give equal results.
 */
export class MemoryDatabase {
  readonly #tables: MemoryTables;

  /** `clock` determines the age of heartbeats, tokens and timestamps. `identity` distinguishes databases. */
  constructor(
    clock: Clock,
    private readonly identity = "memory",
    locks?: LockTable,
  ) {
    this.#tables = new MemoryTables(clock, locks);
    this.locks.setSetting(settingRow(LOG_FORMAT_SETTING), NEW_TABLES_FORMAT);
  }

  /** Creates a store for one node. `log` false: without a log table. Default true. */
  connect(options: { readonly log?: boolean } = {}): Store {
    return memoryStore(this.#tables, options.log ?? true, this.identity);
  }

  /** The lock table, for tests with their own statements. */
  get locks(): LockTable {
    return this.#tables.locks;
  }

  /**
   * Default: all abilities, as on SQLite. Unless `versionsPerKey` is `any`, the rows of a commit share their timestamp,
   * as on Spanner.
   */
  setAbilities(abilities: LogAbilities): void {
    this.#tables.abilities = abilities;
  }

  observe(observer: LogObserver): void {
    this.#tables.observer = observer;
  }

  /** All rows of the log table, oldest first. */
  logRows(): StoredEntry[] {
    return [...this.#tables.rowsAfter(0)];
  }

  /** Saves all rows. The returned function restores them, and returns the versions that this deletes. */
  snapshot(): () => StoredEntry[] {
    return this.#tables.snapshot();
  }

  /** Adds a row to the log table, without the checks of a store. */
  insertLogRow(key: string, id: string, value: string, leader: string): void {
    this.#tables.insert({ key, id, value, leader });
  }

  /** Deletes a lock's row without the checks of a store. */
  deleteLockRow(name: string): void {
    this.locks.rows.delete(name);
  }
}
