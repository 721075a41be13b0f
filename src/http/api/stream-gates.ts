import { StreamGate } from "../access/client-address.ts";

/** Maximum streams of one client's attachments. A replaced stream counts until the client has read or closed it. */
export const MAX_ATTACHMENT_STREAMS = 1_024;

/** The gate of each streaming method. Each kind of work has its own, so watches cannot keep out an attached process. */
export function streamGates(maxStreams: number) {
  const gate = (purpose: string) =>
    new StreamGate(maxStreams, purpose, "maxStreams (--max-streams)");
  const watches = gate("watches and mirrors");
  const messages = gate("messages");
  const holds = gate("locks and permits");
  const spill = gate("spill stores");
  return {
    watchMembers: watches,
    watchLog: watches,
    watchPrefix: watches,
    watchFeed: gate("feeds"), // the single streams of a fallback must not keep a client from its feed
    subscribe: gate("subscriptions"),
    streamToLeader: messages,
    streamBroadcast: messages,
    holdLock: holds,
    holdSemaphore: holds,
    spillRead: spill,
    spillWrite: spill,
    watchAttachment: new StreamGate(MAX_ATTACHMENT_STREAMS, "attachments"),
  };
}
