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
    const response = await withClient(context, config, (client) => client.resumeSchedule({ name }));
    const schedule = requireSchedule(response.schedule);
    if (config.json) return printJson(context.stdout, scheduleJson(schedule));
    const next = timeCell(schedule.next);
    context.stdout.write(`schedule ${JSON.stringify(name)} runs next at ${next}\n`);
  },
});
