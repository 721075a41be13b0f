import { HedgerowError, messageOf } from "../../errors.ts";
import type {
  AlarmCountsResponse,
  AlarmStatus,
  MemberStatus,
  PrefixAlarms,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import { printedCommand } from "../../runtime/printed-command.ts";
import { ignoresNamedAlarms } from "../../states/alarms/older-leader.ts";
import { NAMED_ALARM_ROWS } from "../../states/stored-alarm.ts";
import { lateCauseLines } from "../alarms/alarm-output.ts";
import type { HedgerowClient } from "../client.ts";
import { timeJson } from "../schedules/run-output.ts";

/** Short, since the checks of store and leader already explain why a node does not respond. */
const CALL = { timeoutMs: 2_000 };

type Member = Pick<MemberStatus, "address" | "release" | "passive">;

/** Checks that alarms fire. A cluster without state prefixes has no findings. `leader`: its address, or empty. */
export async function checkAlarms(
  client: Pick<HedgerowClient, "statePrefixes" | "alarmCounts" | "alarms" | "list">,
  members: readonly Member[],
  leader: string,
): Promise<Finding[]> {
  const isOlder = (address: string) =>
    members.some((member) => member.address === address && firesNoAlarms(member));
  try {
    if ((await client.statePrefixes({}, CALL)).prefixes.length === 0) return [];
  } catch (error) {
    if (HedgerowError.is(error, "not_supported")) return []; // an older node, or one without a log
    return [passed("alarms", `warning: not checked: ${failedBy("alarms", error).says}`)];
  }
  const owners = checkOwners(members.filter(({ address }) => address !== leader));
  if (isOlder(leader)) {
    const problem = `the leader ${leader} has a release before 0.6.0, so no alarm fires`;
    return [failed("alarms", problem, "update that node"), ...owners];
  }
  const counted = await client.alarmCounts({}, CALL).then(
    async (counts) => [...checkCounts(counts), ...(await checkRetries(client, counts))],
    (error: unknown) => [failedBy("alarms", error)],
  );
  const release = members.find(({ address }) => address === leader)?.release ?? "";
  const waiting = ignoresNamedAlarms(release) ? await checkNamedAlarms(client, leader) : [];
  // That leader's counts omit the named alarms, so they must not say that all is well.
  return [...owners, ...waiting, ...counted.filter(({ ok }) => !ok || waiting.length === 0)];
}

/** Fails if a named alarm is stored. Call it only for a leader that ignores them. */
async function checkNamedAlarms(
  client: Pick<HedgerowClient, "list">,
  leader: string,
): Promise<Finding[]> {
  const problem = `the leader ${leader} has a release before 0.8.0, so named alarms wait`;
  try {
    let pageToken = "";
    do {
      const request = { prefix: NAMED_ALARM_ROWS, limit: 1, pageToken, renewSnapshot: true };
      const page = await client.list(request, CALL);
      if (page.entries.length > 0) return [failed("alarms", problem, "update that node")];
      pageToken = page.nextPageToken;
    } while (pageToken !== "");
    return [];
  } catch (error) {
    return [failedBy("alarms", error)];
  }
}

function firesNoAlarms({ release }: Member): boolean {
  return Bun.semver.satisfies(release || "0.1.0", "<0.6.0");
}

function checkOwners(members: readonly Member[]): Finding[] {
  const older = members.filter((member) => !member.passive && firesNoAlarms(member));
  if (older.length === 0) return [];
  const addresses = older.map(({ address }) => address).join(", ");
  const problem = `alarms wait while a release before 0.6.0 owns their keys, as at ${addresses}`;
  return [failed("alarms", problem, "finish the update")];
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

/** An older leader names no causes, and neither does one that has not notified the owners yet. */
function lateFindings(counts: PrefixAlarms): Finding[] {
  const { prefix, late } = counts;
  const causes = lateCauseLines(counts);
  if (late === 0 || causes.length > 0)
    return causes.map((says) => ({ check: "alarms", ok: false, says }));
  const fix = `the leader's log has the cause, and "hedgerow alarms --late" lists the keys`;
  return [failed("alarms", `${late} late under ${prefix}`, fix)];
}
