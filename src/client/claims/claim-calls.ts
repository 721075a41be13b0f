import type { Message } from "@bufbuild/protobuf";
import { type Duration, durationFromMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import type { HedgerowError } from "../../errors.ts";
import type {
  AcquireLockResponse,
  AcquireSemaphoreResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";
import type { BatchableCallOptions } from "../transport/sharing/call-kinds.ts";
import type { SharedRenewals } from "../lease/claim-lease.ts";
import type { GrantResponse } from "../lease/client-claim.ts";
import type { Renewer } from "../lease/renewer.ts";
import type { ClaimRenewal } from "./claim-renewals.ts";

/** Request for a lock or permit. */
export interface ClaimRequest {
  /** Random id with which a retry gets the grant of a lost response: a permit's `hold`, or a lock's `acquisition_id`. */
  readonly hold: string;
  readonly wait: Duration;
  /** Time that earlier calls have waited. */
  readonly waited: Duration;
  /** Id with which CancelWait ends the wait. */
  readonly waitId: string;
  /** The `waitId` of the call that follows if this one's wait elapses. The leader reserves its position. */
  readonly nextWaitId: string | undefined;
}

/** Identifies a granted claim in renewals and in its release. */
export interface ClaimId {
  readonly id: string;
  readonly hold: string;
}

/** The calls for a kind of claim: a lock or a permit. */
export interface ClaimCalls {
  /** Claims of one kind can share a renewal. A response has one lease, and permits wait for a leader while locks do not. */
  readonly kind: string;
  /** See `LeaseGrant`. */
  readonly wantedMs?: number;
  /** Whether the `hold` outlasts a node's refusal, as a lock's does. Default false: the next request gets a new one. */
  readonly keepsHold?: boolean;
  acquire(
    client: HedgerowClient,
    request: ClaimRequest,
    call: BatchableCallOptions,
  ): Promise<GrantResponse>;
  /** Returns the duration of the claim, counted from when the call was sent. */
  renew(client: HedgerowClient, claim: ClaimId, call: CallOptions): Promise<Duration | undefined>;
  /** Names the claim in a shared renewal. */
  renewalOf(claim: ClaimId): ClaimRenewal;
  release(client: HedgerowClient, claim: ClaimId, call: CallOptions): Promise<unknown>;
  /** Releases a grant whose response may be lost. A lock has no such call, since only its token releases it. */
  releaseUnknown?(client: HedgerowClient, hold: string, call: CallOptions): Promise<void>;
}

export function lockCalls(lock: { name: string; leaseMs: number; label: string }): ClaimCalls {
  const { name, leaseMs, label } = lock;
  return {
    kind: `lock for ${leaseMs} ms`,
    wantedMs: leaseMs,
    keepsHold: true,
    async acquire(client, { hold, ...wait }, call) {
      const request = { name, leaseMs, label, acquisitionId: hold, ...wait };
      const { token, lease } = await client.acquireLock(request, call);
      return { id: token, lease };
    },
    renew: async (client, { id }, call) =>
      (await client.acquireLock({ name, leaseMs, label, token: id }, asRenewal(call))).lease,
    renewalOf: ({ id }) => ({ request: { locks: [{ name, leaseMs, token: id }] } }),
    release: (client, { id }, call) => client.releaseLock({ name, token: id }, call),
  };
}

/** With an empty `owner` the node creates a name. */
export function permitCalls(permit: { name: string; limit: number; owner: string }): ClaimCalls {
  const { name, limit } = permit;
  return {
    kind: "permit",
    async acquire(client, request, call) {
      const { owner, lease } = await client.acquireSemaphore({ ...permit, ...request }, call);
      return { id: owner, lease };
    },
    renew: async (client, { id, hold }, call) =>
      (await client.acquireSemaphore({ name, limit, hold, owner: id, wait: {} }, asRenewal(call)))
        .lease,
    renewalOf: ({ id, hold }) => ({ request: { permits: [{ name, owner: id, hold }] } }),
    release: (client, { id, hold }, call) =>
      client.releaseSemaphore({ name, owner: id, hold }, call),
    async releaseUnknown(client, hold, call) {
      const { owner } = permit;
      if (owner !== "") await client.releaseSemaphore({ name, owner, hold }, call);
    },
  };
}

function asRenewal(call: CallOptions): BatchableCallOptions {
  return { isRenewal: true, ...call };
}

/** The `id` of the grant in a response of AcquireLock or AcquireSemaphore. */
export function grantIdOf(response: Message): string {
  const grant = response as AcquireLockResponse | AcquireSemaphoreResponse;
  return "token" in grant ? grant.token : grant.owner;
}

/** The clients with which a process acquires and holds claims. */
export interface ClaimClients {
  readonly runtime: Runtime;
  /** For acquisitions. If they wait, it should try each node once, since `acquireClaim` repeats the call. */
  readonly acquiring: HedgerowClient;
  /** For renewals and releases. Its calls must not outlast their timeout. */
  readonly holding: HedgerowClient;
  readonly renewer: Renewer;
  /** Default: each claim makes its own calls. */
  readonly sharedRenewals?: SharedRenewals<ClaimRenewal> | undefined;
  /** Called before an acquisition is repeated after a failure. */
  onRetry(error: HedgerowError): void;
}

/** Milliseconds after the end of the wait within which a node must respond. It may still have to reach its leader and database. */
export const RESPONSE_MS = 5_000;
/** Maximum `wait` and `waited` of a request, in milliseconds: 24 days, the longest delay of a timer. */
const MAX_DURATION_MS = 24 * 86_400_000;

export function durationOf(ms: number) {
  return durationFromMs(Math.round(Math.min(ms, MAX_DURATION_MS)));
}
