package hedgerow

import (
	"context"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Maximum hedges of one attempt. Each adds to the load of a node that is only slow.
const maxHedges = 3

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
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	race := &attemptRace[Response]{endOthers: cancel}
	deadline := time.Now().Add(timeout)
	race.hedges.Add(1)
	timer := time.AfterFunc(delay, func() {
		defer race.hedges.Done()
		for sent := 0; sent < maxHedges && !hasEnded(ctx); sent++ {
			r.hadUnknownOutcome = r.policy.writes
			endpoint.reconnect()
			race.start(func() (Response, error) { return attemptCall(ctx, endpoint, r.policy, time.Until(deadline), attempt) })
			if delay, hasNext := r.hedgeDelay(time.Until(deadline)); !hasNext || !sleep(ctx, delay) {
				return
			}
		}
	})
	race.finish(attemptCall(ctx, endpoint, r.policy, timeout, attempt))
	if !timer.Stop() {
		race.hedges.Wait()
	}
	return race.response, race.err
}

// attemptRace keeps the first outcome of an attempt and its hedges.
type attemptRace[Response any] struct {
	endOthers context.CancelFunc
	hedges    sync.WaitGroup
	once      sync.Once
	response  Response
	err       error
}

// start sends a hedge. After its transient failure the other requests go on.
func (r *attemptRace[Response]) start(send func() (Response, error)) {
	r.hedges.Add(1)
	go func() {
		defer r.hedges.Done()
		if response, err := send(); err == nil || (err != errNotSent && !asError(err).isTransient()) {
			r.finish(response, err)
		}
	}()
}

func (r *attemptRace[Response]) finish(response Response, err error) {
	r.once.Do(func() { r.response, r.err = response, err })
	r.endOthers()
}
