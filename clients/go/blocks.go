package hedgerow

import (
	"fmt"
	"sync"
	"time"
)

const (
	blockCheckInterval = 250 * time.Millisecond
	// A timer that is later than this shows a block.
	minBlock = 500 * time.Millisecond
	// Time after its end for which a block explains a missed deadline. A claim notices its loss within maxCheckInterval.
	blockMemory = maxCheckInterval + blockCheckInterval
)

// blockDetector notices by a late timer that this process has not run: it was stopped, suspended or without a processor.
// The timer runs only while the client has a lease.
type blockDetector struct {
	mu    sync.Mutex
	timer *time.Timer
	// Time of the next check. Zero while the timer does not run.
	dueAt time.Time
	// The checks end after this time.
	until time.Time
	// The last block.
	duration time.Duration
	endedAt  time.Time
}

// watchFor keeps the checks running for at least this time.
func (d *blockDetector) watchFor(duration time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if until := time.Now().Add(duration); until.After(d.until) {
		d.until = until
	}
	if d.dueAt.IsZero() {
		d.scheduleLocked()
	}
}

func (d *blockDetector) scheduleLocked() {
	d.dueAt = time.Now().Add(blockCheckInterval)
	if d.timer == nil {
		d.timer = time.AfterFunc(blockCheckInterval, d.check)
	} else {
		d.timer.Reset(blockCheckInterval)
	}
}

func (d *blockDetector) check() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.measureLocked()
	if d.dueAt = (time.Time{}); time.Now().Before(d.until) {
		d.scheduleLocked()
	}
}

func (d *blockDetector) measureLocked() {
	if d.dueAt.IsZero() {
		return
	}
	// The monotonic clock stands still while the machine is suspended.
	now := time.Now()
	if late := max(now.Sub(d.dueAt), now.Round(0).Sub(d.dueAt)); late >= minBlock {
		d.duration, d.endedAt = late, now
	}
}

// recent returns the duration of a block that has just ended, or 0. The block may have been blockCheckInterval longer.
func (d *blockDetector) recent() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.measureLocked() // after a block, other goroutines may run before the timer
	if time.Since(d.endedAt) > blockMemory {
		return 0
	}
	return d.duration
}

// causeOfMissed returns the duration of the block that explains why a response has missed this deadline, or 0. It also
// works without the timer, by how late the deadline is noticed.
func (d *blockDetector) causeOfMissed(deadline time.Time) time.Duration {
	if late := time.Since(deadline); late >= minBlock {
		return max(late, d.recent())
	}
	return d.recent()
}

// blockedText has the problem and the fix for a block of this duration.
func blockedText(duration time.Duration) string {
	return fmt.Sprintf("this process was blocked for %v: check for SIGSTOP, a debugger, a suspend or a CPU limit",
		duration.Round(100*time.Millisecond))
}

// expiryReason says why a lease has run out. blocked is the result of blockDetector.recent.
func expiryReason(blocked time.Duration) string {
	if blocked == 0 {
		return "not renewed in time"
	}
	return "not renewed in time, since " + blockedText(blocked)
}
