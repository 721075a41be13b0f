package hedgerow

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum wait of one call. Proxies end requests that are idle for longer.
	maxWait = 8 * time.Second
	// Time after the end of a wait within which a node must respond.
	responseTimeout = 5 * time.Second
	// Time after the caller's deadline within which the node ends the wait itself. No grant is then lost in transit.
	deadlineGrace = 250 * time.Millisecond
	// Time for which a canceled request stays open. A grant may be on its way, and only its token releases it.
	canceledOpenTime = time.Second
	// Time for which a canceled request may keep its owner in the leader's queue.
	canceledQueuedTime = canceledOpenTime + time.Second
	// Delay after a failed request for a claim.
	acquireRetryDelay = 500 * time.Millisecond
)

// requestGrant asks a node for a lock or permit once. The node may wait for p.wait. waited keeps the caller's position
// in the queue, and waitID names the request for cancelWait.
type requestGrant func(ctx context.Context, p policy, waited time.Duration, waitID string) (grant, error)

// acquire returns a confirmed claim. If waits is false, it makes one request.
func (c *Client) acquire(ctx context.Context, what string, waits bool, request requestGrant) (*claim, error) {
	if c.jobsEnded.Err() != nil || !c.waits.enter() {
		return nil, closedError()
	}
	defer c.waits.leave()
	ctx, stop := untilStopped(ctx, c.jobsEnded)
	defer stop()
	if !waits {
		confirming, cancel := withDefaultTimeout(ctx, c.timeout)
		defer cancel()
		granted, err := c.awaitGrant(ctx, what, func(requestCtx context.Context, waitID string) (grant, error) {
			if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
				var cancel context.CancelFunc
				requestCtx, cancel = context.WithDeadline(requestCtx, deadline)
				defer cancel()
			}
			return request(requestCtx, policy{what: what, writes: true}, 0, waitID)
		})
		if err != nil {
			return nil, err
		}
		return c.confirm(confirming, what, granted)
	}

	since := time.Now()
	// Only one caller of a client waits at a node for each name.
	unlock, ok := c.waiters.lock(ctx, what)
	if !ok {
		return nil, contextError(ctx, what, nil)
	}
	defer unlock()
	var (
		last           *Error
		giveUpAt       = time.Now().Add(c.timeout)
		failures       int
		hasResponded   bool
		mayBeOwnPermit bool
	)
	for !hasEnded(ctx) {
		granted, err := c.waitForGrant(ctx, what, since, request)
		if err == nil {
			var held *claim
			if held, err = c.confirm(ctx, what, granted); err == nil {
				return held, nil
			}
		}
		failure := asError(err)
		if ctx.Err() != nil && (failure.Code == ErrCanceled || failure.Code == ErrStopped) {
			break
		}
		last = failure
		failures++
		mayBeOwnPermit = mayBeOwnPermit || last.isOutcomeUnknown() || last.Code == ErrClaimLost
		hasResponded = hasResponded || !(last.isOutcomeUnknown() || last.Code == ErrUnavailable)
		// One node that dies or hangs during a wait can use up the timeout, so each address gets a request.
		isUnreachable := !hasResponded && failures >= len(c.endpoints) && time.Now().After(giveUpAt)
		_, followsCanceled := c.canceled.Load(what)
		switch {
		case last.Code == errNotAcquired:
			continue
		case last.Code == ErrClaimLost, last.Code == ErrCanceled, last.Code == ErrAlreadyHeld && (mayBeOwnPermit || followsCanceled):
		case !last.isTransient(), last.RetryDelay == never, isUnreachable:
			return nil, last
		}
		sleep(ctx, min(max(acquireRetryDelay, last.RetryDelay), maxWait))
	}
	return nil, contextError(ctx, what, last)
}

// waitForGrant makes one request that waits at the node.
func (c *Client) waitForGrant(ctx context.Context, what string, since time.Time, request requestGrant) (grant, error) {
	wait := maxWait
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		wait = min(wait, max(time.Until(deadline), 0)+time.Millisecond)
	}
	return c.awaitGrant(ctx, what, func(requestCtx context.Context, waitID string) (grant, error) {
		requestCtx, cancel := context.WithTimeout(requestCtx, wait+responseTimeout)
		defer cancel()
		return request(requestCtx, policy{what: what, writes: true, wait: wait}, time.Since(since), waitID)
	})
}

// awaitGrant makes a request. If ctx ends first, the node ends the wait, and a grant that was already sent is released.
func (c *Client) awaitGrant(ctx context.Context, what string, request func(context.Context, string) (grant, error)) (grant, error) {
	if ctx.Err() != nil {
		return grant{}, contextError(ctx, what, nil)
	}
	if !c.waits.enter() {
		return grant{}, closedError()
	}
	type response struct {
		grant grant
		err   error
	}
	responses, abandoned := make(chan response), make(chan struct{})
	requestCtx, cancel := context.WithCancel(context.WithValue(context.WithoutCancel(ctx), abandonedKey{}, abandoned))
	waitID := rand.Text()
	go func() {
		defer c.waits.leave()
		defer cancel()
		granted, err := request(requestCtx, waitID)
		select {
		case responses <- response{granted, err}:
		case <-abandoned:
			if err == nil {
				c.releaseGrant(what, granted, true)
			}
		}
	}()
	select {
	case r := <-responses:
		return r.grant, r.err
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		select {
		case r := <-responses:
			return r.grant, r.err
		case <-time.After(deadlineGrace):
		}
	}
	close(abandoned)
	go c.cancelWait(requestCtx, waitID)
	time.AfterFunc(canceledOpenTime, cancel)
	time.AfterFunc(canceledQueuedTime, c.markCanceled(what))
	return grant{}, contextError(ctx, what, nil)
}

// markCanceled lets the next waits for a lock or semaphore outlast ErrAlreadyHeld, until forget is called. The owner may
// still have the permit of a wait that has ended.
func (c *Client) markCanceled(what string) (forget func()) {
	mark := new(byte)
	c.canceled.Store(what, mark)
	return func() { c.canceled.CompareAndDelete(what, mark) }
}

type abandonedKey struct{}

// abandonedOf returns the channel that closes when awaitGrant no longer waits for the request with this context.
func abandonedOf(ctx context.Context) <-chan struct{} {
	abandoned, _ := ctx.Value(abandonedKey{}).(chan struct{})
	return abandoned
}

// cancelWait asks the node to respond at once to the waiting request, whose context is ctx. After a failure, as at a
// node of an older release, that request ends after canceledOpenTime. A timeout also moves the client to its next
// node, which the canceled request does not.
func (c *Client) cancelWait(ctx context.Context, waitID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), canceledOpenTime)
	defer cancel()
	_, _ = call(ctx, c, policy{what: "CancelWait", allowedInClose: true}, api.CancelWait, &pb.CancelWaitRequest{WaitId: waitID})
}
