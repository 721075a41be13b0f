import type { AttachServer } from "../../attach/attach-server.ts";
import type { StreamsOptions } from "../../messaging/streams.ts";
import type { HandlerName, UserHandlers } from "../../messaging/user-handlers.ts";
import type { NodeConfig } from "../config.ts";

export type MessageHandlers = Pick<NodeConfig, HandlerName> & Pick<StreamsOptions, "beforeStream">;

/** The handlers of the node's own program. */
export function ownHandlers(config: NodeConfig, userHandlers: UserHandlers): MessageHandlers {
  return {
    onSend: userHandlers.guard("onSend", config.onSend),
    onBroadcast: userHandlers.guard("onBroadcast", config.onBroadcast),
    onKey: userHandlers.guard("onKey", config.onKey),
    onStream: userHandlers.guard("onStream", config.onStream),
    onStreamBroadcast: userHandlers.guard("onStreamBroadcast", config.onStreamBroadcast),
  };
}

/** The handlers that pass messages and streams to attached processes. The relays are created after the parts that call them. */
export function relayHandlers(
  config: NodeConfig,
  userHandlers: UserHandlers,
  attachServer: () => AttachServer,
): MessageHandlers {
  const relay = () => attachServer().relay;
  const streams = () => attachServer().streams;
  // A node whose processes are optional gives the demo's replies until a service has that handler.
  const demo = <Name extends HandlerName>(name: Name) =>
    config[name] && !userHandlers.isServed(name) ? config[name] : undefined;
  return {
    onSend: (data, context) => demo("onSend")?.(data, context) ?? relay().onSend(data, context),
    onBroadcast: (data, context) =>
      demo("onBroadcast")?.(data, context) ?? relay().onBroadcast(data, context),
    onKey: (data, context) => relay().onKey(data, context),
    beforeStream: (...wait) => (demo("onStream") ? undefined : streams().waitForProcess(...wait)),
    onStream: (...stream) => demo("onStream")?.(...stream) ?? streams().onStream(...stream),
    onStreamBroadcast: (...stream) =>
      demo("onStreamBroadcast")?.(...stream) ?? streams().onStreamBroadcast(...stream),
  };
}
