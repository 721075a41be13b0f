import { HedgerowError } from "../../../errors.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../calls.ts";
import { NOT_MIGRATED } from "../../format-setting.ts";
import type { LogAbilities } from "../../ports.ts";
import { isMissingObject } from "../errors.ts";
import { callableOids, hasOrderObjects, isIndexBuilding, isIndexValid } from "./order-ddl.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { logTime, MICROS, quoteText } from "../sql.ts";
import type { Tables } from "./tables.ts";

const WHAT = "look for the table's order";
const ORDERED: LogAbilities = {
  hasTableOrder: true,
  versionsPerKey: "any",
  backgroundRowsPerCommit: 64,
};
const UNORDERED: LogAbilities = { hasTableOrder: false, versionsPerKey: "one" };

/** The fix for tables that this user cannot migrate. */
export const APPLY_AS_OWNER = "run hedgerow schema apply as the tables' owner";

/** The progress of the migration that gives the log table its order. */
export interface OrderState {
  readonly index: "missing" | "building" | "invalid" | "valid";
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
      ${isComplete(tables)} AS "isComplete",
      (SELECT bool_and(pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE'))
        FROM pg_class WHERE oid IN (${log}, ${keys})) IS TRUE AS "mayMigrate"
    FROM (SELECT ${isIndexValid(tables)} AS is_valid) AS found`;
  const [state] = await lane.read<OrderState>(WHAT, options, text);
  return state as OrderState;
}

/** What a store knows of its table's order. Until it has seen the order, it writes like the older releases. */
export class TableOrder {
  #isComplete = false;
  /** Called when the order's objects are gone, as after the promotion of a replica that lacked them. */
  onLost: () => void = () => {};

  constructor(
    private readonly lane: ConnectionLane,
    private readonly tables: Tables,
  ) {}

  get abilities(): LogAbilities {
    return this.#isComplete ? ORDERED : UNORDERED;
  }

  /** The log's time as SQL. */
  get time(): string {
    return this.#isComplete ? logTime(this.tables) : MICROS;
  }

  async readState(options: CallOptions): Promise<OrderState> {
    const state = await readOrderState(this.lane, this.tables, options);
    this.#isComplete ||= state.isComplete;
    return state;
  }

  /** Reads the database unless the abilities are complete. */
  async readAbilities(options: CallOptions): Promise<LogAbilities> {
    if (!this.#isComplete && (await this.#readIsComplete(options))) this.#isComplete = true;
    return this.abilities;
  }

  /** Runs a call that needs the order. Throws `not_supported` without it. */
  async require<T>(
    what: string,
    options: CallOptions,
    call: (rest: CallOptions) => Promise<T>,
  ): Promise<T> {
    const rest = timeLeft(this.lane.runtime.clock, options);
    for (;;) {
      if (!(await this.readAbilities(rest())).hasTableOrder) {
        throw new HedgerowError("not_supported", `${what}: ${NOT_MIGRATED}`);
      }
      try {
        return await call(rest());
      } catch (error) {
        if (!(await this.noticeLoss(error, rest()))) throw error;
      }
    }
  }

  /** Whether a statement has failed because the order is gone. The store then forgets the order. */
  async noticeLoss(error: unknown, options: CallOptions): Promise<boolean> {
    if (!isMissingObject(error)) return false;
    if (await this.#readIsComplete(options)) return false;
    this.#isComplete = false;
    this.onLost();
    return true;
  }

  /** Reads no statistics, which a server may deny. */
  async #readIsComplete(options: CallOptions): Promise<boolean> {
    const [row] = await this.lane.read(WHAT, options, `SELECT ${isComplete(this.tables)} AS ok`);
    return row?.ok === true;
  }
}
