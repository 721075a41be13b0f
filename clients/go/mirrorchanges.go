package hedgerow

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// undeliveredChanges has the changes that a mirror's function has not handled yet, one for each key.
type undeliveredChanges struct {
	// Held during each call of the function.
	mu      sync.Mutex
	waiting map[string]Change
	// Keys of the calls that have failed since the last success. Such a call may have handled some of them.
	failedKeys map[string]bool
}

// notify passes changes to onChange. After a failed call they join its changes, and wait for the back-off.
func (m *Mirror) notify(changes []Change) {
	u := &m.undelivered
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.waiting != nil {
		u.merge(changes)
	} else if !m.callOnChange(slices.Clone(changes)) {
		u.waiting, u.failedKeys = map[string]Change{}, map[string]bool{}
		u.merge(changes)
		u.markFailed()
		go func() {
			for failures := 0; sleep(m.ctx, backoff(failures, initialMirrorBackoff, maxMirrorBackoff)) && !m.notifyAgain(); {
				failures++
			}
		}()
	}
}

// notifyAgain reports whether onChange has handled the waiting changes.
func (m *Mirror) notifyAgain() bool {
	u := &m.undelivered
	u.mu.Lock()
	defer u.mu.Unlock()
	if !m.callOnChange(slices.SortedFunc(maps.Values(u.waiting), compareKeys)) {
		u.markFailed()
		return false
	}
	u.waiting, u.failedKeys = nil, nil
	return true
}

// callOnChange reports whether the call has succeeded.
func (m *Mirror) callOnChange(changes []Change) bool {
	err := callInGoroutine(m.logger, "OnChange", func() error { return m.onChange(changes) })
	if err == nil {
		return true
	}
	failure := newError(ErrHandlerFailed, err, "Mirror: the function for changes has failed: %v", err)
	m.logger.Warn("a mirror's function for changes has failed: trying again", "error", err)
	if m.onError != nil {
		m.reports.add(func() { notifyInGoroutine(m.logger, "OnError", func() { m.onError(failure) }) })
	}
	return false
}

func (u *undeliveredChanges) merge(changes []Change) {
	for _, change := range changes {
		previous := change.Previous
		if earlier, found := u.waiting[change.Key]; found {
			previous = earlier.Previous
		}
		switch {
		case previous != nil || change.Entry != nil:
			u.waiting[change.Key] = Change{Key: change.Key, Entry: change.Entry, Previous: previous}
		case u.failedKeys[change.Key]:
			u.waiting[change.Key] = change
		default: // the function has never seen this key
			delete(u.waiting, change.Key)
		}
	}
}

func (u *undeliveredChanges) markFailed() {
	for key := range u.waiting {
		u.failedKeys[key] = true
	}
}

func compareKeys(a, b Change) int { return strings.Compare(a.Key, b.Key) }
