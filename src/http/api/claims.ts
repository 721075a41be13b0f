import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { DEFAULT_LOCK_LEASE_MS } from "../../api/checks/locks.ts";
import { HedgerowError } from "../../errors.ts";
import {
  type AcquireLockRequest,
  type AcquireSemaphoreRequest,
  HedgerowService,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkWaitId, type WaitIds } from "../../lease/wait-ids.ts";
import type { LockLease, LockLeaseRequest } from "../../claims/locks/lock-leases.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import type { LeaseRequest } from "../../claims/permits/permit-leases.ts";

const { acquireLock, releaseLock, acquireSemaphore, releaseSemaphore, cancelWait } =
  HedgerowService.method;

/** A century. No real wait is longer, so the limit changes no order. */
const MAX_WAITED_MS = 36_500 * 86_400_000;

/** Handlers that acquire, renew and release clients' locks and permits. `address`: this node's address. */
export function claimRoutes(address: string, parts: ClientParts): PeerRoute[] {
  const { locks, semaphores, waits } = parts;
  return [
    serve(acquireLock, async (given, call) => {
      const { token, waitId = "" } = given;
      const request = lockRequest(given);
      return lockResponse(
        token === ""
          ? await waits.run(waitId, call, (call) => locks.leases.acquire(request, call))
          : await locks.leases.renew(request.name, request.leaseMs, token, call),
      );
    }),
    serve(acquireSemaphore, async (given, call) => {
      const request = permitRequest(address, given);
      const leaseMs = await waits.run(given.waitId ?? "", call, (call) =>
        semaphores.leases.acquire(request, call),
      );
      return { owner: request.owner, lease: durationFromMs(leaseMs) };
    }),
    ...releaseRoutes(parts),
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
  const { locks, semaphores, waits } = parts;
  const acquireFreeLock: PeerRoute["handle"] = async (message, call) => {
    const given = message as AcquireLockRequest;
    const request = lockRequest(given);
    if (given.token !== "") {
      return lockResponse(
        await locks.leases.renew(request.name, request.leaseMs, given.token, call),
      );
    }
    waits.check(given.waitId ?? "");
    const held = await locks.leases.acquireIfFree(request, call);
    return held && lockResponse(held);
  };
  const acquireFreePermit: PeerRoute["handle"] = async (message, call) => {
    const given = message as AcquireSemaphoreRequest;
    const request = permitRequest(address, given);
    waits.check(given.waitId ?? "");
    const leaseMs = await semaphores.leases.acquireIfFree(request, call);
    return leaseMs === null ? null : { owner: request.owner, lease: durationFromMs(leaseMs) };
  };
  return [
    { method: acquireLock, handle: acquireFreeLock },
    { method: acquireSemaphore, handle: acquireFreePermit },
    ...releaseRoutes(parts),
  ];
}

function releaseRoutes({ locks, semaphores }: ClientParts): PeerRoute[] {
  return [
    serve(releaseLock, async ({ name, token }, call) => ({
      released: await locks.leases.release(name, token, call),
    })),
    serve(releaseSemaphore, async ({ name, owner, hold }, call) => ({
      released: await semaphores.leases.release(name, owner, call, hold),
    })),
  ];
}

function lockRequest(request: AcquireLockRequest): LockLeaseRequest {
  const { name, label, leaseMs, wait, waited, acquisitionId } = request;
  const times = { waitMs: wait && durationMs(wait), waitedMs: msOf(waited) };
  const lock = { name, label, acquisitionId, leaseMs: leaseMs || DEFAULT_LOCK_LEASE_MS };
  return { ...lock, ...times, ...waitIdsOf(request) };
}

function lockResponse({ token, heldForMs }: LockLease): { token: string; lease: Duration } {
  return { token, lease: durationFromMs(heldForMs) };
}

function permitRequest(address: string, request: AcquireSemaphoreRequest): LeaseRequest {
  const { name, limit, owner, hold, wait, waited } = request;
  if (owner === "" && hold === "") {
    const message = "owner is empty: give one; the same owner renews its permit";
    throw new HedgerowError("invalid_argument", message);
  }
  const times = { waitMs: wait && durationMs(wait), waitedMs: msOf(waited) };
  const permit = { semaphore: name, limit, owner: owner || `${address}/${hold}`, hold };
  return { ...permit, ...times, ...waitIdsOf(request) };
}

/** Throws `invalid_argument`. */
function waitIdsOf({ waitId, nextWaitId }: WaitIds): WaitIds {
  if (nextWaitId) checkWaitId(nextWaitId, "next_wait_id");
  return { waitId: waitId || undefined, nextWaitId: nextWaitId || undefined };
}

/** Milliseconds that the caller has already waited in earlier calls. */
function msOf(waited: Duration | undefined): number {
  return waited === undefined ? 0 : Math.min(Math.max(0, durationMs(waited)), MAX_WAITED_MS);
}
