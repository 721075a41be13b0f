import { HedgerowError, messageOf } from "../../errors.ts";
import type {
  AlarmCountsResponse,
  AlarmStatus,
  PrefixAlarms,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import { printedCommand } from "../../runtime/printed-command.ts";
import { lateCauseLines } from "../alarms/alarm-output.ts";
import type { HedgerowClient } from "../client.ts";
import { timeJson } from "../schedules/run-output.ts";

/** Short, since the checks of store and leader already explain why a node does not respond. */
const CALL = { timeoutMs: 2_000 };

/** Checks that alarms fire. A cluster without state prefixes has no findings. */
export async function checkAlarms(
  client: Pick<HedgerowClient, "statePrefixes" | "alarmCounts" | "alarms">,
): Promise<Finding[]> {
  try {
    if ((await client.statePrefixes({}, CALL)).prefixes.length === 0) return [];
  } catch (error) {
    if (HedgerowError.is(error, "not_supported")) return []; // a node without a log
    return [passed("alarms", `warning: not checked: ${failedBy("alarms", error).says}`)];
  }
  return await client.alarmCounts({}, CALL).then(
    async (counts) => [...checkCounts(counts), ...(await checkRetries(client, counts))],
    (error: unknown) => [failedBy("alarms", error)],
  );
}

function checkCounts({ prefixes, partial }: AlarmCountsResponse): Finding[] {
  const problems = prefixes.flatMap(problemsOf);
  if (problems.length > 0) return problems;
  if (partial) {
    const problem = "the leader does not have all in memory, so its counts are estimates";
    return [passed("alarms", `warning: ${problem}: check with "hedgerow alarms"`)];
  }
  const pending = prefixes.reduce((sum, each) => sum + each.pending, 0);
  return [passed("alarms", `${pending} pending, none late or failed`)];
}

/** A warning for each prefix with retrying alarms, with the first of them. They may still succeed. */
function checkRetries(
  client: Pick<HedgerowClient, "alarms">,
  { prefixes }: AlarmCountsResponse,
): Promise<Finding[]> {
  const troubled = prefixes.filter(({ retrying = 0 }) => retrying > 0);
  return Promise.all(
    troubled.map(async ({ prefix, retrying }) => {
      const example = await client.alarms({ prefix, retrying: true, limit: 1 }, CALL).then(
        ({ alarms }) => exampleOf(alarms.find((alarm) => alarm.retrying)),
        (error: unknown) => ` (not listed: ${messageOf(error)})`,
      );
      const fix = `see "hedgerow alarms", and after the repair run "${printedCommand("alarms retry", [prefix])}"`;
      return passed("alarms", `warning: ${retrying} retrying under ${prefix}${example}: ${fix}`);
    }),
  );
}

function exampleOf(alarm: AlarmStatus | undefined): string {
  if (alarm === undefined) return "";
  const { key, name, time, attempts, error } = alarm;
  const named = name ? `the alarm ${JSON.stringify(name)} of ` : "";
  return `, such as ${named}${JSON.stringify(key)} (${attempts} attempts, the next at ${timeJson(time)}, last error ${JSON.stringify(error)})`;
}

function problemsOf(counts: PrefixAlarms): Finding[] {
  const { prefix, failed: failures } = counts;
  const failedFix = `read the errors with "hedgerow alarms --failed", then run "${printedCommand("alarms retry", [prefix])}"`;
  return [
    ...lateFindings(counts),
    ...(failures > 0 ? [failed("alarms", `${failures} failed under ${prefix}`, failedFix)] : []),
  ];
}

/** A leader that has not notified the owners yet names no causes. */
function lateFindings(counts: PrefixAlarms): Finding[] {
  const { prefix, late } = counts;
  const causes = lateCauseLines(counts);
  if (late === 0 || causes.length > 0)
    return causes.map((says) => ({ check: "alarms", ok: false, says }));
  const fix = `the leader's log has the cause, and "hedgerow alarms --late" lists the keys`;
  return [failed("alarms", `${late} late under ${prefix}`, fix)];
}
