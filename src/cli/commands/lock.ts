import { hostname } from "node:os";
import { lockCalls } from "../../client/claims/claim-calls.ts";
import { usageError } from "../../errors.ts";
import { oneLine } from "../../observe/format.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { command } from "../command.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { RELEASE_FLAG, runWhileHeld } from "../hold/run-while-held.ts";

/** Names that a user may mean as a subcommand, as in `hedgerow lock release billing`. */
const VERBS =
  /^(acquire|break|clear|delete|drop|free|get|info|list|ls|release|remove|revoke|rm|show|status|unlock)$/;

export default command({
  operands: {
    NAME: `name of the lock: 1 to ${MAX_NAME_BYTES} bytes`,
    "COMMAND...":
      "command to run, after --; it gets the fencing token in the variable HEDGEROW_LOCK_TOKEN",
  },
  flags: {
    ...typedFlags("Lock", {
      lease: {
        ...values.duration(1000),
        fallback: "10s",
        help: "how long the lock stays held after its holder has crashed; at least 1s, and the same for all users of the lock",
      },
      wait: {
        ...values.duration(0),
        fallback: "10s",
        help: "give up if the lock is not free within this time; 0s tries once",
      },
      label: {
        ...values.anyText("TEXT"),
        help: 'name under which "hedgerow locks" lists this holder, at most 200 bytes; default: host name and process id',
      },
    }),
    ...RELEASE_FLAG,
    ...SERVER_FLAGS,
  },
  async run(context, { lease, wait, label, release, ...servers }, [name = "", ...argv]) {
    if (VERBS.test(name) && !context.argv.includes("--")) {
      const problem = `this would run ${JSON.stringify(argv.join(" "))} under a lock named "${name}"`;
      const fix =
        'to list or free locks, use "hedgerow locks" and "hedgerow locks revoke NAME"; to run a command, put -- before it';
      throw usageError(`${oneLine(problem)}: ${fix}`);
    }
    const holder = label || `${hostname()} pid ${process.pid}`;
    const lock = { name, leaseMs: Math.round(lease), label: holder };
    return runWhileHeld(context, {
      called: "hedgerow lock",
      releaseWords: ["lock"],
      variable: "HEDGEROW_LOCK_TOKEN",
      name,
      servers,
      command: argv,
      waitMs: wait,
      leftOver: release,
      ...lockCalls(lock),
    });
  },
});
