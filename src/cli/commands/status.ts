import type { ActivityCounts } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { GO_LEADER_FIX, goLeaderProblem } from "../../leader/go-leader.ts";
import { HOLD_FIX, HOLD_PROBLEM } from "../../store/restore-hold.ts";
import {
  activityCountsJson,
  activityCountsTable,
  countText,
  lateLines,
  unfinishedOf,
} from "../activities/activity-output.ts";
import { tryCountActivities } from "../activities/read-activities.ts";
import {
  isNotable,
  missingStepsNote,
  problemJson,
  readRunningSteps,
  silentNodesOf,
  SilentServer,
  stepJson,
  stepsTable,
} from "../actor/running-steps.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson, table } from "../output.ts";
import {
  attachReportJson,
  attachReportRows,
  ownerlessKeysProblem,
  withOneLeader,
} from "./attach-report.ts";
import { memberRows, membersJson } from "./members.ts";
import {
  cutLinkProblems,
  noWorkerProblem,
  withoutWorkerNodes,
  workerReportJson,
  workerReportRows,
} from "./worker-report.ts";

/** Short, since the other lines already explain why a leader does not respond. */
const COUNT_TIMEOUT_MS = 1_000;

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const server = new SilentServer(context.stderr, config.server);
    const [status, view, counts] = await withClient(context, config, (client) => {
      const asked = client.status({ askReadiness: true, askProcesses: true });
      const call = { timeoutMs: Math.min(COUNT_TIMEOUT_MS, config.timeout) };
      return Promise.all([
        asked,
        readRunningSteps(client, {}, { maxMs: config.timeout, onSilent: server.warn }),
        asked.then(({ leader }) => (leader === "" ? null : tryCountActivities(client, call))),
      ]).catch(server.rethrow);
    });
    const activities = counts?.names.filter((each) => unfinishedOf(each) > 0) ?? [];
    const {
      node,
      leader,
      isLeader,
      token,
      goLeader,
      problem = "",
      logFormat,
      attach,
      workers,
    } = status;
    const gaps = status.handlerGaps.map(({ role, cause, problem, fix }) => ({
      role,
      cause,
      problem,
      fix,
    }));
    if (config.json) {
      printJson(context.stdout, {
        node,
        leader,
        isLeader,
        token,
        ...(status.scope !== undefined && { scope: status.scope }),
        ...(goLeader !== "" && { goLeader }),
        ...(problem !== "" && { problem }),
        ...(status.restoreHold && { restoreHold: true }),
        logFormat,
        members: membersJson(status),
        ...(attach && { attach: attachReportJson(attach) }),
        ...(workers && { workers: workerReportJson(workers) }),
        ...(activities.length > 0 && { activities: activities.map(activityCountsJson) }),
        ...(gaps.length > 0 && { handlerGaps: gaps }),
        ...(view.count > 0 && { steps: { count: view.count, oldest: view.steps.map(stepJson) } }),
        ...(view.problems.length > 0 && { problems: view.problems.map(problemJson) }),
      });
      return;
    }
    const silent = silentNodesOf(view);
    const cutLinks = workers?.cutLinks.filter(
      ({ owner, home }) => !silent.includes(owner) && !silent.includes(home),
    );
    const note = attach || workers || view.count > 0 ? missingStepsNote(view) : null;
    const warnings = [
      status.restoreHold ? [HOLD_PROBLEM, HOLD_FIX] : null,
      ...view.problems.map(({ problem, fix }) => [problem, fix]),
      ownerlessKeysProblem(status),
      ...cutLinkProblems(cutLinks ?? []),
      ...(workers?.prefixes.map((prefix) => noWorkerProblem(prefix, attach, silent)) ?? []),
    ].filter((warning) => warning !== null);
    context.stdout.write(
      table([
        ["node", node],
        ["leader", leader === "" ? "none known" : isLeader ? `${leader} (this node)` : leader],
        status.scope === undefined
          ? ["token", token === "" ? "-" : token]
          : ["scope", status.scope],
        ...(problem === "" ? [] : [["not ready", readinessText(problem, silent)]]),
        ...(goLeader === "" ? [] : [["warning", `${goLeaderProblem(goLeader)}: ${GO_LEADER_FIX}`]]),
        ...warnings.map((warning) => ["warning", warning.join(": ")]),
        ...activities.flatMap(activityWarnings).map((warning) => ["warning", warning]),
        ...gaps.map((gap) => [
          gap.cause === "rollout" ? "note" : "warning",
          `${gap.problem}: ${gap.fix}`,
        ]),
        ...(note === null ? [] : [["note", note]]),
        ...(view.count === 0 ? [] : [["steps", `${view.count} running or waiting`]]),
        ...(logFormat === 0 ? [] : [["log", `format ${logFormat}`]]),
      ]),
    );
    context.stdout.write(`\n${table(memberRows(status))}`);
    const sidecars = withoutWorkerNodes(attach);
    if (sidecars !== undefined)
      context.stdout.write(`\n${table(attachReportRows(withOneLeader(sidecars, leader)))}`);
    if (workers?.prefixes.length) context.stdout.write(`\n${table(workerReportRows(workers))}`);
    if (activities.length > 0) context.stdout.write(`\n${activityCountsTable(activities)}`);
    const steps = view.steps.filter(isNotable);
    if (steps.length > 0) context.stdout.write(`\n${stepsTable(steps)}`);
  },
});

function activityWarnings(counts: ActivityCounts): string[] {
  const failures = `${countText(counts.failed, counts, "failed")}: see "hedgerow activities --failed"`;
  return [...lateLines(counts), ...(counts.failed > 0 ? [failures] : [])];
}

/** A node that has joined long ago also says "not joined yet" while its leader is silent. */
function readinessText(problem: string, silentNodes: readonly string[]): string {
  const named = problem.startsWith("not joined yet") ? problem.split(/[ ,]/) : [];
  const awaited = silentNodes.find((address) => named.includes(address));
  return awaited === undefined ? problem : `it waits for the silent node ${awaited}`;
}
