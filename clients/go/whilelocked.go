package hedgerow

import (
	"context"
	"errors"
	"time"
)

// Pauses of WhileLocked after a failed acquisition. That call has made its own quick retries already.
const initialLockBackoff, maxLockBackoff = time.Second, 10 * time.Second

// Minimum time between two releases of its lock by a task that keeps failing. If the task fails in all processes, the lock
// must not circle among them.
const yieldInterval = 5 * time.Minute

// WhileLocked runs task in one process at a time: the one that holds the lock. It keeps the lock when task returns nil,
// and calls a failed task again after a pause. A failure ends the context of its attempt. After five failures in a row
// it releases the lock for other waiters, at most once in five minutes. After a loss it waits for task to return, then
// for the lock.
//
// WhileLocked blocks, and continues through outages. It returns nil after ctx has ended or the client has closed. It
// returns and logs an error if its arguments or token are refused before it has held the lock. It logs warnings and
// waits while the name is outside the token's scope.
func (c *Client) WhileLocked(ctx context.Context, name string, task func(context.Context, Held) error, options ...LockOption) error {
	if failure := c.failPureStep(); failure != nil {
		return failure
	}
	if task == nil {
		return usageError("WhileLocked: task is nil: give a function")
	}
	ctx, stop := untilStopped(ctx, c.closing)
	defer stop()
	logger := c.logger.With("lock", name)
	t := &lockedTask{heldTask: heldTask{task: task, logger: logger, work: &c.programWork, total: &c.taskFailures.lock}}
	t.mayYield = func() bool { return !time.Now().Before(t.mayYieldAt) }
	failedAcquisitions := 0
	for {
		t.hasYielded = false
		err := c.WithLock(ctx, name, t.runWhileHeld, options...)
		switch {
		case hasEnded(ctx) || c.closing.Err() != nil:
			return nil
		case t.hasYielded:
			t.mayYieldAt, failedAcquisitions = time.Now().Add(yieldInterval), 0
			t.pause(ctx)
		case err == nil: // the task has released the lock
		case errors.Is(err, ErrClaimLost):
			logger.Warn("a task has lost its lock: waiting for it again", "error", err)
			failedAcquisitions = 0
		case !t.hasHeld && asError(err).needsCorrection() && !asError(err).isOutsideScope():
			logger.Error("a task's lock was refused, and the task does not run", "error", err)
			return err
		default:
			logger.Warn("a task cannot acquire its lock: trying again", "error", err)
			sleep(ctx, backoff(failedAcquisitions, initialLockBackoff, maxLockBackoff))
			failedAcquisitions++
		}
	}
}

// lockedTask is the task of one call of WhileLocked, across all acquisitions of its lock.
type lockedTask struct {
	heldTask
	// Whether any acquisition has succeeded. A later refusal is then no mistake in the arguments.
	hasHeld bool
	// Whether the task has given the last acquisition up, since it keeps failing.
	hasYielded bool
	// Earliest time at which the task may do that again.
	mayYieldAt time.Time
}

// runWhileHeld repeats the task until it returns nil, and then keeps the lock until ctx ends. It returns earlier if the
// task yields.
func (t *lockedTask) runWhileHeld(ctx context.Context, held Held) error {
	t.hasHeld = true
	holding := childOf(ctx)
	defer holding.cancel(nil)
	release := func() {
		released := held.claim.releasedError()
		holding.cancel(released)
		held.claim.interrupt(released)
	}
	held.release = &release
	t.hasYielded = t.repeat(holding, held)
	if t.hasYielded {
		t.logger.Warn("a task keeps failing: releasing its lock for other waiters")
		return nil
	}
	<-holding.Done()
	t.pauses = 0
	return nil
}
