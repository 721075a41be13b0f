import { HedgerowError } from "../../errors.ts";
import { asOutage, NEVER_MS } from "../../rpc/proxy-error.ts";
import { sleep } from "../../runtime/operation.ts";
import { backoffMs, type Clock } from "../../runtime/runtime.ts";
import {
  errorAfterUnknownOutcome,
  isOutcomeUnknownToClient,
  mayRepeat,
} from "../transport/retry-rules.ts";
import type { BatchableAcquisition } from "../transport/sharing/call-kinds.ts";
import { CANCELED_OPEN_MS, CancelableWait } from "./cancelable-wait.ts";
import {
  type ClaimCalls,
  type ClaimClients,
  type ClaimRequest,
  durationOf,
  grantIdOf,
  RESPONSE_MS,
} from "./claim-calls.ts";
import type { Grant } from "../lease/client-claim.ts";

/** Maximum wait of one call, in milliseconds. Proxies end requests that are quiet for longer. */
const LONGEST_WAIT_MS = 8_000;
/** Wait of a call that finds out whether any node responds, in milliseconds. It is short, since the caller's error is overdue. */
const PROBE_WAIT_MS = 1_000;
/** The last milliseconds of a wait get a call of their own. The call before may time out on a silent connection. */
const LAST_WAIT_MS = 7_000;
/** Pause after a refusal that did not wait, such as that of an owner whose earlier run was killed, in milliseconds. */
const PAUSE_MS = 500;

export interface GrantWaitOptions {
  /** Maximum wait in milliseconds; 0: tries once. */
  readonly waitMs: number;
  /** Milliseconds that the caller has already waited. Default 0. */
  readonly waitedMs?: number;
  /** Milliseconds within which a first node must respond. Default: no limit. */
  readonly connectTimeoutMs?: number;
  /** Whether to wait while the owner has a permit from an earlier process. Default false: throws `already_held`. */
  readonly waitsForOwner?: boolean;
  /** Ends the wait, within a second. A grant that arrives meanwhile is released. */
  readonly signal: AbortSignal;
  /** Called if the claim could not be released. */
  readonly onUnreleased: (error: HedgerowError) => void;
}

/** Whether the client's addresses are known to be right. */
type Contact =
  /** No node has responded yet. The wait fails when `connectTimeoutMs` is over. */
  | "none"
  /** No node has responded, but the last call broke off, as if its node had died during a long wait. A short call decides. */
  | "probing"
  /** A node has responded, or the caller has set no limit. The wait outlasts any outage. */
  | "established";

/** One call of a wait. */
interface WaitCall {
  /** Milliseconds that were left of the whole wait when the call began. */
  readonly leftMs: number;
  /** Milliseconds for which the node may keep the call waiting. The last call has all of `leftMs`. */
  readonly waitMs: number;
}

/** A wait for a lock or permit. It repeats its call until a node grants the claim, or the caller's time is over. */
export class GrantWait {
  readonly #clock: Clock;
  readonly #contactDeadline: number;
  #contact: Contact;
  /** Whether `already_held` may be due to an unused permit, which will expire, or to a withdrawal that the leader has missed. */
  #mayBeOwnPermit: boolean;
  #previousError: unknown = null;
  /** The `hold` of the next call. A retry keeps it, and so gets the grant of a lost response. */
  #hold: string;
  /** The id that the last call has named for the next one. */
  #nextWaitId: string | undefined;

  /** `since`: the time at which the caller's wait began. */
  constructor(
    private readonly clients: ClaimClients,
    private readonly calls: ClaimCalls,
    private readonly options: GrantWaitOptions,
    private readonly since: number,
  ) {
    const { connectTimeoutMs = Infinity, waitsForOwner = false } = options;
    this.#clock = clients.runtime.clock;
    this.#contactDeadline = this.#clock.now() + connectTimeoutMs;
    this.#contact = connectTimeoutMs === Infinity ? "established" : "none";
    this.#mayBeOwnPermit = waitsForOwner;
    this.#hold = clients.runtime.random.id();
  }

