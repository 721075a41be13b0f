import { type Timestamp, timestampMs } from "@bufbuild/protobuf/wkt";
import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { usageError } from "../../errors.ts";
import { HedgerowService, ScheduleService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MIN_KEEP_MS } from "../../keys/expiry/timeline.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { needsStoreError } from "../../node/no-store.ts";
import type { LogFields } from "../../observe/logger.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { LAST_TIME } from "../../schedules/schedule-state.ts";
import { checkChangedPrefix } from "./check-changed-prefix.ts";
import { runToWire, scheduleToWire } from "./schedules.ts";

const { method } = HedgerowService;

/** Handlers for the operator's calls. `callerOf` gives a client's address and scope, for the log. */
export function operatorRoutes(
  parts: ClientParts,
  callerOf: (call: ServedCall) => LogFields,
): PeerRoute[] {
  // Logged before the call, whose outcome may stay unknown. A warning, since the library's default logger drops
  // lower levels.
  const log = (action: string, call: ServedCall, fields: LogFields) =>
    parts.logger.warn(`a client asks ${action}`, { ...fields, ...callerOf(call) });
  const statePrefixes = () => {
    if (parts.statePrefixes === null) throw needsStoreError("a state prefix");
    return parts.statePrefixes;
  };
  return [
    serve(method.claims, ({ name = "" }, call) => parts.claims.list(name, call)),
    serve(method.revokeLock, ({ name, token }, call) => {
      log("to revoke a lock", call, { lock: shortened(name) });
      const { timeoutMs, signal } = call;
      return parts.claims.revokeLock(name, { token: token || undefined, timeoutMs, signal });
    }),
    serve(method.revokePermit, ({ name, owner, permitId }, call) => {
      log("to revoke a permit", call, { semaphore: shortened(name), owner: shortened(owner) });
      return parts.claims.revokePermit(name, owner, call, permitId);
    }),
    serve(method.stepDown, ({ to, token }, call) => {
      log("the leader to step down", call, { to: shortened(to) || undefined });
      const { timeoutMs, signal } = call;
      return parts.handover.stepDown({ to, token: token || undefined, timeoutMs, signal });
    }),
    serve(method.runSchedule, async ({ name, id }, call) => {
      log("to run a schedule", call, { schedule: shortened(SCHEDULE_PREFIX + name) });
      const { timeoutMs, signal } = call;
      const run = await parts.schedules.admin.runNow(name, { timeoutMs, signal }, id);
      return { run: runToWire(run) };
    }),
    serve(ScheduleService.method.repeatRun, async ({ name, time, id }, call) => {
      const timeMs = repeatedTimeOf(time);
      const due = new Date(timeMs).toISOString();
      log("to repeat a run", call, { schedule: shortened(SCHEDULE_PREFIX + name), due });
      const { timeoutMs, signal } = call;
      const run = await parts.schedules.admin.repeat(name, timeMs, { timeoutMs, signal }, id);
      return { run: runToWire(run) };
    }),
    serve(ScheduleService.method.sharedSchedules, async (_, { timeoutMs, signal }) => ({
      schedules: await parts.schedules.shared.list({ timeoutMs, signal }),
    })),
    serve(method.pauseSchedule, async ({ name }, call) => {
      log("to pause a schedule", call, { schedule: shortened(SCHEDULE_PREFIX + name) });
      const { timeoutMs, signal } = call;
      const schedule = await parts.schedules.admin.pause(name, { timeoutMs, signal });
      return { schedule: scheduleToWire(schedule) };
    }),
    serve(method.resumeSchedule, async ({ name }, call) => {
      log("to resume a schedule", call, { schedule: shortened(SCHEDULE_PREFIX + name) });
      const { timeoutMs, signal } = call;
      const schedule = await parts.schedules.admin.resume(name, { timeoutMs, signal });
      return { schedule: scheduleToWire(schedule) };
    }),
    serve(method.deleteSchedule, async ({ name }, call) => {
      log("to delete a schedule", call, { schedule: shortened(SCHEDULE_PREFIX + name) });
      const { timeoutMs, signal } = call;
      await parts.schedules.admin.delete(name, { timeoutMs, signal });
      return {};
    }),
    serve(method.shards, async () => parts.owners.shardsByNode()),
    serve(method.statePrefixes, async (_, { timeoutMs, signal }) => {
      const [times] = await Promise.all([
        parts.statePrefixes?.history.read({ timeoutMs, signal }),
        parts.statePrefixes?.refresh({ timeoutMs, signal }),
      ]);
      const prefixes = [...(parts.statePrefixes?.all() ?? [])];
      const kept = prefixes.map((prefix) => [prefix, times?.get(prefix) ?? MIN_KEEP_MS] as const);
      return { prefixes, history: { msByPrefix: Object.fromEntries(kept) } };
    }),
    serve(method.addStatePrefix, async (request, call) => {
      const { prefix, trimHistory, keepHistoryMs } = request;
      if (trimHistory) checkChangedPrefix("addStatePrefix", request, parts);
      log("to add a state prefix", call, { prefix: shortened(prefix), trimHistory, keepHistoryMs });
      void parts.owners; // throws if keys have no owners
      const { timeoutMs, signal } = call;
      const options = { trimHistory, keepHistoryMs, timeoutMs, signal };
      return { added: await statePrefixes().add(prefix, options), keepHistoryMs };
    }),
    serve(method.removeStatePrefix, async ({ prefix }, call) => {
      log("to remove a state prefix", call, { prefix: shortened(prefix) });
      const { timeoutMs, signal } = call;
      await statePrefixes().declarers.checkNone(prefix, { signal });
      await statePrefixes().remove(prefix, { timeoutMs, signal });
      return {};
    }),
  ];
}

/** Milliseconds since the epoch. Throws `invalid_argument`. */
function repeatedTimeOf(time: Timestamp | undefined): number {
  const ms = time === undefined ? 0 : timestampMs(time);
  if (ms > 0 && ms <= LAST_TIME) return ms;
  throw usageError("time is missing or out of range: give a time from the schedule's history");
}

/** Truncates a text that is logged before it is checked. */
function shortened(text: string): string {
  return text.slice(0, MAX_NAME_BYTES);
}
