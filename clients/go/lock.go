package hedgerow

import (
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	pb "hedgerow/hedgerowv1"
)

// Default lease of a lock. Its holder outlasts the fail-over of a leader, and a crashed holder is replaced soon.
const defaultLease = 10 * time.Second

// Pauses of WhileLocked after a failed acquisition. That call has made its own quick retries already.
const initialLockBackoff, maxLockBackoff = time.Second, 10 * time.Second

// Minimum time between two releases of its lock by a task that keeps failing.
const yieldInterval = 5 * time.Minute

// Held is a lock that this client has acquired, and renews until it is released or lost. For an [AttachedNode] it is also
// the leadership, or the ownership of a key.
//
// A unit test can pass the zero value to a job: its Context never ends, and its Err is nil. Nodes refuse it as a [Fence].
type Held struct {
	Name string
	// Fencing token: a decimal number that grows with each holder. [Fence] sends it with a write.
	Token string

	// At most one is set.
	claim *claim
	grant *attachedGrant
	// For the argument of a task: the context of its attempt.
	attempt *claimContext
}

// Context ends when the lock is released, and when it is lost, before another process can have it. Its cause is the
// error of [Held.Err]. It also ends when the client closes: [Client.Close] then waits for [Held.Release]. For the Held
// of a task it also ends when that attempt fails.
func (h Held) Context() context.Context {
	if h.attempt != nil {
		return *h.attempt
	}
	if h.grant != nil {
		return h.grant.context()
	}
	return h.claim.context()
}

// Err returns nil while the lock is held, and [ErrClaimLost] after a loss. It is correct right after a pause of the
// process.
func (h Held) Err() error {
	if h.attempt != nil {
		return causeOf(h.attempt)
	}
	if h.grant != nil {
		return h.grant.err()
	}
	return h.claim.workErr()
}

// Release releases the lock. It is idempotent, and does nothing for the zero value that a failed call returns.
// A failure is only logged, since the lease ends by itself. It does not release the leadership or a key.
func (h Held) Release() {
	if h.claim != nil {
		h.claim.release()
	}
}

// loseFenced ends the lock or grant whose fence the database has refused. A Held that the program has built from a name
// and a token ends it too.
func (c *Client) loseFenced(fence Held) {
	const reason = "another caller has taken it"
	switch {
	case fence.claim != nil:
		fence.claim.lose(reason)
	case fence.grant != nil:
		fence.grant.lose(reason)
	default:
		for each := range c.claims.Range {
			if cl := each.(*claim); cl.grant.lock == fence.Name && cl.grant.id == fence.Token {
				cl.lose(reason)
			}
		}
		if c.grants == nil {
			return
		}
		if g := c.grants.findFence(fence.Name, fence.Token); g != nil {
			g.lose(reason)
		}
	}
}

// LockOption configures a lock.
type LockOption func(*lockOptions)

type lockOptions struct {
	lease time.Duration
	label string
}

// Lease sets the time for which a lock stays locked after its holder has crashed: minimum 1 second, default 10 seconds.
// All users of a lock must give the same lease.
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

// WhileLocked runs task in one process at a time: the one that holds the lock. It keeps the lock when task returns nil,
// and calls a failed task again after a pause. A failure ends the context of its attempt. After five failures in a row
// it releases the lock for other waiters, at most once in five minutes. After a loss it waits for task to return, then
// for the lock.
//
// WhileLocked blocks, and continues through outages. It returns nil after ctx has ended or the client has closed. It
// returns and logs an error if its arguments or token are refused before it has held the lock.
func (c *Client) WhileLocked(ctx context.Context, name string, task func(context.Context, Held) error, options ...LockOption) error {
	logger := c.logger.With("lock", name)
	if task == nil {
		return usageError("WhileLocked: task is nil: give a function")
	}
	ctx, stop := untilStopped(ctx, c.closing)
	defer stop()
	var (
		hasHeld, yields bool
		mayYieldAt      time.Time
	)
	running := heldTask{task: task, logger: logger, total: &c.taskFailures.lock, mayYield: func() bool { return !time.Now().Before(mayYieldAt) }}
	runWhileHeld := func(ctx context.Context, held Held) error {
		hasHeld = true
		if yields = running.repeat(ctx, held); yields {
			logger.Warn("a task keeps failing: releasing its lock for other waiters")
		} else {
			<-ctx.Done()
			running.pauses = 0
		}
		return nil
	}
	for failures := 0; ; yields = false {
		err := c.WithLock(ctx, name, runWhileHeld, options...)
		switch {
		case hasEnded(ctx) || c.closing.Err() != nil:
			return nil
		case yields:
			mayYieldAt, failures = time.Now().Add(yieldInterval), 0
			running.pause(ctx)
		case err == nil: // the task has released the lock
		case errors.Is(err, ErrClaimLost):
			logger.Warn("a task has lost its lock: waiting for it again", "error", err)
			failures = 0
		case !hasHeld && asError(err).needsCorrection():
			logger.Error("a task's lock was refused, and the task does not run", "error", err)
			return err
		default:
			logger.Warn("a task cannot acquire its lock: trying again", "error", err)
			sleep(ctx, backoff(failures, initialLockBackoff, maxLockBackoff))
			failures++
		}
	}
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

	claim, err := c.acquire(ctx, what, waits, func(ctx context.Context, p policy, waited time.Duration, waitID string) (grant, error) {
		sentAt := time.Now()
		response, err := call(ctx, c, p, api.AcquireLock, &pb.AcquireLockRequest{
			Name: name, LeaseMs: leaseMs, Label: &settings.label, Wait: durationpb.New(p.wait), Waited: durationpb.New(waited),
			WaitId: &waitID,
		})
		token := response.GetToken()
		return grant{
			id: token, lock: name, lease: response.GetLease().AsDuration(), sentAt: sentAt,
			renew: func(ctx context.Context) (time.Duration, error) {
				response, err := call(ctx, c, holding, api.AcquireLock, &pb.AcquireLockRequest{Name: name, LeaseMs: leaseMs, Token: token})
				return response.GetLease().AsDuration(), err
			},
			release: func(ctx context.Context) error {
				_, err := call(ctx, c, holding, api.ReleaseLock, &pb.ReleaseLockRequest{Name: name, Token: token})
				return err
			},
		}, err
	})
	if err != nil {
		return Held{}, err
	}
	return Held{Name: name, Token: claim.grant.id, claim: claim}, nil
}
