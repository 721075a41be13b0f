import { HedgerowError } from "../../errors.ts";
import { MESSAGE_LIMIT_RANGE } from "../../rpc/limits.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { errorLine } from "../exit.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { MESSAGE_HELP, operandBytes } from "../operand.ts";
import { jsonBytes, printJson, readable } from "../output.ts";

/** Exit code if the handler has rejected the message, so a script can tell that from a failure. */
const REJECTED_EXIT = 3;

export default command({
  operands: { MESSAGE: MESSAGE_HELP },
  flags: {
    ...typedFlags("Message", {
      key: {
        ...values.anyText("KEY"),
        verbatim: true,
        neverEmpty: "give a key; leave the flag out to send to the leader",
        help: "send to the owner of this key; without the flag to the leader",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [message = ""]) {
    const sent = await operandBytes(context, message, MESSAGE_LIMIT_RANGE.max);
    const { key } = config;
    try {
      const { data } = await withClient(context, config, async (client) => {
        const reply =
          key === "" ? client.send({ data: sent }) : client.sendToOwner({ key, data: sent });
        return await reply;
      });
      if (config.json) printJson(context.stdout, jsonBytes("reply", data));
      else context.stdout.write(`${readable(data)}\n`);
      return 0;
    } catch (error) {
      if (!HedgerowError.is(error, "rejected")) throw error;
      if (config.json) printJson(context.stdout, { rejection: error.rejection });
      context.stderr.write(errorLine("hedgerow send", error));
      return REJECTED_EXIT;
    }
  },
});
