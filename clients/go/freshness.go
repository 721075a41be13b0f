package hedgerow

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	// Maximum age of a synced mirror's copy.
	maxLag = 5 * time.Second
	// Maximum rate of the client's clock, relative to a node's.
	maxClockRate = 1.01
	// Age above which a baseline may hide more than a second of lag, because of that rate.
	maxBaselineAge = 100 * time.Second
)

// streamFreshness estimates when a node sent the timed responses of one feed or single stream. They may have waited in
// buffers since.
type streamFreshness struct {
	// The last response: its Elapsed, and when it was sent by the client's clock.
	elapsed time.Duration
	sentAt  time.Time
	// How late the feed's last `opened` was. It replaces a baseline that is too old.
	backlog time.Duration
}

// freshUntil records a response that has just arrived. It returns the time at which it becomes too old for a mirror.
func (f *streamFreshness) freshUntil(elapsed *durationpb.Duration) time.Time {
	now := time.Now()
	if elapsed == nil {
		return now.Add(maxLag)
	}
	sentAt := f.sentAt.Add(time.Duration(float64(elapsed.AsDuration()-f.elapsed) * maxClockRate))
	latest := now
	if elapsed.AsDuration()-f.elapsed > maxBaselineAge {
		latest = now.Add(-f.backlog)
	}
	if f.sentAt.IsZero() || sentAt.After(latest) {
		sentAt = latest
	}
	f.elapsed, f.sentAt = elapsed.AsDuration(), sentAt
	return sentAt.Add(maxLag)
}
