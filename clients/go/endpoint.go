package hedgerow

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	pb "hedgerow/hedgerowv1"
)

const (
	// A silent address then leaves most of a call's time to the next one.
	dialTimeout = 3 * time.Second
	// Shorter than the time after which a node closes an idle connection.
	idleConnectionTimeout = 5 * time.Second
	// A quiet HTTP/2 connection gets a ping after this time, and is dead after as long without a response. No timeout of a
	// request closes such a connection.
	pingInterval = 5 * time.Second
	// Maximum bytes of a response, or of one message of a stream. The largest reply that a node can allow fits with its
	// envelope. It bounds what a wrong server can make the client allocate.
	maxResponse = 64<<20 + 64<<10
	// Maximum bytes that are read of an error's body. A node's error is far smaller, but a proxy may send any page.
	maxErrorBody = 1 << 20
	// A batch of 64 small writes fits.
	writeBufferSize = 16 << 10
)

// endpoint is one of the client's addresses: a node, or a proxy before nodes. It is also the HTTP client of its generated
// client: it adds the token, and turns each failed request into an [Error].
type endpoint struct {
	url       string
	api       pb.HedgerowServiceClient
	actors    pb.ActorServiceClient
	inbox     pb.InboxServiceClient
	runs      pb.RunServiceClient
	transport http.RoundTripper
	token     string
	tokenFunc func(context.Context) (string, error)
	blocks    *blockMeter
	// nil if each stream has a request of its own.
	feeds *addressFeeds
	// The attachment of this process to the node, or nil.
	attachment atomic.Pointer[pb.AttachResponse]
	// Whether the last response came over HTTP/1.1.
	speaksHTTP1 atomic.Bool
	// Called when a response announces the node's stop. It may be nil.
	onStopping func()
}

// newTransport speaks HTTP/1.1 with http addresses, which every proxy understands. No call queues behind another.
func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSClientConfig:     config.Clone(),
		TLSHandshakeTimeout: dialTimeout,
		ForceAttemptHTTP2:   true,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: pingInterval, PingTimeout: pingInterval},
		MaxIdleConnsPerHost: 2 * maxKeyCalls,
		IdleConnTimeout:     idleConnectionTimeout,
		DisableCompression:  true,
		WriteBufferSize:     writeBufferSize,
	}
}

func newEndpoint(address string, config Config, blocks *blockMeter) (*endpoint, error) {
	if strings.Contains(address, "@") {
		return nil, usageError("an address has a user or password: give the token as Config.Token")
	}
	parsed, err := url.Parse(address)
	isHTTP := err == nil && (parsed.Scheme == "http" || parsed.Scheme == "https")
	if !isHTTP || parsed.Host == "" || strings.ContainsAny(address, "?#,") {
		return nil, usageError(`address %q is not the URL of one node: give one such as "http://127.0.0.1:9090"`, address)
	}
	if config.TLS != nil && parsed.Scheme != "https" {
		return nil, usageError("Config.TLS has no effect on %s: use https", address)
	}
	e := &endpoint{url: strings.TrimRight(address, "/"), transport: config.Transport, blocks: blocks}
	if e.transport == nil {
		tlsConfig := config.TLS.Clone()
		e.transport = newConnectionPool(func() *http.Transport { return newTransport(tlsConfig) })
	}
	e.token, e.tokenFunc = strings.TrimSpace(config.Token), config.TokenFunc
	options := connect.WithClientOptions(connect.WithAcceptCompression("gzip", nil, nil), connect.WithReadMaxBytes(maxResponse))
	e.api = pb.NewHedgerowServiceClient(e, e.url, options)
	e.actors = pb.NewActorServiceClient(e, e.url, options)
	e.inbox = pb.NewInboxServiceClient(e, e.url, options)
	e.runs = pb.NewRunServiceClient(e, e.url, options)
	return e, nil
}

// reconnect is [connectionPool.reconnect]. It leaves a Config.Transport alone, which may serve other hosts too.
func (e *endpoint) reconnect() { e.reconnectEvery(minReconnectInterval) }

func (e *endpoint) reconnectEvery(minInterval time.Duration) {
	if pool, isOwn := e.transport.(*connectionPool); isOwn {
		pool.reconnect(minInterval)
	}
}

// checkToken accepts white space around the token, such as the line break at the end of a file.
func checkToken(token string) error {
	if strings.ContainsFunc(strings.TrimSpace(token), func(r rune) bool { return r <= ' ' || r > '~' }) {
		return usageError(`the token has a space, line break or other invalid character: give only the word after "rw" or "ro"`)
	}
	return nil
}

type tokenKey struct{}

// withToken returns the context of a request whose token is known.
func withToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

func (e *endpoint) tokenFor(ctx context.Context) (string, error) {
	if e.tokenFunc == nil {
		return e.token, nil
	}
	if token, isKnown := ctx.Value(tokenKey{}).(string); isKnown {
		return token, nil
	}
	token, err := e.tokenFunc(ctx)
	if err = usableError(err); err != nil {
		return "", newError(ErrUnauthenticated, err, "Config.TokenFunc failed: %v", err)
	}
	return strings.TrimSpace(token), checkToken(token)
}

// Do sends a request of the generated client. It returns only a node's successful responses.
func (e *endpoint) Do(request *http.Request) (*http.Response, error) {
	token, err := e.tokenFor(request.Context())
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if attachment := e.attachment.Load(); attachment != nil {
		request.Header.Set("Hedgerow-Attachment", attachment.Attachment)
	}
	setNodeTimeout(request)
	if err := bufferBody(request); err != nil {
		return nil, e.connectionError(err)
	}
	if !e.speaksHTTP1.Load() {
		preventResend(request)
	}
	send := e.transport.RoundTrip
	if isWatch(request) {
		send = e.openWatch
	}
	response, err := send(request)
	if silence, isOwn := errors.AsType[*Error](err); isOwn && silence.isSilence {
		return nil, silence
	}
	if err != nil {
		return nil, e.connectionError(err)
	}
	e.speaksHTTP1.Store(response.ProtoMajor == 1)
	if response.StatusCode == http.StatusOK && strings.HasSuffix(response.Header.Get("Content-Type"), "proto") {
		if response.Close && !isWatch(request) && e.onStopping != nil { // a watch always closes its connection
			e.onStopping()
		}
		return response, nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody)) // without a body the status decides
	if refusal := decodeRefusal(body); refusal != nil {
		return nil, refusal
	}
	return nil, e.statusError(request, response, body)
}

// preventResend keeps net/http from sending a request again after HTTP/2's REFUSED_STREAM. HAProxy also sends that code if a
// node dies during the call.
func preventResend(request *http.Request) {
	request.GetBody = nil
	if request.Body == http.NoBody && request.URL.Scheme == "https" {
		request.Body = io.NopCloser(http.NoBody)
	}
}

// bufferBody lets net/http send a small request in one write. It sends the headers ahead of a body of Connect's own type,
// which wakes the node twice.
func bufferBody(request *http.Request) error {
	if request.ContentLength <= 0 || request.ContentLength > writeBufferSize {
		return nil
	}
	defer request.Body.Close()
	body := make([]byte, request.ContentLength)
	_, err := io.ReadFull(request.Body, body)
	request.Body = io.NopCloser(bytes.NewReader(body))
	return err
}
