import { HedgerowError } from "../../errors.ts";
import { activityCount, unfinishedOf } from "../activities/activity-output.ts";
import { tryCountActivities } from "../activities/read-activities.ts";
import { type HedgerowClient, withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";

export default command({
  operands: { PREFIX: "a state prefix that no node and no service declares any more" },
  flags: CLIENT_FLAGS,
  async run(context, config, [prefix = ""]) {
    const [pendingAlarms, unfinishedActivities] = await withClient(
      context,
      config,
      async (client, hints) => {
        const counts = await Promise.all([
          countPendingAlarms(hints, prefix),
          countUnfinishedActivities(hints, prefix),
        ]);
        await client.removeStatePrefix({ prefix });
        return counts;
      },
    );
    if (config.json)
      return printJson(context.stdout, { removed: prefix, pendingAlarms, unfinishedActivities });
    const alarms = `${pendingAlarms ?? "an unknown number of"} pending alarm${pendingAlarms === 1 ? "" : "s"}`;
    const activities =
      unfinishedActivities === null ? "any activities" : activityCount(unfinishedActivities);
    const stopped =
      unfinishedActivities === 0 ? "" : `; ${activities} will stay stored, and not run`;
    const sequel = `its keys and alarms stay stored, and ${alarms} will not fire${stopped}`;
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

/** Like `countPendingAlarms`. */
async function countUnfinishedActivities(
  client: HedgerowClient,
  prefix: string,
): Promise<number | null> {
  const counts = await tryCountActivities(client);
  if (counts === null || counts.partial) return null;
  return counts.names.reduce(
    (sum, each) => sum + (each.prefix === prefix ? unfinishedOf(each) : 0),
    0,
  );
}
