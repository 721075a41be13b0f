import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { Connection } from "./connection.ts";
import { timeIndex } from "./ddl.ts";
import { statement } from "./values.ts";

const SELECT_SIZE = `SELECT CAST(SUM(used_bytes) AS INT64) FROM spanner_sys.table_sizes_stats_1hour
  WHERE table_name IN (@log, @index)
    AND interval_end = (SELECT MAX(interval_end) FROM spanner_sys.table_sizes_stats_1hour)`;

/**
 * The bytes of the log table and its index, from Spanner's hourly statistics. null in a table's first hour, for a role
 * that may not read the statistics, and on the emulator, which has none.
 */
export async function readTableSize(
  connection: Connection,
  logTable: string,
  options: CallOptions = {},
): Promise<number | null> {
  const query = statement(SELECT_SIZE, { log: logTable, index: timeIndex(logTable) });
  try {
    const bytes = (await connection.query("read the size", options, query))[0]?.[0];
    return typeof bytes === "string" ? Number(bytes) : null;
  } catch (error) {
    if (HedgerowError.is(error, "store_failed")) return null;
    throw error;
  }
}
