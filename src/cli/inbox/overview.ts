import { prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";
import { withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags, values } from "../flags.ts";
import { countsJson, countsTable } from "./call-output.ts";
import { printCalls, printCallsJson, readCalls } from "./print-calls.ts";

export default command({
  flags: {
    ...typedFlags("Calls", {
      prefix: {
        ...values.anyText("PREFIX"),
        verbatim: true,
        help: "list only the calls of keys with this prefix; default: all",
      },
      waiting: { ...values.SWITCH, help: "also list the calls that have no error" },
    }),
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  run: (context, { prefix, waiting, json, ...config }) =>
    withBulkClient(context, config, async (client) => {
      const { hasInbox, prefixes, unserved } = await client.countQueuedCalls({});
      const chosen = prefixes.filter((each) => prefixesOverlap(each.prefix, prefix));
      const pages = readCalls(client, { prefix, troubled: !waiting });
      if (json) {
        const counts = {
          prefixes: chosen.map(countsJson),
          unserved: unserved ? countsJson(unserved) : null,
        };
        await printCallsJson(context, pages, { hasInbox, ...counts });
      } else if (hasInbox) {
        context.stdout.write(
          `${countsTable(unserved?.waiting ? [...chosen, unserved] : chosen)}\n`,
        );
        const none = waiting
          ? "no call is queued"
          : "no call has an error: --waiting lists the others";
        await printCalls(context, pages, none);
      } else {
        context.stderr.write(
          'the database has no inbox: on PostgreSQL, give the nodes --inbox, and "hedgerow doctor" then names what they lack\n',
        );
      }
    }),
});
