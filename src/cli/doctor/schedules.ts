import { HedgerowError, messageOf } from "../../errors.ts";
import type { SharedSchedule } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type Finding, passed } from "../../observe/finding.ts";
import { SHARED_SCHEDULE_FIX } from "../../schedules/shared-schedules.ts";
import { type ServerChoice, withClient } from "../client.ts";
import type { CliContext } from "../context.ts";

/** Milliseconds for the call. Beside another cluster, the node reads each schedule's state. */
const TIMEOUT_MS = 5_000;
const MAX_NAMED = 5;

/** Warns of the schedules that another cluster runs too. Without any, there is no finding. */
export async function checkSharedSchedules(
  context: CliContext,
  choice: ServerChoice,
): Promise<Finding[]> {
  try {
    const calls = { ...choice, timeout: TIMEOUT_MS, once: true };
    const { schedules } = await withClient(context, calls, (client) => client.sharedSchedules({}));
    return schedules.length === 0 ? [] : [passed("schedules", warningOf(schedules))];
  } catch (error) {
    // A node without a log has no schedules.
    if (HedgerowError.is(error, "not_supported")) return [];
    return [passed("schedules", `warning: not checked: ${messageOf(error)}`)];
  }
}

function warningOf(schedules: readonly SharedSchedule[]): string {
  const clusters = [...new Set(schedules.flatMap((schedule) => schedule.clusters))];
  const names = listed(schedules.map(({ name }) => name));
  const subject = clusters.length === 1 ? "the cluster" : "the clusters";
  const problem = `this cluster shares ${names} with ${subject} ${listed(clusters)}, and each time runs in only one cluster`;
  return `warning: ${problem}: ${SHARED_SCHEDULE_FIX}`;
}

function listed(names: readonly string[]): string {
  const named = names.slice(0, MAX_NAMED).map((name) => JSON.stringify(name));
  const more = names.length - named.length;
  return named.join(", ") + (more > 0 ? ` and ${more} more` : "");
}
