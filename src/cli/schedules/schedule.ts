import { hostname } from "node:os";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import { defineSchedule, type ScheduleDefinition } from "../../tasks/schedule-definition.ts";
import { OpenServers } from "../client.ts";
import { command } from "../command.ts";
import type { CliContext } from "../context.ts";
import { errorLine, stoppable } from "../exit.ts";
import { SERVER_FLAGS, typedFlags, values } from "../flags.ts";
import { missingCommand } from "../hold/child.ts";
import { CALLED, type CommandJob, runAttempt } from "./run-attempt.ts";

/** Timeout of one wait for an attempt in milliseconds. Proxies end quiet requests after 30 s or more. */
const ASK_TIMEOUT_MS = 25_000;
/** Timeout of the first call, which does not wait. */
const FIRST_TIMEOUT_MS = 10_000;
const AGAIN_MS = 1_000;

export default command({
  operands: {
    NAME: "of the schedule",
    CRON: 'five fields in quotes, as in "30 2 * * *"',
    "COMMAND...":
      "what to run, after --, with HEDGEROW_RUN_TIME, HEDGEROW_RUN_ATTEMPT and HEDGEROW_LOCK_TOKEN; exit code 0 is ok, any other failed",
  },
  flags: {
    ...typedFlags("Schedule", {
      timeZone: {
        ...values.anyText("ZONE"),
        fallback: "",
        help: "time zone of CRON, such as Europe/Berlin; empty: that of this process",
      },
      attempts: {
        ...values.integer(1, 1_000_000),
        fallback: "3",
        help: "give a run up after this many attempts have crashed",
      },
      retries: {
        ...values.integer(0, 1_000_000),
        fallback: "0",
        help: "repeat a command that fails or times out this often, with growing pauses",
      },
      timeout: {
        ...values.orNothing(values.duration(1)),
        help: "send SIGTERM to the command after this long; empty: no limit",
      },
      skipMissed: { ...values.SWITCH, help: "do not make up for the last missed time" },
      grace: {
        ...values.duration(0),
        fallback: "0s",
        help: "how long a running command may continue after a signal to this process",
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
    // A typing error must show now, not at the first scheduled time.
    const missing = missingCommand(argv, context.environment);
    if (missing !== null) {
      context.stderr.write(errorLine(CALLED, missing.problem));
      return missing.exitCode;
    }
    await using servers = await OpenServers.open(context, config);
    await runAttempts(context, servers, { definition, argv, client: servers.client() });
    return 0;
  }),
});

/** Runs until a signal. Throws if the first call fails, and outlasts all later failures. */
async function runAttempts(context: CliContext, servers: OpenServers, job: CommandJob) {
  const { stop: signal, stderr, runtime } = context;
  const request = requestOf(job.definition);
  const firstCall = { signal, timeoutMs: FIRST_TIMEOUT_MS };
  let response = await job.client.acquireRun({ ...request, wait: {} }, firstCall).catch((error) => {
    throw servers.explained(error);
  });
  let overruledBy = "";
  for (;;) {
    if (response.overruledBy !== overruledBy && response.overruledBy !== "") {
      const line = `a process that started later has declared ${response.overruledBy}: following it`;
      stderr.write(errorLine(CALLED, line));
    }
    ({ overruledBy } = response);
    if (response.run !== undefined) await runAttempt(context, job, response.run, response);
    if (signal.aborted) return;
    const next = { ...request, declared: response.declared };
    try {
      response = await job.client.acquireRun(next, { signal, timeoutMs: ASK_TIMEOUT_MS });
    } catch (error) {
      if (signal.aborted) return;
      servers.noteRetry(HedgerowError.from(error));
      response = { ...response, run: undefined };
      await sleep(runtime.clock, AGAIN_MS, signal).catch(() => {}); // the loop checks the signal
    }
  }
}

function requestOf({ name, timetable, attempts, retries, timeoutMs, catchUp }: ScheduleDefinition) {
  const { cron, timeZone } = timetable;
  const timeout = timeoutMs === null ? undefined : durationFromMs(timeoutMs);
  const worker = `${hostname()}/${process.pid}`;
  return { name, cron, timeZone, attempts, retries, timeout, catchUp, worker };
}
