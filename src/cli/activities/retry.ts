import { usageError } from "../../errors.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags } from "../flags.ts";
import { printJson } from "../output.ts";
import { PARTIAL_FLAG } from "../whole-prefix.ts";
import { activityCount } from "./activity-output.ts";
import { NAME_FLAG } from "./name-flag.ts";
import { checkActivityPrefix } from "./read-activities.ts";

export default command({
  operands: { PREFIX: "beginning of the actors' keys, such as orders/" },
  flags: {
    ...typedFlags("Activities", NAME_FLAG),
    ...PARTIAL_FLAG,
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  async run(context, { name, partial, json, ...config }, [prefix = ""]) {
    // An unset shell variable must not run the failed activities of all prefixes.
    if (prefix === "")
      throw usageError('PREFIX is empty: give one that "hedgerow activities" lists');
    let retried = 0;
    await withBulkClient(context, config, async (client) => {
      await checkActivityPrefix(client, prefix, { isPartial: partial });
      let after = "";
      do {
        const page = await client.retryActivities({ prefix, name, after, partial });
        retried += page.retried;
        after = page.next;
      } while (after !== "");
    });
    if (json) return printJson(context.stdout, { retried });
    if (retried > 0)
      return context.stdout.write(
        `${activityCount(retried)} ${retried === 1 ? "is" : "are"} due again\n`,
      );
    const named = name === "" ? "" : ` ${JSON.stringify(name)}`;
    context.stderr.write(
      `no key that begins with ${JSON.stringify(prefix)} has an activity${named} to retry\n`,
    );
  },
});
