import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  operands: { PREFIX: "a state prefix that no node and no service declares any more" },
  flags: CLIENT_FLAGS,
  async run(context, config, [prefix = ""]) {
    await withClient(context, config, (client) => client.removeStatePrefix({ prefix }));
    if (config.json) return printJson(context.stdout, { removed: prefix });
    const sequel = "its keys and alarms stay stored, and no alarm rings";
    context.stdout.write(`removed the state prefix ${JSON.stringify(prefix)}: ${sequel}\n`);
  },
});
