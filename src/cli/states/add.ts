import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  operands: { PREFIX: "beginning of the keys that get a state and an alarm, such as games/" },
  flags: {
    ...typedFlags("Keys", {
      trimHistory: {
        ...values.SWITCH,
        help: "confirm that the older versions of existing keys will be deleted; default: refuse a prefix that has keys",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [prefix = ""]) {
    const request = { prefix, trimHistory: config.trimHistory };
    const { added } = await withClient(context, config, (client) => client.addStatePrefix(request));
    const name = JSON.stringify(prefix);
    if (config.json) printJson(context.stdout, { prefix, added });
    else if (added) context.stdout.write(`added the state prefix ${name}\n`);
    else context.stdout.write(`${name} is a state prefix already\n`);
  },
});
