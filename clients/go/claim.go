package hedgerow

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	// Timeout of a release. After half a default lease, a release would save the waiters little.
	releaseTimeout = 5 * time.Second
	// Timeout of the release of a claim that was lost or never confirmed. It has probably ended, and the node may be gone.
	lostReleaseTimeout = 500 * time.Millisecond
)

// grant is a node's response to an acquisition, with the calls that renew and release it.
type grant struct {
	// Fencing token of a lock, or owner of a permit.
	id string
	// Name of the lock. Empty for a permit.
	lock string
	// The grant lasts for lease from sentAt, the time at which its request was sent.
	lease  time.Duration
	sentAt time.Time
	// Claims of the same kind can share a request of shared, in which renewal names this one. If shared is nil, the claim
	// always makes its own calls.
	kind   string
	shared *sharedRenewals
	// The lease that a lock has asked for. A retried acquisition gets only its rest, which may end before a group's next request.
	wanted  time.Duration
	renewal proto.Message
	// One attempt of the claim's own call.
	renew   func(context.Context, *endpoint) (leaseResponse, error)
	release func(context.Context) error
}

type leaseResponse interface{ GetLease() *durationpb.Duration }

// claim is a lock, permit or attempt of a schedule or activity that this client renews until it is released or lost.
type claim struct {
	client *Client
	what   string
	grant  grant
	// Ends with the claim. Its cause is the reason.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// Ends with ctx, and when a closing client interrupts the work, while the renewals continue.
	workCtx   context.Context
	interrupt context.CancelCauseFunc
	// Whether the program works under the claim: it has passed a function, or taken the context.
	hasWork atomic.Bool
	// Closes when the lease is first known to be valid.
	confirmed chan struct{}
	// The claim's own renewals in progress, and their context.
	ownCalls   sync.WaitGroup
	callCtx    context.Context
	abortCalls context.CancelFunc
	// Whether endOnce was called. ended closes when its first call returns.
	isEnding atomic.Bool
	ended    chan struct{}

	// The group that renews the claim, or nil after its end. The renewer's mutex guards it.
	group *renewalGroup
	// Number of open requests that name the claim, in any group. The renewer's mutex guards it.
	openRenewals int

	// A change of the fields below needs both this mutex and the renewer's. So work that checks its context needs only this one.
	mu    sync.Mutex
	lease time.Duration
	// End of the claim. Before the confirmation: the end of the wait for it.
	deadline time.Time
	// Time at which the last successful request was sent. An unconfirmed claim has none, so its renewal is due at once.
	renewedAt time.Time
	// The error of the last renewal that has failed without a block of this process. nil after a success.
	renewalFailure *Error
	// Whether the next renewal must be the claim's own call: to confirm the grant, to get a whole lease, or to learn why a
	// shared request has left it out.
	needsOwnCall bool
}

// newClaim returns a claim that is neither confirmed nor renewed yet.
func (c *Client) newClaim(what string, g grant, now time.Time) *claim {
	cl := &claim{client: c, what: what, grant: g, confirmed: make(chan struct{}), ended: make(chan struct{}), lease: g.lease}
	cl.ctx, cl.cancel = context.WithCancelCause(context.Background())
	cl.workCtx, cl.interrupt = context.WithCancelCause(cl.ctx)
	cl.callCtx, cl.abortCalls = context.WithCancel(context.Background())
	cl.deadline, cl.needsOwnCall = now.Add(g.lease), true
	return cl
}

// hold is like confirm, for a grant of which the caller knows that at least half of the lease is left.
func (c *Client) hold(what string, g grant) *claim {
	now := time.Now()
	cl := c.newClaim(what, g, now)
	cl.apply(renewalOutcome{lease: g.lease}, g.sentAt, now)
	c.claims.Store(cl, nil)
	c.renewer.add(cl)
	return cl
}

// confirm returns when a grant's lease is known to be valid. If the grant is lost or ctx ends before that, it
// releases the grant. The caller must be in c.waits or c.jobs.
func (c *Client) confirm(ctx context.Context, what string, g grant) (*claim, error) {
	now := time.Now()
	cl := c.newClaim(what, g, now)
	// After a longer wait the lease is uncertain, and a renewal must confirm it.
	if !hasPassedAt(now, g.sentAt.Add(cl.leaseOver(8))) {
		cl.apply(renewalOutcome{lease: g.lease}, g.sentAt, now)
	}
	c.renewer.add(cl)
	select {
	case <-cl.confirmed:
	case <-cl.ctx.Done():
	case <-ctx.Done():
	}
	err := cl.err()
	if ctx.Err() != nil {
		err = contextError(ctx, what, nil)
	}
	if err != nil {
		cl.releaseUnconfirmed(ctx)
		return nil, err
	}
	c.claims.Store(cl, nil)
	cl.forgetIfLost()
	return cl, nil
}

