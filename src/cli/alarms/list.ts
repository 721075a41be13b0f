import { HedgerowError } from "../../errors.ts";
import {
  type AlarmCountsResponse,
  AlarmPhase,
  type AlarmStatus,
  type ListRunningStepsResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";
import {
  isNotable,
  problemJson,
  problemText,
  readRunningSteps,
  stepJson,
  stepsTable,
} from "../actor/running-steps.ts";
import { type HedgerowClient, withBulkClient } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { errorLine } from "../exit.ts";
import { BULK_CLIENT_FLAGS, JSON_FLAG, typedFlags, values } from "../flags.ts";
import { printJson, printPages, table } from "../output.ts";
import {
  ALARM_COLUMNS,
  alarmCells,
  alarmCountsJson,
  alarmCountsTable,
  alarmJson,
  alarmPhaseName,
  lateCauseLines,
} from "./alarm-output.ts";
import { checkAlarmPrefix, readAlarmPrefixes } from "./check-alarm-prefix.ts";

/** The largest page that a node returns. */
const PAGE_ALARMS = 1_000;

export default command({
  flags: {
    ...typedFlags("Alarms", {
      prefix: {
        ...values.anyText("PREFIX"),
        verbatim: true,
        help: "list only the alarms of keys with this prefix; default: all",
      },
      retrying: {
        ...values.SWITCH,
        help: "list the pending alarms that have failed twice or more",
      },
      late: { ...values.SWITCH, help: "list the alarms that have been due for over 10s" },
      failed: {
        ...values.SWITCH,
        help: "list the alarms that have stopped until you retry them, or have failed ten times",
      },
      pending: {
        ...values.SWITCH,
        help: "list the alarms that will fire, including retrying and late ones",
      },
    }),
    ...BULK_CLIENT_FLAGS,
    ...JSON_FLAG,
  },
  run: (context, { prefix, json, ...config }) =>
    withBulkClient(context, config, async (client) => {
      const { stdout, stderr } = context;
      const prefixes = await readAlarmPrefixes(client);
      checkAlarmPrefix(prefix, prefixes);
      const counts =
        prefixes.length === 0
          ? { prefixes: [], partial: false }
          : await readCounts(context, client, prefix);
      const { steps: running, problems } =
        prefixes.length === 0 ? { steps: [], problems: [] } : await readRunning(client, prefix);
      const selection = selectionOf(config);
      const pages = readAlarms(client, prefix, selection);
      if (json) {
        printJson(stdout, {
          prefixes: counts?.prefixes.map(alarmCountsJson) ?? null,
          partial: counts?.partial ?? true,
          ...(running.length > 0 && { running: running.map(stepJson) }),
          ...(problems.length > 0 && { problems: problems.map(problemJson) }),
          alarms: (await Array.fromAsync(pages)).flat().map(alarmJson),
        });
      } else {
        if (prefixes.length === 0) stderr.write("there are no state prefixes, so no alarm fires\n");
        if (counts?.prefixes.length) stdout.write(`${alarmCountsTable(counts.prefixes)}\n`);
        const causes = counts?.prefixes.flatMap(lateCauseLines) ?? [];
        if (causes.length > 0) stdout.write(`${table(causes.map((line) => [line]))}\n`);
        if (running.length > 0) stdout.write(`${stepsTable(running)}\n`);
        const warnings = problems.map((each) => ["warning", problemText(each)]);
        if (warnings.length > 0) stdout.write(`${table(warnings)}\n`);
        if (counts?.partial)
          stderr.write("the counts are estimates: the leader does not have all alarms in memory\n");
        const names = [
          ...(selection.retrying ? ["retrying"] : []),
          ...selection.phases.map(alarmPhaseName),
        ];
        // An alarm that hangs is in none of these phases.
        const none = warnings.length > 0 ? null : `no alarm is ${names.join(" or ")}`;
        await printPages(context, cellsOf(pages), { json, columns: ALARM_COLUMNS, none });
      }
      return counts === null ? 1 : 0;
    }),
});

interface Selection {
  readonly phases: AlarmPhase[];
  readonly retrying: boolean;
}

function selectionOf(
  flags: Readonly<Record<"pending" | "retrying" | "late" | "failed", boolean>>,
): Selection {
  const phases = [
    ...(flags.pending ? [AlarmPhase.PENDING] : []),
    ...(flags.pending || flags.late ? [AlarmPhase.LATE] : []),
    ...(flags.failed ? [AlarmPhase.FAILED] : []),
  ];
  if (phases.length > 0 || flags.retrying) return { phases, retrying: flags.retrying };
  return { phases: [AlarmPhase.LATE, AlarmPhase.FAILED], retrying: true };
}

/**
 * The counts of the state prefixes that overlap `prefix`. Without a leader that has counts, writes the error and returns
 * null: alarms are late just then, and their list needs only the store.
 */
async function readCounts(
  { stderr }: CliContext,
  client: HedgerowClient,
  prefix: string,
): Promise<Pick<AlarmCountsResponse, "prefixes" | "partial"> | null> {
  try {
    const { prefixes, partial } = await client.alarmCounts({});
    return { prefixes: prefixes.filter((each) => prefixesOverlap(each.prefix, prefix)), partial };
  } catch (error) {
    if (!HedgerowError.is(error, "not_supported", "no_leader", "unavailable", "timeout"))
      throw error;
    stderr.write(errorLine("hedgerow alarms", error));
    return null;
  }
}

/** The oldest running alarms, and the other steps that have run for a while. Those delay the alarms of their keys. */
async function readRunning(
  client: HedgerowClient,
  prefix: string,
): Promise<Pick<ListRunningStepsResponse, "steps" | "problems">> {
  const { steps, problems } = await readRunningSteps(client, { prefix });
  return { steps: steps.filter((step) => step.kind === "alarm" || isNotable(step)), problems };
}

async function* readAlarms(
  client: HedgerowClient,
  prefix: string,
  { phases, retrying }: Selection,
): AsyncGenerator<AlarmStatus[]> {
  let after = "";
  do {
    const page = await client.alarms({ prefix, phases, retrying, after, limit: PAGE_ALARMS });
    yield page.alarms;
    after = page.next;
  } while (after !== "");
}

async function* cellsOf(pages: AsyncIterable<AlarmStatus[]>) {
  for await (const alarms of pages) yield alarms.map(alarmCells);
}
