package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"
)

const (
	// Pauses between attempts. A short fault stays unnoticed, and a node that has recovered is found within a second.
	initialBackoff = 50 * time.Millisecond
	maxBackoff     = time.Second
	// Minimum timeout of an attempt that may be repeated. A busy node may need that long.
	minAttemptTime = time.Second
	// Minimum time for a retry after a timeout. A shorter retry would time out too, and skip a working node.
	minRetryTime = 50 * time.Millisecond
	// Maximum timeout of a write's attempt, with several nodes. Later attempts must fit before its ValidUntil.
	maxWriteAttemptTime = 15 * time.Second
	// Retry delay of a failure that is not retried.
	never time.Duration = math.MaxInt64
)

// retrier follows the attempts of one call. It decides how long each may take, whether another follows, and which error
// the caller gets.
type retrier struct {
	client   *Client
	policy   policy
	deadline time.Time
	// The responseMargin at the start of the current attempt. It is no time for another attempt.
	margin time.Duration
	// Address of the current attempt, or of the duplicate that has decided its outcome.
	endpoint *endpoint
	// Number of the current attempt, from 0.
	attempt int
	// Failure of the latest attempt. nil before the first failure.
	last *Error
	// Whether an attempt that was repeated may have changed something.
	hadUnknownOutcome bool
	// Whether a call with an id has had its retry.
	isRetriedByID bool
	// Whether the policy's retryUntil has replaced a later deadline.
	isShortened bool
}

// attemptTime is the timeout of the next attempt. With several nodes it leaves time for another attempt, so a paused
// node does not use up the deadline.
func (r *retrier) attemptTime() time.Duration {
	remaining := time.Until(r.deadline)
	if r.policy.atMostOnce || r.policy.waitsInQueue {
		return remaining
	}
	limit := min(remaining, max(r.timeout(), r.policy.wait+minAttemptTime))
	if len(r.client.endpoints) > 1 {
		limit = r.shareOf(remaining)
	}
	if r.attempt == 0 && r.policy.firstAttemptTime > 0 {
		return min(limit, r.policy.firstAttemptTime)
	}
	return limit
}

func (r *retrier) timeout() time.Duration { return cmp.Or(r.policy.timeout, r.client.timeout) }

// shareOf returns the part of the remaining time after which a node counts as silent.
func (r *retrier) shareOf(remaining time.Duration) time.Duration {
	share := min(remaining, r.timeout()) / 2
	if writesKeys := r.policy.writes && r.policy.limit != nil; writesKeys {
		share = min(share, maxWriteAttemptTime)
	}
	return min(remaining, max(share, r.policy.wait+r.policy.longPoll+minAttemptTime))
}

// duplicateDelay returns the time until the next duplicate of an attempt, and whether it gets one.
func (r *retrier) duplicateDelay(remaining time.Duration) (time.Duration, bool) {
	delay := r.shareOf(remaining)
	return delay, r.mayDuplicate() && delay+minRetryTime < remaining
}

// mayDuplicate gives a call with an id one duplicate. That lasts until the deadline, and so must not outlast the id.
func (r *retrier) mayDuplicate() bool {
	if r.policy.hasCallID {
		return !r.hadUnknownOutcome && !r.policy.retryUntil.Before(r.deadline)
	}
	return r.policy.hasDuplicates && len(r.client.endpoints) == 1
}

