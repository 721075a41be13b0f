package hedgerow

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// A worker sends its results or Detach again after this time, beside the slow request. The keys wait meanwhile.
	slowResultTime = 250 * time.Millisecond
	// A worker waits this long for Attach, or for a stream's first response, before it tries another node.
	slowOpeningTime = 500 * time.Millisecond
	// Those two times double after this many attempts. A balancer may choose the paused node several times in a row.
	attemptsPerDoubling = 3
	// A worker's stream is broken after this time without a byte. Heartbeats come each second.
	workerIdleTimeout = 2 * time.Second
	// A worker gives its attachment up after this many leases without a renewal. After one, the node may still have it.
	unrenewedLeases = 2
	// A worker retries a request for this time before it reports the failure.
	workerPatience = 3 * time.Second
	// Minimum time between two reconnects after misrouted requests.
	misroutedReconnectInterval = 100 * time.Millisecond
)

// workerRetries gets a worker's requests past nodes that are paused, are stopping, or lack --workers.
// src/client/attach/DESIGN.md has the rules.
type workerRetries struct {
	client *Client

	mu sync.Mutex
	// The sources whose last request has failed.
	failing map[outageSource]failureRun
}

// failureRun is the failures of one source in a row.
type failureRun struct {
	since time.Time
	last  *Error
}

func (r failureRun) isRecent() bool { return time.Since(r.since) < workerPatience }

// isMisrouted reports whether a worker's request has reached a node without --workers.
func (e *Error) isMisrouted() bool { return e.Code == ErrNotSupported || e.Code == ErrWrongNode }

// tolerates counts a failure that another node may not have. It returns false for any other failure, and when it is time
// to report this one.
func (w *workerRetries) tolerates(source outageSource, failure *Error) bool {
	switch {
	case failure.isMisrouted():
		w.client.current.Load().reconnectEvery(misroutedReconnectInterval)
	case failure.isTransient() || failure.Code == ErrClaimLost:
		w.client.current.Load().reconnect()
	default:
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	run, isFailing := w.failing[source]
	if !isFailing {
		run.since = time.Now()
	}
	run.last = failure
	w.failing[source] = run
	return run.isRecent()
}

// isSearching reports whether the source's next request needs no back-off, since the last one has only reached the wrong node.
func (w *workerRetries) isSearching(source outageSource) bool {
	run := w.runOf(source)
	return run.last != nil && run.last.isMisrouted() && run.isRecent()
}

func (w *workerRetries) runOf(source outageSource) failureRun {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failing[source]
}

// forget ends the failures of these sources.
func (w *workerRetries) forget(sources outageSource) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.failing, func(source outageSource, _ failureRun) bool { return source&sources != 0 })
}

// slowTime is the time after which an attempt counts as slow, if earlier ones were. It grows, since all nodes may be slow.
func slowTime(first time.Duration, earlier int) time.Duration {
	return first << min(earlier/attemptsPerDoubling, 16)
}

// leaveSilent gives later requests the next address, or a new connection.
func (c *Client) leaveSilent(e *endpoint) {
	e.reconnect()
	c.leaveEndpoint(e)
}

// leaveAfter moves the client to the next address after a failure that another node may not have.
func (c *Client) leaveAfter(e *endpoint, failure *Error) {
	if failure != nil && (failure.isTransient() || failure.isMisrouted()) {
		c.leaveEndpoint(e)
	}
}

// callCurrent makes one request of an attachment at the client's current address.
func callCurrent[Request, Response any](
	ctx context.Context, c *Client, timeout time.Duration,
	method func(api, context.Context, Request) (Response, error), request Request,
) (Response, *Error) {
	e := c.current.Load()
	response, failure := callOnce(ctx, e, timeout, method, request)
	c.leaveAfter(e, failure)
	return response, failure
}

// raceRequests calls send, and again elsewhere after each slowTime that begins with delay. It ends like
// the first call that ends. The others go on, and onUnused gets their responses unless it is nil.
func raceRequests[Response any](
	c *Client, delay time.Duration, send func() (Response, *Error), onUnused func(Response),
) (response Response, failure *Error) {
	var first sync.Once
	ended := make(chan struct{})
	for earlier := 0; ; earlier++ {
		e := c.current.Load()
		go func() {
			own, ownFailure := send()
			hasWon := false
			first.Do(func() { response, failure, hasWon = own, ownFailure, true; close(ended) })
			if !hasWon && ownFailure == nil && onUnused != nil {
				onUnused(own)
			}
		}()
		select {
		case <-ended:
			return response, failure
		case <-time.After(slowTime(delay, earlier)):
			c.leaveSilent(e)
		}
	}
}
