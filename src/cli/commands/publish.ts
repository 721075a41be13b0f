import { LARGE_MESSAGE_FIX } from "../../api/checks/topics.ts";
import { MAX_NAME_BYTES, MAX_TOPIC_MESSAGE_BYTES } from "../../limits.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { operandBytes, OR_STDIN } from "../operand.ts";
import { printJson } from "../output.ts";

export default command({
  operands: {
    TOPIC: `1 to ${MAX_NAME_BYTES} bytes`,
    DATA: `at most ${MAX_TOPIC_MESSAGE_BYTES / 2 ** 10} KiB; ${OR_STDIN}`,
  },
  flags: CLIENT_FLAGS,
  async run(context, config, [topic = "", given = ""]) {
    const data = await operandBytes(context, given, MAX_TOPIC_MESSAGE_BYTES, LARGE_MESSAGE_FIX);
    await withClient(context, config, (client) => client.publish({ messages: [{ topic, data }] }));
    if (config.json) printJson(context.stdout, { topic, bytes: data.length });
  },
});
