import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { DEFAULT_LOCK_LEASE_MS } from "../../api/checks/locks.ts";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/core.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";

const { acquireLock, releaseLock, acquireSemaphore, releaseSemaphore, cancelWait } =
  HedgerowService.method;

const MAX_WAITED_MS = 86_400_000;

/** Handlers that acquire, renew and release clients' locks and permits. `address`: this node's address. */
export function claimRoutes(
  address: string,
  { locks, semaphores, waits }: ClientParts,
): PeerRoute[] {
  return [
    serve(
      acquireLock,
      async ({ name, wait, token, waited, label, waitId = "", ...given }, call) => {
        const leaseMs = given.leaseMs || DEFAULT_LOCK_LEASE_MS;
        const times = { leaseMs, waitMs: wait && durationMs(wait), waitedMs: msOf(waited) };
        const request = { name, label, ...times };
        const held =
          token === ""
            ? await waits.run(waitId, call, (call) => locks.leases.acquire(request, call))
            : await locks.leases.renew(name, leaseMs, token, call);
        return { token: held.token, lease: durationFromMs(held.heldForMs) };
      },
    ),
    serve(releaseLock, async ({ name, token }, call) => ({
      released: await locks.leases.release(name, token, call),
    })),
    serve(
      acquireSemaphore,
      async ({ name, limit, hold, wait, waited, waitId = "", ...given }, call) => {
        if (given.owner === "" && hold === "") {
          const message = "owner is empty: give one; the same owner renews its permit";
          throw new HedgerowError("invalid_argument", message);
        }
        const owner = given.owner || `${address}/${hold}`;
        const times = { waitMs: wait && durationMs(wait), waitedMs: msOf(waited) };
        const request = { semaphore: name, limit, owner, hold, ...times };
        const leaseMs = await waits.run(waitId, call, (call) =>
          semaphores.leases.acquire(request, call),
        );
        return { owner, lease: durationFromMs(leaseMs) };
      },
    ),
    serve(releaseSemaphore, async ({ name, owner, hold }, call) => ({
      released: await semaphores.leases.release(name, owner, call, hold),
    })),
    serve(cancelWait, async ({ waitId }) => {
      await waits.cancel(waitId);
      return {};
    }),
  ];
}

/**
 * The handlers of `claimRoutes` for calls in a batch. An acquisition never waits: its handler resolves to null, without
 * an effect, if the caller would have to queue.
 */
export function batchedClaimRoutes(address: string, parts: ClientParts): PeerRoute[] {
  return claimRoutes(address, parts)
    .filter(({ method }) => method !== cancelWait)
    .map(({ method, handle }) => ({
      method,
      handle: async (request, call) => {
        const { wait } = request as { wait?: Duration };
        const mayWait = wait === undefined || durationMs(wait) > 0;
        const acquires = method === acquireLock || method === acquireSemaphore;
        return acquires && mayWait ? null : await handle(request, call);
      },
    }));
}

/** Milliseconds that the caller has already waited in earlier calls. */
function msOf(waited: Duration | undefined): number {
  return waited === undefined ? 0 : Math.min(Math.max(0, durationMs(waited)), MAX_WAITED_MS);
}
