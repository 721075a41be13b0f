import { usageError } from "../../errors.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { checkWholePrefix, PARTIAL_FLAG } from "../whole-prefix.ts";
import { CALL_OPERANDS, changeCalls } from "./change-calls.ts";
import { discardPrefix } from "./discard-prefix.ts";

export default command({
  operands: { "[KEY]": CALL_OPERANDS.KEY, "[ID]": CALL_OPERANDS["[ID]"] },
  flags: {
    ...typedFlags("Calls", {
      all: { ...values.SWITCH, help: "delete all calls of the actor, including the rejected ones" },
      prefix: {
        ...values.anyText("PREFIX"),
        verbatim: true,
        neverEmpty: "give a prefix, such as subs/",
        help: "in place of KEY: delete the calls of all keys with this prefix, including the rejected ones, after a confirmation with their number",
      },
      method: {
        ...values.anyText("NAME"),
        verbatim: true,
        neverEmpty: "give a method's name, or leave the flag out",
        help: "with --prefix: delete only the calls of this method",
      },
      yes: { ...values.SWITCH, help: "with --prefix: do not ask for a confirmation" },
    }),
    ...PARTIAL_FLAG,
    ...CLIENT_FLAGS,
  },
  async run(context, { all, prefix, method, yes, partial, ...config }, operands) {
    if (prefix !== "") {
      if (operands.length > 0 || all)
        throw usageError("--prefix chooses the calls by itself: leave out KEY, ID and --all");
      checkWholePrefix(prefix, partial);
      const chosen = { prefix, method, yes, json: config.json };
      return await withBulkClient(context, config, (client) =>
        discardPrefix(context, client, chosen),
      );
    }
    if (method !== "" || yes || partial)
      throw usageError("--method, --yes and --partial need --prefix: give it");
    if (operands.length === 0) throw usageError("KEY is missing: give it, or --prefix");
    const [key = "", id = ""] = operands;
    if (all === (id !== ""))
      throw usageError("it is unclear which calls to discard: give either ID or --all");
    await changeCalls(context, config, operands, {
      done: "discarded",
      missing: all
        ? "queued calls: to discard those of all keys that begin with it, give it as --prefix"
        : 'call with this id, which may have taken effect meanwhile: see "hedgerow actor show"',
      send: async (client) => (await client.discardQueuedCalls({ key, id, all })).discarded,
    });
  },
});
