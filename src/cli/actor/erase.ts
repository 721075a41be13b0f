import { HedgerowError } from "../../errors.ts";
import { erasedActorOf } from "../../portable/actors/erased-actor.ts";
import { mayHaveWritten, partlyErasedError } from "../../actors/admin/unknown-outcomes.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { callCount } from "../inbox/call-output.ts";
import { printJson } from "../output.ts";
import { ACTOR_OPERAND } from "./operands.ts";

export default command({
  operands: ACTOR_OPERAND,
  flags: {
    ...typedFlags("Keys", {
      ifExists: { ...values.SWITCH, help: "also succeed if nothing is stored for the key" },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [key = ""]) {
    const erased = await withClient(context, config, (client) =>
      client.eraseActor({ key }).then(erasedActorOf, (error: unknown) => {
        throw mayHaveWritten(error) || HedgerowError.is(error, "canceled")
          ? partlyErasedError(key, error)
          : error;
      }),
    );
    const { found, hadState, alarms, ids, queuedCalls, activities } = erased;
    const problem = `nothing was erased, since nothing is stored for ${JSON.stringify(key)}`;
    if (!found && !config.ifExists)
      throw new HedgerowError("not_found", `${problem}: correct the key, or give --if-exists`);
    if (config.json) return printJson(context.stdout, { key, ...erased });
    if (!found) return context.stderr.write(`${problem}\n`);
    const state = hadState ? "its state" : "no state";
    const unfinished = activities
      ? `${activities} ${activities === 1 ? "activity" : "activities"}, `
      : "";
    const parts = `${state}, ${unfinished}${alarms} ${alarms === 1 ? "alarm" : "alarms"} and ${ids} ${ids === 1 ? "id" : "ids"}`;
    const calls = queuedCalls ? `, and ${callCount(queuedCalls)}` : "";
    context.stdout.write(`erased ${JSON.stringify(key)}: ${parts}${calls}\n`);
  },
});
