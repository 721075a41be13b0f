package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	initialBackoff = 50 * time.Millisecond
	maxBackoff     = time.Second
	// Minimum timeout of an attempt that may be repeated.
	minAttemptTime = time.Second
	// Minimum time for a retry after a timeout. A shorter retry would time out too, and skip a working node.
	minRetryTime = 50 * time.Millisecond
	// Maximum timeout of a write's attempt, with several nodes. Later attempts must fit before its ValidUntil.
	maxWriteAttemptTime = 15 * time.Second
	// Retry delay of a failure that is not retried.
	never time.Duration = math.MaxInt64
)

// api is the generated client. Its method expressions, such as api.Put, name the calls.
type api = pb.HedgerowServiceClient

// policy says how a call is repeated. The zero value is that of a read.
type policy struct {
	// Names the call in errors.
	what string
	// A second attempt could take effect twice, so only attempts without an effect are repeated.
	atMostOnce bool
	// The call changes something, so its error must say if an earlier attempt may have succeeded.
	writes bool
	// The conditions of a write, which decide whether a conflict is permanent.
	conditions []*pb.KeyCondition
	// The client's readCalls or writeCalls, if the call counts towards maxKeyCalls. Else nil.
	limit callLimit
	// A closing client still makes the call: it renews or releases a claim, or is part of a call in progress.
	allowedInClose bool
	// Time for which the node may wait before it responds. Such a call tries each node once, while a whole wait fits.
	wait time.Duration
	// Deadline of a call with several requests, if its context has none. Zero: the client's timeout from now.
	deadline time.Time
}

// call makes a unary call at the current node, and repeats it at the next ones as far as the policy allows.
func call[Request, Response any](
	ctx context.Context, c *Client, p policy,
	method func(api, context.Context, Request) (Response, error), request Request,
) (response Response, err error) {
	if !p.allowedInClose {
		if !c.calls.enter() {
			return response, closedError()
		}
		defer c.calls.leave()
	}
	ctx, stop := untilStopped(ctx, c.closed)
	defer stop()
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		deadline = cmp.Or(p.deadline, time.Now().Add(c.timeout))
	}
	if p.limit != nil {
		if err := p.limit.enter(ctx, p.what, deadline); err != nil {
			return response, err
		}
		defer p.limit.leave()
	}

	var last *Error
	hadUnknownOutcome := false
	for attempt := 0; ctx.Err() == nil; attempt++ {
		endpoint := c.current.Load()
		timeout := c.attemptTime(p, time.Until(deadline))
		attemptCtx, cancel := context.WithTimeout(ctx, timeout)
		response, err = method(endpoint.api, attemptCtx, request)
		if err == errNotSent {
			if ctx.Err() == context.Canceled {
				cancel()
				break
			}
			err = queueTimeoutError(ctx, p.what)
		}
		if err != nil {
			last = replaceOlderConflict(endpoint.attemptFailure(attemptCtx, timeout, err), p.conditions, endpoint.url)
		}
		cancel()
		if err == nil {
			return response, nil
		}
		if ctx.Err() == context.Canceled {
			break
		}
		if last.isTransient() {
			c.failOver(endpoint, last)
		}
		pause := c.retryDelay(attempt, last)
		mayRepeat := last.hadNoEffect() || (last.isOutcomeUnknown() && !p.atMostOnce)
		isLastWait := p.wait > 0 && (attempt == len(c.endpoints)-1 || time.Until(deadline) < p.wait+minAttemptTime)
		// An attempt just before the deadline would time out, and hide the reason of the failures before it.
		remaining := time.Until(deadline)
		isTooLate := pause >= remaining-min(remaining/2, minAttemptTime) ||
			(last.Code == ErrTimeout && remaining < minRetryTime)
		if !mayRepeat || isLastWait || isTooLate {
			return response, finalError(ctx, p, last, hadUnknownOutcome)
		}
		hadUnknownOutcome = hadUnknownOutcome || (p.writes && last.isOutcomeUnknown())
		sleep(ctx, pause)
	}
	if cause := context.Cause(ctx); last != nil && (p.writes || p.atMostOnce) && errors.Is(cause, ErrClaimLost) {
		// The loss is not wrapped, since its code implies that the call had no effect.
		return response, newError(ErrOutcomeUnknown, ctx.Err(), "%s: interrupted (%s): check whether the call took effect", p.what, asError(cause).Message)
	}
	return response, contextError(ctx, p.what, last)
}

// queueTimeoutError is the error of an attempt whose time has ended in the client's queue. Its code says that nothing was
// done. After the deadline of ctx it also matches ErrTimeout and context.DeadlineExceeded, as all such errors do.
func queueTimeoutError(ctx context.Context, what string) *Error {
	var cause error
	if hasEnded(ctx) {
		cause = contextError(ctx, what, nil)
	}
	return newError(ErrOverloaded, cause, "%s: not sent in time, since other calls are in progress: allow more time", what)
}

// callLimit has an item for each call in progress.
type callLimit chan struct{}

func (l callLimit) leave() { <-l }

func (l callLimit) enter(ctx context.Context, what string, deadline time.Time) error {
	select {
	case l <- struct{}{}:
		return nil
	default:
	}
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return contextError(ctx, what, nil)
	case <-time.After(time.Until(deadline) / 10 * 9):
		return newError(ErrOverloaded, nil, "%s: not sent, since %d calls of its kind are in progress: make fewer at once", what, cap(l))
	}
}

// attemptTime leaves time for another attempt, so a paused node does not use up the deadline.
func (c *Client) attemptTime(p policy, remaining time.Duration) time.Duration {
	if p.atMostOnce {
		return remaining
	}
	share := min(remaining, c.timeout)
	if len(c.endpoints) > 1 {
		share /= 2
		if p.writes && p.limit != nil {
			share = min(share, maxWriteAttemptTime)
		}
	}
	return min(remaining, max(share, p.wait+minAttemptTime))
}

// failOver moves all calls from a failed node to the next, unless another call has done so.
func (c *Client) failOver(failed *endpoint, failure *Error) {
	next := c.endpoints[(slices.Index(c.endpoints, failed)+1)%len(c.endpoints)]
	c.current.CompareAndSwap(failed, next)
	if failure.Code == ErrTimeout {
		c.closeIdleConnections() // they may be dead too
	}
}

// retryDelay is the time before the next attempt. The first round over the nodes has no back-off.
func (c *Client) retryDelay(attempt int, failure *Error) time.Duration {
	round := attempt - (len(c.endpoints) - 1)
	if round < 0 {
		return failure.RetryDelay
	}
	return max(failure.RetryDelay, backoff(round, initialBackoff, maxBackoff))
}

func finalError(ctx context.Context, p policy, last *Error, hadUnknownOutcome bool) *Error {
	if last.Code == ErrTimeout && last.cause == nil {
		last.cause = context.DeadlineExceeded // the node has noticed the deadline first
	}
	if !hadUnknownOutcome || last.isOutcomeUnknown() || last.isPermanentRefusal(p.conditions) {
		return last
	}
	// last is not wrapped: errors.Is must not find a code that implies that the call had no effect.
	return newError(ErrOutcomeUnknown, ctx.Err(), "an earlier attempt may have succeeded; %s", last.Message)
}

// hasEnded also compares the deadline, whose timer may not have run yet.
func hasEnded(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || (hasDeadline && !time.Now().Before(deadline))
}
