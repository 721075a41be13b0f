import { HedgerowError } from "../../../errors.ts";
import { NEVER_MS } from "../../../rpc/proxy-error.ts";
import { sleep } from "../../../runtime/operation.ts";
import { isOutcomeUnknownToClient, mayRepeat } from "../../transport/retry-rules.ts";
import type { BatchableAcquisition } from "../../transport/sharing/call-kinds.ts";
import { CancelableWait } from "./cancelable-wait.ts";
import {
  RESPONSE_MS,
  type ClaimCalls,
  type ClaimClients,
  durationOf,
  grantIdOf,
} from "./claim-calls.ts";
import { ClientClaim, type ClientClaimOptions, type Grant } from "./client-claim.ts";
import { grantByStream, OLDER_RELEASE_REFUSALS } from "./older-releases.ts";

export interface AcquireClaimOptions {
  /** Names the claim in errors, as in `lock "orders"`. */
  readonly what: string;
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
  /** Called with the reason if a grant was lost before it was confirmed, and the wait continues. */
  readonly onGrantLost?: (error: HedgerowError) => void;
  /** Called if the claim could not be released. */
  readonly onUnreleased: (error: HedgerowError) => void;
  readonly onBlocked?: ClientClaimOptions["onBlocked"];
}

/** Maximum wait of one call, in milliseconds. Proxies end requests that are quiet for longer. */
const LONGEST_WAIT_MS = 8_000;
/** Wait of a call that finds out whether any node responds, in milliseconds. */
const PROBE_WAIT_MS = 1_000;
/** Pause after a refusal that did not wait, such as that of an owner whose earlier run was killed, in milliseconds. */
const PAUSE_MS = 500;
/** Milliseconds until the next request after a grant that no node has confirmed. */
const RETRY_MS = 100;

/**
 * Acquires a lock or permit, and resolves when a node has confirmed it. Throws the last call's error, which is
 * `not_acquired` or `taken` if others hold the claim for the whole wait.
 */
export async function acquireClaim(
  clients: ClaimClients,
  calls: ClaimCalls,
  options: AcquireClaimOptions,
): Promise<ClientClaim> {
  const { clock } = clients.runtime;
  const { what, signal, onUnreleased, onBlocked } = options;
  const since = clock.now();
  for (;;) {
    const grant = await awaitGrant(clients, calls, options, since);
    if (signal.aborted) {
      await grant.release({ timeoutMs: RESPONSE_MS }).catch(onUnreleased);
      throw canceledError(what);
    }
    try {
      const claim = await ClientClaim.confirm(
        { clock, what, onUnreleased, onBlocked },
        grant,
        signal,
      );
      if (!signal.aborted) return claim;
      await claim.release();
      throw canceledError(what);
    } catch (error) {
      if (signal.aborted) throw canceledError(what);
      const isOver = clock.now() >= since + options.waitMs;
      if (isOver || !HedgerowError.is(error, "claim_lost")) throw error;
      options.onGrantLost?.(error);
    }
    await sleep(clock, RETRY_MS, signal);
  }
}

