package hedgerow

import (
	"fmt"
	"sync"
	"time"
)

const (
	// Time between two checks. A block is measured as up to this much too short.
	blockCheckInterval = 250 * time.Millisecond
	// A timer that is later than this shows a block. The timers of a healthy process are far less late.
	minBlock = 500 * time.Millisecond
	// Number of blocks that are remembered. It bounds the memory of a process that is blocked again and again.
	maxBlocks = 32
	// Time after its end for which a block explains a failed request. A deadline is checked within this time.
	blockMemory = maxCheckInterval + blockCheckInterval
)

type block struct {
	duration time.Duration
	endedAt  time.Time
}

// blockMeter notices by a late timer that this process has not run: it was stopped, suspended or without a processor.
// The timer runs only while the client has a lease.
type blockMeter struct {
	mu    sync.Mutex
	timer *time.Timer
	// Time of the next check. Zero while the timer does not run.
	dueAt time.Time
	// The checks end after this time.
	until time.Time
	// The last blocks, oldest first.
	blocks []block
}

// watchFor keeps the checks running for at least this time.
func (m *blockMeter) watchFor(duration time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if until := time.Now().Add(duration); until.After(m.until) {
		m.until = until
	}
	if m.dueAt.IsZero() {
		m.scheduleLocked()
	}
}

func (m *blockMeter) scheduleLocked() {
	m.dueAt = time.Now().Add(blockCheckInterval)
	if m.timer == nil {
		m.timer = time.AfterFunc(blockCheckInterval, m.check)
	} else {
		m.timer.Reset(blockCheckInterval)
	}
}

func (m *blockMeter) check() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measureLocked()
	m.dueAt = time.Time{}
	if time.Now().Before(m.until) {
		m.scheduleLocked()
	}
}

func (m *blockMeter) measureLocked() {
	if m.dueAt.IsZero() {
		return
	}
	// The monotonic clock stands still while the machine is suspended.
	now := time.Now()
	if late := max(now.Sub(m.dueAt), now.Round(0).Sub(m.dueAt)); late >= minBlock {
		m.blocks = append(m.blocks[max(0, len(m.blocks)+1-maxBlocks):], block{late, now})
		m.dueAt = now // counts the block once
	}
}

// endedWithin returns the total duration of the blocks that have ended within this time. Each block may have been
// blockCheckInterval longer.
func (m *blockMeter) endedWithin(period time.Duration) (total time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.measureLocked() // after a block, other goroutines may run before the timer
	for _, each := range m.blocks {
		if time.Since(each.endedAt) <= period {
			total += each.duration
		}
	}
	return total
}

// recent returns the duration of the blocks that have just ended, or 0.
func (m *blockMeter) recent() time.Duration { return m.endedWithin(blockMemory) }

// causeOfExpiry returns the duration of the blocks if they have taken a third of a lease that has just expired. Else 0.
func (m *blockMeter) causeOfExpiry(lease time.Duration) time.Duration {
	if blocked := m.endedWithin(max(lease, blockMemory)); blocked >= lease/3 {
		return blocked
	}
	return 0
}

// causeOfMissed returns the duration of the recent blocks if they have taken a third of the wait for a response, which
// has missed the deadline of this timeout. Else 0. It also works without the timer, by how late the deadline is noticed.
func (m *blockMeter) causeOfMissed(deadline time.Time, timeout time.Duration) time.Duration {
	late := time.Since(deadline)
	if blocked := max(late, m.recent()); blocked >= max(minBlock, (timeout+late)/3) {
		return blocked
	}
	return 0
}

// blockedText has the problem and the fix for a block of this duration.
func blockedText(duration time.Duration) string {
	return fmt.Sprintf("this process was blocked for %v: check for SIGSTOP, a debugger, a suspend or a CPU limit",
		duration.Round(100*time.Millisecond))
}

// expiryReason says why a lease has run out. blocked is 0 unless a block was the cause.
func expiryReason(blocked time.Duration) string {
	if blocked == 0 {
		return "not renewed in time"
	}
	return "not renewed in time, since " + blockedText(blocked)
}
