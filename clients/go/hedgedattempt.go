package hedgerow

import (
	"context"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum hedges of one attempt. Each adds to the load of a node that is only slow.
	maxHedges = 3
	// A hedge whose timer is this late waits as long again. The process was blocked, and may have the response unread.
	lateHedgeTime = 250 * time.Millisecond
)

// mayHedge reports whether several requests of a call that is safe to repeat may be in flight. A second acquisition could
// get a second grant, and renewals overlap by their own rules.
func mayHedge(request any) bool {
	switch request.(type) {
	case *pb.AcquireLockRequest, *pb.AcquireSemaphoreRequest, *pb.AcquireRunRequest, *pb.RenewRunRequest:
		return false
	case *pb.PauseScheduleRequest, *pb.ResumeScheduleRequest: // a hedge could outlast its call, and undo the next one
		return false
	}
	return true
}

// hedgedAttempt is like attemptCall. With one address it sends the request again on a new connection, beside an attempt
// that has no response. It ends like the attempt, or earlier with a hedge's success or a node's decision. So a silent
// connection costs a call part of its time, and a slow node still has all of it.
func hedgedAttempt[Response any](
	ctx context.Context, endpoint *endpoint, r *retrier, attempt func(context.Context, *endpoint) (Response, error),
) (Response, error) {
	timeout := r.attemptTime()
	delay, hasHedge := r.hedgeDelay(timeout)
	if !hasHedge {
		return attemptCall(ctx, endpoint, r.policy, timeout, attempt)
	}
	// One context ends the attempt and its hedges, since almost no attempt gets one.
	began := time.Now()
	attemptCtx, cancel := context.WithDeadline(ctx, began.Add(timeout))
	defer cancel()
	race := &attemptRace[Response]{endOthers: cancel}
	race.hedges.Add(1)
	timer := time.AfterFunc(delay, func() {
		defer race.hedges.Done()
		race.sendHedges(attemptCtx, began.Add(delay), endpoint, r, attempt)
	})
	response, err := attempt(attemptCtx, endpoint)
	race.finish(response, attemptError(ctx, attemptCtx, endpoint, r.policy, timeout, err), false)
	if !timer.Stop() {
		race.hedges.Wait()
		r.client.hedgeLimit.record(race.hasHedgeWon)
	}
	return race.response, race.err
}

// attemptRace keeps the first outcome of an attempt and its hedges.
type attemptRace[Response any] struct {
	endOthers   context.CancelFunc
	hedges      sync.WaitGroup
	once        sync.Once
	response    Response
	err         error
	hasHedgeWon bool
}

// sendHedges sends the first hedge at dueAt, and the others until ctx ends.
func (r *attemptRace[Response]) sendHedges(
	ctx context.Context, dueAt time.Time, to *endpoint, retries *retrier,
	attempt func(context.Context, *endpoint) (Response, error),
) {
	deadline, _ := ctx.Deadline()
	for due := 0; due < maxHedges && awaitHedge(ctx, dueAt); due++ {
		if retries.client.hedgeLimit.admit() {
			retries.hadUnknownOutcome = retries.policy.writes
			to.reconnect()
			r.start(func() (Response, error) { return attemptCall(ctx, to, retries.policy, time.Until(deadline), attempt) })
		}
		delay, hasNext := retries.hedgeDelay(time.Until(deadline))
		if !hasNext {
			return
		}
		dueAt = time.Now().Add(delay)
	}
}

// awaitHedge waits until dueAt, and longer after a block of the process. It returns false if ctx ends first.
func awaitHedge(ctx context.Context, dueAt time.Time) bool {
	for sleep(ctx, time.Until(dueAt)) {
		if time.Since(dueAt) <= lateHedgeTime {
			return !hasEnded(ctx)
		}
		dueAt = time.Now().Add(lateHedgeTime)
	}
	return false
}

// start sends a hedge. After its transient failure the other requests go on.
func (r *attemptRace[Response]) start(send func() (Response, error)) {
	r.hedges.Add(1)
	go func() {
		defer r.hedges.Done()
		// A canceled hedge is no decision, and the attempt reports the end of their context.
		response, err := send()
		if err == nil || (err != errNotSent && !asError(err).isTransient() && asError(err).Code != ErrCanceled) {
			r.finish(response, err, true)
		}
	}()
}

func (r *attemptRace[Response]) finish(response Response, err error, isHedge bool) {
	r.once.Do(func() { r.response, r.err, r.hasHedgeWon = response, err, isHedge })
	r.endOthers()
}
