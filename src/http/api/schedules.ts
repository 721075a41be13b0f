import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  type Duration,
  durationFromMs,
  durationMs,
  timestampFromDate,
} from "@bufbuild/protobuf/wkt";
import type { ClientWaits } from "../../claims/admin/client-waits.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import {
  type AcquireRunRequest,
  type FinishRunRequest,
  HedgerowService,
  type RunRenewalSchema,
  RunService,
  type RunStatusSchema,
  type ScheduleStatusSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RunResult } from "../../portable/jobs/call-job.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { RunInfo, ScheduleInfo } from "../../api/schedules.ts";
import type { RunRenewal } from "../../schedules/client-runs.ts";
import { defineSchedule, type ScheduleDefinition } from "../../schedules/schedule-definition.ts";
import { runInfo } from "../../schedules/schedule-state.ts";
import type { Schedules } from "../../schedules/schedules.ts";

const { method } = HedgerowService;

/** Share of a call's timeout for which the call waits at most. The rest is left to begin a run, and to respond. */
const MAX_WAIT_SHARE = 0.8;
/** Share of that timeout after which it begins no attempt, since the response could come too late. */
const MAX_BEGIN_SHARE = 0.85;
/** Maximum schedules in AwaitRuns, and attempts in RenewRuns. */
const MAX_ITEMS = 1_000;

/** Handlers that list schedules and runs, and for clients that run jobs. `callerOf` gives a client's address. */
export function scheduleRoutes(
  schedules: Schedules,
  waits: ClientWaits,
  callerOf: (call: ServedCall) => string,
): PeerRoute[] {
  const log = (message: string, name: string, run: RunInfo, call: ServedCall) => {
    const fields = { due: run.time.toISOString(), attempt: run.attempt, caller: callerOf(call) };
    const outcome = run.outcome ?? undefined;
    schedules.monitor.log(name, ["info", message, { ...fields, outcome }]);
  };
  return [
    serve(method.schedules, async (_, call) => ({
      schedules: (await schedules.admin.list(limitsOf(call))).map(scheduleToWire),
    })),
    serve(method.scheduleRuns, async ({ name }, call) => ({
      runs: (await schedules.admin.runs(name, limitsOf(call))).map(runToWire),
    })),
    serve(method.acquireRun, async (request, call) => {
      const { name, wait, declared, waitId = "", acquisitionId } = request;
      const wanted = {
        definition: definitionOf(request),
        worker: request.worker || callerOf(call) || "client",
        isDeclared: declared,
        waitMs: Math.min(wait ? durationMs(wait) : Infinity, MAX_WAIT_SHARE * call.timeoutMs),
        beginWithinMs: MAX_BEGIN_SHARE * call.timeoutMs,
        acquisitionId,
      };
      const { leased, isDeclared, overruledBy } = await waits.run(waitId, limitsOf(call), (call) =>
        schedules.clients.acquire(wanted, call),
      );
      const known = { declared: isDeclared, overruledBy: overruledBy ?? "" };
      if (leased === null) return known;
      const run = runInfo(leased.run);
      log("a client has begun a run of a schedule", name, run, call);
      const { lock, token, heldForMs } = leased;
      return { ...known, run: runToWire(run), lock, token, lease: durationFromMs(heldForMs) };
    }),
    serve(RunService.method.awaitRuns, async (request, call) => {
      checkCount("schedules", request.schedules);
      const wanted = request.schedules.map((each) => ({
        definition: definitionOf(each),
        worker: each.worker || callerOf(call) || "client",
      }));
      const waitMs = MAX_WAIT_SHARE * call.timeoutMs;
      return { due: await schedules.clients.awaitDue(wanted, waitMs, limitsOf(call)) };
    }),
    serve(method.renewRun, async ({ name, token, ownTimer }, call) =>
      renewalToWire(await schedules.clients.renew(name, token, { ...limitsOf(call), ownTimer })),
    ),
    serve(RunService.method.renewRuns, async ({ runs }, call) => {
      checkCount("runs", runs);
      const waitMs = MAX_WAIT_SHARE * call.timeoutMs;
      const results = await schedules.clients.renewAll(runs, waitMs, limitsOf(call));
      return {
        renewals: results.map((result) =>
          result instanceof HedgerowError ? failedRenewal(result) : renewalToWire(result),
        ),
      };
    }),
    serve(method.finishRun, async (request, call) => {
      const { name, token, ownTimer } = request;
      const run = runInfo(
        await schedules.clients.finish(name, token, endOf(request), {
          ...limitsOf(call),
          ownTimer,
        }),
      );
      log("a client has ended a run of a schedule", name, run, call);
      return { run: runToWire(run) };
    }),
  ];
}

function limitsOf({ timeoutMs, signal }: ServedCall): CallOptions {
  return { timeoutMs, signal };
}

function checkCount(field: string, { length }: readonly unknown[]): void {
  if (length < 1 || length > MAX_ITEMS)
    throw usageError(`${field} has ${length} entries: give 1 to ${MAX_ITEMS} in each call`);
}

function renewalToWire(renewal: RunRenewal): { lease: Duration; timedOut: boolean } {
  return { lease: durationFromMs(renewal.heldForMs), timedOut: renewal.isTimedOut };
}

function failedRenewal(error: HedgerowError): MessageInitShape<typeof RunRenewalSchema> {
  return { lost: error.code === "claim_lost", error: error.message };
}

function definitionOf(request: AcquireRunRequest): ScheduleDefinition {
  const { name, cron, timeZone, attempts, retries, timeout, catchUp, isProcessZone } = request;
  if (name === "") throw usageError("schedule name is empty: give one");
  const options = {
    timeZone: isProcessZone ? undefined : timeZone || undefined,
    attempts: attempts || undefined,
    retries,
    timeoutMs: timeout && durationMs(timeout),
    catchUp,
  };
  // The nodes' own zones may differ, and any node takes the call.
  return defineSchedule(name, cron, options, () => (isProcessZone ? timeZone || null : "UTC"));
}

function endOf({ outcome, error }: FinishRunRequest): RunResult {
  if (outcome === "ok") return { outcome };
  if (outcome === "failed" || outcome === "timed_out" || outcome === "interrupted")
    return { outcome, error: error || "the client gave no reason" };
  const given = JSON.stringify(outcome.slice(0, 40));
  throw usageError(`outcome ${given}: give ok, failed, timed_out or interrupted`);
}

export function scheduleToWire(
  schedule: ScheduleInfo,
): MessageInitShape<typeof ScheduleStatusSchema> {
  const { next, pausedAt, lastSuccess, runs, ...named } = schedule;
  const times = {
    next: timeToWire(next),
    pausedAt: timeToWire(pausedAt),
    lastSuccess: timeToWire(lastSuccess),
  };
  return { ...named, ...times, runs: runs.map(runToWire) };
}

export function runToWire(run: RunInfo): MessageInitShape<typeof RunStatusSchema> {
  const { time, began, ended, outcome, error, ...same } = run;
  const times = { time: timeToWire(time), began: timeToWire(began), ended: timeToWire(ended) };
  return { ...same, ...times, outcome: outcome ?? "", error: error ?? "" };
}

function timeToWire(date: Date | null) {
  return date === null ? undefined : timestampFromDate(date);
}
