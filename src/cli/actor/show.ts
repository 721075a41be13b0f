import {
  ACTIVITY_COLUMNS,
  activityCells,
  activityJson,
  failureAdviceText,
} from "../activities/activity-output.ts";
import { ALARM_COLUMNS, alarmCells, alarmJson } from "../alarms/alarm-output.ts";
import type { HedgerowClient } from "../../client/api.ts";
import { HedgerowError } from "../../errors.ts";
import type {
  ActivityStatus,
  AlarmStatus,
  ListQueuedCallsResponse,
  QueuedCallStatus,
  RunningStep,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { oneLine } from "../../observe/format.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { CALL_COLUMNS, callCells, callJson } from "../inbox/call-output.ts";
import { entryJson } from "../keys/entry-output.ts";
import { keyText, printJson, table } from "../output.ts";
import { timeCell } from "../schedules/run-output.ts";
import { ACTOR_OPERAND } from "./operands.ts";
import {
  missingStepsNote,
  problemJson,
  problemText,
  readRunningSteps,
  silentNodesOf,
  SilentServer,
  stepJson,
  stepsTable,
} from "./running-steps.ts";

const SHOWN_CALLS = 10;

export default command({
  operands: ACTOR_OPERAND,
  flags: CLIENT_FLAGS,
  async run(context, config, [key = ""]) {
    const server = new SilentServer(context.stderr, config.server);
    const [[actor, cluster], queued] = await withClient(context, config, async (client, hints) => {
      // Only the cluster's view has the silent nodes that have dropped out of the member list.
      const seen = await Promise.all([
        client.getActor({ key }),
        readRunningSteps(
          client,
          { prefix: key, limit: 1 },
          { maxMs: config.timeout, onSilent: server.warn },
        ),
      ]).catch(server.rethrow);
      return [seen, await readFirstCalls(hints, key)] as const;
    });
    const { state, alarms, owner, declared, running, activities } = actor;
    const named = new Set(silentNodesOf(actor));
    const problems = [
      ...cluster.problems.filter(({ node }) => node !== "" && !named.has(node)),
      ...actor.problems,
    ];
    if (state === undefined && alarms.length + queued.calls.length + running.length === 0) {
      for (const each of problems) context.stderr.write(`warning: ${oneLine(problemText(each))}\n`);
      const problem = `${JSON.stringify(key)} has no state`;
      const advice = queued.warning ?? 'give a key that "hedgerow keys" lists';
      throw new HedgerowError("not_found", `${problem}: ${advice}`);
    }
    if (config.json) {
      printJson(context.stdout, {
        key,
        state: state === undefined ? null : entryJson(state),
        alarms: alarms.map(alarmJson),
        owner: owner || null,
        declaredAlarms: declared?.names ?? null,
        ...(activities.length > 0 && { activities: activities.map(activityJson) }),
        ...(running.length > 0 && { running: running.map(stepJson) }),
        ...(problems.length > 0 && { problems: problems.map(problemJson) }),
        ...(queued.calls.length > 0 && { firstQueuedCalls: queued.calls.map(callJson) }),
      });
    } else {
      const note = missingStepsNote(actor);
      const facts = table([
        ["key", keyText(key)],
        ["owner", owner || "none"],
        ["written", timeCell(state?.timestamp)],
        ["version", state?.version ?? "-"],
        ["state", state?.value ?? "none"],
        ...problems.map((each) => ["warning", problemText(each)]),
        ...(note === null ? [] : [["note", note]]),
      ]);
      const steps = running.length === 0 ? "" : `${stepsTable(running)}\n`;
      context.stdout.write(
        `${facts}\n${steps}${alarms.length === 0 ? "no alarms\n" : alarmsTable(alarms)}`,
      );
      const unset = declared?.names.filter(
        (name) => !alarms.some((set) => (set.name ?? "") === name),
      );
      if (unset?.length) {
        const names = oneLine(unset.map(nameCell).join(", "));
        context.stdout.write(`\ndeclared, but not set: ${names}\n`);
      }
      if (activities.length > 0) context.stdout.write(`\n${activitiesTable(activities)}`);
      if (queued.calls.length > 0) context.stdout.write(`\n${callsTable(queued.calls, running)}`);
      if (queued.next !== "")
        context.stdout.write('"hedgerow inbox calls" lists the later calls\n');
    }
    if (queued.warning) context.stderr.write(`warning: ${queued.warning}\n`);
  },
});

/** A failure is only a warning, so it does not hide the state and the alarms. */
async function readFirstCalls(
  client: HedgerowClient,
  key: string,
): Promise<Pick<ListQueuedCallsResponse, "calls" | "next"> & { readonly warning?: string }> {
  try {
    return await client.listQueuedCalls({ key, limit: SHOWN_CALLS });
  } catch (error) {
    if (!HedgerowError.is(error) || error.code === "canceled") throw error;
    const none = { calls: [], next: "" };
    if (error.code === "not_supported") return none;
    return { ...none, warning: `cannot read the queued calls: ${oneLine(error.message)}` };
  }
}

function callsTable(calls: readonly QueuedCallStatus[], running: readonly RunningStep[]): string {
  const cellsOf = (call: QueuedCallStatus) => {
    const runs = running.some(({ id, stage }) => id === call.id && stage === "handler");
    return callCells(runs ? { ...call, phase: "running" } : call);
  };
  const rows = [{ ...CALL_COLUMNS, id: "QUEUED CALL" }, ...calls.map(cellsOf)];
  return table(rows.map((row) => Object.values(row)));
}

function alarmsTable(alarms: readonly AlarmStatus[]): string {
  const rows = alarms.map((alarm) => ({ ...alarmCells(alarm), key: nameCell(alarm.name) }));
  return table([{ ...ALARM_COLUMNS, key: "ALARM" }, ...rows].map((row) => Object.values(row)));
}

function activitiesTable(activities: readonly ActivityStatus[]): string {
  const rows = [ACTIVITY_COLUMNS, ...activities.map(activityCells)];
  const advice = failureAdviceText(activities.map(({ cause }) => cause));
  return table(rows.map(({ key, ...cells }) => Object.values(cells))) + advice;
}

function nameCell(name: string | undefined): string {
  return name || "(no name)";
}
