package hedgerow

import (
	"context"
	"time"
)

// Maximum consecutive reopens after ErrUnauthenticated. A node ends the streams of a token that was replaced, and
// each new stream reads the current token. An idle stream may be valid, and yet have no response.
const maxUnauthenticatedReopens = 3

// resumedStream reads a watch or subscription from one node after another. One goroutine at a time may use it.
type resumedStream[Response any] struct {
	client *Client
	// Names the call in errors.
	what string
	// Opens a stream at the current position.
	open func(context.Context, *endpoint) responseStream[Response]
	// Called if a stream fails before its first response. May be nil.
	onOutage func(*Error)
	// Whether a node has responded. Until then the address may be wrong, and the stream fails after giveUpAt.
	isEstablished bool
	giveUpAt      time.Time
	// Whether the stream ignores giveUpAt, as a mirror in the background does.
	neverGivesUp bool

	// The current attempt. stream is nil between two attempts.
	endpoint     *endpoint
	stream       responseStream[Response]
	hasResponded bool
	// Attempts since the last response that have failed, and that have ended with ErrUnauthenticated.
	failures, refusals int
	// Consecutive streams that have responded, and have broken within maxBackoff of openedAt.
	breaks   int
	openedAt time.Time
}

// follow passes each response to receive. A transient *Error of receive moves the stream to the next node, and any other
// error ends it. follow always returns an error.
func (r *resumedStream[Response]) follow(ctx context.Context, receive func(*Response) error) error {
	ctx, stop := untilStopped(ctx, r.client.closed)
	defer stop()
	defer r.closeAttempt()
	r.giveUpAt = time.Now().Add(r.client.timeout)
	for {
		response, err := r.next(ctx)
		if err != nil {
			return err
		}
		if err = receive(response); err != nil && err != errLoopExited {
			err = r.endAttempt(ctx, err)
		}
		if err != nil {
			return err
		}
	}
}

// next waits for a response. Its error is final. All calls must have the same ctx, which must end when the client closes.
func (r *resumedStream[Response]) next(ctx context.Context) (*Response, error) {
	for {
		if r.stream == nil {
			r.endpoint, r.hasResponded, r.openedAt = r.client.current.Load(), false, time.Now()
			r.stream = r.open(ctx, r.endpoint)
		}
		response, err := r.stream.next()
		if err == nil {
			if !r.hasResponded {
				r.hasResponded = true
				r.client.isWatchLimitLogged.Store(false)
				r.client.isWatchSilenceLogged.Store(false)
			}
			return response, nil
		}
		if err := r.endAttempt(ctx, err); err != nil {
			return nil, err
		}
	}
}

func (r *resumedStream[Response]) closeAttempt() {
	if r.stream != nil {
		r.stream.close()
		r.stream = nil
	}
}

// endAttempt closes the current stream, and makes the pause before the next. It returns an error if none may follow.
func (r *resumedStream[Response]) endAttempt(ctx context.Context, reason error) error {
	c, stream, hasResponded := r.client, r.stream, r.hasResponded || r.stream.hadHeartbeat()
	r.closeAttempt()
	if hasResponded {
		r.isEstablished, r.failures, r.refusals = true, 0, 0
	}
	switch {
	case hasEnded(ctx):
		return contextError(ctx, r.what, nil)
	case c.closed.Err() != nil: // a feed may notice the close before ctx does
		return closedError()
	case reason == errReopen:
		return nil
	}
	failure, failures := asError(reason), r.failures
	r.failures++
	if r.isEstablished {
		failure = failure.asOutage()
	}
	if failure.Code == ErrOverloaded && !c.isWatchLimitLogged.Swap(true) {
		c.logger.Warn("the node is overloaded, and refuses a watch: trying again", "error", failure)
	}
	// A node's limit proves the address, as a response does.
	r.isEstablished = r.isEstablished || (failure.Code == ErrOverloaded && failure.proxyStatus == 0)
	if failure.Code == ErrUnauthenticated && r.refusals < maxUnauthenticatedReopens && sleep(ctx, initialBackoff) {
		r.refusals++
		return nil
	}
	hasTriedAll := failures >= len(c.endpoints)-1
	if !failure.isTransient() || (!r.isEstablished && !r.neverGivesUp && hasTriedAll && time.Now().After(r.giveUpAt)) {
		return failure
	}
	if !hasResponded && r.onOutage != nil {
		r.onOutage(failure)
	} else if !hasResponded && failure.isSilence && !c.isWatchSilenceLogged.Swap(true) {
		c.logger.Warn("a watch has no response: trying again", "error", failure)
	}
	c.failOver(r.endpoint, failure)
	if failure.Code == ErrUnavailable {
		r.endpoint.reconnect() // another pod behind the address may reach the database
		stream.avoidFeed()
	}
	// A stream may respond at once and break right after, so there is always a pause, and it grows.
	if hasResponded {
		if time.Since(r.openedAt) >= maxBackoff {
			r.breaks = 0
		}
		failures = r.breaks
		r.breaks++
	}
	if !sleep(ctx, min(max(initialBackoff, c.retryDelay(failures, failure)), c.timeout)) {
		return contextError(ctx, r.what, failure)
	}
	return nil
}
