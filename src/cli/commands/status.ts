import { GO_LEADER_FIX, goLeaderProblem } from "../../leader/go-leader.ts";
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

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const status = await withClient(context, config, (client) =>
      client.status({ askReadiness: true, askProcesses: true }),
    );
    const { node, leader, isLeader, token, goLeader, problem = "", logFormat, attach } = status;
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
        logFormat,
        members: membersJson(status),
        ...(attach && { attach: attachReportJson(attach) }),
        ...(gaps.length > 0 && { handlerGaps: gaps }),
      });
      return;
    }
    const ownerless = attach && ownerlessKeysProblem(attach);
    context.stdout.write(
      table([
        ["node", node],
        ["leader", leader === "" ? "none known" : isLeader ? `${leader} (this node)` : leader],
        status.scope === undefined
          ? ["token", token === "" ? "-" : token]
          : ["scope", status.scope],
        ...(problem === "" ? [] : [["not ready", problem]]),
        ...(goLeader === "" ? [] : [["warning", `${goLeaderProblem(goLeader)}: ${GO_LEADER_FIX}`]]),
        ...(ownerless ? [["warning", ownerless.join(": ")]] : []),
        ...gaps.map((gap) => [
          gap.cause === "rollout" ? "note" : "warning",
          `${gap.problem}: ${gap.fix}`,
        ]),
        ...(logFormat === 0 ? [] : [["log", `format ${logFormat}`]]),
      ]),
    );
    context.stdout.write(`\n${table(memberRows(status))}`);
    if (attach !== undefined)
      context.stdout.write(`\n${table(attachReportRows(withOneLeader(attach, leader)))}`);
  },
});
