import { hostname } from "node:os";
import { ScheduleLoop } from "../../client/schedules/schedule-loop.ts";
import { timeText } from "../../rpc/timestamp.ts";
import { defineSchedule } from "../../schedules/schedule-definition.ts";
import { OpenServers } from "../client.ts";
import { command } from "../command.ts";
import { errorLine, stoppable } from "../exit.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { missingCommand } from "../hold/child.ts";
import { CALLED, runAttempt } from "./run-attempt.ts";

export default command({
  operands: {
    NAME: "name of the schedule",
    CRON: 'when to run, in quotes: a cron expression such as "30 2 * * *", or an interval such as "@every 30s"',
    "COMMAND...":
      "command to run, after --; it gets the variables HEDGEROW_RUN_TIME, HEDGEROW_RUN_ATTEMPT and HEDGEROW_LOCK_TOKEN, and fails if its exit code is not 0",
  },
  flags: {
    ...typedFlags("Schedule", {
      timeZone: {
        ...values.anyText("ZONE"),
        fallback: "",
        help: "time zone of CRON, such as Europe/Berlin; default: the stored zone of the schedule, or else that of this process",
      },
      attempts: {
        ...values.integer(1, 1_000_000),
        fallback: "3",
        help: "give up a run after this many attempts were cut short by a crash",
      },
      retries: {
        ...values.integer(0, 1_000_000),
        fallback: "0",
        help: "how often to retry a command that fails or times out, with growing pauses",
      },
      timeout: {
        ...values.orNothing(values.duration(1)),
        help: "send SIGTERM to the command after this long; default: no limit",
      },
      skipMissed: {
        ...values.SWITCH,
        help: "skip a run that was missed while no machine ran the schedule; without this flag, the last missed run is made up",
      },
      grace: {
        ...values.duration(0),
        fallback: "0s",
        help: "how long a running command may continue after this process is told to stop",
      },
    }),
    ...SERVER_FLAGS,
  },
  run: stoppable(async (context, config, [name = "", cron = "", ...argv]) => {
    const definition = defineSchedule(name, cron, {
      timeZone: config.timeZone || undefined,
      attempts: config.attempts,
      retries: config.retries,
      timeoutMs: config.timeout ?? undefined,
      catchUp: !config.skipMissed,
      graceMs: config.grace,
    });
    // A mistyped command must fail now, not at the first scheduled time.
    const missing = missingCommand(argv, context.environment);
    if (missing !== null) {
      context.stderr.write(errorLine(CALLED, missing.problem));
      return missing.exitCode;
    }
    await using servers = await OpenServers.open(context, config);
    const report = (line: string) => context.stderr.write(errorLine(CALLED, line));
    const loop = new ScheduleLoop({
      clock: context.runtime.clock,
      random: context.runtime.random,
      client: servers.client(),
      ...servers.holdingClient(),
      rules: definition,
      cron: definition.timetable.cron,
      timeZone: definition.zoneSource === "unnamed" ? "" : definition.timetable.timeZone,
      isProcessZone: definition.zoneSource !== "given",
      worker: `${hostname()}/${process.pid}`,
      signal: context.stop,
      runJob: (attempt) => runAttempt(context, definition, argv, attempt),
      onProblem: ({ time, attempt }, problem) =>
        report(`run of ${timeText(time)}, attempt ${attempt}: ${problem}`),
      onOverruled: (declared) =>
        report(`a process that started later has declared ${declared}: following it`),
      onRetry: (error) => servers.noteRetry(error),
    });
    const first = await loop.declare().catch((error: unknown) => {
      throw servers.explained(error);
    });
    await loop.run(first);
    return 0;
  }),
});
