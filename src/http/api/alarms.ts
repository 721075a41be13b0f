import { SEES_ALL } from "../../actors/admin/cluster-steps.ts";
import { usageError } from "../../errors.ts";
import { type AlarmPhase, HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import {
  type AlarmPhaseName,
  alarmsToWire,
  WIRE_PHASES,
} from "../../actors/alarms/listed-alarm.ts";
import { checkChangedPrefix } from "./check-changed-prefix.ts";

const { method } = HedgerowService;

/** Handlers that count, list and retry alarms. A node without a log table has none. `callerOf` gives a client's address. */
export function alarmRoutes(
  parts: Pick<ClientParts, "alarms" | "logger" | "runningSteps" | "statePrefixes">,
  callerOf: (call: ServedCall) => string,
): PeerRoute[] {
  return [
    serve(method.alarmCounts, async (_, call) => (await parts.alarms?.count(call)) ?? {}),
    serve(method.alarms, async ({ prefix, phases, retrying, after, limit }, call) => {
      const query = { prefix, after, limit, retrying, phases: phases.map(phaseFromWire) };
      if (parts.alarms === null) return {};
      const { alarms, next } = await parts.alarms.admin.list(query, call);
      // An attempt is stored before it runs.
      const begun = new Set(alarms.flatMap(({ key, attempts }) => (attempts > 0 ? key : [])));
      const { steps } = await parts.runningSteps.ofKeys([...begun], SEES_ALL, call);
      return { alarms: alarmsToWire(alarms, steps), next };
    }),
    serve(method.retryAlarms, async ({ prefix, after, partial }, call) => {
      checkChangedPrefix("retryAlarms", { prefix, partial }, parts);
      // Logged like the operator's other calls, but once for all pages.
      const fields = { prefix: prefix.slice(0, MAX_NAME_BYTES), caller: callerOf(call) };
      if (after === "") parts.logger.warn("a client asks to retry failed alarms", fields);
      return (await parts.alarms?.admin.retry({ prefix, after }, call)) ?? {};
    }),
  ];
}

function phaseFromWire(phase: AlarmPhase): AlarmPhaseName {
  const [name] = Object.entries(WIRE_PHASES).find(([, wire]) => wire === phase) ?? [];
  if (name !== undefined) return name as AlarmPhaseName;
  throw usageError(`alarms: phase ${phase} is unknown: give pending, late or failed`);
}
