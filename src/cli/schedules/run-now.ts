import { HedgerowError } from "../../errors.ts";
import type { RunStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf } from "../../http/api/timestamp.ts";
import { sleep } from "../../runtime/operation.ts";
import { withClient } from "../client.ts";
import { command } from "../command.ts";
import { CLIENT_FLAGS, typedFlags, values } from "../flags.ts";
import { printJson } from "../output.ts";
import { runJson, runsTable } from "./run-output.ts";

const POLL_EVERY_MS = 500;

export default command({
  operands: { NAME: "of the schedule" },
  flags: {
    ...typedFlags("Run", {
      wait: {
        ...values.SWITCH,
        help: "wait for the end of the run, and exit with 1 unless it is ok",
      },
    }),
    ...CLIENT_FLAGS,
  },
  async run(context, config, [name = ""]) {
    let run = requireRun(
      (await withClient(context, config, (client) => client.runSchedule({ name }))).run,
    );
    const requestedAt = microsOf(run.time);
    while (config.wait && run.outcome === "") {
      await sleep(context.runtime.clock, POLL_EVERY_MS, context.stop);
      const { runs } = await withClient(context, config, (client) => client.scheduleRuns({ name }));
      run = requireRun(runs.find(({ manual, time }) => manual && microsOf(time) === requestedAt));
    }
    if (config.json) printJson(context.stdout, runJson(run));
    else context.stdout.write(runsTable([run]));
    return config.wait && run.outcome !== "ok" ? 1 : 0;
  },
});

function requireRun(run: RunStatus | undefined): RunStatus {
  if (run !== undefined) return run;
  const fix = 'check with "hedgerow schedules runs"';
  throw new HedgerowError("outcome_unknown", `the response does not have the run: ${fix}`);
}
