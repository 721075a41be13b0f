package hedgerow

import (
	"log/slog"
	"sync"
)

// outageSource is a set of the kinds of requests that an attached process makes by itself.
type outageSource uint8

const (
	attaching outageSource = 1 << iota
	renewing
	reading
	finishing
)

// outageLog logs each outage of the node once, and each kind of refusal once in an outage. An outage lasts while any
// source fails.
type outageLog struct {
	logger *slog.Logger

	mu       sync.Mutex
	failing  outageSource
	last     *Error
	refusals map[Code]bool
}

func (l *outageLog) fail(source outageSource, failure *Error) {
	l.mu.Lock()
	isNewOutage := l.failing == 0
	if isNewOutage {
		l.refusals = map[Code]bool{}
	}
	isNewRefusal := !failure.isTransient() && !l.refusals[failure.Code]
	l.failing, l.last, l.refusals[failure.Code] = l.failing|source, failure, true
	l.mu.Unlock()

	switch {
	case isNewRefusal && failure.Code == ErrClaimLost:
		l.logger.Warn("the attachment has ended: attaching again", "error", failure)
	case isNewRefusal:
		l.logger.Error("the node refuses this process: trying again", "error", failure)
	case isNewOutage:
		l.logger.Warn("the node does not respond to this process: trying again", "error", failure)
	}
}

func (l *outageLog) succeed(source outageSource) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failing &^= source
}

// lastFailure returns nil if no request has failed.
func (l *outageLog) lastFailure() *Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}
