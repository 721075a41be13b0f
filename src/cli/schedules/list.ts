import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { scheduleJson, schedulesTable } from "./schedule-output.ts";

export default command({
  flags: CLIENT_FLAGS,
  async run(context, config) {
    const { schedules } = await withClient(context, config, (client) => client.schedules({}));
    if (config.json) printJson(context.stdout, schedules.map(scheduleJson));
    else if (schedules.length === 0) context.stderr.write("there are no schedules\n");
    else context.stdout.write(schedulesTable(schedules));
  },
});
