import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError, usageError } from "../../errors.ts";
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
        help: "send to the owner of this key, instead of to the leader",
      },
      id: {
        ...values.anyText("ID"),
        verbatim: true,
        neverEmpty: "give an id, or leave the flag out",
        help: "id that makes a retry safe: the actor at --key handles only the first message with this id, and later ones get the same reply",
      },
      idTtl: {
        ...values.optionalTtl,
        help: "how long the actor remembers --id, from 1s to 3650d; default: 1d",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [message = ""]) {
    const { key, id, idTtl } = config;
    if (id !== "" && key === "") throw usageError("--id needs an actor's key: give --key");
    if (idTtl !== null && id === "") throw usageError("--id-ttl has no effect: give --id with it");
    const sent = await operandBytes(context, message, MESSAGE_LIMIT_RANGE.max);
    try {
      const { data } = await withClient(context, config, async (client) => {
        if (key === "") return await client.send({ data: sent });
        if (id === "") return await client.sendToOwner({ key, data: sent });
        return await client.sendToOwnerOnce({
          key,
          data: sent,
          id,
          ...(idTtl !== null && { idTtl: durationFromMs(idTtl) }),
        });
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
