import { usageError } from "../../errors.ts";
import { scopePrefixProblem } from "../../http/access/scope.ts";
import { statePrefixesProblem } from "../../keys/state-prefixes/prefix-checks.ts";
import { queueFunctionName } from "../../portable/actors/queue-function-name.ts";
import { command } from "../command.ts";
import { PREFIX_SQL_FLAGS, printStatement, requireStore } from "./prefix-sql.ts";

/** Uses no database. */
export default command({
  operands: {
    PREFIX: "state prefix of the actors that the function may call, such as subscriptions/",
    "[FUNCTION]":
      "name of the function in the schema of the tables, or SCHEMA.NAME; default: the name that nodes give it, such as queue_subscriptions",
  },
  flags: PREFIX_SQL_FLAGS,
  async run({ stdout }, flags, [prefix = "", given]) {
    const { adapter, url, tables } = requireStore(flags);
    if (adapter.inboxStatement === undefined) {
      const fix = "call the actor with an id after your commit, and retry until that succeeds";
      throw usageError(`only PostgreSQL has queued calls, and this is ${adapter.name}: ${fix}`);
    }
    // The right to call the function equals the scope `call:PREFIX*`.
    const problem = statePrefixesProblem([prefix]) ?? scopePrefixProblem(prefix);
    if (problem !== null) throw usageError(problem);
    const name = given ?? queueFunctionName(prefix);
    printStatement(stdout, await adapter.inboxStatement(url, { prefix, name, tables }), flags.json);
  },
});
