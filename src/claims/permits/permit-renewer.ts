import type { MessageInitShape } from "@bufbuild/protobuf";
import { TickBatcher } from "../../concurrency/tick-batcher.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader, type LeaderReply } from "../../leader/call-leader.ts";
import { Operation } from "../../runtime/operation.ts";
import type { SemaphoreContext } from "./context.ts";
import type { PermitClaim } from "./held-permit.ts";
import { MAX_CLAIMS } from "./leader/semaphore-server.ts";
import { keyOf } from "./local-permits.ts";

const { renewPermits } = ClaimService.method;

/** Maximum renewals in progress with a request each. Further renewals share requests. */
const MAX_SINGLE = 16;
/** The leader may delay each response by half a second, for its reads of the rows. */
const BATCH_LIMITS = { pending: 16, size: MAX_CLAIMS };

/** A permit's deadline by this node's clock; null if the leader does not know the permit. */
type HeldUntil = number | null;

interface WaitingRenewal {
  readonly claim: PermitClaim;
  readonly operation: Operation;
  /** `undefined`: the shared request has failed. */
  readonly resolve: (result: HeldUntil | undefined) => void;
}

/** Renews clients' permits at the leader. Many renewals share a request, since each request costs ten times as much as a permit in it. */
export class PermitRenewer {
  readonly #batcher: TickBatcher<WaitingRenewal>;
  #single = 0;

  constructor(private readonly options: SemaphoreContext) {
    const { clock } = options.runtime;
    this.#batcher = new TickBatcher(clock, BATCH_LIMITS, (batch) => this.#renewBatch(batch));
  }

  async renew(claim: PermitClaim, operation: Operation): Promise<HeldUntil> {
    if (this.#single >= MAX_SINGLE) {
      const shared = await operation.race(
        new Promise<HeldUntil | undefined>((resolve) =>
          this.#batcher.add({ claim, operation, resolve }),
        ),
      );
      if (shared !== undefined) return shared;
      operation.check();
    }
    this.#single++;
    try {
      return (await this.#ask([claim], operation))(claim);
    } finally {
      this.#single--;
    }
  }

  async #renewBatch(batch: readonly WaitingRenewal[]): Promise<void> {
    const { runtime, shutdown } = this.options;
    const wanted = batch.filter(({ operation }) => operation.ended === null);
    if (wanted.length === 0) return;
    const timeoutMs = Math.max(...wanted.map(({ operation }) => operation.remainingMs()));
    using operation = new Operation(runtime.clock, "renew", {}, timeoutMs, shutdown);
    const claims = wanted.map(({ claim }) => claim);
    // One claim may be the cause of a failure. So each caller repeats its renewal alone, and gets its own error.
    const resultOf = await this.#ask(claims, operation).catch(() => null);
    for (const { claim, resolve } of wanted) resolve(resultOf?.(claim));
  }

  async #ask(
    claims: PermitClaim[],
    operation: Operation,
  ): Promise<(claim: PermitClaim) => HeldUntil> {
    const { reply, sentAt } = await renewAtLeader(this.options, operation, () => ({
      claims,
    }));
    const isLost = isAmong(reply.lost);
    const heldUntil = this.options.timing.heldUntil(sentAt, reply.leaseMs);
    return (claim) => (isLost(claim) ? null : heldUntil);
  }
}

/**
 * Sends RenewPermits, and reads the leader's row if the response is late. On PostgreSQL a takeover waits for a lease from the
 * first read of the last heartbeat. If only a timeout caused that read, a frozen leader would outlast the permits.
 */
export async function renewAtLeader(
  context: SemaphoreContext,
  operation: Operation,
  request: () => MessageInitShape<typeof renewPermits.input>,
): Promise<LeaderReply<typeof renewPermits.output>> {
  const { runtime, timing, onLeaderUnreachable } = context;
  const silence = runtime.clock.schedule(timing.silenceMs, onLeaderUnreachable);
  try {
    return await askLeader(context, operation, renewPermits, request);
  } finally {
    silence.cancel();
  }
}

/** Returns a test for whether a permit is one of these. */
export function isAmong(claims: readonly PermitClaim[]): (claim: PermitClaim) => boolean {
  const ids = new Set(claims.map(idOf));
  return (claim) => ids.size > 0 && ids.has(idOf(claim));
}

/** Clients choose their holds, so two permits may have the same grant. */
function idOf(claim: PermitClaim): string {
  return JSON.stringify([keyOf(claim), claim.grant]);
}
