import { partialPrefixProblem } from "../../api/checks/keys.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";
import { checkWholePrefix, PARTIAL_FLAG } from "../whole-prefix.ts";
import { historyText } from "./history-time.ts";

export default command({
  operands: { PREFIX: "beginning of the actors' keys, such as games/" },
  flags: {
    ...typedFlags("Keys", {
      keepHistory: {
        ...values.erasing(values.optionalAge),
        fallback: "",
        help: "keep each replaced or deleted state for this time, such as 30d, also if the prefix exists; default: 1m for a new prefix, else no change",
      },
      trimHistory: {
        ...values.SWITCH,
        help: "confirm that keys which already have this prefix may lose their older versions; without this flag, a prefix that has keys is refused",
      },
    }),
    ...PARTIAL_FLAG,
    ...CLIENT_FLAGS,
  },
  async run(context, config, [prefix = ""]) {
    const keepHistoryMs = config.keepHistory ?? undefined;
    const { added } = await withClient(context, config, async (client) => {
      const isPartial = partialPrefixProblem(prefix) !== null;
      if (isPartial && !(await client.statePrefixes({})).prefixes.includes(prefix))
        checkWholePrefix(prefix, config.partial);
      const { trimHistory, partial } = config;
      return await client.addStatePrefix({ prefix, trimHistory, keepHistoryMs, partial });
    });
    if (config.json) return printJson(context.stdout, { prefix, added, keepHistoryMs });
    const name = JSON.stringify(prefix);
    if (added) context.stdout.write(`added the state prefix ${name}\n`);
    if (keepHistoryMs !== undefined)
      context.stdout.write(`${name} keeps its states' history for ${historyText(keepHistoryMs)}\n`);
    else if (!added) context.stdout.write(`${name} is a state prefix already\n`);
  },
});
