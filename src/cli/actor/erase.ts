import { HedgerowError } from "../../errors.ts";
import { mayHaveWritten, partlyErasedError } from "../../states/admin/unknown-outcomes.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { callCount } from "../inbox/call-output.ts";
import { printJson } from "../output.ts";
import { ACTOR_OPERAND } from "./operands.ts";

export default command({
  operands: ACTOR_OPERAND,
  flags: CLIENT_FLAGS,
  async run(context, config, [key = ""]) {
    const { hadState, alarms, ids, queuedCalls } = await withClient(context, config, (client) =>
      client.eraseActor({ key }).catch((error: unknown) => {
        throw mayHaveWritten(error) || HedgerowError.is(error, "canceled")
          ? partlyErasedError(key, error)
          : error;
      }),
    );
    if (config.json) return printJson(context.stdout, { key, hadState, alarms, ids, queuedCalls });
    const state = hadState ? "its state" : "no state";
    const parts = `${state}, ${alarms} ${alarms === 1 ? "alarm" : "alarms"} and ${ids} ${ids === 1 ? "id" : "ids"}`;
    const calls = queuedCalls ? `, and ${callCount(queuedCalls)}` : "";
    context.stdout.write(`erased ${JSON.stringify(key)}: ${parts}${calls}\n`);
    if (!hadState && !queuedCalls)
      context.stderr.write("the key had no state: check it if you expected one\n");
  },
});