// awaitNextAttempt makes the pause after a failed attempt. It returns false at once if no attempt may follow.
func (r *retrier) awaitNextAttempt(ctx context.Context) bool {
	if r.policy.endsAtOverload && r.last.Code == ErrOverloaded {
		return false
	}
	pause := r.client.retryDelay(r.attempt, r.last)
	retriesByID := r.policy.hasCallID && !r.isRetriedByID && r.last.isNodeFailure()
	if retriesByID {
		pause = 0 // it happens once, so it needs no back-off
	}
	if retriesByID && r.policy.retryUntil.Before(r.deadline) {
		r.deadline, r.isShortened = r.policy.retryUntil, true
	}
	remaining := time.Until(r.deadline)
	if !(retriesByID || r.isSafeToRepeat()) || r.wasLastWait(remaining) || r.isTooLate(pause, remaining-r.margin) {
		return false
	}
	if retriesByID || (r.policy.writes && r.last.isOutcomeUnknown()) {
		r.hadUnknownOutcome = true
	}
	r.isRetriedByID = r.isRetriedByID || retriesByID
	r.attempt++
	sleep(ctx, pause)
	return true
}

func (r *retrier) isSafeToRepeat() bool {
	return r.last.hadNoEffect() || (r.last.isOutcomeUnknown() && !r.policy.atMostOnce)
}

// wasLastWait reports whether a call that waits at a node has tried each node, or has no time for another whole wait.
func (r *retrier) wasLastWait(remaining time.Duration) bool {
	hasTriedAll := r.attempt == len(r.client.endpoints)-1
	return r.policy.wait > 0 && (hasTriedAll || remaining < r.policy.wait+minAttemptTime)
}

// isTooLate reports whether the next attempt would begin just before the deadline. It would time out, and hide the
// reason of the failures before it.
func (r *retrier) isTooLate(pause, remaining time.Duration) bool {
	if r.last.Code == ErrTimeout && remaining < minRetryTime {
		return true
	}
	neededForAttempt := min(remaining/2, minAttemptTime-r.margin) // remaining lacks the margin, which is part of an attempt
	return pause >= remaining-neededForAttempt
}

// finalError is the error of a call whose last attempt is not repeated.
func (r *retrier) finalError(ctx context.Context) *Error {
	last := r.last
	if r.isShortened && (!r.hadUnknownOutcome || last.Code == ErrTimeout || last.Code == ErrUnavailable) {
		return expiringIDError(ctx, r.policy.what, last)
	}
	if last.Code == ErrTimeout && last.cause == nil {
		last.cause = context.DeadlineExceeded // the node has noticed the deadline first
	}
	if !r.hadUnknownOutcome || last.isOutcomeUnknown() || r.holdsForEarlierAttempts(last) {
		return last
	}
	// last is not wrapped: errors.Is must not find a code that implies that the call had no effect.
	return newError(ErrOutcomeUnknown, ctx.Err(), "an earlier attempt may have succeeded; %s", last.Message)
}

// holdsForEarlierAttempts reports whether a refusal proves that no attempt of the call had an effect.
func (r *retrier) holdsForEarlierAttempts(refusal *Error) bool {
	if r.policy.hasCallID {
		return refusal.isRecordedRejection()
	}
	return refusal.isPermanentRefusal(r.policy.conditions)
}

// interruptedError is the error of a call whose context has ended.
func (r *retrier) interruptedError(ctx context.Context) *Error {
	mayHaveEffect := r.last != nil && (r.policy.writes || r.policy.atMostOnce)
	if mayHaveEffect && errors.Is(context.Cause(ctx), ErrClaimLost) {
		return interruptedByLossError(ctx, r.policy.what)
	}
	return contextError(ctx, r.policy.what, r.last)
}

// interruptedByLossError does not wrap the loss of the context's claim, whose code implies that the call had no effect.
func interruptedByLossError(ctx context.Context, what string) *Error {
	const fix = "check whether the call took effect"
	return newError(ErrOutcomeUnknown, ctx.Err(), "%s: interrupted (%s): %s", what, asError(context.Cause(ctx)).Message, fix)
}

// retryDelay is the time before the next attempt. The first round over the nodes has no back-off.
func (c *Client) retryDelay(attempt int, failure *Error) time.Duration {
	round := attempt - (len(c.endpoints) - 1)
	if round < 0 {
		return failure.RetryDelay
	}
	return max(failure.RetryDelay, backoff(round, initialBackoff, maxBackoff))
}
