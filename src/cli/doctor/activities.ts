import { HedgerowError, messageOf } from "../../errors.ts";
import type { ActivityCounts, ActivityStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import { printedCommand, shellWord } from "../../runtime/printed-command.ts";
import {
  countText,
  failureAdviceOf,
  lateLines,
  unfinishedOf,
} from "../activities/activity-output.ts";
import type { HedgerowClient } from "../client.ts";

/** Short, since the checks of store and leader already explain why a node does not respond. */
const CALL = { timeoutMs: 2_000 };
/** Maximum names for which an example is read from the database. */
const MAX_EXAMPLES = 10;

type Client = Pick<HedgerowClient, "countActivities" | "listActivities">;

/** Checks that activities run and end. A cluster without any has no findings. */
export async function checkActivities(client: Client): Promise<Finding[]> {
  try {
    const { names, partial } = await client.countActivities({}, CALL);
    return names.length === 0 ? [] : await checkCounts(client, names, partial);
  } catch (error) {
    // The check of alarms asks the same leader, and reports its failure. 0.11.0 has no activities.
    if (HedgerowError.is(error, "not_supported", "no_leader", "unavailable")) return [];
    return [passed("activities", `warning: not checked: ${failedBy("activities", error).says}`)];
  }
}

async function checkCounts(
  client: Client,
  names: readonly ActivityCounts[],
  partial: boolean,
): Promise<Finding[]> {
  const late = names.flatMap(lateLines).map((says) => ({ check: "activities", ok: false, says }));
  const troubled = names.filter(({ failed, retrying }) => failed + retrying > 0);
  const errors = await Promise.all(
    troubled.map((counts, i) => checkErrors(i < MAX_EXAMPLES ? client : null, counts)),
  );
  if (late.length + errors.length > 0) return [...late, ...errors];
  if (partial) {
    const problem = "the leader has not read all, so its counts are too low";
    return [passed("activities", `warning: ${problem}: check with "hedgerow activities"`)];
  }
  const unfinished = names.reduce((sum, each) => sum + unfinishedOf(each), 0);
  return [passed("activities", `${unfinished} unfinished, none late or failed`)];
}

/** Failed activities fail the check. Retrying ones may still succeed, and are a warning. */
async function checkErrors(client: Client | null, counts: ActivityCounts): Promise<Finding> {
  const { prefix, name } = counts;
  const phase = counts.failed > 0 ? "failed" : "retrying";
  const example = await client
    ?.listActivities({ prefix, name, phases: [phase], limit: 1 }, CALL)
    .then(
      ({ activities: [first] }) => exampleOf(first),
      (error: unknown) => ` (not listed: ${messageOf(error)})`,
    );
  const problem = `${countText(counts[phase], counts, phase)}${example ?? ""}`;
  const retry = printedCommand("activities retry", [prefix], `--name=${shellWord(name)}`);
  const fix = `see "hedgerow activities", and after the repair run "${retry}"`;
  return phase === "failed"
    ? failed("activities", problem, fix)
    : passed("activities", `warning: ${problem}: ${fix}`);
}

function exampleOf(activity: ActivityStatus | undefined): string {
  if (activity === undefined) return "";
  const { key, error, cause } = activity;
  const facts = [`last error ${JSON.stringify(error)}`, failureAdviceOf(cause)].filter(Boolean);
  return `, such as that of ${JSON.stringify(key)} (${facts.join("; ")})`;
}
