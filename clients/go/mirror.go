package hedgerow

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
	"unicode/utf8"
)

const maxPrefixBytes = 4096

// Timeout of a mirror's first copy, if the context has no deadline.
const firstCopyTimeout = 30 * time.Second

// Pauses before a mirror starts another watch, or passes failed changes again. The watch has ended only after its own quick
// retries, or with a refusal.
const initialMirrorBackoff, maxMirrorBackoff = 100 * time.Millisecond, 5 * time.Second

// Mirror is a live copy of the keys with a prefix. Its entries always form a consistent snapshot. It is safe for
// concurrent use.
type Mirror struct {
	onChange     func([]Change) error
	undelivered  undeliveredChanges
	onError      func(error)
	inBackground bool
	stop         context.CancelFunc
	ctx          context.Context
	logger       *slog.Logger
	// Runs onError.
	reports serialQueue
	// Fires at freshUntil.
	lagTimer *time.Timer

	mu      sync.RWMutex
	entries map[string]Entry // nil before the first copy
	err     *Error
	// Time at which the entries are too old, unless another batch is synced.
	freshUntil time.Time
	// The codes that onError has got since the mirror was last in sync.
	reported []Code
}

// Change is the update of one key of a [Mirror]. Entry is nil if the key was deleted, and Previous if it is new.
type Change struct {
	Key             string
	Entry, Previous *Entry
}

// MirrorOption changes a mirror.
type MirrorOption func(*Mirror)

// OnChange calls f after each update of the mirror, and for the first copy only with [InBackground]. The next update waits
// until f returns, so the mirror falls behind while f blocks.
func OnChange(f func([]Change)) MirrorOption {
	if f == nil {
		return TryOnChange(nil)
	}
	return TryOnChange(func(changes []Change) error { f(changes); return nil })
}

// TryOnChange replaces [OnChange] for a function that can fail. After an error, [OnError] gets [ErrHandlerFailed], and f gets
// the changes again after a back-off of up to 5 seconds, merged with newer ones. The mirror keeps updating meanwhile.
func TryOnChange(f func([]Change) error) MirrorOption { return func(m *Mirror) { m.onChange = f } }

// OnError calls f when the mirror loses sync, with the error of [Mirror.Err]: once for each code until it is in sync
// again. The code is [ErrStopped] when the client closes, and [Mirror.Close] causes no call. Errors before the first copy
// reach f only with [InBackground].
//
// The mirror does not wait for f. Calls do not overlap each other, but may overlap a call of [OnChange].
func OnError(f func(error)) MirrorOption { return func(m *Mirror) { m.onError = f } }

// InBackground makes [Client.Mirror] return at once, so a program can start during an outage. Until its first copy the
// mirror is empty, and [Mirror.Err] says why. A refusal, such as that of a wrong token, is logged and tried again.
func InBackground() MirrorOption { return func(m *Mirror) { m.inBackground = true } }

// Mirror returns a live copy of the keys with a prefix, once the first copy is complete, or at once with [InBackground].
// ctx limits only that wait. The mirror follows the keys until it or the client is closed.
func (c *Client) Mirror(ctx context.Context, prefix string, options ...MirrorOption) (*Mirror, error) {
	if failure := c.failPureStep(); failure != nil {
		return nil, failure
	}
	switch {
	case !utf8.ValidString(prefix):
		return nil, encodingError()
	case len(prefix) > maxPrefixBytes: // in the background no node checks it before the return
		return nil, newError(ErrTooLarge, nil, "prefix is %d bytes, the limit is %d: shorten it", len(prefix), maxPrefixBytes)
	case c.closed.Err() != nil:
		return nil, closedError()
	}
	ctx, cancel := withDefaultTimeout(ctx, firstCopyTimeout)
	defer cancel()
	m := &Mirror{logger: c.logger.With("prefix", prefix), reports: serialQueue{gate: &gate{}}}
	m.lagTimer = time.AfterFunc(never, m.checkLag)
	for _, option := range options {
		option(m)
	}
	m.ctx, m.stop = untilStopped(context.WithoutCancel(ctx), c.closed)
	opened := make(chan error, 1)
	go m.follow(c, prefix, opened)
	if !m.inBackground {
		if err := m.awaitFirstCopy(ctx, opened); err != nil {
			m.Close()
			return nil, err
		}
	}
	context.AfterFunc(m.ctx, m.reportClosedClient)
	return m, nil
}

func (m *Mirror) awaitFirstCopy(ctx context.Context, opened <-chan error) error {
	select {
	case err := <-opened:
		return err
	case <-ctx.Done():
		m.mu.RLock()
		defer m.mu.RUnlock()
		return contextError(ctx, "Mirror", m.err)
	}
}

// Get returns the entry of a key. The key includes the prefix.
func (m *Mirror) Get(key string) (entry Entry, found bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	entry, found = m.entries[key]
	return entry, found
}

// Entries returns a copy of all entries, by key.
func (m *Mirror) Entries() map[string]Entry {
	m.mu.RLock()
	defer m.mu.RUnlock()
	entries := make(map[string]Entry, len(m.entries))
	maps.Copy(entries, m.entries)
	return entries
}

