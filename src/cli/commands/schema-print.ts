import { usageError } from "../../errors.ts";
import { adapterFor, NO_STORE, SHARED_FORMS } from "../../store/open.ts";
import { command } from "../command.ts";
import { JSON_FLAG, SERVE_FLAGS, values } from "../flags.ts";
import { printJson } from "../output.ts";

const { lockTable, logTable } = SERVE_FLAGS;

/** Like `--store` of `serve`, but without a default, since the default needs no schema. */
export const STORE_FLAG = {
  ...SERVE_FLAGS.store,
  ...values.optionalStoreUrl,
  fallback: "",
  help: `the database of the nodes: ${SHARED_FORMS}`,
};

/** Uses no database. */
export default command({
  flags: { store: STORE_FLAG, lockTable, logTable, ...JSON_FLAG },
  async run({ stdout, stderr }, { store, lockTable, logTable, json }) {
    const url = givenStore(store);
    const { name, schema } = adapterFor(url);
    // Written to stderr, since stdout may go to a file of statements.
    if (schema === null) {
      stderr.write(`${name} creates its tables itself: give --store ${SHARED_FORMS}\n`);
    }
    const statements = (await schema?.print({ lockTable, logTable: logTable ?? "" }, url)) ?? [];
    if (json) return printJson(stdout, statements);
    for (const statement of statements) stdout.write(`${statement};\n`);
  },
});

/** Throws `invalid_argument` if no store was given. Otherwise the user would believe that the tables now exist. */
export function givenStore(store: string | null): string {
  if (store === NO_STORE) {
    throw usageError(`--store none has no tables: give --store ${SHARED_FORMS}`);
  }
  if (store !== null) return store;
  throw usageError(
    `no store is given, and the default, ${SERVE_FLAGS.store.fallback}, creates its tables itself: give --store ${SHARED_FORMS}, or set HEDGEROW_STORE`,
  );
}
