package hedgerow

import (
	"log/slog"
	"sync"
)

// failureFilter has the kinds of one outage's failures. The zero value is empty.
type failureFilter map[string]bool

// admit reports whether a failure is the first of its kind, and so worth a log line. The kinds are each refusal, a limit,
// and all other transient failures together.
func (f *failureFilter) admit(failure *Error) bool {
	kind := string(failure.Code)
	if failure.isTransient() && failure.Code != ErrOverloaded {
		kind = "transient"
	}
	if *f == nil {
		*f = failureFilter{}
	}
	isNew := !(*f)[kind]
	(*f)[kind] = true
	return isNew
}

// outageSource is a set of the kinds of requests that an attached process makes by itself.
type outageSource uint8

const (
	attaching outageSource = 1 << iota
	renewing
	reading
	finishing
	detaching
)

// outageLog logs each outage of the node once, and each kind of refusal or limit once in an outage. An outage lasts
// while any source fails.
type outageLog struct {
	logger *slog.Logger

	mu      sync.Mutex
	failing outageSource
	last    *Error
	filter  failureFilter
}

func (l *outageLog) fail(source outageSource, failure *Error) {
	if failure.isBlock && failure.Code != ErrClaimLost { // no outage of the node
		l.logger.Debug("a request has ended while this process was blocked", "error", failure)
		return
	}
	l.mu.Lock()
	if l.failing == 0 {
		l.filter = nil
	}
	shouldLog := l.filter.admit(failure)
	l.failing, l.last = l.failing|source, failure
	l.mu.Unlock()

	switch {
	case !shouldLog:
	case failure.isBlock:
		l.logger.Warn("the attachment has expired while this process was blocked: attaching again", "error", failure)
	case failure.Code == ErrClaimLost:
		l.logger.Warn("the attachment has ended: attaching again", "error", failure)
	case failure.Code == ErrOverloaded:
		l.logger.Warn("the node is overloaded, and refuses this process: trying again", "error", failure)
	case !failure.isTransient():
		l.logger.Error("the node refuses this process: trying again", "error", failure)
	default:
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
