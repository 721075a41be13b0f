package hedgerow

import (
	"context"
	"sync"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum duplicates of one attempt. Each adds to the load of a node that is only slow.
	maxDuplicates = 3
	// A duplicate whose timer is this late waits as long again. The process was blocked, and may have the response unread.
	lateDuplicateTime = 250 * time.Millisecond
)

// mayDuplicate reports whether several requests of a call that is safe to repeat may be in flight. A second acquisition could
// get a second grant.
func mayDuplicate(request any) bool {
	switch request.(type) {
	case *pb.AcquireLockRequest, *pb.AcquireSemaphoreRequest, *pb.AcquireRunRequest:
		return false
	case *pb.PauseScheduleRequest, *pb.ResumeScheduleRequest: // a duplicate could outlast its call, and undo the next one
		return false
	}
	return true
}

// duplicatedAttempt is like attemptCall. With one address it sends the request again on a new connection, beside an attempt
// that has no response. It ends like the attempt, or earlier with a duplicate's success or a node's decision. So a silent
// connection costs a call part of its time, and a slow node still has all of it. A call with an id also gets a duplicate
// with several addresses, at the next one. If one of its two requests is refused, the other alone decides the outcome.
func duplicatedAttempt[Response any](
	ctx context.Context, r *retrier, attempt func(context.Context, *endpoint) (Response, error),
) (Response, error) {
	endpoint := r.endpoint
	timeout := r.attemptTime()
	delay, hasDuplicate := r.duplicateDelay(timeout)
	if !hasDuplicate {
		return attemptCall(ctx, endpoint, r.policy, timeout, attempt)
	}
	// One context ends the attempt and its duplicates, since almost no attempt gets one.
	began := time.Now()
	attemptCtx, cancel := context.WithDeadline(ctx, began.Add(timeout))
	defer cancel()
	race := &attemptRace[Response]{endOthers: cancel}
	race.duplicates.Add(1)
	timer := time.AfterFunc(delay, func() {
		defer race.duplicates.Done()
		race.sendDuplicates(attemptCtx, began.Add(delay), endpoint, r, attempt)
	})
	response, err := attempt(attemptCtx, endpoint)
	err = attemptError(ctx, attemptCtx, endpoint, r.policy, timeout, err)
	if !(r.policy.hasCallID && isRefusal(err) && race.leaveToDuplicate()) {
		race.finish(response, err, false)
	}
	if !timer.Stop() {
		race.duplicates.Wait()
		r.client.duplicateLimit.record(race.hasDuplicateWon)
	}
	if r.policy.hasCallID && (race.isAttemptRefused || race.isDuplicateRefused) {
		r.hadUnknownOutcome = false // as before the duplicate
	}
	if race.isAttemptRefused {
		r.endpoint = race.duplicateEndpoint
	}
	return race.response, race.err
}

// isRefusal reports whether the error of a request says that it had no effect.
func isRefusal(err error) bool { return err != nil && err != errNotSent && asError(err).hadNoEffect() }

// attemptRace keeps the first outcome of an attempt and its duplicates.
type attemptRace[Response any] struct {
	endOthers       context.CancelFunc
	duplicates      sync.WaitGroup
	once            sync.Once
	response        Response
	err             error
	hasDuplicateWon bool

	// The rest matters only for a call with an id, which has one duplicate. mu guards it until that has ended.
	mu                 sync.Mutex
	duplicateEndpoint  *endpoint
	isDuplicateOpen    bool
	isDuplicateRefused bool
	// Whether the attempt was refused while the duplicate was open.
	isAttemptRefused bool
}

// leaveToDuplicate lets an open duplicate decide the outcome of a refused attempt. It returns false if none is open.
func (r *attemptRace[Response]) leaveToDuplicate() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isAttemptRefused = r.isDuplicateOpen
	return r.isAttemptRefused
}

// sendDuplicates sends the first duplicate at dueAt, and the others until ctx ends.
func (r *attemptRace[Response]) sendDuplicates(
	ctx context.Context, dueAt time.Time, silent *endpoint, retries *retrier,
	attempt func(context.Context, *endpoint) (Response, error),
) {
	deadline, _ := ctx.Deadline()
	ctx = asDuplicate(ctx)
	for due := 0; due < maxDuplicates && awaitDuplicate(ctx, dueAt); due++ {
		if retries.client.duplicateLimit.admit() {
			retries.hadUnknownOutcome = retries.policy.writes || retries.policy.hasCallID
			retries.client.leaveSilent(silent)
			to := retries.client.current.Load()
			r.start(to, func() (Response, error) { return attemptCall(ctx, to, retries.policy, time.Until(deadline), attempt) })
		}
		delay, hasNext := retries.duplicateDelay(time.Until(deadline))
		if !hasNext {
			return
		}
		dueAt = time.Now().Add(delay)
	}
}

// awaitDuplicate waits until dueAt, and longer after a block of the process. It returns false if ctx ends first.
func awaitDuplicate(ctx context.Context, dueAt time.Time) bool {
	for sleep(ctx, time.Until(dueAt)) {
		if time.Since(dueAt) <= lateDuplicateTime {
			return !hasEnded(ctx)
		}
		dueAt = time.Now().Add(lateDuplicateTime)
	}
	return false
}

// start sends a duplicate. After its transient failure the other requests go on.
func (r *attemptRace[Response]) start(to *endpoint, send func() (Response, error)) {
	r.mu.Lock()
	r.duplicateEndpoint, r.isDuplicateOpen = to, true
	r.mu.Unlock()
	r.duplicates.Add(1)
	go func() {
		defer r.duplicates.Done()
		// A canceled duplicate is no decision, and the attempt reports the end of their context.
		response, err := send()
		hasWon := err == nil || (err != errNotSent && !asError(err).isTransient() && asError(err).Code != ErrCanceled)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.isDuplicateOpen, r.isDuplicateRefused = false, isRefusal(err)
		if hasWon || r.isAttemptRefused {
			r.finish(response, err, hasWon)
		}
	}()
}

func (r *attemptRace[Response]) finish(response Response, err error, isDuplicate bool) {
	r.once.Do(func() { r.response, r.err, r.hasDuplicateWon = response, err, isDuplicate })
	r.endOthers()
}
