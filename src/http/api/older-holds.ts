// Only for an older release: clients of 0.1.0 (3ca1cb9) hold locks and permits through streams, with HoldLock,
// HoldSemaphore and KeepHold. Later clients use the calls in claims.ts.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { HandlerContext } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import {
  HedgerowService,
  type HoldLockRequest,
  type HoldLockResponseSchema,
  type HoldSemaphoreRequest,
  type HoldSemaphoreResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { acquireWithin, HeldClaim } from "../../portable/held-claim.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type {
  SessionClaim,
  HoldDirectory,
  HoldSession,
} from "../../claim-admin/older-hold-directory.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { sleep } from "../../runtime/operation.ts";
import type { CallOptions, Clock } from "../../runtime/runtime.ts";
import { throwIfEnded } from "../stream-terminator.ts";
import { HEARTBEAT_MS } from "../feed/heartbeats.ts";

/** Handles KeepHold. */
export function keepHoldRoute(holds: HoldDirectory): PeerRoute {
  return serve(HedgerowService.method.keepHold, async ({ hold }, { timeoutMs }) => {
    const heldForMs = await holds.keep(hold, timeoutMs);
    return heldForMs === null ? {} : { lease: durationFromMs(heldForMs) };
  });
}

/** Acquires a lock for a caller, and holds it until the stream ends on either side. */
export async function* holdLock(
  node: HedgerowNode,
  clock: Clock,
  holds: HoldDirectory,
  { name, leaseMs, wait, hold, label }: HoldLockRequest,
  { signal }: HandlerContext,
): AsyncGenerator<MessageInitShape<typeof HoldLockResponseSchema>> {
  using holder = holds.listen(hold);
  const lock = node.lock(name, {
    ...(leaseMs !== 0 && { leaseMs }),
    ...(label && { label }),
  });
  const held = await acquire(lock, wait, { signal });
  const { token } = held;
  yield* whileHeld(clock, held, { node, signal, holder }, (heldForMs) => ({
    token,
    lease: durationFromMs(heldForMs),
  }));
}

/** Acquires a permit for a caller, and holds it until the stream ends on either side. */
export async function* holdSemaphore(
  node: HedgerowNode,
  clock: Clock,
  holds: HoldDirectory,
  { name, limit, wait, hold, ...given }: HoldSemaphoreRequest,
  { signal }: HandlerContext,
): AsyncGenerator<MessageInitShape<typeof HoldSemaphoreResponseSchema>> {
  using holder = holds.listen(hold);
  const owner = given.owner || `${node.address}/${clock.wallMicros()}-${unnamed++}`;
  const options = { owner, signal, detached: true };
  const held = await acquire(node.semaphore(name, limit), wait, options);
  yield* whileHeld(clock, held, { node, signal, holder }, (heldForMs) => ({
    owner,
    lease: durationFromMs(heldForMs),
  }));
}

/** Number of permits of callers that gave no owner. */
let unnamed = 0;

/** Acquires a lock or permit. `wait`: maximum wait; 0: tries once; undefined: no limit. */
async function acquire<Held, Options extends CallOptions>(
  from: Record<"acquire" | "tryAcquire", (options: Options) => Promise<Held>>,
  wait: Duration | undefined,
  options: Options,
): Promise<Held> {
  const waitMs = wait && durationMs(wait);
  if (waitMs !== undefined && waitMs <= 0) return await from.tryAcquire(options);
  return await acquireWithin(waitMs, {}, (timeoutMs) => from.acquire({ ...options, timeoutMs }));
}

interface Caller {
  /** The node that holds the claim. */
  readonly node: Pick<HedgerowNode, "running">;
  /** Ends the stream. */
  readonly signal: AbortSignal;
  readonly holder: HoldSession;
}

/**
 * Holds a claim until the stream ends on either side. Regularly reports for how long the claim is still held. A caller
 * that gets no reports must assume that the claim is lost. A caller that stops its heartbeats gets no more reports, and
 * the claim is released once the last report has expired. Throws `claim_lost`.
 */
export async function* whileHeld<Message>(
  clock: Clock,
  claim: SessionClaim,
  { node, signal, holder }: Caller,
  message: (heldForMs: number) => Message,
): AsyncGenerator<Message, void, undefined> {
  holder.claim = claim;
  // A stop ends the stream, so the caller could not report the end of its work.
  if (claim instanceof HeldClaim) claim.withoutWork();
  const heldForMs = () => holder.heldForMs ?? 0;
  const ended = AbortSignal.any([claim.signal, signal]);
  // Releases at once, even if a message that the caller does not read blocks this generator.
  let released: Promise<void> | null = null;
  const release = () => (released ??= claim.release());
  const giveUp = () => void release().catch(() => {}); // `finally` awaits the release and reports its error
  signal.addEventListener("abort", giveUp, { once: true });
  let reportedAt = Number.NEGATIVE_INFINITY;
  try {
    while (!signal.aborted) {
      if (claim.signal.aborted) throw HedgerowError.from(claim.signal.reason);
      if (holder.lastHeartbeatAt > reportedAt) {
        const forMs = heldForMs();
        yield message(forMs);
        reportedAt = clock.now();
        holder.recordReport(forMs);
      }
      if (clock.now() >= holder.clientDeadline) {
        const seconds = ((clock.now() - holder.lastHeartbeatAt) / 1e3).toFixed(1);
        const message = `its holder sent no heartbeat for ${seconds} s: call KeepHold more often`;
        throw new HedgerowError("claim_lost", message);
      }
      const waitMs = Math.min(heldForMs() / 3, HEARTBEAT_MS, holder.clientDeadline - clock.now());
      await sleep(clock, Math.max(1, waitMs), ended).catch(() => {}); // the loop checks the signal
    }
    throwIfEnded(signal);
  } finally {
    signal.removeEventListener("abort", giveUp);
    // A caller with a slow clock may still believe that it holds a lost claim. So the lease must end it, unless the
    // node stops.
    const endsByItself = claim.signal.aborted && node.running && released === null;
    if (!endsByItself) await release();
  }
}
