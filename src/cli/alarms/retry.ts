import { HedgerowError, usageError } from "../../errors.ts";
import type { SkippedKeys } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG } from "../flags.ts";
import { printJson } from "../output.ts";
import { checkWholePrefix, PARTIAL_FLAG } from "../whole-prefix.ts";
import { checkAlarmPrefix, readAlarmPrefixes } from "./check-alarm-prefix.ts";

/** Maximum keys that an error names. `--json` prints all. */
const NAMED_KEYS = 10;

export default command({
  operands: { PREFIX: "beginning of the actors' keys, such as orders/" },
  flags: { ...PARTIAL_FLAG, ...BULK_CLIENT_FLAGS, ...JSON_FLAG },
  async run(context, config, [prefix = ""]) {
    // An unset shell variable must not run the failed alarms of all prefixes.
    if (prefix === "") throw usageError('PREFIX is empty: give one that "hedgerow alarms" lists');
    let retried = 0;
    const skipped: SkippedKeys[] = [];
    await withBulkClient(context, config, async (client) => {
      const statePrefixes = await readAlarmPrefixes(client);
      checkAlarmPrefix(prefix, statePrefixes);
      if (!statePrefixes.includes(prefix)) checkWholePrefix(prefix, config.partial);
      let after = "";
      do {
        const page = await client.retryAlarms({ prefix, after, partial: config.partial });
        retried += page.retried;
        if (page.skipped !== undefined) skipped.push(page.skipped);
        after = page.next;
      } while (after !== "");
    });
    const keys = skipped.flatMap((page) => page.keys);
    if (config.json)
      printJson(context.stdout, { retried, ...(keys.length > 0 && { skipped: keys }) });
    else if (retried === 0 && keys.length === 0)
      context.stderr.write(
        `no key that begins with ${JSON.stringify(prefix)} has an alarm to retry\n`,
      );
    else
      context.stdout.write(`${retried} ${retried === 1 ? "alarm is" : "alarms are"} due again\n`);
    if (keys.length > 0) throw skippedError(keys, skipped[0]?.error ?? "");
  },
});

function skippedError(keys: readonly string[], firstError: string): HedgerowError {
  const named = keys.slice(0, NAMED_KEYS).map((key) => JSON.stringify(key));
  const more = keys.length > NAMED_KEYS ? ` and ${keys.length - NAMED_KEYS} more` : "";
  return new HedgerowError("unavailable", `skipped ${named.join(", ")}${more}: ${firstError}`);
}
