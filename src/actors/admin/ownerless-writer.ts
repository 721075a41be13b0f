import { HedgerowError } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import type { Operation } from "../../runtime/operation.ts";
import { ALARM_ROWS, NAMED_ALARM_ROWS } from "../alarms/stored-alarm.ts";
import { type KeyChange, type KeyRows, transactionOf } from "../steps/stored-keys.ts";
import type { ActorWriter } from "./actor-rows.ts";

/**
 * Writes the state and alarms of a key that no node owns. There is no owner's fencing token to check, so a commit
 * only checks the rows' versions. To an owner that appears meanwhile, it looks like any program's put of those rows.
 */
export class OwnerlessWriter implements ActorWriter {
  constructor(
    private readonly log: Pick<Log, "writer">,
    private readonly key: string,
    private readonly operation: Operation,
  ) {}

  async commit({ state, alarm, named }: KeyRows, change: KeyChange): Promise<boolean> {
    const { log, key, operation } = this;
    const rows = [
      { key, row: state },
      { key: ALARM_ROWS + key, row: alarm },
      { key: NAMED_ALARM_ROWS + key, row: named },
    ];
    const conditions = rows.map(({ key, row }) => ({
      key,
      version: row === undefined || row.value === null ? "" : row.version,
    }));
    try {
      await log.writer.transact(transactionOf(key, change, conditions), operation.limits());
      return true;
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) return false;
      throw error;
    }
  }

  purge(rows: readonly string[]): Promise<unknown> {
    return this.log.writer.purgeAll(rows, this.operation.limits());
  }
}