  /** Throws the error of the last call. */
  async granted(): Promise<Grant> {
    for (;;) {
      const leftMs = this.#leftMs();
      const longestMs = this.#contact === "probing" ? PROBE_WAIT_MS : LONGEST_WAIT_MS;
      const call = { leftMs, waitMs: Math.min(longestMs, waitWithin(leftMs)) };
      try {
        return await this.#send(call);
      } catch (thrown) {
        const isLaterCallOfWait = this.#previousError !== null && this.options.waitMs > 0;
        const error = isLaterCallOfWait ? asOutage(thrown) : thrown;
        if (!(error instanceof HedgerowError) || !this.#mayContinue(call, error))
          throw this.#abandonTryAfter(this.#finalError(call, error));
        this.#previousError = error;
        if (this.calls.keepsHold !== true && isRefusal(error))
          this.#hold = this.clients.runtime.random.id();
        if (error.code !== "not_acquired") await this.#pauseAfter(error);
      }
    }
  }

  async #send(call: WaitCall): Promise<Grant> {
    const { clients, calls } = this;
    const { waitedMs = 0, signal, onUnreleased } = this.options;
    const { random } = clients.runtime;
    const waitId = this.#nextWaitId ?? random.id();
    this.#nextWaitId = call.waitMs < call.leftMs ? random.id() : undefined;
    const wait = {
      hold: this.#hold,
      waitId,
      nextWaitId: this.#nextWaitId,
      waitMs: call.waitMs,
      waitedMs: waitedMs + this.#clock.now() - this.since,
      signal,
    };
    return await grantByCall(clients, calls, wait, onUnreleased);
  }

  /** Records what the error shows of the nodes and of the owner's permit. Returns whether another call follows. */
  #mayContinue({ leftMs, waitMs }: WaitCall, error: HedgerowError): boolean {
    if (this.options.waitMs === 0) return this.#mayTryAgain(error);
    // Timers may fire a little early.
    if (this.#leftMs() < 1 || this.options.signal.aborted || !isTemporary(error)) return false;
    if (error.code === "not_acquired" && waitMs === leftMs) return false;
    if (error.code === "already_held" && !this.#mayBeOwnPermit) return false;
    const isBroken = isOutcomeUnknownToClient(error);
    this.#mayBeOwnPermit ||= isBroken || HedgerowError.is(error, "canceled", "not_acquired");
    if (hasNodeResponded(error)) this.#contact = "established";
    if (this.#contact === "established") return true;
    const needsProbe = isBroken && this.#contact === "none";
    this.#contact = isBroken ? "probing" : "none";
    return needsProbe || this.#clock.now() < this.#contactDeadline;
  }

  /** A try gets a second call after a timeout, since its connection may be silent. */
  #mayTryAgain({ code }: HedgerowError): boolean {
    const hasTime = this.#contact === "none" && this.#clock.now() < this.#contactDeadline;
    return (
      code === "timeout" && hasTime && this.#previousError === null && !this.options.signal.aborted
    );
  }

  /** A previous `already_held` says more than the `not_acquired` of a last call with almost no time. */
  #finalError({ leftMs }: WaitCall, error: unknown): unknown {
    const wasTooShort = leftMs < PAUSE_MS && HedgerowError.is(error, "not_acquired");
    const previous = this.#previousError;
    if (this.options.waitMs === 0 && previous !== null && error instanceof HedgerowError)
      return errorAfterUnknownOutcome(error, undefined);
    return wasTooShort && HedgerowError.is(previous, "already_held") ? previous : error;
  }

