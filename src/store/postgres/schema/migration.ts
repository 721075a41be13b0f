import { OWN_ROW_PREFIX } from "../../../api/checks/locks.ts";
import { HedgerowError } from "../../../errors.ts";
import type { Logger } from "../../../observe/logger.ts";
import { sleep } from "../../../runtime/operation.ts";
import { backoffMs, type CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import { setupError } from "./catalog.ts";
import { schemaTransaction } from "./ddl.ts";
import { isLockTimeout } from "../errors.ts";
import {
  createOrderIndex,
  createOrderObjects,
  dropInvalidIndex,
  hasOrderObjects,
  isIndexValid,
} from "./order-ddl.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { MICROS, quoteText } from "../sql.ts";
import { findObstacle, type OrderState, readOrderState } from "./order-state.ts";
import type { Tables } from "./tables.ts";

const WHAT = "migrate the log table";
/** Pauses while another process builds the index or locks a table, in milliseconds. Each attempt may delay writes. */
const PAUSE_MS = { first: 200, longest: 5_000 };
/** Attempts that hit another transaction's lock before a warning. They take 5 to 10 s. */
const SILENT_ATTEMPTS = 6;
/** Microseconds within which a process that has claimed the build must start it. */
const CLAIM_MICROS = 2_000_000;

/**
 * Adds the order to a log table that 0.1.0 has created, without blocking writes. The catalog
 * shows the next step, so any process can continue an interrupted migration.
 */
export class Migration {
  /** The row of `locktable_last` with the time of the last claim. */
  readonly #claimRow: string;

  constructor(
    private readonly lane: ConnectionLane,
    private readonly tables: Tables,
    private readonly logger: Logger,
  ) {
    this.#claimRow = `${OWN_ROW_PREFIX}migration/${tables.logName}`;
  }

  /**
   * Returns whether the order was missing. Throws `store_failed` if this user may not migrate the table, or if a setting
   * has ended the build of the index.
   */
  async run(options: CallOptions): Promise<boolean> {
    const { clock, random } = this.lane.runtime;
    const rest = timeLeft(clock, options);
    let pauses = 0;
    let lockTimeouts = 0;
    for (let isFirst = true; ; isFirst = false) {
      const state = await readOrderState(this.lane, this.tables, rest());
      if (state.isComplete) return !isFirst;
      checkMayMigrate(this.tables, state);
      const obstacle = await this.#advance(state, rest).then(
        (hasAdvanced) => (hasAdvanced ? null : otherBuildError()),
        (error: unknown) => {
          if (isLockTimeout(error)) return error;
          throw error;
        },
      );
      if (obstacle === null) continue;
      if (isLockTimeout(obstacle) && lockTimeouts++ === SILENT_ATTEMPTS) this.#warnOfLock();
      const pauseMs = backoffMs(random, pauses++, PAUSE_MS.first, PAUSE_MS.longest);
      if (pauseMs >= rest().timeoutMs) throw obstacle;
      await sleep(clock, pauseMs, options.signal);
    }
  }

  #warnOfLock(): void {
    const problem = `the migration waits for a transaction that locks ${this.tables.logName} or ${this.tables.logName}_keys`;
    this.logger.warn(`${problem}: find it in pg_locks, and end it`);
  }

  /** Takes the next step. Returns false if another process is migrating. */
  async #advance({ index }: OrderState, rest: () => CallOptions): Promise<boolean> {
    const { lane, tables } = this;
    if (index === "building") return false;
    if (index === "missing") return this.#buildIndex(rest);
    const steps =
      index === "invalid"
        ? [dropInvalidIndex(tables)]
        : [
            `IF ${isIndexValid(tables)} AND NOT ${hasOrderObjects(tables)} THEN ${createOrderObjects(tables)}; END IF`,
            `DELETE FROM ${tables.lastTokens} WHERE name = ${quoteText(this.#claimRow)}`,
          ];
    const block = `DO $hedgerow$ BEGIN ${steps.join(";\n")}; END $hedgerow$`;
    await lane.runScript(WHAT, rest(), schemaTransaction([block]));
    if (index === "invalid" || (await readOrderState(lane, tables, rest())).hasObjects) return true;
    throw setupError(
      `${WHAT}: its functions or its trigger are still missing`,
      "run hedgerow doctor",
    );
  }

  /** Claims the build first, since two builds on one table end in a deadlock. A pooler keeps no session's lock. */
  async #buildIndex(rest: () => CallOptions): Promise<boolean> {
    const { lane, tables } = this;
    const claim = `INSERT INTO ${tables.lastTokens} AS claim (name, token) VALUES ($1, ${MICROS})
      ON CONFLICT (name) DO UPDATE SET token = excluded.token WHERE abs(claim.token - excluded.token) > ${CLAIM_MICROS}
      RETURNING name`;
    if ((await lane.write(WHAT, rest(), claim, [this.#claimRow])).length === 0) return false;
    try {
      await lane.runLong(WHAT, rest(), createOrderIndex(tables, "CONCURRENTLY"));
    } catch (error) {
      if (!isLockTimeout(error)) throw error;
      // A build that has not begun costs nothing to repeat.
      if ((await readOrderState(lane, tables, rest())).index !== "invalid") throw error;
      throw setupError(
        `${WHAT}: lock_timeout ended the build of ${tables.orderIndex}, which waits for all older transactions`,
        "end those, or run hedgerow schema apply without a pooler",
      );
    }
    const { index } = await readOrderState(lane, tables, rest());
    if (index === "valid" || index === "building") return true;
    throw setupError(
      `${WHAT}: the build of ${tables.orderIndex} was canceled, as by statement_timeout, or another object has that name`,
      "run hedgerow schema apply without a pooler",
    );
  }
}

/** Throws `store_failed` if this user cannot complete the migration. */
export function checkMayMigrate(tables: Tables, state: OrderState): void {
  const obstacle = findObstacle(tables, state);
  if (obstacle !== null) throw setupError(obstacle.problem, obstacle.fix);
}

function otherBuildError(): HedgerowError {
  const problem = `${WHAT}: another process still builds the index`;
  return new HedgerowError("unavailable", `${problem}: see pg_stat_progress_create_index`);
}
