import type { LockRow, Takeover } from "../store/ports.ts";
import { type LeaseTiming, leaseTiming } from "./timing.ts";

/**
 * The lease protocol as pure functions of observations and their times. `now` is always this node's own clock in
 * milliseconds, which also runs during suspend. The loop in lease.ts does what `nextStep` returns, and reports the
 * results here.
 */
export type LockState = Contending | Leading;

export interface Contending {
  readonly kind: "contending";
  /** Earliest time of the next read of the row. */
  readonly attemptAt: number;
  readonly watched: Watched;
}

/** Result of the last read of the row, and the time since which it has been the same. */
interface Watched {
  /** Heartbeat id of the row; null: no row. */
  readonly heartbeatId: string | null;
  readonly since: number;
  /** How long an unchanged row must be watched before a takeover, by the longest lease that its holder may have. */
  readonly forMs: number;
}

/** A row that was never seen, or was last seen free. If the row is missing now, no holder can still rely on it. */
const FREE: Watched = { heartbeatId: null, since: Number.NEGATIVE_INFINITY, forMs: 0 };

export interface Leading {
  readonly kind: "leading";
  readonly token: number;
  /** Send time of the last successful renewal, or of the takeover. */
  readonly sentAt: number;
  /** From this time on the node does not lead, whatever its other state. */
  readonly deadline: number;
  readonly renewAt: number;
}

export type Step =
  | { readonly kind: "wait"; readonly until: number }
  | { readonly kind: "read" }
  | { readonly kind: "renew"; readonly state: Leading }
  | { readonly kind: "step-down" };

export type TakeoverAttempt = Pick<Takeover, "expectedToken" | "minAgeMs" | "watchedHeartbeatId">;

export function contendFrom(now: number): Contending {
  return { kind: "contending", attemptAt: now, watched: FREE };
}

/**
 * The state after losing the lease. Before the deadline no other node can hold the lease, even if the row is missing.
 * After the deadline another holder may have lost the row.
 */
export function lost({ deadline }: Leading, now: number, timing: LeaseTiming): Contending {
  const watched = { heartbeatId: null, since: now, forMs: timing.takeoverAgeMs };
  return { ...contendFrom(now), watched: now < deadline ? FREE : watched };
}

/** The next step. A contender reads the row `takeoverDelayMs` later than it could, which lets others go first. */
export function nextStep(state: LockState, now: number, takeoverDelayMs = 0): Step {
  if (state.kind === "contending") {
    const readAt = state.attemptAt + takeoverDelayMs;
    return now >= readAt ? { kind: "read" } : { kind: "wait", until: readAt };
  }
  if (now >= state.deadline) return { kind: "step-down" };
  if (now >= state.renewAt) return { kind: "renew", state };
  return { kind: "wait", until: Math.min(state.renewAt, state.deadline) };
}

/** Decides what a contender does about the row that it read: take over now, or read again later. */
export function decideTakeover(
  state: Contending,
  row: LockRow | null,
  now: number,
  timing: LeaseTiming,
): { readonly state: Contending; readonly attempt: TakeoverAttempt | null } {
  const watched = watch(state.watched, row, now, timing);
  const { forMs: minAgeMs } = watched;
  const next = (attemptAt: number): Contending => ({ kind: "contending", attemptAt, watched });
  // Without an age, only this node's own observation shows that no holder renews the row.
  const takeoverAt =
    row !== null && row.ageMs !== null ? now + minAgeMs - row.ageMs : watched.since + minAgeMs;
  if (now < takeoverAt) return { state: next(takeoverAt), attempt: null };
  if (row === null) return { state: next(now), attempt: { expectedToken: null, minAgeMs } };
  const attempt = { expectedToken: row.token, minAgeMs };
  return {
    state: next(now),
    attempt: row.ageMs === null ? { ...attempt, watchedHeartbeatId: row.heartbeatId } : attempt,
  };
}

function watch(last: Watched, row: LockRow | null, now: number, timing: LeaseTiming): Watched {
  if (row === null) {
    const forMs = Math.max(last.forMs, timing.takeoverAgeMs);
    return { heartbeatId: null, since: last.heartbeatId === null ? last.since : now, forMs };
  }
  // The longer lease counts: the holder's or this contender's.
  const heldByMs = row.leaseMs ?? timing.assumedLeaseMs;
  const { takeoverAgeMs: forMs } = leaseTiming(Math.max(timing.leaseMs, heldByMs));
  if (row.ageMs === Infinity) return { ...FREE, forMs };
  return {
    heartbeatId: row.heartbeatId,
    since: last.heartbeatId === row.heartbeatId ? last.since : now,
    forMs,
  };
}

/** Attempt to take over a row that the holder of `token` has released. Fails for any other token. */
export function takeOverReleased(token: number): TakeoverAttempt {
  return { expectedToken: token, minAgeMs: Infinity };
}

/** Attempt to take over a row that the holder of `token` has given up without a release. Fails for any other token. */
export function takeOverPassed(token: number): TakeoverAttempt {
  return { expectedToken: token, minAgeMs: 0 };
}

/**
 * The state after a committed takeover. `sentAt` is its send time, which is earlier than the heartbeat in the
 * database.
 */
export function acquired(token: number, sentAt: number, timing: LeaseTiming): Leading {
  return {
    kind: "leading",
    token,
    sentAt,
    deadline: sentAt + timing.holdMs,
    renewAt: sentAt + timing.renewEveryMs,
  };
}

/**
 * The state after sending a renewal. Without a response, the next renewal follows after three quarters of the
 * remaining time. An earlier one could undo a slow renewal, because Spanner's emulator aborts a transaction when the
 * next one begins.
 */
export function renewalSent(state: Leading, now: number, timing: LeaseTiming): Leading {
  const pauseMs = Math.max(timing.retryMs, 0.75 * (state.deadline - now));
  return { ...state, renewAt: now + Math.min(pauseMs, timing.renewEveryMs) };
}

/**
 * The state after a successful renewal that was sent at `sentAt`. A response after the deadline does not count.
 * Neither does a renewal that was sent before another successful one.
 */
export function renewed(state: Leading, sentAt: number, now: number, timing: LeaseTiming): Leading {
  if (now >= state.deadline || sentAt <= state.sentAt) return state;
  return acquired(state.token, sentAt, timing);
}

/**
 * The state after a renewal with an unknown outcome: retry soon, with the same deadline. If a later renewal has
 * succeeded, nothing changes.
 */
export function renewalFailed(
  state: Leading,
  sentAt: number,
  now: number,
  delayMs: number,
): Leading {
  if (sentAt <= state.sentAt) return state;
  return { ...state, renewAt: Math.min(state.renewAt, now + delayMs) };
}
