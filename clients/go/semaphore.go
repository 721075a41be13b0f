package hedgerow

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// Semaphore limits the number of holders in the whole cluster.
type Semaphore struct {
	client *Client
	name   string
	limit  int
}

// Permit is one unit of a [Semaphore], which this client renews until it is released or lost. The zero
// value behaves like that of [Held].
type Permit struct {
	Semaphore, Owner string

	claim *claim
}

// Context ends when the permit is released, and when it is lost, before another process can have it. It also ends when
// the client closes: [Client.Close] then waits for [Permit.Release].
func (p Permit) Context() context.Context { return p.claim.context() }

// Err returns nil while the permit is held, and [ErrClaimLost] after a loss.
func (p Permit) Err() error { return p.claim.workErr() }

// Release releases the permit. It is idempotent, and does nothing for the zero value that a failed call returns.
// A failure is only logged, since the lease ends by itself.
func (p Permit) Release() {
	if p.claim != nil {
		p.claim.release()
	}
}

// PermitOption configures a permit.
type PermitOption func(*permitOptions)

type permitOptions struct{ owner string }

// Owner names the permit's owner, who can have one permit of a semaphore: a second fails with [ErrAlreadyHeld]. Default:
// a new name for each permit, so each goroutine can have one.
func Owner(owner string) PermitOption { return func(t *permitOptions) { t.owner = owner } }

// Semaphore returns the semaphore with this name and number of permits. It makes no call.
func (c *Client) Semaphore(name string, limit int) Semaphore { return Semaphore{c, name, limit} }

// Acquire waits for a permit, as [Client.Lock] does for a lock.
func (s Semaphore) Acquire(ctx context.Context, options ...PermitOption) (Permit, error) {
	return s.acquire(ctx, true, options)
}

// TryAcquire acquires a permit without waiting. It fails with [ErrTaken] if none is free.
func (s Semaphore) TryAcquire(ctx context.Context, options ...PermitOption) (Permit, error) {
	return s.acquire(ctx, false, options)
}

// WithPermit holds a permit while work runs, as [Client.WithLock] does with a lock.
func (s Semaphore) WithPermit(ctx context.Context, work func(context.Context) error, options ...PermitOption) error {
	if work == nil {
		return usageError("WithPermit: work is nil: give a function")
	}
	permit, err := s.Acquire(ctx, options...)
	if err != nil {
		return err
	}
	return permit.claim.run(ctx, work)
}

func (s Semaphore) acquire(ctx context.Context, waits bool, options []PermitOption) (Permit, error) {
	c, what := s.client, fmt.Sprintf("semaphore %q with limit %d", s.name, s.limit)
	if s.limit < 1 || s.limit > math.MaxInt32 {
		return Permit{}, usageError("%s: give a limit from 1 to %d", what, math.MaxInt32)
	}
	limit := uint32(s.limit)
	settings := permitOptions{owner: c.worker + "/" + rand.Text()}
	for _, option := range options {
		option(&settings)
	}
	holding := policy{what: what, allowedInClose: true}
	// A retry keeps the hold, and so gets the permit of a lost response.
	nextHold := rand.Text()

	claim, err := c.acquire(ctx, what, waits, func(ctx context.Context, p policy, waited time.Duration, ids waitIDs) (grant, error) {
		hold, sentAt := nextHold, time.Now()
		response, err := call(ctx, c, p, api.AcquireSemaphore, &pb.AcquireSemaphoreRequest{
			Name: s.name, Limit: limit, Owner: settings.owner, Hold: hold, Wait: durationpb.New(p.wait), Waited: durationpb.New(waited),
			WaitId: &ids.current, NextWaitId: ids.next,
		})
		if err == nil || endsHold(asError(err)) {
			nextHold = rand.Text()
		}
		if !waits && err != nil && asError(err).isOutcomeUnknown() {
			c.releaseUnknown(ctx, what, &pb.ReleaseSemaphoreRequest{Name: s.name, Owner: settings.owner, Hold: &hold})
		}
		owner := response.GetOwner()
		renewal := &pb.AcquireSemaphoreRequest{Name: s.name, Limit: limit, Owner: owner, Hold: hold, Wait: durationpb.New(0)}
		return grant{
			id: owner, lease: response.GetLease().AsDuration(), sentAt: sentAt,
			kind: "permit", renewal: renewal, shared: c.claimRenewals,
			renew: func(ctx context.Context, e *endpoint) (leaseResponse, error) {
				return e.api.AcquireSemaphore(ctx, renewal)
			},
			release: func(ctx context.Context) error {
				_, err := call(ctx, c, holding, api.ReleaseSemaphore, &pb.ReleaseSemaphoreRequest{Name: s.name, Owner: owner, Hold: &hold})
				return err
			},
		}, err
	})
	if err != nil {
		return Permit{}, err
	}
	return Permit{Semaphore: s.name, Owner: claim.grant.id, claim: claim}, nil
}

// endsHold reports whether a node has ended the request without a grant, so the next request needs a new hold.
func endsHold(failure *Error) bool {
	switch failure.Code {
	case errNotAcquired, ErrAlreadyHeld, ErrClaimLost, ErrCanceled:
		return true
	}
	return false
}

// releaseUnknown releases in the background the permit that a try with an unknown outcome may have got. After a failure that
// permit expires.
func (c *Client) releaseUnknown(ctx context.Context, what string, request *pb.ReleaseSemaphoreRequest) {
	if !c.waits.enter() {
		return
	}
	go func() {
		defer c.waits.leave()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), canceledOpenTime)
		defer cancel()
		_, _ = call(ctx, c, policy{what: what, allowedInClose: true}, api.ReleaseSemaphore, request)
	}()
}
