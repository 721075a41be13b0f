import { hostname } from "node:os";
import { lockCalls } from "../../client/claims/claim-calls.ts";
import { oneLine } from "../../observe/format.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { command } from "../command.ts";
import { HOLD_EXIT_HELP } from "../exit.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { RELEASE_FLAG, runWhileHeld } from "../hold/run-while-held.ts";

/** Names that a user may mean as a subcommand, as in `hedgerow lock release billing`. */
const VERBS =
  /^(acquire|break|clear|delete|drop|free|get|info|list|ls|release|remove|revoke|rm|show|status|unlock)$/;

export default command({
  operands: {
    NAME: `name of the lock: 1 to ${MAX_NAME_BYTES} bytes`,
    "COMMAND...": `command to run, after --, with the lock's fencing token as HEDGEROW_LOCK_TOKEN. ${HOLD_EXIT_HELP}`,
  },
  flags: {
    ...typedFlags("Lock", {
      lease: {
        ...values.duration(1000),
        fallback: "10s",
        help: "how long a crashed holder keeps the lock; minimum 1s; same for all users of the lock",
      },
      wait: {
        ...values.duration(0),
        fallback: "10s",
        help: "give up if the lock is not acquired within this time; 0s: try once",
      },
      label: {
        ...values.anyText("TEXT"),
        help: 'your name in "hedgerow locks", maximum 200 bytes; empty: host name and process id',
      },
    }),
    ...RELEASE_FLAG,
    ...SERVER_FLAGS,
  },
  async run(context, { lease, wait, label, release, ...servers }, [name = "", ...argv]) {
    if (VERBS.test(name) && !context.argv.includes("--")) {
      const runs = `runs ${JSON.stringify(argv.join(" "))} while it holds a lock named "${name}"`;
      const fix = 'to list or free locks, use "hedgerow locks" and "hedgerow locks revoke NAME"';
      context.stderr.write(`hedgerow lock: warning: this ${oneLine(runs)}: ${fix}\n`);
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
