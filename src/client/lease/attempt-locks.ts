// Renews the locks of activities' attempts in the groups of a `Renewer`.
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { claimLostError, type HedgerowError } from "../../errors.ts";
import type { GrantedLock, KeepLock } from "../../portable/activities/activity-port.ts";
import { blockedText } from "../../portable/claims/block-meter.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { NodeAddresses } from "../transport/node-addresses.ts";
import { ClaimLease, type LeaseGrant, type SharedRenewals } from "./claim-lease.ts";
import { Renewer } from "./renewer.ts";

/** Maximum locks in one renewal of the library. */
const MAX_GROUP_LOCKS = 1_000;

/** Names a lock in its renewal. */
interface LockRenewal {
  readonly name: string;
  readonly leaseMs: number;
  readonly token: string;
}

type RenewalsOf = (lock: LockRenewal) => Pick<LeaseGrant, "renew" | "shared">;

export function attemptLocks(renewer: Renewer, renewalsOf: RenewalsOf): KeepLock {
  const { clock } = renewer;
  return ({ fence, leaseMs, remainingMs, onLost }: GrantedLock) => {
    const lose = (error?: HedgerowError) => {
      if (lease.hasEnded) return;
      const { group, renewedAt, deadline, failure } = lease;
      const hasExpired = lease.remainingMs <= 0;
      const blockedMs = hasExpired ? (group?.blocks.blockedMsOfLease(renewedAt, deadline) ?? 0) : 0;
      const cause = blockedMs > 0 ? blockedText(blockedMs) : failure?.message;
      const expired = `not renewed in time${cause === undefined ? "" : `: ${cause}`}`;
      lease.end();
      const why =
        error === undefined || blockedMs > 0 ? expired : (error.facts?.why ?? error.message);
      onLost(claimLostError("the lock of the activity's attempt", why), blockedMs);
    };
    const grant = { lease: durationFromMs(remainingMs), sentAt: clock.now(), wantedMs: leaseMs };
    const lease = new ClaimLease(clock, { ...grant, ...renewalsOf({ ...fence, leaseMs }) }, lose);
    void renewer.keep(lease);
    return {
      check: () => (lease.remainingMs > 0 ? undefined : lose()),
      drop: () => lease.end(),
    };
  };
}

/** The same for the library, whose node renews locks without a request. `renewAll` returns each lock's lease or error. */
export function localAttemptLocks(
  { clock, random }: Runtime,
  renewAll: (locks: LockRenewal[], timeoutMs: number) => Promise<(number | HedgerowError)[]>,
): KeepLock {
  const renewals: SharedRenewals<LockRenewal> = {
    maxClaims: MAX_GROUP_LOCKS,
    send: (locks, { timeoutMs }) => renewAll(locks, Math.ceil(timeoutMs)),
  };
  return attemptLocks(new Renewer(clock, random, new NodeAddresses([""])), (lock) => ({
    shared: { kind: `lock for ${lock.leaseMs} ms`, renewals, item: lock },
    async renew({ timeoutMs }) {
      const [outcome = 0] = await renewAll([lock], Math.ceil(timeoutMs));
      if (typeof outcome !== "number") throw outcome;
      return durationFromMs(outcome);
    },
  }));
}
