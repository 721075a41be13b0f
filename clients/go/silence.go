package hedgerow

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// A watch is broken after this time without a byte. Heartbeats come every 8 seconds.
const watchIdleTimeout = 12 * time.Second

// A client cannot tell a silent node from a proxy that holds a stream back.
const silentStreamFix = "see `hedgerow doctor`, and let no proxy buffer streams (nginx: proxy_buffering off)"

// isWatch reports whether the request's method is Subscribe, or one whose name begins with Watch.
func isWatch(request *http.Request) bool {
	method := request.URL.Path[strings.LastIndexByte(request.URL.Path, '/')+1:]
	return strings.HasPrefix(method, "Watch") || method == "Subscribe"
}

// openWatch sends a request that ends when the node is silent for watchIdleTimeout, or for the lease of an attachment.
// A worker's stream has workerIdleTimeout.
func (e *endpoint) openWatch(request *http.Request) (*http.Response, error) {
	timeout := watchIdleTimeout
	if attachment := e.attachment.Load(); attachment != nil && strings.HasSuffix(request.URL.Path, "/WatchAttachment") {
		timeout = attachment.Lease.AsDuration()
		if attachment.GetIsWorker() {
			timeout = workerIdleTimeout
		}
	}
	ctx, cancel := context.WithCancelCause(request.Context())
	silence := &silenceTimer{timeout: timeout}
	silence.timer = time.AfterFunc(never, func() {
		failure := newError(ErrUnavailable, nil, "%s has been silent for %v: %s", e.url, timeout, silentStreamFix)
		failure.isSilence = true
		cancel(e.missedDeadlineError(failure, *silence.dueAt.Load(), timeout))
	})
	silence.start()
	defer silence.timer.Stop()
	response, err := e.transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	response.Body = watchBody{response.Body, silence}
	return response, nil
}

// silenceTimer ends a stream without bytes.
type silenceTimer struct {
	timer   *time.Timer
	timeout time.Duration
	dueAt   atomic.Pointer[time.Time]
}

func (s *silenceTimer) start() {
	dueAt := time.Now().Add(s.timeout)
	s.dueAt.Store(&dueAt)
	s.timer.Reset(s.timeout)
}

// watchBody runs its timer only during a read, so a slow consumer does not break the watch.
type watchBody struct {
	io.ReadCloser
	silence *silenceTimer
}

func (b watchBody) Read(p []byte) (int, error) {
	b.silence.start()
	defer b.silence.timer.Stop()
	return b.ReadCloser.Read(p)
}
