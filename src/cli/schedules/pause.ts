import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { oneLine } from "../../observe/format.ts";
import { printedCommand } from "../../runtime/printed-command.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { timeCell } from "./run-output.ts";
import { requireSchedule, scheduleJson } from "./schedule-output.ts";

export default command({
  operands: { NAME: "name of the schedule" },
  flags: CLIENT_FLAGS,
  async run(context, config, [name = ""]) {
    const response = await withClient(context, config, (client) => client.pauseSchedule({ name }));
    const schedule = requireSchedule(response.schedule);
    if (config.json) return printJson(context.stdout, scheduleJson(schedule));
    const since = timeCell(schedule.pausedAt);
    context.stdout.write(`schedule ${JSON.stringify(name)} is paused since ${since}\n`);
    const [last] = schedule.runs;
    if (last?.outcome !== "") return;
    const revoke = printedCommand("locks revoke", [SCHEDULE_PREFIX + name]);
    context.stdout.write(
      `its attempt on ${oneLine(last.node)} continues: end it with: ${revoke}\n`,
    );
  },
});
