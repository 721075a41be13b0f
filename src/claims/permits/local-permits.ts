import { errorFields, HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader } from "../../leader/call-leader.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { SemaphoreContext } from "./context.ts";
import { isGoLeaderError } from "./go-permits.ts";
import type { HeldPermit, PermitClaim, PermitRequest } from "./held-permit.ts";
import { MAX_CLAIMS } from "./leader/semaphore-server.ts";

const { renewPermits } = ClaimService.method;

/** Maximum concurrent acquisitions of one node, including those being released. */
const MAX_PERMITS = 10_000;

/** The permit that one owner has, or acquires, at this node. */
export interface LocalPermit {
  readonly request: PermitRequest;
  /** null while it is being acquired. */
  permit: HeldPermit | null;
  /** Whether a leader may know of the acquisition. */
  asked: boolean;
  /** Resolves when the permit is released at the leader; null while it is in use. */
  leaving: Promise<void> | null;
}

/** This node's permits, at most one acquisition per owner and semaphore. Renews all held ones together. */
export class LocalPermits {
  readonly #permits = new Map<string, LocalPermit>();
  #renewing = false;

  constructor(
    private readonly options: SemaphoreContext,
    private readonly warner: RateLimitedWarner,
  ) {}

  get all(): LocalPermit[] {
    return [...this.#permits.values()];
  }

  /** All permits that are held now. */
  get held(): HeldPermit[] {
    return this.all.flatMap(({ permit }) => (permit?.held === true ? [permit] : []));
  }

  /**
   * Reserves the owner's entry. Returns no promise unless an earlier permit is being released, so thousands of callers
   * in one loop get their entries before the loop ends. Throws `already_held`, `overloaded`.
   */
  take(request: PermitRequest, operation: Operation): LocalPermit | Promise<LocalPermit> {
    const key = keyOf(request);
    const present = this.#permits.get(key);
    if (present === undefined) {
      if (this.#permits.size >= MAX_PERMITS) {
        const message = `semaphores: ${MAX_PERMITS} are in use at this node: use another node`;
        throw new HedgerowError("overloaded", message);
      }
      const local: LocalPermit = { request, permit: null, asked: false, leaving: null };
      this.#permits.set(key, local);
      return local;
    }
    // An owner that acquires again knows that it has lost its permit.
    const lost = present.permit?.held === false ? present.permit : null;
    const leaving = present.leaving ?? lost?.release();
    if (leaving === undefined) throw alreadyHeldError(request);
    return operation.race(leaving).then(() => this.take(request, operation));
  }

  /** Resolves when no release of the owner's permit is in progress. */
  async leaving(claim: PermitClaim): Promise<void> {
    await this.#permits.get(keyOf(claim))?.leaving;
  }

  delete(local: LocalPermit): void {
    const key = keyOf(local.request);
    if (this.#permits.get(key) === local) this.#permits.delete(key);
  }

  /** Called when a permit was acquired. Renews the held permits until there are none. */
  async renew(): Promise<void> {
    if (this.#renewing) return;
    this.#renewing = true;
    const { runtime, timing, shutdown } = this.options;
    const { clock } = runtime;
    let waitMs = timing.renewEveryMs;
    while (this.held.length > 0 && !shutdown.aborted) {
      await sleep(clock, waitMs, shutdown).catch(() => {}); // the loop checks the signal
      const startedAt = clock.now();
      const againMs = (await this.#renewAll()) ? timing.renewEveryMs : timing.renewEveryMs / 10;
      waitMs = Math.max(0, againMs - (clock.now() - startedAt));
    }
    this.#renewing = false;
  }

  /** Returns false if some renewals failed. */
  async #renewAll(): Promise<boolean> {
    const { runtime, shutdown } = this.options;
    const permits = this.held;
    try {
      while (permits.length > 0) {
        await this.#renewSome(permits.splice(0, MAX_CLAIMS));
        await sleep(runtime.clock, 0, shutdown); // yields to the event loop between requests
      }
      return true;
    } catch (error) {
      // A leader of Go's hedge deletes the permits of nodes that do not speak its protocol.
      if (isGoLeaderError(error, this.options))
        for (const held of this.held) held.lose(error.message);
      const fields = errorFields(error);
      if (!shutdown.aborted) this.warner.warn(fields.code, "cannot renew permits", fields);
      return false;
    }
  }

  async #renewSome(permits: readonly HeldPermit[]): Promise<void> {
    const { runtime, timing, shutdown } = this.options;
    using operation = new Operation(runtime.clock, "renew", {}, timing.renewEveryMs, shutdown);
    const request = () => ({ claims: permits.map(({ claim }) => claim) });
    const rules = { attemptTimeoutMs: timing.renewEveryMs / 2 };
    const renewal = askLeader(this.options, operation, renewPermits, request, rules);
    const { reply, sentAt } = await renewal;
    const lost = new Set(reply.lost.map(({ grant }) => grant));
    for (const permit of permits) {
      if (lost.has(permit.claim.grant)) permit.lose("the leader has revoked it");
      else permit.extend(timing.heldUntil(sentAt, reply.leaseMs));
    }
  }
}

export function alreadyHeldError({ semaphore, owner }: PermitClaim): HedgerowError {
  const what = `${owner} already holds or waits for a permit of ${semaphore}`;
  return new HedgerowError("already_held", `${what}: use another owner`);
}

/** The map key. It is unique, since names of semaphores have no whitespace. */
export function keyOf({ semaphore, owner }: Omit<PermitClaim, "grant">): string {
  return `${semaphore} ${owner}`;
}
