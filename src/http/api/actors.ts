import type { DescMethod } from "@bufbuild/protobuf";
import { SEES_ALL, type StepViewer } from "../../actors/admin/cluster-steps.ts";
import { findStepProblems } from "../../actors/admin/step-problems.ts";
import { ActorService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { LogFields } from "../../observe/logger.ts";
import { checkText, MAX_KEY_BYTES, MAX_NAME_BYTES } from "../../limits.ts";
import { withPassedCallers } from "../../owners/callers.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { alarmsToWire } from "../../actors/alarms/listed-alarm.ts";
import type { RevocableCalls } from "../access/revocable-calls.ts";
import type { Scope } from "../access/scope.ts";
import { entryToWire } from "./log-reads.ts";
import { lastValidTimeOf } from "./log-writes.ts";

const { getActor, listRunningSteps, changeAlarm, eraseActor } = ActorService.method;

/** Only a scope that may serve a key sees the names of its workers, as in `Status`. */
export function viewerOfScope(scope: Scope | null): StepViewer {
  if (scope === null) return SEES_ALL;
  return { readable: scope.reads, seesWorkerOf: (key) => scope.covers("write", key) };
}

/** Handlers that show, repair and erase one actor. `callerOf` gives a client's address and scope, for the log. */
export function actorRoutes(
  parts: Pick<ClientParts, "activityAdmin" | "actors" | "alarms" | "logger" | "runningSteps">,
  callerOf: (call: ServedCall) => LogFields,
  revocable: RevocableCalls | null = null,
): PeerRoute[] {
  const viewerOf = (method: DescMethod, request: unknown, { headers }: ServedCall) =>
    viewerOfScope(revocable?.checkAccess({ method, request, headers }) ?? null);
  return [
    serve(getActor, async (request, call) => {
      const { key } = request;
      const viewer = viewerOf(getActor, request, call);
      const [{ state, alarmRows, owner, declared }, { steps, unreported }, activities] =
        await Promise.all([
          parts.actors.get(key, call),
          parts.runningSteps.ofKeys([key], viewer, call),
          parts.activityAdmin.ofActor(key, viewer, call),
        ]);
      const alarms = (await parts.alarms?.admin.describe(alarmRows)) ?? [];
      return {
        state: state === null ? undefined : entryToWire(state),
        alarms: alarmsToWire(alarms, steps),
        owner: owner ?? "",
        declared: declared === null ? undefined : { names: declared },
        running: steps,
        unreported,
        problems: findStepProblems({ steps, unreported, fullWorkers: [] }),
        activities,
      };
    }),
    serve(listRunningSteps, (request, call) => {
      checkText("listRunningSteps: the prefix", request.prefix, MAX_KEY_BYTES);
      return parts.runningSteps.list(request, viewerOf(listRunningSteps, request, call), call);
    }),
    serve(changeAlarm, (request, call) => {
      const { key, name, change } = request;
      const alarm = { key: key.slice(0, MAX_NAME_BYTES), name: name.slice(0, MAX_NAME_BYTES) };
      const fields = { ...alarm, change: change.case, ...callerOf(call) };
      parts.logger.warn("a client asks to change an alarm", fields);
      return parts.actors.changeAlarm(request, call);
    }),
    serve(eraseActor, ({ key, callers, validUntil }, call) => {
      // The key may name the customer, and logs outlast the erasure.
      parts.logger.warn("a client asks to erase an actor", callerOf(call));
      return withPassedCallers(callers, call.headers, () =>
        parts.actors.erase(key, call, lastValidTimeOf(validUntil)),
      );
    }),
  ];
}
