import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const { prefixes } = await withClient(context, config, (client) => client.statePrefixes({}));
    if (config.json) printJson(context.stdout, { prefixes });
    else if (prefixes.length > 0) context.stdout.write(`${prefixes.join("\n")}\n`);
    else context.stderr.write('there is no state prefix: add one with "hedgerow states add"\n');
  },
});