  /** Releases in the background what a try with an unknown outcome may have got. Returns the error. */
  #abandonTryAfter(error: unknown): unknown {
    const isTry = this.options.waitMs === 0;
    if (!isTry || !HedgerowError.is(error, "timeout", "outcome_unknown", "stopped")) return error;
    const call = { timeoutMs: CANCELED_OPEN_MS };
    this.calls.releaseUnknown?.(this.clients.holding, this.#hold, call).catch(() => {}); // such a permit expires
    return error;
  }

  /** Reports a failure, and waits before the next call. Rejects when the signal aborts. */
  #pauseAfter(error: HedgerowError): Promise<void> {
    // The end of a leader fails the waits of all clients at once.
    const jitteredMs = backoffMs(this.clients.runtime.random, 0, PAUSE_MS, PAUSE_MS);
    const pauseMs = Math.min(this.#leftMs(), Math.max(jitteredMs, error.retryDelayMs ?? 0));
    if (!HedgerowError.is(error, "already_held", "canceled")) this.clients.onRetry(error);
    return sleep(this.#clock, pauseMs, this.options.signal);
  }

  #leftMs(): number {
    return Math.max(0, this.since + this.options.waitMs - this.#clock.now());
  }
}

function waitWithin(leftMs: number): number {
  return leftMs > LONGEST_WAIT_MS ? leftMs - LAST_WAIT_MS : leftMs;
}

/** `cause` has the last attempt's error if an earlier attempt's outcome is unknown. */
function hasNodeResponded(error: HedgerowError): boolean {
  if (isOutcomeUnknownToClient(error)) return HedgerowError.is(error.cause, "not_acquired");
  return error.code !== "unavailable";
}

/**
 * Whether the wait goes on after this error. After a broken call the claim may seem taken until its node notices. That
 * node then withdraws the call's `hold`. A call with that `hold` may end with `canceled`, and only a call with a new
 * `hold` then gets a permit.
 */
function isTemporary(error: HedgerowError): boolean {
  if (error.retryDelayMs === NEVER_MS) return false;
  return isRefusal(error) || mayRepeat(error, "read");
}

/** Whether a node has ended the request without a grant. */
function isRefusal(error: HedgerowError): boolean {
  return HedgerowError.is(error, "not_acquired", "already_held", "claim_lost", "canceled");
}

interface GrantCall extends Omit<ClaimRequest, "wait" | "waited"> {
  readonly waitMs: number;
  readonly waitedMs: number;
  readonly signal: AbortSignal;
}

/** Makes one call for the claim. A cancellation loses no grant that is on its way. */
async function grantByCall(
  { runtime, acquiring, holding, sharedRenewals: renewals }: ClaimClients,
  calls: ClaimCalls,
  { hold, waitId, nextWaitId, waitMs, waitedMs, signal }: GrantCall,
  onUnreleased: GrantWaitOptions["onUnreleased"],
): Promise<Grant> {
  const request = {
    hold,
    wait: durationOf(waitMs),
    waited: durationOf(waitedMs),
    waitId,
    nextWaitId,
  };
  const sentAt = runtime.clock.now();
  const timeoutMs = waitMs + RESPONSE_MS;
  using wait = new CancelableWait(runtime.clock, holding, waitId, signal);
  const acquisition: BatchableAcquisition = {
    mayWait: waitMs > 0,
    canceled: signal,
    onLateGrant(response) {
      const claim = { id: grantIdOf(response), hold };
      calls.release(holding, claim, { timeoutMs: RESPONSE_MS }).catch(onUnreleased);
    },
  };
  const options = { timeoutMs, signal: wait.signal, acquisition };
  const { id, lease } = await calls.acquire(acquiring, request, options);
  return {
    id,
    lease,
    sentAt,
    wantedMs: calls.wantedMs,
    shared: renewals && { kind: calls.kind, renewals, item: calls.renewalOf({ id, hold }) },
    renew: (call) => calls.renew(holding, { id, hold }, call),
    release: (call) => calls.release(holding, { id, hold }, call),
  };
}