// Err returns nil while the mirror is at most 5 seconds behind the cluster, and otherwise the reason. The mirror then
// keeps its last entries. Before the first copy of a mirror [InBackground] it has none.
func (m *Mirror) Err() error {
	if m.ctx.Err() != nil {
		return newError(ErrStopped, nil, "the mirror is closed")
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	switch {
	case m.err != nil:
		return m.err
	case m.entries == nil:
		return newError(ErrUnavailable, nil, "Mirror: the first copy has not arrived yet: try again soon")
	case m.hasJustGoneStale(): // the timer has not run yet, as after a pause
		return lagError()
	}
	return nil
}

// hasJustGoneStale requires m.mu.
func (m *Mirror) hasJustGoneStale() bool {
	return m.err == nil && m.entries != nil && !time.Now().Before(m.freshUntil)
}

func (m *Mirror) checkLag() {
	m.mu.Lock()
	isStale := m.hasJustGoneStale() && m.ctx.Err() == nil
	if isStale {
		m.err = lagError()
		m.report(m.err)
	}
	m.mu.Unlock()
	if isStale {
		m.logError(lagError())
	}
}

func (m *Mirror) logError(failure *Error) {
	m.logger.Warn("a mirror is out of date: trying again", "error", failure)
}

// report queues a call of onError, unless this outage has had one with the same code. It requires m.mu.
func (m *Mirror) report(failure *Error) {
	if m.onError == nil || slices.Contains(m.reported, failure.Code) {
		return
	}
	m.reported = append(m.reported, failure.Code)
	m.reports.add(func() { notifyInGoroutine(m.logger, "OnError", func() { m.onError(failure) }) })
}

// reportClosedClient is called when the mirror has ended. It reports nothing if the program has closed the mirror itself.
func (m *Mirror) reportClosedClient() {
	if !errors.Is(context.Cause(m.ctx), ErrStopped) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reported = nil // a stopping node may have caused the same code
	m.report(closedError())
}

func lagError() *Error {
	const fix = "check the node, the network and OnChange, or write less to the prefix"
	return newError(ErrUnavailable, nil, "Mirror: the copy may be more than %v old: %s", maxLag, fix)
}

// setFreshUntil requires m.mu.
func (m *Mirror) setFreshUntil(end time.Time) {
	m.freshUntil = end
	m.lagTimer.Reset(time.Until(end))
}

// Close stops following the keys. The entries stay. It always returns nil.
func (m *Mirror) Close() error {
	m.stop()
	return nil
}

// follow collects batches, and applies them whenever the watch is synced. opened gets the outcome of the first copy.
func (m *Mirror) follow(c *Client, prefix string, opened chan<- error) {
	defer m.lagTimer.Stop()
	var (
		cursor     string
		pending    = map[string]Entry{}
		isSnapshot = true
		isOpen     = m.inBackground
		failures   int
		outage     failureFilter
	)
	fail := func(failure *Error) {
		m.mu.Lock()
		isFirstFailure := m.err == nil
		m.err = failure
		if isOpen {
			m.report(failure)
		}
		m.mu.Unlock()
		// checkLag has logged an outage that began with a lag, and the watch logs a limit.
		shouldLog := outage.admit(failure) && (isFirstFailure || failure.needsCorrection())
		if isOpen && shouldLog && failure.Code != ErrOverloaded {
			m.logError(failure)
		}
	}
	receive := func(batch Batch, freshUntil time.Time) error {
		cursor = batch.Cursor
		m.collect(pending, batch)
		if batch.Outage != nil {
			fail(asError(batch.Outage))
		} else if batch.Synced {
			changes := m.apply(pending, isSnapshot, freshUntil)
			pending, isSnapshot, failures, outage = map[string]Entry{}, false, 0, nil
			if !isOpen {
				isOpen = true
				opened <- nil
			} else if len(changes) > 0 && m.onChange != nil && m.ctx.Err() == nil {
				m.notify(changes)
			}
		}
		return nil
	}
	for ; ; failures++ {
		w := prefixWatch{prefix: prefix, cursor: cursor, timed: true, onOutage: fail, neverGivesUp: m.inBackground}
		failure := asError(c.followPrefix(m.ctx, w, receive))
		if failure.Code == ErrExpired {
			cursor, pending, isSnapshot = "", map[string]Entry{}, true
		} else if !isOpen {
			opened <- failure
			return
		}
		if m.ctx.Err() != nil || c.closed.Err() != nil { // the watch may notice the client's close before m.ctx does
			return
		}
		fail(failure)
		sleep(m.ctx, backoff(failures, initialMirrorBackoff, maxMirrorBackoff))
	}
}

// collect keeps the newest version of each key in pending, which limits its size to one copy of the prefix.
func (m *Mirror) collect(pending map[string]Entry, batch Batch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, entry := range batch.Entries {
		if _, exists := m.entries[entry.Key]; entry.Deleted && !exists {
			delete(pending, entry.Key)
		} else {
			pending[entry.Key] = entry
		}
	}
	if !batch.Synced && time.Until(m.freshUntil) > maxLag {
		m.setFreshUntil(time.Now().Add(maxLag))
	}
}

// apply updates the entries in one step. A snapshot replaces all entries.
func (m *Mirror) apply(pending map[string]Entry, isSnapshot bool, freshUntil time.Time) (changes []Change) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries == nil {
		m.entries = map[string]Entry{}
	}
	if isSnapshot {
		for key := range m.entries {
			if _, stays := pending[key]; !stays {
				pending[key] = Entry{Deleted: true}
			}
		}
	}
	for key, entry := range pending {
		change := Change{Key: key}
		previous, existed := m.entries[key]
		if existed {
			change.Previous = &previous
		}
		switch {
		case entry.Deleted && existed:
			delete(m.entries, key)
		case !entry.Deleted && entry != previous:
			m.entries[key], change.Entry = entry, &entry
		default:
			continue
		}
		changes = append(changes, change)
	}
	// The margin keeps a mirror near the limit from flapping.
	if m.err == nil || time.Until(freshUntil) >= maxLag/2 {
		m.err, m.reported = nil, nil
		m.setFreshUntil(freshUntil)
	}
	slices.SortFunc(changes, compareKeys)
	return changes
}
