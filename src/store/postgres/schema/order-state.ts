import type { CallOptions } from "../../../runtime/runtime.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { quoteText } from "../sql.ts";
import { callableOids, hasOrderObjects, isIndexBuilding, isIndexValid } from "./order-ddl.ts";
import type { Tables } from "./tables.ts";

const WHAT = "look for the table's order";

/** The progress of the migration that gives the log table its order. */
export interface OrderState {
  readonly index: "missing" | "building" | "invalid" | "valid";
  /** Whether the index and all other objects exist. */
  readonly hasObjects: boolean;
  /** Whether this user may also call the functions. */
  readonly isComplete: boolean;
  /** Whether this user owns the log's tables, and may create objects in their schema. */
  readonly mayMigrate: boolean;
}

/** Whether the index and all other objects exist, and this user may call the functions. */
function isComplete(tables: Tables): string {
  const mayCall = callableOids(tables).map((oid) => `has_function_privilege(${oid}, 'EXECUTE')`);
  return `(${[isIndexValid(tables), hasOrderObjects(tables), ...mayCall].join(" AND ")}) IS TRUE`;
}

/** Reads the catalog, and the server's running builds. */
export async function readOrderState(
  lane: ConnectionLane,
  tables: Tables,
  options: CallOptions,
): Promise<OrderState> {
  const [log, keys] = [tables.log, tables.keys].map((name) => `to_regclass(${quoteText(name)})`);
  const text = `SELECT CASE WHEN is_valid THEN 'valid'
        WHEN ${isIndexBuilding(tables)} THEN 'building'
        WHEN NOT is_valid THEN 'invalid' ELSE 'missing' END AS index,
      (is_valid AND ${hasOrderObjects(tables)}) IS TRUE AS "hasObjects",
      ${isComplete(tables)} AS "isComplete",
      (SELECT bool_and(pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE'))
        FROM pg_class WHERE oid IN (${log}, ${keys})) IS TRUE AS "mayMigrate"
    FROM (SELECT ${isIndexValid(tables)} AS is_valid) AS found`;
  const [state] = await lane.read<OrderState>(WHAT, options, text);
  return state as OrderState;
}

/** Whether the migration is complete. Reads no statistics, which a server may deny. */
export async function hasOrder(
  lane: ConnectionLane,
  tables: Tables,
  options: CallOptions,
): Promise<boolean> {
  const [row] = await lane.read(WHAT, options, `SELECT ${isComplete(tables)} AS ok`);
  return row?.ok === true;
}

/** The problem and its fix if this user cannot complete the migration; null if it can. */
export function findObstacle(
  { logName, tick, commit }: Tables,
  { hasObjects, isComplete, mayMigrate }: OrderState,
): { readonly problem: string; readonly fix: string } | null {
  if (isComplete || (mayMigrate && !hasObjects)) return null;
  return hasObjects
    ? { problem: `this user cannot call ${tick} and ${commit}`, fix: "grant it EXECUTE on them" }
    : {
        problem: `${logName} needs a migration, and this user does not own the tables or lacks CREATE on their schema`,
        fix: "run hedgerow schema apply as the tables' owner",
      };
}
