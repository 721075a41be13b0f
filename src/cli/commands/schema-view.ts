import { usageError } from "../../errors.ts";
import { adapterFor, NO_STORE } from "../../store/open.ts";
import { command } from "../command.ts";
import { JSON_FLAG, SERVE_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { STORE_FLAG } from "./schema-print.ts";

const { lockTable, logTable } = SERVE_FLAGS;

/** Uses no database. */
export default command({
  operands: {
    PREFIX: "beginning of the keys that the view shows, such as subscriptions/",
    NAME: "name of the view in the schema of the tables, such as subscriptions; or SCHEMA.NAME",
  },
  flags: {
    store: { ...STORE_FLAG, help: "the URL of the nodes' PostgreSQL, which names their schema" },
    lockTable,
    logTable,
    ...JSON_FLAG,
  },
  async run({ stdout }, { store, lockTable, logTable, json }, [prefix = "", name = ""]) {
    if (store === null || store === NO_STORE)
      throw usageError("no database is given: give the nodes' --store, or set HEDGEROW_STORE");
    const adapter = adapterFor(store);
    if (adapter.viewStatement === undefined) {
      const fix = "read the actors with a client's list_actors (listActors, Actor.List)";
      throw usageError(`only PostgreSQL has views of keys, and this is ${adapter.name}: ${fix}`);
    }
    const tables = { lockTable, logTable: logTable ?? "" };
    const statement = await adapter.viewStatement(store, { prefix, name, tables });
    if (json) printJson(stdout, [statement]);
    else stdout.write(`${statement};\n`);
  },
});
