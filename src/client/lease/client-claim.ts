import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { blockedText } from "../../portable/claims/block-meter.ts";
import { HeldClaim } from "../../portable/claims/held-claim.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { ClaimLease, type LeaseGrant } from "./claim-lease.ts";
import type { Renewer } from "./renewer.ts";

/** Timeouts of a release in milliseconds. The second is for a claim that has ended, or that no node has confirmed: its node may be down. */
const RELEASE_MS = 5_000;
const RELEASE_LOST_MS = 500;

/** A lock, permit or attempt of a schedule that a node has granted, with the calls that renew and release it. */
export interface Grant extends LeaseGrant {
  /** Fencing token of a lock, or owner of a permit. */
  readonly id: string;
  release(call: CallOptions): Promise<unknown>;
}

/** A node's response to a successful acquisition. */
export type GrantResponse = Pick<Grant, "id" | "lease">;

export interface ClientClaimOptions {
  /** Names the claim in errors, as in `lock "orders"`. */
  readonly what: string;
  /** Called if a claim that was still held could not be released. */
  readonly onUnreleased?: (error: HedgerowError) => void;
  /** Called if the claim has expired because this process was blocked, with the milliseconds of the block. */
  readonly onBlocked?: ((blockedMs: number) => void) | undefined;
}

/** A claim as its program sees it: held, until it is released or its lease is lost. */
export class ClientClaim extends HeldClaim {
  /** Fencing token of a lock, or owner of a permit. */
  readonly id: string;
  readonly #lease: ClaimLease;
  readonly #grant: Grant;
  readonly #options: ClientClaimOptions;
  readonly #loss = Promise.withResolvers<HedgerowError>();
  readonly #end = Promise.withResolvers<void>();
  /** Whether the caller has left before the confirmation. The node then probably still holds the claim. */
  #isCanceled = false;

  private constructor(clock: Clock, options: ClientClaimOptions, grant: Grant) {
    super(options.what, () => this.#release());
    this.id = grant.id;
    this.#grant = grant;
    this.#options = options;
    this.#lease = new ClaimLease(clock, grant, (error) => this.expire(error));
  }

  /**
   * Resolves when a node has confirmed the claim. If it is lost or `canceled` aborts before that, releases it and throws
   * the reason.
   */
  static async confirm(
    renewer: Renewer,
    options: ClientClaimOptions,
    grant: Grant,
    canceled?: AbortSignal,
  ): Promise<ClientClaim> {
    const claim = new ClientClaim(renewer.clock, options, grant);
    void renewer.keep(claim.#lease);
    const cancel = () => {
      claim.#isCanceled = true;
      void claim.release();
    };
    const unfollow = canceled && onAbort(canceled, cancel);
    const isConfirmed = await claim.#lease.confirmation.promise;
    unfollow?.();
    if (isConfirmed) return claim;
    await claim.release();
    throw claim.#isCanceled ? unconfirmedError() : await claim.lost;
  }

  /** Resolves with the reason when the claim is lost. */
  get lost(): Promise<HedgerowError> {
    return this.#loss.promise;
  }

  /** Resolves when the claim is lost, or its release has ended. */
  get ended(): Promise<void> {
    return this.#end.promise;
  }

  protected override get remainingMs(): number {
    return this.#lease.remainingMs;
  }

  /** Loses the claim at its deadline, or with a node's error. A blocked process is named first, since its node may be healthy. */
  protected override expire(error?: HedgerowError): void {
    const [blockedMs, { failure }] = [this.#reportBlock(), this.#lease];
    const blocked = `not renewed in time, since ${blockedText(blockedMs)}`;
    if (blockedMs > 0) this.#loseBy(new HedgerowError("claim_lost", blocked));
    else if (error !== undefined) this.#loseBy(error);
    else if (failure === null) super.expire();
    else this.lose(`not renewed in time: ${failure.message}`);
  }

  protected override onLost(): void {
    this.#lease.end();
    this.#loss.resolve(unconfirmedError());
    this.#end.resolve();
  }

  #loseBy(error: HedgerowError): void {
    this.#loss.resolve(error);
    this.lose(error.facts?.why ?? error.message);
  }

  /** If the lease has just expired because this process was blocked, reports and returns those milliseconds; else 0. */
  #reportBlock(): number {
    const { isConfirmed, hasEnded, group, renewedAt, deadline } = this.#lease;
    if (!isConfirmed || hasEnded || this.remainingMs > 0) return 0;
    const blockedMs = group?.blocks.blockedMsOfLease(renewedAt, deadline) ?? 0;
    if (blockedMs > 0) this.#options.onBlocked?.(blockedMs);
    return blockedMs;
  }

  async #release(): Promise<void> {
    this.#reportBlock(); // work that has blocked the process may end before any timer runs
    const wasHeld = (this.remainingMs > 0 || this.#isCanceled) && !this.#lease.hasEnded;
    this.#lease.end();
    // A later call of its own would acquire a permit again. A shared request never acquires.
    await this.#lease.drainOwnCalls();
    try {
      await this.#grant.release({ timeoutMs: wasHeld ? RELEASE_MS : RELEASE_LOST_MS });
    } catch (error) {
      if (wasHeld) this.#options.onUnreleased?.(HedgerowError.from(error));
    }
    this.#end.resolve();
  }
}

function unconfirmedError(): HedgerowError {
  return new HedgerowError("claim_lost", "the node has not confirmed it in time");
}
