import { HedgerowError, messageOf } from "../../../errors.ts";
import type { Logger } from "../../../observe/logger.ts";
import { sleep } from "../../../runtime/operation.ts";
import { backoffMs, type Runtime } from "../../../runtime/runtime.ts";
import { Migration } from "./migration.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { APPLY_AS_OWNER, type TableOrder } from "./table-order.ts";
import type { Tables } from "./tables.ts";

/** Timeout of one migration, in milliseconds. */
const TIMEOUT_MS = 6 * 3_600_000;
/**
 * Back-off after failures, in milliseconds. Each failure may have cost the server an index build. `refused` replaces
 * `first` if the server has responded with an error, which is seldom transient.
 */
const RETRY_MS = { first: 1_000, refused: 120_000, longest: 600_000 };
/** Milliseconds between two polls of another process's index build. */
const BUILD_POLL_MS = 1_000;
/** Milliseconds between two polls of a node that may not migrate. */
const OWNER_POLL_MS = 60_000;

/** The features that need the table's order, for messages. */
export const NEEDS_ORDER = "delete, expiry, transactions and reads by prefix";

export interface BackgroundMigrationOptions {
  readonly order: TableOrder;
  readonly tables: Tables;
  /** Opens connections beside the node's own, since a build takes one for a long time. */
  readonly openLane: () => ConnectionLane;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Aborts when the store closes. */
  readonly closed: AbortSignal;
}

/** Migrates the tables of the older releases up to 0.1.0, or waits until another process has done so. */
export class BackgroundMigration {
  #isRunning = false;
  #hasWarned = false;

  constructor(private readonly options: BackgroundMigrationOptions) {}

  /** Does nothing if the tables have their order, or if the migration runs already. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void this.#run().finally(() => {
      this.#isRunning = false;
    });
  }

  async #run(): Promise<void> {
    const { order, runtime, logger, closed } = this.options;
    let failures = 0;
    while (!order.abilities.hasTableOrder && !closed.aborted) {
      const pauseMs = await this.#attempt().catch((error: unknown) => {
        if (!closed.aborted) {
          logger.warn("cannot migrate the log table: trying again", { error: messageOf(error) });
        }
        const firstMs = HedgerowError.is(error, "store_failed") ? RETRY_MS.refused : RETRY_MS.first;
        return backoffMs(runtime.random, failures++, firstMs, RETRY_MS.longest);
      });
      await sleep(runtime.clock, pauseMs, closed).catch(() => {}); // the loop checks the signal
    }
  }

  /** Returns the milliseconds until the next attempt. */
  async #attempt(): Promise<number> {
    const { order, tables, openLane, logger, closed } = this.options;
    const { isComplete, mayMigrate, index } = await order.readState({});
    if (isComplete) return 0;
    if (!mayMigrate) {
      const problem = `this user cannot migrate the log table, so ${NEEDS_ORDER} fail`;
      if (!this.#hasWarned) logger.warn(`${problem}: ${APPLY_AS_OWNER}`);
      this.#hasWarned = true;
      return OWNER_POLL_MS;
    }
    if (index === "building") return BUILD_POLL_MS;
    logger.info("migrating the log table: writes go on");
    const lane = openLane();
    try {
      await new Migration(lane, tables, logger).run({ timeoutMs: TIMEOUT_MS, signal: closed });
    } finally {
      await lane.close();
    }
    logger.info("the log table is migrated");
    return 0;
  }
}
