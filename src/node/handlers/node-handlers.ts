import { create } from "@bufbuild/protobuf";
import { type HandlerSet, HandlerSetSchema } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { HandlerName } from "../../messaging/user-handlers.ts";
import { trueKeys } from "../../runtime/true-keys.ts";
import type { NodeConfig } from "../config.ts";

/** The facts about a node that its configuration lacks. */
interface NodeFacts {
  readonly ageMs: number;
  readonly mayLead: boolean;
  readonly mayOwn: boolean;
  /** Whether the cluster has a state prefix. */
  readonly hasStates: boolean;
}

/** The roles and handlers of a node without `--attach`: those of the library's program, or of the `--on-…` flags. */
export function nodeHandlers(config: NodeConfig, facts: NodeFacts): HandlerSet {
  const { name, address, stepRunner: runner, demoHandlers = [], statePrefixes = [] } = config;
  const has = (handler: HandlerName) =>
    config[handler] !== undefined && !demoHandlers.includes(handler);
  const forwardsKeys = runner !== undefined && runner.prefixes === undefined;
  const prefixes = forwardsKeys ? statePrefixes : (runner?.prefixes ?? []);
  return create(HandlerSetSchema, {
    name: name === address ? "" : name,
    ageMs: facts.ageMs,
    roles: config.passive
      ? []
      : trueKeys({
          keys: facts.mayOwn,
          leadership: facts.mayLead,
          broadcasts: true,
          streams: facts.mayLead,
          streamBroadcasts: true,
        }),
    handlers: trueKeys({
      // Beside states, `--on-key` does not show that the service handles ordinary keys.
      onKey: has("onKey") && !(forwardsKeys && facts.hasStates),
      onSend: has("onSend"),
      onBroadcast: has("onBroadcast"),
      onStream: has("onStream"),
      onStreamBroadcast: has("onStreamBroadcast"),
    }),
    states: prefixes.map((prefix) => ({
      prefix,
      handlesAlarm: runner?.alarmTimeoutMs(prefix, prefix) !== null,
      version: runner?.versionOf?.(prefix) ?? 1,
    })),
    forwardsKeys,
  });
}