/** Repeats the call until a node grants the claim, or the wait that began at `since` is over. */
async function awaitGrant(
  clients: ClaimClients,
  calls: ClaimCalls,
  {
    waitMs,
    waitedMs = 0,
    connectTimeoutMs = Infinity,
    waitsForOwner = false,
    signal,
    onUnreleased,
  }: AcquireClaimOptions,
  since: number,
): Promise<Grant> {
  const { clock } = clients.runtime;
  const remainingMs = () => Math.max(0, since + waitMs - clock.now());
  let refusal: HedgerowError | null = null;
  let giveUpAt = clock.now() + connectTimeoutMs;
  let mayBeOwnPermit = waitsForOwner;
  let isProbe = false;
  for (;;) {
    const totalMs = remainingMs();
    const nextMs = Math.min(isProbe ? PROBE_WAIT_MS : LONGEST_WAIT_MS, totalMs);
    let isLastWait = nextMs === totalMs;
    const wait = { waitMs: nextMs, waitedMs: waitedMs + clock.now() - since, signal };
    try {
      return await grantByCall(clients, calls, wait, onUnreleased).catch((error) => {
        if (signal.aborted || !HedgerowError.is(error, ...OLDER_RELEASE_REFUSALS)) throw error;
        isLastWait = true;
        return grantByStream(clients, calls, totalMs, signal);
      });
    } catch (error) {
      // The previous refusal is more informative than the error of a last call with almost no time.
      if (totalMs < PAUSE_MS && HedgerowError.is(error, "not_acquired")) throw refusal ?? error;
      refusal = HedgerowError.is(error, "already_held") ? error : null;
      const leftMs = remainingMs();
      const isOver = leftMs < 1 || signal.aborted; // timers may fire a little early
      if (isOver || !(error instanceof HedgerowError) || !mayKeepWaiting(error)) throw error;
      if (refusal !== null && !mayBeOwnPermit) throw error;
      mayBeOwnPermit ||= isOutcomeUnknownToClient(error) || error.code === "canceled";
      if (hasNodeResponded(error)) giveUpAt = Infinity;
      // A node that dies or hangs during a long wait uses up `connectTimeoutMs`. So a short wait decides.
      if (clock.now() >= giveUpAt && (isProbe || !isOutcomeUnknownToClient(error))) throw error;
      isProbe = giveUpAt < Infinity && isOutcomeUnknownToClient(error);
      if (error.code === "not_acquired") {
        if (isLastWait) throw error;
        continue;
      }
      if (!HedgerowError.is(error, "already_held", "canceled")) clients.onRetry(error);
      await sleep(clock, Math.min(leftMs, Math.max(PAUSE_MS, error.retryDelayMs ?? 0)), signal);
    }
  }
}

/** `cause` has the last attempt's error if an earlier attempt's outcome is unknown. */
function hasNodeResponded(error: HedgerowError): boolean {
  if (isOutcomeUnknownToClient(error)) return HedgerowError.is(error.cause, "not_acquired");
  return error.code !== "unavailable";
}

/**
 * After a broken call the claim may seem taken until its node notices. `canceled`: that node has withdrawn the hold, and
 * the client repeated the call at an older node, which requests no new permit.
 */
function mayKeepWaiting(error: HedgerowError): boolean {
  if (error.retryDelayMs === NEVER_MS) return false;
  return (
    HedgerowError.is(error, "not_acquired", "already_held", "claim_lost", "canceled") ||
    mayRepeat(error, "none")
  );
}

async function grantByCall(
  { runtime, acquiring, holding }: ClaimClients,
  calls: ClaimCalls,
  { waitMs, waitedMs, signal }: { waitMs: number; waitedMs: number; signal: AbortSignal },
  onUnreleased: AcquireClaimOptions["onUnreleased"],
): Promise<Grant> {
  const hold = runtime.random.id();
  const request = { hold, wait: durationOf(waitMs), waited: durationOf(waitedMs), waitId: hold };
  const sentAt = runtime.clock.now();
  const timeoutMs = waitMs + RESPONSE_MS;
  using wait = new CancelableWait(runtime.clock, holding, hold, signal);
  const limits = { timeoutMs, signal: wait.signal };
  const acquisition: BatchableAcquisition = {
    mayWait: waitMs > 0,
    canceled: signal,
    onLateGrant(response) {
      const claim = { id: grantIdOf(response), hold };
      calls.release(holding, claim, { timeoutMs: RESPONSE_MS }).catch(onUnreleased);
    },
  };
  const { id, lease } = await calls.acquire(acquiring, request, { ...limits, acquisition });
  return {
    ...{ id, lease, sentAt },
    renew: (call) => calls.renew(holding, { id, hold }, call),
    release: (call) => calls.release(holding, { id, hold }, call),
  };
}

function canceledError(what: string): HedgerowError {
  return new HedgerowError("canceled", `${what}: canceled by the caller`);
}
