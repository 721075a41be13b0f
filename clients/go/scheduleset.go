package hedgerow

import (
	"context"
	"sync"
	"time"
)

const (
	// Maximum schedules in one AwaitRuns, and attempts in one RenewRuns.
	maxSharedRuns = 250
	// Time by which a schedule's AwaitRuns is delayed, to collect other schedules that can share the request.
	runCollectTime = 100 * time.Millisecond
	// Maximum attempts that are being started at once, and maximum outcomes that are being reported.
	maxRunCalls = 32
	// Time between the starts of two attempts while the renewals of running attempts are slow.
	slowStartInterval = 250 * time.Millisecond
	// A RenewRuns that takes at least this long is slow. That is half of the interval between two renewals.
	slowRunRenewalTime = 500 * time.Millisecond
	// Time for which the renewals count as slow after a slow one. Each running attempt is renewed again within it.
	slowRunRenewalsFor = 2 * time.Second
)

// scheduleSet holds the running schedules of a client, with the requests that they share, and the limits on concurrent
// starts of attempts and reports of outcomes. Without the limits, thousands of due schedules would open a connection
// each. A job counts towards no limit while it runs, so a long job delays no other.
type scheduleSet struct {
	waits            runWaits
	starts, finishes callLimit

	mu              sync.Mutex
	byName          map[string]map[*schedule]context.Context
	slowUntil       time.Time
	nextSlowStartAt time.Time
}

func newScheduleSet(c *Client) *scheduleSet {
	return &scheduleSet{
		waits:  runWaits{client: c, unsent: map[*runWaiter]bool{}},
		starts: make(callLimit, maxRunCalls), finishes: make(callLimit, maxRunCalls),
		byName: map[string]map[*schedule]context.Context{},
	}
}

// add adds s, unless another schedule has the same name. A schedule whose context has ended does not count, since it
// starts no further job.
func (set *scheduleSet) add(ctx context.Context, s *schedule) (isAdded bool) {
	set.mu.Lock()
	defer set.mu.Unlock()
	for _, otherCtx := range set.byName[s.name] {
		if !hasEnded(otherCtx) && !hasEnded(ctx) {
			return false
		}
	}
	if set.byName[s.name] == nil {
		set.byName[s.name] = map[*schedule]context.Context{}
	}
	set.byName[s.name][s] = ctx
	return true
}

func (set *scheduleSet) remove(s *schedule) {
	set.mu.Lock()
	defer set.mu.Unlock()
	if delete(set.byName[s.name], s); len(set.byName[s.name]) == 0 {
		delete(set.byName, s.name)
	}
}

// enterStart waits until the client may start another attempt. It returns false if ctx ends first. After true, the
// caller must call set.starts.leave.
func (set *scheduleSet) enterStart(ctx context.Context) bool {
	select {
	case set.starts <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	if hasEnded(ctx) || (set.hasSlowRenewals() && !sleep(ctx, set.slowStartDelay())) {
		set.starts.leave()
		return false
	}
	return true
}

// measureRenewal notes the end of a RenewRuns, also of a failed one.
func (set *scheduleSet) measureRenewal(sentAt time.Time) {
	set.mu.Lock()
	defer set.mu.Unlock()
	if time.Since(sentAt) >= slowRunRenewalTime {
		set.slowUntil = time.Now().Add(slowRunRenewalsFor)
	}
}

// hasSlowRenewals reports whether a RenewRuns was slow recently. The client then starts fewer attempts, since each further
// attempt needs renewals too, and all leases could expire.
func (set *scheduleSet) hasSlowRenewals() bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	return time.Now().Before(set.slowUntil)
}

func (set *scheduleSet) slowStartDelay() time.Duration {
	set.mu.Lock()
	defer set.mu.Unlock()
	delay := max(0, time.Until(set.nextSlowStartAt)) + slowStartInterval
	set.nextSlowStartAt = time.Now().Add(delay)
	return delay
}
