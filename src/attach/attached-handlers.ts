import { create } from "@bufbuild/protobuf";
import { type HandlerSet, HandlerSetSchema } from "../gen/hedgerow/v1/peer_pb.ts";
import { trueKeys } from "../runtime/true-keys.ts";
import type { Attachment } from "./attachment.ts";

/**
 * The roles and handlers of an attached process. A standby counts, since it may take over. `now`: by the node's clock.
 * `statePrefixes`: null without shards.
 */
export function attachedHandlers(
  attachment: Attachment,
  now: number,
  statePrefixes: readonly string[] | null,
): HandlerSet {
  const { process, roles, stateHandlers, attachedAt } = attachment;
  return create(HandlerSetSchema, {
    name: process,
    ageMs: now - attachedAt,
    roles: trueKeys({
      keys: roles.owns,
      leadership: roles.leads,
      broadcasts: roles.handlesBroadcast,
      streams: roles.leads,
      streamBroadcasts: roles.handlesStreamBroadcast,
    }),
    handlers: trueKeys({
      onKey: roles.handlesKey,
      onSend: roles.handlesSend,
      onBroadcast: roles.handlesBroadcast,
      onStream: roles.handlesStream,
      onStreamBroadcast: roles.handlesStreamBroadcast,
    }),
    states: stateHandlers.prefixes.map((prefix) => ({
      prefix,
      handlesAlarm: stateHandlers.alarmTimeoutMs(prefix) !== null,
      version: stateHandlers.versionOf(prefix) ?? 1,
    })),
    missingPrefixes: stateHandlers.missingFrom(statePrefixes ?? []),
    lacksShards: statePrefixes === null,
  });
}
