package hedgerow

// This file counts a claim's lease by the client's clock. Each duration from a node counts from when its request was
// sent, so a delayed response cannot extend the claim.

import (
	"context"
	"errors"
	"time"
)

// Minimum time between two renewals, and minimum timeout of a renewal. A lease that is almost over causes no busy loop.
const minRenewalInterval = 10 * time.Millisecond

// errRenewAlone says that a claim, or each claim of a request, needs a call of its own.
var errRenewAlone = errors.New("the claim must renew itself")

// renewalOutcome is the result of a request for one claim: its lease, or an error.
type renewalOutcome struct {
	lease time.Duration
	err   error
}

func (o renewalOutcome) isRenewed() bool { return o.err == nil && o.lease > 0 }

func (cl *claim) isConfirmed() bool { return !cl.renewedAt.IsZero() }

// leaseOver returns the lease divided by n, as an interval or a timeout.
func (cl *claim) leaseOver(n time.Duration) time.Duration { return max(minRenewalInterval, cl.lease/n) }

// apply applies the outcome of a request whose response has arrived at now. An expired claim stays expired.
func (cl *claim) apply(outcome renewalOutcome, sentAt, now time.Time) {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	switch deadline := sentAt.Add(outcome.lease); {
	case outcome.err == errRenewAlone:
		cl.needsOwnCall = true
	case errors.Is(outcome.err, ErrClaimLost):
		cl.cancel(outcome.err)
		cl.forgetIfLost()
	case outcome.err != nil:
		if failure := asError(outcome.err); !failure.isBlock { // errAt decides by the whole lease whether a block is the cause
			cl.renewalFailure = failure
		}
	case !hasPassedAt(now, cl.deadline) && !hasPassedAt(now, deadline):
		if !cl.isConfirmed() {
			cl.deadline = deadline
			close(cl.confirmed)
		}
		// Responses may overtake each other, so these times only grow.
		cl.deadline, cl.renewedAt = later(cl.deadline, deadline), later(cl.renewedAt, sentAt)
		cl.lease, cl.renewalFailure, cl.needsOwnCall = outcome.lease, nil, outcome.lease < cl.grant.wanted/2
	}
}

// err returns nil while the claim is held. It compares the clock, so it is correct after a pause.
func (cl *claim) err() error { return cl.errAt(time.Now()) }

// errAt first ends the claim if its deadline has passed.
func (cl *claim) errAt(now time.Time) error {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if cl.ctx.Err() == nil && hasPassedAt(now, cl.deadline) {
		blocked := cl.client.blocks.causeOfExpiry(cl.lease)
		reason := expiryReason(blocked)
		if blocked == 0 && cl.renewalFailure != nil {
			reason += ": " + cl.renewalFailure.Message
		}
		cl.lose(reason)
		if blocked > 0 {
			// No goroutine may wait for a record under the lock.
			go cl.client.logger.Warn(cl.what+" is lost, since this process was blocked", "blocked", blocked, "error", context.Cause(cl.ctx))
		}
	}
	return context.Cause(cl.ctx)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
