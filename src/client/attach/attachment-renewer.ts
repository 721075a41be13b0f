import { HedgerowError } from "../../errors.ts";
import type { ProcessRoles, TaskFailures } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { BlockMeter } from "../../portable/claims/block-meter.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { AttachmentLink } from "./attachment-calls.ts";
import { type GrantTable, leaseMsOf } from "./grant-table.ts";
import { PAUSE_MS } from "./retry-pause.ts";
import { SLOW_RESULT_MS, UNRENEWED_LEASES } from "./worker-retries.ts";

/** Minimum milliseconds between two renewals without a change. A response without `renew_after` must not cause a busy loop. */
const MIN_RENEW_AFTER_MS = 10;

export type RenewalRoles = Omit<ProcessRoles, "$typeName">;
export type RenewalFailures = Omit<TaskFailures, "$typeName" | "$unknown">;

export interface AttachmentRenewerOptions {
  readonly clock: Clock;
  readonly link: AttachmentLink;
  readonly grants: GrantTable;
  /** Gets the times at which the renewals are due. */
  readonly blocks: BlockMeter;
  readonly roles: () => RenewalRoles;
  readonly taskFailures: () => RenewalFailures;
  /** Called before a response extends the grants, with all deliveries that the node has canceled and still awaits. */
  readonly onCanceled: (numbers: readonly bigint[]) => void;
  /** Called after each applied response. `unserved` is empty if the node serves all handlers of states. */
  readonly onRenewed: (unserved: string) => void;
}

/**
 * Sends the renewals of an attachment until it ends: when the node's `renew_after` is over, and after each change. While
 * none succeeds, further ones leave beside the slow ones.
 */
export class AttachmentRenewer {
  /** Sequence of the newest request. */
  #sequence = 0n;
  /** Sequence of the first request that carries the newest change. */
  #needed = 0n;
  /** Whether the newest request is in flight. */
  #isWaiting = false;
  #renewAfterMs: number;
  #timer: Timer | null = null;
  #leader = "";
  /** Time at which the last successful renewal was sent, or else the start of the attachment. */
  #renewedAt: number;
  /** Sequence of the newest request whose response is applied. */
  #applied = 0n;

  constructor(private readonly options: AttachmentRenewerOptions) {
    this.#renewAfterMs = options.link.leaseMs / 4;
    this.#renewedAt = options.clock.now();
    onAbort(options.link.signal, () => this.#timer?.cancel());
  }

  /** Address of the leader that the node knows; null if it knows none, or has not responded for a lease. */
  get leader(): string | null {
    const { clock, link } = this.options;
    return clock.now() < this.#renewedAt + link.leaseMs && !link.signal.aborted
      ? this.#leader || null
      : null;
  }

  /** Renews now, or after the request in flight. Calls before that renewal share it. */
  renewSoon(): void {
    if (this.#needed > this.#sequence) return;
    this.#needed = this.#sequence + 1n;
    if (!this.#isWaiting) this.#renewIn(0);
  }

  #renewIn(ms: number): void {
    const { clock, link, blocks } = this.options;
    this.#timer?.cancel();
    blocks.expectTimer(ms);
    if (!link.signal.aborted) this.#timer = clock.schedule(ms, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const { clock, link, grants, roles, taskFailures, onCanceled, onRenewed } = this.options;
    const { id: attachment, leaseMs, signal, worker } = link;
    if (worker !== null && clock.now() >= this.#renewedAt + UNRENEWED_LEASES * leaseMs)
      return link.onFailure("renewAttachment", notRenewedError());
    const slow = worker?.afterSilence(SLOW_RESULT_MS);
    const state = { ...grants.report(), roles: roles(), taskFailures: taskFailures() };
    const sequence = ++this.#sequence;
    const sentAt = clock.now();
    this.#isWaiting = true;
    this.#renewIn(this.#renewAfterMs / 4); // beside this request, unless it succeeds before
    try {
      const request = { attachment, sequence, ...state };
      const response = await link.calls.renewAttachment(request, {
        timeoutMs: leaseMs / 2,
        signal,
      });
      if (signal.aborted || sequence <= this.#applied) return;
      onCanceled(response.canceled);
      grants.apply(sequence, sentAt, response);
      this.#applied = sequence;
      this.#leader = response.leader;
      this.#renewedAt = sentAt;
      this.#renewAfterMs = Math.max(MIN_RENEW_AFTER_MS, leaseMsOf(response.renewAfter));
      if (sequence >= this.#needed) this.#renewIn(sentAt + this.#renewAfterMs - clock.now());
      link.onSuccess("renewAttachment");
      onRenewed(response.unserved ?? "");
    } catch (error) {
      const isOvertaken = worker !== null && sequence < this.#applied;
      if (isOvertaken || HedgerowError.is(error, "conflict")) return;
      link.onFailure("renewAttachment", error);
      if (sequence === this.#sequence && worker?.isSearching("renewAttachment"))
        this.#renewIn(PAUSE_MS.first);
    } finally {
      slow?.cancel();
      if (sequence === this.#sequence) this.#isWaiting = false;
      if (this.#needed > this.#sequence) this.#renewIn(0);
    }
  }
}

/** A worker's home may be paused, and the other nodes then cannot say that the attachment has ended. */
function notRenewedError(): HedgerowError {
  const problem = "no renewal has succeeded for two leases";
  return new HedgerowError("claim_lost", `${problem}: check the nodes and the network`);
}
