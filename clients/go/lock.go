package hedgerow

import (
	"context"
	"crypto/rand"
	"math"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// Default lease of a lock. Its holder outlasts the failover of a leader, and a crashed holder is replaced soon.
const defaultLease = 10 * time.Second

// LockOption configures a lock.
type LockOption func(*lockOptions)

type lockOptions struct {
	lease time.Duration
	label string
}

// Lease sets the time for which a lock stays locked after its holder has crashed: minimum 1 second, default 10 seconds.
// A takeover waits for the holder's lease, or for this one if it is longer.
func Lease(lease time.Duration) LockOption { return func(t *lockOptions) { t.lease = lease } }

// Label sets the holder's name that operators see. Default: HOST/PID.
func Label(label string) LockOption { return func(t *lockOptions) { t.label = label } }

// Lock waits for a lock. ctx limits only the wait. The wait fails if no node responds within the client's timeout; once
// one has, it continues through any outage.
func (c *Client) Lock(ctx context.Context, name string, options ...LockOption) (Held, error) {
	return c.lock(ctx, name, true, options)
}

// TryLock acquires a lock without waiting. It fails with [ErrTaken] if another caller holds the lock.
func (c *Client) TryLock(ctx context.Context, name string, options ...LockOption) (Held, error) {
	return c.lock(ctx, name, false, options)
}

// WithLock waits for a lock, calls work, and releases the lock when work has returned. The context of work ends with
// ctx, and when the lock is lost or the client closes. WithLock returns the error of work, and [ErrClaimLost] if the
// lock was lost before work returned.
func (c *Client) WithLock(ctx context.Context, name string, work func(context.Context, Held) error, options ...LockOption) error {
	if work == nil {
		return usageError("WithLock: work is nil: give a function")
	}
	held, err := c.Lock(ctx, name, options...)
	if err != nil {
		return err
	}
	return held.claim.run(ctx, func(ctx context.Context) error { return work(ctx, held) })
}

func (c *Client) lock(ctx context.Context, name string, waits bool, options []LockOption) (Held, error) {
	what := "lock " + strconv.Quote(name)
	settings := lockOptions{lease: defaultLease, label: c.worker}
	for _, option := range options {
		option(&settings)
	}
	if settings.lease < time.Second || settings.lease.Milliseconds() > math.MaxInt32 {
		return Held{}, usageError("%s: the Lease is %v: give 1 second to 24 days, such as 10*time.Second", what, settings.lease)
	}
	leaseMs := uint32(settings.lease.Milliseconds())
	holding := policy{what: what, allowedInClose: true}
	// All requests until a grant have the same id, so a retry gets the grant of a lost response.
	acquisitionID := rand.Text()

	claim, err := c.acquire(ctx, what, waits, func(ctx context.Context, p policy, waited time.Duration, ids waitIDs) (grant, error) {
		sentAt := time.Now()
		response, err := call(ctx, c, p, api.AcquireLock, &pb.AcquireLockRequest{
			Name: name, LeaseMs: leaseMs, Label: &settings.label, Wait: durationpb.New(p.wait), Waited: durationpb.New(waited),
			WaitId: &ids.current, NextWaitId: ids.next, AcquisitionId: proto.String(acquisitionID),
		})
		if err == nil {
			acquisitionID = rand.Text()
		}
		token := response.GetToken()
		g := c.lockGrant(&pb.AcquireLockRequest{Name: name, LeaseMs: leaseMs, Token: token}, response.GetLease().AsDuration(), sentAt)
		g.release = func(ctx context.Context) error {
			_, err := call(ctx, c, holding, api.ReleaseLock, &pb.ReleaseLockRequest{Name: name, Token: token})
			return err
		}
		return g, err
	})
	if err != nil {
		return Held{}, err
	}
	return Held{Name: name, Token: claim.grant.id, claim: claim}, nil
}

// lockGrant returns the grant of the lock that this request renews. The caller adds its release.
func (c *Client) lockGrant(renewal *pb.AcquireLockRequest, lease time.Duration, sentAt time.Time) grant {
	wanted := time.Duration(renewal.LeaseMs) * time.Millisecond
	return grant{
		id: renewal.Token, lock: renewal.Name, lease: lease, sentAt: sentAt,
		kind: "lock for " + wanted.String(), renewal: renewal, shared: c.claimRenewals, wanted: wanted,
		renew: func(ctx context.Context, e *endpoint) (leaseResponse, error) { return e.api.AcquireLock(ctx, renewal) },
	}
}
