import { HedgerowError } from "../../errors.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  operands: { PREFIX: "a state prefix that no node and no service declares any more" },
  flags: CLIENT_FLAGS,
  async run(context, config, [prefix = ""]) {
    const pendingAlarms = await withClient(context, config, async (client, hints) => {
      const count = await countPendingAlarms(hints, prefix);
      await client.removeStatePrefix({ prefix });
      return count;
    });
    if (config.json) return printJson(context.stdout, { removed: prefix, pendingAlarms });
    const alarms = `${pendingAlarms ?? "an unknown number of"} pending alarm${pendingAlarms === 1 ? "" : "s"}`;
    const sequel = `its keys and alarms stay stored, and ${alarms} will not fire`;
    context.stdout.write(`removed the state prefix ${JSON.stringify(prefix)}: ${sequel}\n`);
  },
});

/** null without an exact count from a leader. The removal needs no leader. */
async function countPendingAlarms(client: HedgerowClient, prefix: string): Promise<number | null> {
  try {
    const { prefixes, partial } = await client.alarmCounts({});
    return partial ? null : (prefixes.find((each) => each.prefix === prefix)?.pending ?? null);
  } catch (error) {
    if (!HedgerowError.is(error) || error.code === "canceled") throw error;
    return null;
  }
}
