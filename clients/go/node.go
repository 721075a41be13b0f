package hedgerow

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	pb "hedgerow/hedgerowv1"
)

const (
	dialTimeout = 3 * time.Second
	// Shorter than the time after which a node closes an idle connection.
	idleConnectionTimeout = 5 * time.Second
	// A watch is broken after this time without a byte. Heartbeats come every 8 seconds.
	watchIdleTimeout = 12 * time.Second
	maxResponse      = 64 << 20
	maxErrorBody     = 1 << 20
	// A batch of 64 small writes fits.
	writeBufferSize = 16 << 10

	addressFix = "check that the address is a node's HTTP listener, with https if that has TLS"
)

// node is one address. It is also the HTTP client of its generated client: it adds the token, and classifies
// failed requests.
type node struct {
	url       string
	api       pb.HedgerowServiceClient
	transport http.RoundTripper
	token     string
	tokenFunc func(context.Context) (string, error)
	blocks    *blockMeter
	// The attachment of this process to the node, or nil.
	attachment atomic.Pointer[pb.AttachResponse]
}

// newTransport speaks HTTP/1.1 with http addresses, which every proxy understands. No call queues behind another.
func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSClientConfig:     config.Clone(),
		TLSHandshakeTimeout: dialTimeout,
		ForceAttemptHTTP2:   true,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: 5 * time.Second, PingTimeout: 5 * time.Second},
		MaxIdleConnsPerHost: 2 * maxKeyCalls,
		IdleConnTimeout:     idleConnectionTimeout,
		DisableCompression:  true,
		WriteBufferSize:     writeBufferSize,
	}
}

