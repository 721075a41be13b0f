import { permitCalls } from "../../client/claims/claim-calls.ts";
import { OlderReleaseCheck } from "../../client/claims/older-release-check.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { command } from "../command.ts";
import { HOLD_EXIT_HELP } from "../exit.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { RELEASE_FLAG, runWhileHeld } from "../hold/run-while-held.ts";

export default command({
  operands: {
    NAME: `name of the semaphore: 1 to ${MAX_NAME_BYTES} bytes without whitespace`,
    "COMMAND...": `command to run, after --, with the permit's owner as HEDGEROW_SEMAPHORE_OWNER. ${HOLD_EXIT_HELP}`,
  },
  flags: {
    ...typedFlags("Semaphore", {
      limit: {
        ...values.integer(1, 2 ** 32 - 1),
        help: "maximum concurrent holders; if runs give different limits, each applies its own",
      },
      wait: {
        ...values.duration(0),
        fallback: "10s",
        help: "give up if no permit is acquired within this time; 0s: try once",
      },
      owner: {
        ...values.optionalName,
        verbatim: true,
        help: "owner of the permit; an owner has at most one; empty: a unique owner for this run",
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
      ...permitCalls(
        { name, limit, owner: owner ?? "" },
        new OlderReleaseCheck(context.runtime.clock),
      ),
    });
  },
});
