package hedgerow

import (
	"sync"
	"time"
)

const (
	// Time for which hedges are limited after a useless one.
	hedgeLimitTime = 10 * time.Second
	// Minimum time between two limited hedges. A single caller's hedges are no closer.
	limitedHedgeInterval = time.Second
)

// hedgeLimit limits a client's hedges while they do not help. A node that is only slow would get each call four times.
type hedgeLimit struct {
	mu                   sync.Mutex
	limitedUntil, sentAt time.Time
}

// admit reports whether a hedge may leave now. If so, it counts the hedge.
func (l *hedgeLimit) admit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Before(l.limitedUntil) && now.Sub(l.sentAt) < limitedHedgeInterval {
		return false
	}
	l.sentAt = now
	return true
}

// record notes the end of an attempt for which a hedge was due.
func (l *hedgeLimit) record(hasHedgeWon bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limitedUntil = time.Time{}
	if !hasHedgeWon {
		l.limitedUntil = time.Now().Add(hedgeLimitTime)
	}
}