func newNode(address string, config Config, blocks *blockMeter) (*node, error) {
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
	n := &node{url: strings.TrimRight(address, "/"), transport: config.Transport, blocks: blocks}
	n.token, n.tokenFunc = strings.TrimSpace(config.Token), config.TokenFunc
	n.api = pb.NewHedgerowServiceClient(n, n.url,
		connect.WithAcceptCompression("gzip", nil, nil), connect.WithReadMaxBytes(maxResponse))
	return n, nil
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

func (n *node) tokenFor(ctx context.Context) (string, error) {
	if n.tokenFunc == nil {
		return n.token, nil
	}
	if token, isKnown := ctx.Value(tokenKey{}).(string); isKnown {
		return token, nil
	}
	token, err := n.tokenFunc(ctx)
	if err = usableError(err); err != nil {
		return "", newError(ErrUnauthenticated, err, "Config.TokenFunc failed: %v", err)
	}
	return strings.TrimSpace(token), checkToken(token)
}

// Do sends a request of the generated client. It returns only a node's successful responses.
func (n *node) Do(request *http.Request) (*http.Response, error) {
	token, err := n.tokenFor(request.Context())
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if attachment := n.attachment.Load(); attachment != nil {
		request.Header.Set("Hedgerow-Attachment", attachment.Attachment)
	}
	if err := bufferBody(request); err != nil {
		return nil, n.connectionError(err)
	}
	send := n.transport.RoundTrip
	if strings.HasPrefix(request.URL.Path[strings.LastIndexByte(request.URL.Path, '/'):], "/Watch") {
		send = n.openWatch
	}
	response, err := send(request)
	if err != nil {
		return nil, n.connectionError(err)
	}
	if response.StatusCode == http.StatusOK && strings.HasSuffix(response.Header.Get("Content-Type"), "proto") {
		return response, nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody)) // without a body the status decides
	if refusal := decodeRefusal(body); refusal != nil {
		return nil, refusal
	}
	return nil, n.statusError(response, body)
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

// openWatch sends a request that ends when the node is silent for watchIdleTimeout, or for the lease of an attachment.
func (n *node) openWatch(request *http.Request) (*http.Response, error) {
	timeout := watchIdleTimeout
	if attachment := n.attachment.Load(); attachment != nil && strings.HasSuffix(request.URL.Path, "/WatchAttachment") {
		timeout = attachment.Lease.AsDuration()
	}
	ctx, cancel := context.WithCancelCause(request.Context())
	silence := &silenceTimer{timeout: timeout}
	silence.timer = time.AfterFunc(never, func() {
		failure := newError(ErrUnavailable, nil, "%s has been silent for %v: check that the node runs", n.url, timeout)
		cancel(n.missedDeadlineError(failure, *silence.dueAt.Load(), timeout))
	})
	silence.start()
	defer silence.timer.Stop()
	response, err := n.transport.RoundTrip(request.WithContext(ctx))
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

// missedDeadlineError returns failure, which blames the node for a missed deadline. If a block of this process was the
// cause, it first replaces the message.
func (n *node) missedDeadlineError(failure *Error, deadline time.Time, timeout time.Duration) *Error {
	if blocked := n.blocks.causeOfMissed(deadline, timeout); blocked > 0 {
		failure.Message, failure.isBlock = "no response of "+n.url+" was read in time, since "+blockedText(blocked), true
	}
	return failure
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

// attemptFailure is like failure, for an attempt with this timeout. It names a block that explains a missing response.
func (n *node) attemptFailure(ctx context.Context, timeout time.Duration, err error) *Error {
	failure := n.failure(ctx, err)
	if deadline, _ := ctx.Deadline(); failure.Code == ErrTimeout && failure.cause == context.DeadlineExceeded {
		return n.missedDeadlineError(failure, deadline, timeout)
	}
	return failure
}

// failure converts an error of the generated client. ctx is that of the request.
func (n *node) failure(ctx context.Context, err error) *Error {
	var wire *connect.Error
	if errors.As(err, &wire) {
		for _, each := range wire.Details() {
			value, _ := each.Value() // details of other types are skipped
			if detail, ok := value.(*pb.ErrorDetail); ok {
				return nodeError(wire.Message(), detail)
			}
		}
		if strings.HasPrefix(wire.Message(), "marshal message") {
			return encodingError()
		}
		if wire.Code() == connect.CodeUnimplemented {
			return newError(ErrNotSupported, nil, "%s does not know this call: update the node", n.url)
		}
	}
	var own *Error
	isHedgerowError := errors.As(err, &own)
	if hasEnded(ctx) && (!isHedgerowError || own.Code == ErrOutcomeUnknown) {
		return newError(ErrTimeout, context.DeadlineExceeded, "%s did not respond in time: check that the node runs", n.url)
	}
	if isHedgerowError {
		return own
	}
	return n.connectionError(err)
}

func (n *node) connectionError(err error) *Error {
	var (
		network     *net.OpError
		certificate *tls.CertificateVerificationError
		record      tls.RecordHeaderError
	)
	switch {
	case errors.As(err, &network) && (network.Op == "dial" || network.Op == "proxyconnect"):
		return newError(ErrUnavailable, err,
			`cannot connect to %s (%v): start a node there, as with "hedgerow dev", or correct the address`, n.url, network.Err)
	case errors.As(err, &certificate):
		return newError(ErrUnavailable, err,
			"%s is not trusted (%v): give its authority in Config.TLS, and use a host name of its certificate", n.url, certificate.Err)
	case errors.As(err, &record) && record.Conn != nil:
		return newError(ErrUnavailable, err, "%s does not speak TLS: use http, or start the node with --client-tls-cert", n.url)
	}
	return newError(ErrOutcomeUnknown, nil, "the connection to %s broke (%v): if it happens again, %s", n.url, err, addressFix)
}

// decodeRefusal returns the error in the body of a node's response, or nil. Connect reads it only for unary calls.
func decodeRefusal(body []byte) *Error {
	var refusal struct {
		Message string
		Details []struct{ Type, Value string }
	}
	if json.Unmarshal(body, &refusal) != nil {
		return nil
	}
	for _, each := range refusal.Details {
		var detail pb.ErrorDetail
		encoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(each.Value, "="))
		if err == nil && each.Type == "hedgerow.v1.ErrorDetail" && proto.Unmarshal(encoded, &detail) == nil {
			return nodeError(refusal.Message, &detail)
		}
	}
	return nil
}

// proxyStatuses has the code and the fix for each status that a proxy may send.
var proxyStatuses = map[int]struct {
	code Code
	fix  string
}{
	400: {ErrInvalidArgument, addressFix},
	401: {ErrUnauthenticated, "send the credentials that the proxy requires"},
	403: {ErrForbidden, "allow this client at the proxy"},
	404: {ErrNotFound, "correct the address, or route /hedgerow.v1.HedgerowService/ to a node"},
	413: {ErrTooLarge, "raise the proxy's limit for request bodies"},
	429: {ErrOverloaded, "raise the proxy's rate limit, or try again later"},
	502: {ErrOutcomeUnknown, "check that the nodes behind the proxy are running"},
	503: {ErrUnavailable, "check that the nodes behind the proxy are running"},
	504: {ErrOutcomeUnknown, "raise the proxy's timeout, and check that the nodes behind the proxy are running"},
}

// Reasons in Envoy's 503. A node may have received the request if only the first pattern matches.
var (
	maybeSent = regexp.MustCompile(`disconnect/reset before headers`)
	notSent   = regexp.MustCompile(`connection (failure|timeout)|overflow|refused`)
)

func (n *node) statusError(response *http.Response, body []byte) *Error {
	status := response.StatusCode
	meaning, isKnown := proxyStatuses[status]
	if !isKnown {
		meaning.code, meaning.fix = ErrOutcomeUnknown, addressFix
	}
	if status == http.StatusServiceUnavailable && maybeSent.Match(body) && !notSent.Match(body) {
		meaning.code = ErrOutcomeUnknown
	}
	failure := newError(meaning.code, nil, "HTTP status %d from %s, not from a node: %s", status, n.url, meaning.fix)
	failure.proxyStatus = status
	if seconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 20); err == nil {
		failure.RetryDelay = time.Duration(seconds) * time.Second
	} else if status == http.StatusTooManyRequests {
		failure.RetryDelay = never // a rate limit without Retry-After is not retried
	}
	return failure
}
