import type { HedgerowClient } from "../../client/api.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  CountQueuedCallsResponse,
  QueuedCallCounts,
  QueuedCallStatus,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { failed, failedBy, type Finding, passed } from "../../observe/finding.ts";
import { LATE_SECONDS } from "../../actors/inbox/admin/listed-call.ts";
import { HOLD_FIX } from "../../store/restore-hold.ts";
import { type ServerChoice, withClient } from "../client.ts";
import type { CliContext } from "../context.ts";
import { oldestText, waitingText } from "../inbox/call-output.ts";

const TIMEOUT_MS = 5_000;

/**
 * Checks that services can queue calls, and that those take effect. A cluster without queued calls has no findings.
 * `isHeld`: whether the calls wait for their release after a restore.
 */
export async function checkInbox(
  context: CliContext,
  choice: ServerChoice,
  isHeld: boolean,
): Promise<Finding[]> {
  const calls = { ...choice, timeout: TIMEOUT_MS, once: true };
  try {
    return await withClient(context, calls, (client) => readFindings(client, isHeld));
  } catch (error) {
    if (HedgerowError.is(error, "not_supported")) return [];
    // For example, the nodes lack their rights on the table. They then deliver no call.
    if (HedgerowError.is(error, "store_failed")) {
      if (!error.message.includes("permission denied")) return [failedBy("inbox", error)];
      const fix = "the nodes' role needs SELECT, UPDATE and DELETE on the inbox";
      return [failed("inbox", error.message, fix)];
    }
    return [passed("inbox", `warning: not checked: ${failedBy("inbox", error).says}`)];
  }
}

async function readFindings(client: HedgerowClient, isHeld: boolean): Promise<Finding[]> {
  const counts = await client.countQueuedCalls({ askProblems: true });
  const setup = (counts.setup?.problems ?? []).map(({ problem, fix, isWarning }) =>
    isWarning ? passed("inbox", `warning: ${problem}: ${fix}`) : failed("inbox", problem, fix),
  );
  return counts.hasInbox ? [...setup, ...(await checkCalls(client, counts, isHeld))] : setup;
}

async function checkCalls(
  client: HedgerowClient,
  { prefixes, unserved }: CountQueuedCallsResponse,
  isHeld: boolean,
): Promise<Finding[]> {
  const problems = (
    await Promise.all(prefixes.map((each) => readProblems(client, each, isHeld)))
  ).flat();
  if (unserved?.waiting) {
    const problem = `${waitingText(unserved)} waiting under no state prefix of any cluster, the oldest ${oldestText(unserved)}`;
    const fix =
      'start their service, and add its prefix with "hedgerow states add"; only if the keys are wrong, queue the calls again and discard the old ones';
    problems.push(failed("inbox", problem, fix));
  }
  if (problems.length > 0) return problems;
  const waiting = prefixes.reduce((sum, each) => sum + each.waiting, 0);
  return [passed("inbox", `${waiting} waiting, none late, stopped or rejected`)];
}

async function readProblems(
  client: HedgerowClient,
  counts: QueuedCallCounts,
  isHeld: boolean,
): Promise<Finding[]> {
  const { prefix, waiting, stopped, rejected, oldestSeconds, oldestKey } = counts;
  const fix = 'read the errors with "hedgerow inbox", then retry or discard the calls';
  const problems: Finding[] = [];
  if (stopped > 0) problems.push(failed("inbox", `${stopped} stopped under ${prefix}`, fix));
  if (counts.failed > 0)
    problems.push(failed("inbox", `${counts.failed} failed under ${prefix}`, fix));
  if (oldestSeconds > LATE_SECONDS && waiting > stopped) {
    const problem = `${waitingText(counts)} waiting under ${prefix}, the oldest ${oldestText(counts)}`;
    const [first] = (await client.listQueuedCalls({ key: oldestKey, limit: 1 })).calls;
    const cause = first?.error ? ` (${first.error.split("\n", 1)[0]})` : "";
    problems.push(failed("inbox", problem + cause, isHeld ? HOLD_FIX : fixOfLateCall(first)));
  }
  if (rejected > 0)
    problems.push(passed("inbox", `warning: ${rejected} rejected under ${prefix}: ${fix}`));
  return problems;
}

function fixOfLateCall(call: QueuedCallStatus | undefined): string {
  if (!call?.error) return 'see "hedgerow inbox --waiting", and check that the service runs';
  if (call.phase === "stopped")
    return 'repair the handler, and then run "hedgerow inbox retry KEY" with that key, since this call has stopped';
  return 'finish the rollout or repair the handler, and the call runs by itself; "hedgerow inbox" shows the errors of all calls; if the method or its arguments are wrong, "hedgerow inbox discard --prefix PREFIX --method METHOD" deletes all queued calls of that method';
}
