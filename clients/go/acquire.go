package hedgerow

import (
	"context"
	"crypto/rand"
	"time"

	"google.golang.org/protobuf/proto"
)

const (
	// Maximum wait of one call. Proxies end requests that are idle for longer.
	maxWait = 8 * time.Second
	// Time after the end of a wait within which a node must respond. It may have to find a new leader first.
	responseTimeout = 5 * time.Second
	// The end of a wait gets a request of its own. The request before may time out on a silent connection.
	lastWait = 7 * time.Second
	// Delay after a failed request for a claim. That request has tried each node, so an outage gets no busy loop.
	// It has a jitter, since the end of a leader fails the waits of all clients at once.
	acquireRetryDelay = 500 * time.Millisecond
)

// requestGrant asks a node for a lock or permit once. The node may wait for p.wait. waited keeps the caller's position
// in the queue.
type requestGrant func(ctx context.Context, p policy, waited time.Duration, ids waitIDs) (grant, error)

// waitIDs connects the requests of one wait.
type waitIDs struct {
	// Names the request for cancelWait.
	current string
	// Names the request that follows if this one's wait elapses. The leader reserves its position. Nil: none follows.
	next *string
}

// advance returns the ids of the next request.
func (ids waitIDs) advance(isLast bool) waitIDs {
	var advanced waitIDs
	if ids.next != nil {
		advanced.current = *ids.next
	} else {
		advanced.current = rand.Text()
	}
	if !isLast {
		advanced.next = proto.String(rand.Text())
	}
	return advanced
}

// acquire returns a confirmed claim. If waits is false, it makes one request.
func (c *Client) acquire(ctx context.Context, what string, waits bool, request requestGrant) (*claim, error) {
	if failure := c.failPureStep(); failure != nil {
		return nil, failure
	}
	if c.jobsEnded.Err() != nil || !c.waits.enter() {
		return nil, closedError()
	}
	defer c.waits.leave()
	ctx, stop := untilStopped(ctx, c.jobsEnded)
	defer stop()
	if waits {
		ctx, stop := c.programWaits.bind(ctx)
		defer stop()
		return c.acquireWaiting(ctx, what, request)
	}
	return c.acquireAtOnce(ctx, what, request)
}

// acquireAtOnce makes one request, which does not wait at the node.
func (c *Client) acquireAtOnce(ctx context.Context, what string, request requestGrant) (*claim, error) {
	confirming, cancel := withDefaultTimeout(ctx, c.timeout)
	defer cancel()
	ids := waitIDs{current: rand.Text()}
	granted, err := c.awaitGrant(ctx, what, ids.current, func(requestCtx context.Context) (grant, error) {
		if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
			var cancel context.CancelFunc
			requestCtx, cancel = context.WithDeadline(requestCtx, deadline)
			defer cancel()
		}
		p := policy{what: what, writes: true, firstAttemptTime: responseTimeout}
		if len(c.endpoints) > 1 {
			p.firstAttemptTime /= 2
		}
		return request(requestCtx, p, 0, ids)
	})
	if err != nil {
		return nil, err
	}
	return c.confirm(confirming, what, granted)
}

// acquireWaiting makes one waiting request after another, until it has a claim, ctx ends, or waiting is useless.
func (c *Client) acquireWaiting(ctx context.Context, what string, request requestGrant) (*claim, error) {
	since := time.Now()
	// Only one caller of a client waits at a node for each name.
	unlock, ok := c.waiters.lock(ctx, what)
	if !ok {
		return nil, contextError(ctx, what, nil)
	}
	defer unlock()
	failures := waitFailures{client: c, what: what, respondBy: time.Now().Add(c.timeout)}
	var ids waitIDs
	for !hasEnded(ctx) {
		wait, isLast := nextWait(ctx)
		ids = ids.advance(isLast)
		held, err := c.waitForClaim(ctx, what, since, wait, ids, request)
		if err == nil {
			return held, nil
		}
		failure := asError(err)
		if ctx.Err() != nil && (failure.Code == ErrCanceled || failure.Code == ErrStopped) {
			break // the failure only reports the end of ctx
		}
		if failures.last != nil {
			failure = failure.asOutage()
		}
		failures.add(failure)
		if failures.endsWait() {
			return nil, failure
		}
		if failure.Code != errNotAcquired { // that request has only used up its wait
			sleep(ctx, min(max(backoff(0, acquireRetryDelay, acquireRetryDelay), failure.RetryDelay), maxWait))
		}
	}
	return nil, contextError(ctx, what, failures.last)
}

// nextWait returns how long the next request may wait at the node, and whether that uses up the time of ctx.
func nextWait(ctx context.Context) (wait time.Duration, isLast bool) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		return maxWait, false
	}
	remaining := time.Until(deadline)
	isLast = remaining <= maxWait
	if !isLast {
		remaining -= lastWait
	}
	return min(maxWait, max(remaining, 0)+time.Millisecond), isLast // never 0, which would mean not to wait
}

// waitForClaim makes one request that waits at the node, and confirms its grant. The caller has waited since this time.
func (c *Client) waitForClaim(
	ctx context.Context, what string, since time.Time, wait time.Duration, ids waitIDs, request requestGrant,
) (*claim, error) {
	granted, err := c.awaitGrant(ctx, what, ids.current, func(requestCtx context.Context) (grant, error) {
		requestCtx, cancel := context.WithTimeout(requestCtx, wait+responseTimeout)
		defer cancel()
		return request(requestCtx, policy{what: what, writes: true, wait: wait}, time.Since(since), ids)
	})
	if err != nil {
		return nil, err
	}
	return c.confirm(ctx, what, granted)
}

// waitFailures has the failed requests of one wait, and decides whether the wait goes on.
type waitFailures struct {
	client *Client
	what   string
	// If no node has responded by this time, the address may be wrong. After a response the wait outlasts any outage.
	respondBy    time.Time
	hasResponded bool
	// Whether an earlier request may have acquired the permit. The owner then has it until it expires.
	mayHavePermit bool
	count         int
	last          *Error
}

func (f *waitFailures) add(failure *Error) {
	f.last = failure
	f.count++
	// An absent leader may have missed the withdrawal of a request whose wait has elapsed.
	if failure.isOutcomeUnknown() || failure.Code == ErrClaimLost || failure.Code == errNotAcquired {
		f.mayHavePermit = true
	}
	if !failure.isOutcomeUnknown() && failure.Code != ErrUnavailable {
		f.hasResponded = true
	}
}

// endsWait reports whether the caller gets the last failure.
func (f *waitFailures) endsWait() bool {
	switch f.last.Code {
	case errNotAcquired, ErrClaimLost, ErrCanceled: // the claim is taken, or only this request or its grant has ended
		return false
	case ErrAlreadyHeld: // a permit that this client has left behind expires
		_, followsCanceledWait := f.client.canceled.Load(f.what)
		return !f.mayHavePermit && !followsCanceledWait
	}
	return !f.last.isTransient() || f.last.RetryDelay == never || f.isUnreachable()
}

// isUnreachable reports whether no node has responded in time. One node that dies or hangs during a wait can use up that
// time, so each address gets a request first, and a Service gets two.
func (f *waitFailures) isUnreachable() bool {
	return !f.hasResponded && f.count >= max(2, len(f.client.endpoints)) && time.Now().After(f.respondBy)
}
