import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson, table } from "../output.ts";
import { memberRows, membersJson } from "./members.ts";

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const status = await withClient(context, config, (client) => client.status({}));
    const { node, leader, isLeader, token, logFormat } = status;
    if (config.json) {
      printJson(context.stdout, {
        node,
        leader,
        isLeader,
        token,
        logFormat,
        members: membersJson(status),
      });
      return;
    }
    context.stdout.write(
      table([
        ["node", node],
        ["leader", leader === "" ? "none known" : isLeader ? `${leader} (this node)` : leader],
        ["token", token === "" ? "-" : token],
        ...(logFormat === 0 ? [] : [["log", `format ${logFormat}`]]),
      ]),
    );
    context.stdout.write(`\n${table(memberRows(status))}`);
  },
});
