package hedgerow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Time that a handler gets to return after the grace of a close. Otherwise it gets jobStopTimeout.
const closingStopTimeout = time.Second

// errActivityCanceled is the cause of the context of a canceled attempt.
var errActivityCanceled = newError(ErrCanceled, context.Canceled, "the activity is canceled")

// activityRun is one attempt in this process. It calls the handler, ends its context, and decides the outcome.
type activityRun struct {
	worker  *activityWorker
	kind    *activityKind
	granted *pb.ActivityAttempt
	claim   *claim
	logger  *slog.Logger
	// Ends at the timeout, when the lock is lost, and when the grace of a close ends.
	limit     context.Context
	stopLimit context.CancelFunc
	// The cause of limit at the timeout.
	timedOut *Error
	// The handler's context. It ends with limit, and at a cancellation.
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// handlerEnd is what a handler has returned.
type handlerEnd struct {
	result string
	err    error
	// The cause of the handler's context at that time, or nil.
	signal error
}

// holdLock renews the lock of an attempt, together with the client's other locks of that lease.
func (c *Client) holdLock(granted *pb.ActivityAttempt, lease time.Duration, heldUntil time.Time) *claim {
	renewal := &pb.AcquireLockRequest{Name: granted.Fence.GetName(), Token: granted.Fence.GetToken(), LeaseMs: ceilMilliseconds(lease)}
	g := c.lockGrant(renewal, lease, heldUntil.Add(-lease))
	g.release = func(context.Context) error { return nil } // FinishActivities releases the lock
	return c.hold(fmt.Sprintf("the attempt of the activity %q of %q", granted.Name, granted.Key), g)
}

func newActivityRun(w *activityWorker, kind *activityKind, granted *pb.ActivityAttempt, held *claim) *activityRun {
	r := &activityRun{worker: w, kind: kind, granted: granted, claim: held}
	r.logger = w.node.logger.With("activity", granted.Name, "key", granted.Key, "id", granted.Id, "attempt", granted.Attempt)
	r.timedOut = activityTimeoutError(kind.timeout)
	stoppable, stop := untilStopped(held.ctx, w.graceEnded)
	limit, stopTimer := endingAfter(stoppable, kind.timeout, r.timedOut)
	r.limit, r.stopLimit = limit, func() { stopTimer(); stop() }
	ctx, cancel := context.WithCancelCause(limit)
	r.ctx, r.cancel = claimContext{ctx, cancel, held}, cancel
	return r
}

// endingAfter is like context.WithTimeoutCause, but the context has no deadline. A deadline would replace the timeout of
// each call of the client, so a call to a paused node could take all the attempt's time.
func endingAfter(ctx context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	return ctx, func() { timer.Stop(); cancel(nil) }
}

func activityTimeoutError(timeout time.Duration) *Error {
	return newError(ErrTimeout, context.DeadlineExceeded, "the attempt has not ended within %v: raise the Timeout of its ActivityPolicy", timeout)
}

// awaitOutcome calls the handler. It returns when that has returned, or has ignored the end of its context for too long.
func (r *activityRun) awaitOutcome() *pb.FinishedAttempt {
	defer r.stopLimit()
	ended := make(chan handlerEnd, 1)
	go r.callHandler(ended)
	select {
	case end := <-ended:
		return r.outcomeOf(end)
	case <-r.limit.Done():
	}
	// A block is remembered only for a lease, so this must not wait for the handler.
	wasBlocked := r.wasBlocked()
	end, hasReturned := r.awaitSignaled(ended)
	if !hasReturned {
		r.logger.Warn("an activity still runs, and keeps its capacity: return when the context ends")
	}
	if hasReturned && (end.signal == nil || end.signal == error(errActivityCanceled)) {
		return r.outcomeOf(end)
	}
	return r.signaledOutcome(context.Cause(r.limit), wasBlocked)
}

func (r *activityRun) callHandler(ended chan<- handlerEnd) {
	const what = "an activity"
	n, granted := r.worker.node, r.granted
	attempt := activityAttemptOf(granted)
	attempt.Node, attempt.Held = n, Held{Name: r.claim.grant.lock, Token: r.claim.grant.id, claim: r.claim, release: &keepLock}
	end := handlerEnd{err: errGoexit}
	defer func() {
		end.signal = causeOf(r.ctx)
		r.worker.freeCapacity(r.kind)
		ended <- end
	}()
	run := func() (err error) {
		end.result, err = r.kind.run(r.ctx, attempt, granted.Input, r.kind.warnings)
		return err
	}
	callDetectingGoexit(r.logger, what, func() { n.programWork.run(func() { end.err = callRecovering(r.logger, what, run) }) }, func() {})
}

func activityAttemptOf(granted *pb.ActivityAttempt) ActivityAttempt {
	return ActivityAttempt{ID: granted.Id, Key: granted.Key, Name: granted.Name, Attempt: int(granted.Attempt), Traceparent: granted.Traceparent}
}

// awaitSignaled waits for a handler whose limit has ended.
func (r *activityRun) awaitSignaled(ended <-chan handlerEnd) (end handlerEnd, hasReturned bool) {
	timer := time.NewTimer(jobStopTimeout)
	defer timer.Stop()
	for graceEnded := r.worker.graceEnded.Done(); ; graceEnded = nil {
		select {
		case end = <-ended:
			return end, true
		case <-timer.C:
			return end, false
		case <-graceEnded:
			timer.Reset(closingStopTimeout)
		}
	}
}

func (r *activityRun) wasBlocked() bool {
	return r.worker.node.blocks.causeOfExpiry(r.claim.grant.lease) > 0
}

// outcomeOf returns the outcome of a handler that has returned.
func (r *activityRun) outcomeOf(end handlerEnd) *pb.FinishedAttempt {
	isCanceled := end.signal == error(errActivityCanceled)
	if end.signal != nil && !isCanceled {
		return r.signaledOutcome(end.signal, r.wasBlocked())
	}
	outcome := returnedOutcome(r.granted, end.result, end.err)
	if rejection := outcome.GetRejection(); rejection != nil && rejection.Code != resultTooLarge {
		warnOfJoinedError(r.worker.node.logger, r.granted.Key, rejection.Code, end.err)
	} else if end.err != nil && !(isCanceled && isInterruption(r.ctx, end.err)) {
		r.logger.Warn("an activity has failed", "error", end.err)
	}
	return outcome
}

// signaledOutcome returns the outcome of an attempt whose limit has ended with this cause.
func (r *activityRun) signaledOutcome(cause error, wasBlocked bool) *pb.FinishedAttempt {
	outcome := finishedAttempt(r.granted)
	switch {
	case cause == error(r.timedOut):
		r.logger.Warn("an activity has failed", "error", cause)
		outcome.Outcome = &pb.FinishedAttempt_Failure{Failure: r.timedOut.Message}
	case errors.Is(cause, ErrStopped):
		r.logger.Warn("an activity has outlasted the grace of Close, and runs again: raise ActivityGrace", "grace", r.worker.grace)
		outcome.Outcome = &pb.FinishedAttempt_Interrupted{Interrupted: true}
	case wasBlocked: // the claim has logged the block
		outcome.Outcome = &pb.FinishedAttempt_Crashed{Crashed: true}
	default:
		r.logger.Warn("an activity has lost its lock, and is interrupted", "error", cause)
		outcome.Outcome = &pb.FinishedAttempt_Interrupted{Interrupted: true}
	}
	return outcome
}

// finishedAttempt names an attempt in FinishActivities. The caller adds the outcome.
func finishedAttempt(granted *pb.ActivityAttempt) *pb.FinishedAttempt {
	return &pb.FinishedAttempt{Prefix: granted.Prefix, Key: granted.Key, Id: granted.Id, Token: granted.Fence.GetToken()}
}

// returnedOutcome returns the outcome of a handler that has returned without a signal, or after a cancellation.
func returnedOutcome(granted *pb.ActivityAttempt, result string, err error) *pb.FinishedAttempt {
	outcome := finishedAttempt(granted)
	if own, isRejection := errors.AsType[ownRejection](err); isRejection {
		rejection := own.forSender.Rejection
		outcome.Outcome = &pb.FinishedAttempt_Rejection{Rejection: &pb.Rejection{Code: rejection.Code, Text: rejection.Text}}
	} else if err != nil {
		outcome.Outcome = &pb.FinishedAttempt_Failure{Failure: handlerErrorText(err.Error())}
	} else {
		outcome.Outcome = &pb.FinishedAttempt_Result{Result: result}
	}
	return outcome
}
