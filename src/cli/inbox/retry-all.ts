import { usageError } from "../../errors.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG } from "../flags.ts";
import { printJson } from "../output.ts";
import { checkWholePrefix, PARTIAL_FLAG } from "../whole-prefix.ts";
import { callCount } from "./call-output.ts";

export default command({
  operands: { PREFIX: "beginning of the actors' keys, such as subs/" },
  flags: { ...PARTIAL_FLAG, ...BULK_CLIENT_FLAGS, ...JSON_FLAG },
  async run(context, config, [prefix = ""]) {
    if (prefix === "") throw usageError('PREFIX is empty: give one that "hedgerow inbox" lists');
    checkWholePrefix(prefix, config.partial);
    let retried = 0;
    await withBulkClient(context, config, async (client) => {
      let after = "";
      do {
        const page = await client.retryQueuedCalls({ prefix, after, partial: config.partial });
        retried += page.retried;
        after = page.next;
      } while (after !== "");
    });
    const under = `under ${JSON.stringify(prefix)}`;
    if (config.json) printJson(context.stdout, { prefix, retried });
    else if (retried === 0) context.stderr.write(`no call ${under} is stopped or retrying\n`);
    else context.stdout.write(`retried ${callCount(retried)} ${under}\n`);
  },
});
