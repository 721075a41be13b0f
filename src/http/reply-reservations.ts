import type { DescMethod } from "@bufbuild/protobuf";
import { HedgerowService } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { GetRequest, ListRequest } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_BATCH_BYTES } from "../rpc/byte-batch.ts";
import { CLIENT_METHODS } from "../rpc/client-services.ts";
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

/** An operator's calls that read a state, or a page of alarms, activities or queued calls. */
const ACTOR_READS: ReadonlySet<DescMethod> = new Set([
  CLIENT_METHODS.getActor,
  CLIENT_METHODS.alarms,
  CLIENT_METHODS.retryAlarms,
  CLIENT_METHODS.listActivities,
  CLIENT_METHODS.retryActivities,
  CLIENT_METHODS.listQueuedCalls,
]);

/** The bytes that a call of the method reserves; null if it reserves none. */
function reservationOf(method: DescMethod): ((request: unknown) => number) | null {
  if (method === get || method === list)
    return (request) => pageBytesOf(request as GetRequest | ListRequest);
  // A single record above the size of a batch is counted once its size is known.
  if (method === spillFetch) return () => MAX_BATCH_BYTES;
  return ACTOR_READS.has(method) ? () => MAX_ENTRY_BYTES : null;
}

/** Reserves memory for large replies before their calls begin. */
export function withReservation(route: PeerRoute): PeerRoute {
  const bytesOf = reservationOf(route.method);
  if (bytesOf !== null) {
    return {
      ...route,
      async handle(request, call) {
        const { signal, timeoutMs, reserveWithinMs = 0.9 * timeoutMs } = call;
        await call.reply?.reserve(bytesOf(request), { signal, timeoutMs: reserveWithinMs });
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
