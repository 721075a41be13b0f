import { HedgerowError } from "../../errors.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS } from "../flags.ts";
import { printJson } from "../output.ts";
import { runJson, runsTable } from "./run-output.ts";

export default command({
  operands: { NAME: "of the schedule" },
  flags: CLIENT_FLAGS,
  async run(context, config, [name = ""]) {
    const runs = await withClient(context, config, async (client) => {
      const { runs } = await client.scheduleRuns({ name });
      if (runs.length > 0) return runs;
      const { schedules } = await client.schedules({});
      if (schedules.some((schedule) => schedule.name === name)) return runs;
      const problem = `there is no schedule ${JSON.stringify(name)}`;
      throw new HedgerowError("not_found", `${problem}: "hedgerow schedules" lists them`);
    });
    if (config.json) printJson(context.stdout, runs.map(runJson));
    else if (runs.length === 0) context.stderr.write("the schedule has no runs yet\n");
    else context.stdout.write(runsTable(runs));
  },
});
