import { oneLine } from "../../observe/format.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  flags: {
    ...typedFlags("Successor", {
      to: {
        ...values.anyText("NODE"),
        help: "address or name of the member that should lead next; another leads if it does not take over within 1s",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config) {
    const { former, leader, token } = await withClient(context, config, (client) =>
      client.stepDown({ to: config.to }),
    );
    if (config.json) return printJson(context.stdout, { former, leader, token });
    const change = former === leader ? "already" : `instead of ${former}`;
    context.stdout.write(`${oneLine(`${leader} leads ${change}`)}\n`);
  },
});
