import { withClient } from "../client.ts";
import { type AnyCommandSpec, command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson, table } from "../output.ts";
import { DEFAULT_HISTORY_MS, historyText } from "./history-time.ts";

/** Lists the prefixes with the times of their history. With `barePipe`, a pipe gets only the prefixes. */
export function listCommand({ barePipe }: { readonly barePipe: boolean }): AnyCommandSpec {
  return command({
    flags: CLIENT_FLAGS,
    async run(context, config) {
      const { stdout, stderr } = context;
      const { prefixes, history } = await withClient(context, config, (client) =>
        client.statePrefixes({}),
      );
      const stored = new Map(Object.entries(history?.msByPrefix ?? {}));
      const times = prefixes.map((each) => [each, stored.get(each) ?? DEFAULT_HISTORY_MS] as const);
      if (config.json) printJson(stdout, { prefixes, keepHistoryMs: Object.fromEntries(times) });
      else if (prefixes.length === 0)
        stderr.write('there is no state prefix: add one with "hedgerow states add"\n');
      else if (barePipe && !stdout.isTerminal) stdout.write(`${prefixes.join("\n")}\n`);
      else {
        const rows = times.map(([prefix, ms]) => [prefix, historyText(ms)]);
        stdout.write(table([["PREFIX", "HISTORY"], ...rows]));
      }
    },
  });
}

export default listCommand({ barePipe: true });
