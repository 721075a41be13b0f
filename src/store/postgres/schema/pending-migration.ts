import type { Logger } from "../../../observe/logger.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { LogStore } from "../../ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { MICROS } from "../sql.ts";
import { checkMayMigrate, Migration } from "./migration.ts";
import { hasOrder, readOrderState } from "./order-state.ts";
import type { Tables } from "./tables.ts";

/** Timeout of the migration, in milliseconds. */
const TIMEOUT_MS = 6 * 3_600_000;

interface PendingMigrationOptions {
  readonly tables: Tables;
  readonly reads: ConnectionLane;
  /** Opens connections beside the node's own, since a build takes one for a long time. */
  readonly openLane: () => ConnectionLane;
  readonly logger: Logger;
}

/** The migration that a starting node runs once it has checked the cluster's members. */
export class PendingMigration {
  #isDone = false;

  private constructor(private readonly options: PendingMigrationOptions) {}

  /** Returns null if the log table has its order. Throws `store_failed` if this user may not add it. */
  static async find(
    options: PendingMigrationOptions,
    call: CallOptions,
  ): Promise<PendingMigration | null> {
    const { reads, tables } = options;
    if (await hasOrder(reads, tables, call)) return null;
    checkMayMigrate(tables, await readOrderState(reads, tables, call));
    return new PendingMigration(options);
  }

  /** Migrates the table, or waits until another process has done so. */
  readonly run = async ({ signal }: CallOptions): Promise<void> => {
    if (this.#isDone) return;
    const { tables, openLane, logger } = this.options;
    logger.info("migrating the log table: this node starts afterwards, and others write on");
    const lane = openLane();
    try {
      await new Migration(lane, tables, logger).run({ timeoutMs: TIMEOUT_MS, signal });
    } finally {
      await lane.close();
    }
    this.#isDone = true;
    logger.info("the log table is migrated");
  };

  /**
   * Lets a node load the cluster's authority before the migration, since it needs a certificate to reach the members. It
   * commits only if the log has no valid authority, and then it could reach no member anyway.
   */
  wrapLog(log: LogStore): LogStore {
    return {
      ...log,
      time: (call = {}) => (this.#isDone ? log.time(call) : this.#readClock(call)),
      commit: async (commit, fence, call = {}) => {
        await this.run(call);
        return await log.commit(commit, fence, call);
      },
    };
  }

  /** Without the order's index, the log's time would need a scan of the whole table. */
  async #readClock(call: CallOptions): Promise<number> {
    const [row] = await this.options.reads.read("time", call, `SELECT ${MICROS} AS micros`);
    return Number(row?.micros);
  }
}
