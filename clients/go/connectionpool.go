package hedgerow

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"
)

// Minimum time between two reconnects, since many calls may time out at a node that is only slow.
const minReconnectInterval = time.Second

// errNoConnection marks the failure of a request that no open connection has carried.
var errNoConnection = errors.New("the request was not sent")

// connectionPool has the connections to one address.
type connectionPool struct {
	transport     atomic.Pointer[http.Transport]
	newTransport  func() *http.Transport
	mu            sync.Mutex
	reconnectedAt time.Time
}

func newConnectionPool(newTransport func() *http.Transport) *connectionPool {
	p := &connectionPool{newTransport: newTransport}
	p.transport.Store(newTransport())
	return p
}

func (p *connectionPool) RoundTrip(request *http.Request) (*http.Response, error) {
	var hasConnected *atomic.Bool
	if request.URL.Scheme == "https" { // the errors of a handshake look like those of a sent request
		flag := new(atomic.Bool)
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { flag.Store(true) }}
		request, hasConnected = request.WithContext(httptrace.WithClientTrace(request.Context(), trace)), flag
	}
	response, err := p.transport.Load().RoundTrip(request)
	if err == nil || request.Context().Err() != nil {
		return response, err
	}
	// net/http does not export this error. It has read the connection's end before it began the request.
	wasClosedBefore := err.Error() == "http: server closed idle connection"
	if wasClosedBefore || (hasConnected != nil && !hasConnected.Load()) {
		return nil, fmt.Errorf("%w: %w", errNoConnection, err)
	}
	return nil, err
}

// reconnect gives later requests new connections, which a Service may lead to another pod. Requests in progress keep
// theirs. It replaces the transport, since a silent HTTP/2 connection with a watch is never idle.
func (p *connectionPool) reconnect(minInterval time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.reconnectedAt) >= minInterval {
		p.reconnectedAt = time.Now()
		p.transport.Swap(p.newTransport()).CloseIdleConnections()
	}
}

func (p *connectionPool) closeIdle() {
	p.transport.Load().CloseIdleConnections()
}
