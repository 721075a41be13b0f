import { StreamGate } from "../access/client-address.ts";

/** Maximum streams of one client's attachments. A replaced stream counts until the client has read or closed it. */
export const MAX_ATTACHMENT_STREAMS = 1_024;

const LIMIT_FIX = "end one, or raise maxStreams (--max-streams)";
/** For the streams that a feed can replace. */
const FEED_FIX = `${LIMIT_FIX}, or share one stream by the client's option shareRequests: 'always' (Go: ShareRequests, Python: share_requests), which is off by default with your own transport or interceptors`;

/** The gate of each streaming method. Each kind of work has its own, so watches cannot keep out an attached process. */
export function streamGates(maxStreams: number) {
  const gate = (purpose: string, fix = LIMIT_FIX) => new StreamGate(maxStreams, purpose, fix);
  const watches = gate("watches and mirrors", FEED_FIX);
  const messages = gate("messages");
  const spill = gate("spill stores");
  return {
    watchMembers: watches,
    watchLog: watches,
    watchPrefix: watches,
    watchFeed: gate("feeds"), // the single streams of a fallback must not keep a client from its feed
    subscribe: gate("subscriptions", FEED_FIX),
    streamToLeader: messages,
    streamBroadcast: messages,
    spillRead: spill,
    spillWrite: spill,
    watchAttachment: new StreamGate(MAX_ATTACHMENT_STREAMS, "attachments"),
  };
}
