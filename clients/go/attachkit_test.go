package hedgerow_test

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// starting lets one node start at a time. Several would take the processors from the tests with short leases.
var starting sync.Mutex

// startAttachable starts nodes with --attach for one test.
func startAttachable(t *testing.T, count int, flags ...string) (urls []string, stop func()) {
	t.Helper()
	binary := cmp.Or(os.Getenv("TEST_BINARY"), must(filepath.Abs("../../dist/hedgerow")))
	starting.Lock()
	defer starting.Unlock()
	urls, stop, err := startNodes([]string{binary}, count, append(flags, "--attach")...)
	stop = sync.OnceFunc(stop)
	t.Cleanup(stop)
	if err != nil {
		t.Fatal(err)
	}
	return urls, stop
}

// beginAttached starts a parallel test with a node of its own, which has 7 shards, and a proxy in front of it.
func beginAttached(t *testing.T) (context.Context, *nodeProxy) {
	t.Parallel()
	return beginAttachedSerially(t)
}

// beginAttachedSerially is beginAttached for a test that must meet a time limit of the client.
func beginAttachedSerially(t *testing.T) (context.Context, *nodeProxy) {
	urls, _ := startAttachable(t, 1, "--shards", "7")
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	return ctx, newNodeProxy(t, urls[0])
}

func attach(t *testing.T, address string, config hedgerow.AttachConfig) *hedgerow.AttachedNode {
	t.Helper()
	node, err := tryAttach(t.Context(), address, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func tryAttach(ctx context.Context, address string, config hedgerow.AttachConfig) (*hedgerow.AttachedNode, error) {
	config.Token, config.Timeout = cmp.Or(config.Token, token), patience
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	return hedgerow.Attach(ctx, address, config)
}

func echo(_ context.Context, m hedgerow.Message) ([]byte, error) { return m.Data, nil }

// owned waits until the process owns the key.
func owned(t *testing.T, node *hedgerow.AttachedNode, key string) (held hedgerow.Held) {
	t.Helper()
	until(t, "the process owns "+key, func() (isOwned bool) {
		held, isOwned = node.Owned(key)
		return isOwned
	})
	return held
}

// inBackground returns the error of call.
func inBackground(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return result
}

// nodeProxy is an HTTP proxy in front of a real node. It records requests, and has a fault for each method.
type nodeProxy struct {
	*httptest.Server

	mu       sync.Mutex
	target   string
	faults   map[string]proxyFault
	requests map[string][]proxiedRequest
}

// proxyFault serves a request. pass forwards it to the node.
type proxyFault func(w http.ResponseWriter, r *http.Request, pass http.Handler)

type proxiedRequest struct {
	attachment string
	body       []byte
	cancel     context.CancelFunc
}

func newNodeProxy(t *testing.T, target string) *nodeProxy {
	p := &nodeProxy{target: target, faults: map[string]proxyFault{}, requests: map[string][]proxiedRequest{}}
	transport := &http.Transport{}
	pass := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(must(url.Parse(p.node()))) },
		Transport: transport, FlushInterval: -1, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0),
	}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has left
		}
		r, method := r.WithContext(ctx), path.Base(r.URL.Path)
		r.Body = io.NopCloser(bytes.NewReader(body))
		p.mu.Lock()
		p.requests[method] = append(p.requests[method], proxiedRequest{r.Header.Get("Hedgerow-Attachment"), body, cancel})
		fault := p.faults[method]
		p.mu.Unlock()
		if fault == nil {
			pass.ServeHTTP(w, r)
		} else {
			fault(w, r, pass)
		}
	}))
	t.Cleanup(func() { p.CloseClientConnections(); p.Close(); transport.CloseIdleConnections() })
	return p
}

// node returns the URL of the node itself.
func (p *nodeProxy) node() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.target
}

// route breaks the streams, and sends all later requests to another node.
func (p *nodeProxy) route(target string) {
	p.mu.Lock()
	p.target = target
	p.mu.Unlock()
	p.cut("WatchAttachment")
}

// set gives a method a fault. nil removes it.
func (p *nodeProxy) set(method string, fault proxyFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[method] = fault
}

// cut breaks the open requests of a method.
func (p *nodeProxy) cut(method string) {
	for _, request := range p.seen(method) {
		request.cancel()
	}
}

func (p *nodeProxy) seen(method string) []proxiedRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests[method]
}

func (p *nodeProxy) renewals() (all []*pb.RenewAttachmentRequest) {
	for _, request := range p.seen("RenewAttachment") {
		all = append(all, decode(request.body, &pb.RenewAttachmentRequest{}))
	}
	return all
}

func (p *nodeProxy) lastRenewal() *pb.RenewAttachmentRequest {
	all := p.renewals()
	return all[len(all)-1]
}

// awaitRenewals waits for this many further renewals.
func (p *nodeProxy) awaitRenewals(t *testing.T, count int) {
	t.Helper()
	count += len(p.seen("RenewAttachment"))
	until(t, "further renewals", func() bool { return len(p.seen("RenewAttachment")) >= count })
}

func decode[Message proto.Message](body []byte, into Message) Message {
	if err := proto.Unmarshal(body, into); err != nil {
		panic(err)
	}
	return into
}

func respondWith(status int) proxyFault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(status) }
}

// withholdResponse lets the node serve the request, and never responds.
func withholdResponse(_ http.ResponseWriter, r *http.Request, pass http.Handler) {
	pass.ServeHTTP(httptest.NewRecorder(), r)
	<-r.Context().Done()
}

// logRecorder has the lines of a logger.
type logRecorder struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logRecorder) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logRecorder) config() hedgerow.Config {
	return hedgerow.Config{Logger: slog.New(slog.NewTextHandler(l, nil))}
}

func (l *logRecorder) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}
