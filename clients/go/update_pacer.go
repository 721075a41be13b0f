package hedgerow

import (
	"maps"
	"sync"
	"time"
)

const (
	// Rest for each unit of time that a successful read and write took.
	restRatioAlone, restRatioContended = 0.1, 3.0
	// Rest is taken in pauses that are long enough for a slower process's back-off, read and write.
	minUpdatePause, maxUpdatePause = 100 * time.Millisecond, 200 * time.Millisecond
	// Time for which a key counts as contended after another process has written it.
	contendedTime = 2 * time.Second
)

// updatePacer makes a process that updates a key without a break pause for other processes. Back-off alone would starve
// them: a slower process loses every race, and the winner sees no conflict.
type updatePacer struct {
	mu         sync.Mutex
	lastWrites map[string]lastWrite
	sweepAt    time.Time
}

type lastWrite struct {
	version        string
	contendedUntil time.Time
	// The time at which the process has had all its rest, if it writes no more.
	restedAt time.Time
}

// pause is the time to wait before the next update of the key.
func (p *updatePacer) pause(key string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rest := time.Until(p.lastWrites[key].restedAt); rest >= minUpdatePause {
		return rest
	}
	return 0
}

// recordWrite records a write that replaced the version previous. Its read began at startedAt.
func (p *updatePacer) recordWrite(key, previous, version string, startedAt time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.sweep(now)
	last, isKnown := p.lastWrites[key]
	if isKnown && last.version != previous {
		last.contendedUntil = now.Add(contendedTime)
	}
	ratio := restRatioAlone
	if now.Before(last.contendedUntil) {
		ratio = restRatioContended
	}
	rest := max(0, last.restedAt.Sub(startedAt)) + time.Duration(float64(now.Sub(startedAt))*ratio)
	p.lastWrites[key] = lastWrite{version, last.contendedUntil, now.Add(min(rest, maxUpdatePause))}
}

func (p *updatePacer) sweep(now time.Time) {
	if now.Before(p.sweepAt) {
		return
	}
	p.sweepAt = now.Add(contendedTime)
	if p.lastWrites == nil {
		p.lastWrites = map[string]lastWrite{}
	}
	maps.DeleteFunc(p.lastWrites, func(_ string, last lastWrite) bool { return now.Sub(last.restedAt) > contendedTime })
}
