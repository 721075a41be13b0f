import { usageError } from "../../errors.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG } from "../flags.ts";
import { printJson } from "../output.ts";
import { checkAlarmPrefix, readAlarmPrefixes } from "./check-alarm-prefix.ts";

export default command({
  operands: { PREFIX: "a state prefix, or any beginning of the keys" },
  flags: { ...BULK_CLIENT_FLAGS, ...JSON_FLAG },
  async run(context, config, [prefix = ""]) {
    // An unset shell variable must not run the failed alarms of all prefixes.
    if (prefix === "") throw usageError('PREFIX is empty: give one that "hedgerow alarms" lists');
    let retried = 0;
    await withBulkClient(context, config, async (client) => {
      checkAlarmPrefix(prefix, await readAlarmPrefixes(client));
      let after = "";
      do {
        const page = await client.retryAlarms({ prefix, after });
        retried += page.retried;
        after = page.next;
      } while (after !== "");
    });
    if (config.json) printJson(context.stdout, { retried });
    else if (retried === 0)
      context.stderr.write(
        `no key that begins with ${JSON.stringify(prefix)} has an alarm to retry\n`,
      );
    else
      context.stdout.write(`${retried} ${retried === 1 ? "alarm is" : "alarms are"} due again\n`);
  },
});
