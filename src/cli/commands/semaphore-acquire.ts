import { permitCalls } from "../../client/claims/claim-calls.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { command } from "../command.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { RELEASE_FLAG, runWhileHeld } from "../hold/run-while-held.ts";

export default command({
  operands: {
    NAME: `name of the semaphore: 1 to ${MAX_NAME_BYTES} bytes without whitespace`,
    "COMMAND...":
      "command to run, after --; it gets the name of --owner in the variable HEDGEROW_SEMAPHORE_OWNER",
  },
  flags: {
    ...typedFlags("Semaphore", {
      limit: {
        ...values.integer(1, 2 ** 32 - 1),
        help: "how many commands may hold a permit at once; if commands give different limits, each applies its own",
      },
      wait: {
        ...values.duration(0),
        fallback: "10s",
        help: "give up if no permit is free within this time; 0s tries once",
      },
      owner: {
        ...values.optionalName,
        verbatim: true,
        help: "name under which the permit is held; one name holds at most one permit; default: a unique name",
      },
    }),
    ...RELEASE_FLAG,
    ...SERVER_FLAGS,
  },
  async run(context, { limit, wait, owner, release, ...servers }, [name = "", ...argv]) {
    return runWhileHeld(context, {
      called: "hedgerow semaphore acquire",
      releaseWords: ["semaphore", "acquire", "--limit", "1"],
      variable: "HEDGEROW_SEMAPHORE_OWNER",
      name,
      servers,
      command: argv,
      waitMs: wait,
      leftOver: release,
      ...permitCalls({ name, limit, owner: owner ?? "" }),
    });
  },
});
