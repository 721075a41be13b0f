import { ActorService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { LogFields } from "../../observe/logger.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import { withPassedCallers } from "../../owners/callers.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { alarmToWire } from "../../actors/alarms/listed-alarm.ts";
import { entryToWire } from "./log-reads.ts";
import { lastValidTimeOf } from "./log-writes.ts";

const { getActor, changeAlarm, eraseActor } = ActorService.method;

/** Handlers that show, repair and erase one actor. `callerOf` gives a client's address and scope, for the log. */
export function actorRoutes(
  parts: Pick<ClientParts, "actors" | "alarms" | "logger">,
  callerOf: (call: ServedCall) => LogFields,
): PeerRoute[] {
  return [
    serve(getActor, async ({ key }, call) => {
      const { state, alarmRows, owner, declared } = await parts.actors.get(key, call);
      const alarms = (await parts.alarms?.admin.describe(alarmRows)) ?? [];
      return {
        state: state === null ? undefined : entryToWire(state),
        alarms: alarms.map(alarmToWire),
        owner: owner ?? "",
        declared: declared === null ? undefined : { names: declared },
      };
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
