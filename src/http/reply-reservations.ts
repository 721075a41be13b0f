import { HedgerowService } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { GetRequest, ListRequest } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_BATCH_BYTES } from "../rpc/byte-batch.ts";
import type { PeerRoute } from "../rpc/port.ts";
import { ReplyReservation, type UnsentReplies } from "../rpc/unsent-replies.ts";
import type { IdleControl } from "../rpc/server.ts";
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from "../limits.ts";
import { MAX_API_BYTES } from "./limits.ts";

const { get, list, send, sendToOwner, sendToOwnerOnce, spillFetch, readStream } =
  HedgerowService.method;
/** Idle timeout, in seconds, of a connection that is being closed. */
export const QUIET_SECONDS = 1;
/** Maximum bytes of an entry with its id, timestamp and leader. */
const MAX_ENTRY_BYTES = MAX_KEY_BYTES + MAX_VALUE_BYTES + 1024;

/** Maximum bytes of a Get's reply. Larger JSON replies are counted once their size is known. */
export function maxReplyBytesFor(limit: bigint | number): number {
  return limit < 0
    ? MAX_API_BYTES
    : Math.min(MAX_API_BYTES, Math.max(1, Number(limit)) * MAX_ENTRY_BYTES);
}

function pageBytesOf({ limit, pageToken }: GetRequest | ListRequest): number {
  return pageToken === undefined ? maxReplyBytesFor(limit) : MAX_ENTRY_BYTES;
}

/** Reserves memory for large replies before their calls begin. */
export function withReservation(route: PeerRoute): PeerRoute {
  if (route.method === get || route.method === list || route.method === spillFetch) {
    return {
      ...route,
      async handle(request, call) {
        const { signal, timeoutMs, reserveWithinMs = 0.9 * timeoutMs } = call;
        // A single record above the size of a batch is counted once its size is known.
        const bytes =
          route.method === spillFetch
            ? MAX_BATCH_BYTES
            : pageBytesOf(request as GetRequest | ListRequest);
        await call.reply?.reserve(bytes, { signal, timeoutMs: reserveWithinMs });
        return await route.handle(request, call);
      },
    };
  }
  if ([send, sendToOwner, sendToOwnerOnce, readStream].some((method) => method === route.method)) {
    return {
      ...route,
      async handle(request, call) {
        call.reply?.check();
        return await route.handle(request, call);
      },
    };
  }
  return route;
}

/** Limits the unsent replies of Bun's server, which identifies connections only by their remote address. */
export function reservationsByAddress(all: UnsentReplies) {
  const connectionOf = (request: Request, server: IdleControl) => {
    const from = server.requestIP?.(request);
    return all.connection(`${from?.address} ${from?.port}`);
  };
  return (request: Request, server: IdleControl) =>
    new ReplyReservation(
      all,
      () => connectionOf(request, server),
      () => server.timeout(request, QUIET_SECONDS), // Bun checks every four seconds
    );
}