// releaseUnconfirmed waits for the release only until ctx ends, since the node may be silent. Close waits for its end.
func (cl *claim) releaseUnconfirmed(ctx context.Context) {
	c, released := cl.client, make(chan struct{})
	forget := c.markCanceled(cl.what)
	c.waits.join()
	go func() {
		defer c.waits.leave()
		defer close(released)
		cl.release()
		time.AfterFunc(canceledQueuedTime, forget)
	}()
	await(ctx, released)
}

// workErr is like err, and also reports an interruption. cl is nil in a zero Held or Permit.
func (cl *claim) workErr() error {
	if cl == nil {
		return nil
	}
	return cmp.Or(cl.err(), context.Cause(cl.workCtx))
}

func (cl *claim) lose(reason string) {
	cl.cancel(newError(ErrClaimLost, nil, "%s is lost: %s", cl.what, reason))
	cl.forgetIfLost()
}

// forgetIfLost removes a lost claim from the client, since the program need not release it.
func (cl *claim) forgetIfLost() {
	if errors.Is(context.Cause(cl.ctx), ErrClaimLost) {
		cl.client.claims.Delete(cl)
	}
}

func (cl *claim) release() { cl.end(cl.releasedError()) }

func (cl *claim) releasedError() error {
	return &Error{Code: ErrCanceled, Message: cl.what + " is released"}
}

// end ends the claim's contexts with this reason, then releases it at a node.
func (cl *claim) end(reason error) {
	cl.endOnce(func() {
		defer cl.client.claims.Delete(cl)
		wasHeld := cl.err() == nil
		cl.cancel(reason)
		cl.client.renewer.remove(cl)
		// A later call of its own would acquire a permit again. A shared request never acquires.
		abort := time.AfterFunc(cl.leaseOver(4), cl.abortCalls)
		cl.ownCalls.Wait()
		abort.Stop()
		cl.client.releaseGrant(cl.what, cl.grant, wasHeld)
	})
}

// endOnce is like Do of sync.Once. Later callers wait on a channel, since a test's simulated time stands still while a
// goroutine waits for a mutex.
func (cl *claim) endOnce(end func()) {
	if cl.isEnding.Swap(true) {
		<-cl.ended
		return
	}
	defer close(cl.ended)
	end()
}

// releaseGrant releases a grant at a node. It only logs a failure, and only if the grant was still held.
func (c *Client) releaseGrant(what string, g grant, isHeld bool) {
	timeout := lostReleaseTimeout
	if isHeld {
		timeout = releaseTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := g.release(ctx); err != nil && isHeld {
		c.logger.Warn(what+" was not released: it is free when its lease expires", "error", err)
	}
}

// bind returns a child of ctx that also ends with the claim.
func (cl *claim) bind(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stopFollowing := context.AfterFunc(cl.ctx, func() { cancel(context.Cause(cl.ctx)) })
	return claimContext{ctx, cancel, cl}, func(cause error) { stopFollowing(); cancel(cause) }
}

// context returns the context for work under the claim. From then on Close waits for that work.
func (cl *claim) context() context.Context {
	if cl == nil {
		return context.Background()
	}
	cl.hasWork.Store(true)
	return claimContext{cl.workCtx, cl.interrupt, cl}
}

// run calls work, then releases the claim. A loss before work has returned is an error.
func (cl *claim) run(ctx context.Context, work func(context.Context) error) error {
	defer cl.release()
	cl.hasWork.Store(true)
	if cl.client.jobsEnded.Err() != nil {
		return closedError()
	}
	ctx, stop := untilStopped(ctx, cl.client.jobsEnded)
	defer stop()
	ctx, cancel := cl.bind(ctx)
	defer cancel(nil)
	err := usableError(work(ctx))
	ended := cl.err()
	switch {
	case ended == nil || errors.Is(ended, ErrCanceled): // work itself may release the claim
		return err
	case err == nil || err == context.Canceled || errors.Is(ended, err):
		return ended
	}
	return errors.Join(ended, err)
}
