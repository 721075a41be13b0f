package hedgerow_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// proxy stands before a real node, and counts the requests of each method.
type proxy struct {
	url  string
	node http.Handler
	// Serves the batch methods instead of the node, unless it is nil.
	serveBatch atomic.Pointer[http.HandlerFunc]

	mu     sync.Mutex
	counts map[string]int
}

// beginWithProxy starts a test whose client calls through a proxy, and knows the log's time.
func beginWithProxy(t *testing.T) (context.Context, *hedgerow.Client, *proxy) {
	t.Parallel()
	return beginSerially(t)
}

// beginSerially is beginWithProxy for a test whose load would delay the renewals of other tests.
func beginSerially(t *testing.T) (context.Context, *hedgerow.Client, *proxy) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	p := startProxy(t, addresses[0])
	client := connect(t, hedgerow.Config{Addresses: []string{p.url}, Timeout: patience})
	must(client.Put(ctx, t.Name(), "v"))
	p.requests()
	return ctx, client, p
}

// forwardTo returns a reverse proxy that reads each body first. Go's server closes a request's body when the response
// begins. If ReverseProxy has not yet read the body's end by then, it cuts that response.
func forwardTo(address string) http.Handler {
	node := httputil.NewSingleHostReverseProxy(must(url.Parse(address)))
	node.ErrorLog = log.New(io.Discard, "", 0)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has left
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		node.ServeHTTP(w, r)
	})
}

func startProxy(t *testing.T, address string) *proxy {
	p := &proxy{node: forwardTo(address), counts: map[string]int{}}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	method := path.Base(r.URL.Path)
	counted := method
	// Renewals come by the clock, or confirm a slow grant. They are counted apart from the batches of calls.
	if method == "BatchClaims" {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has left
		}
		if r.Body = io.NopCloser(bytes.NewReader(body)); hasOnlyRenewals(body) {
			counted = "renewals"
		}
	}
	p.mu.Lock()
	p.counts[counted]++
	p.mu.Unlock()
	if serve := p.serveBatch.Load(); serve != nil && strings.HasPrefix(method, "Batch") {
		(*serve)(w, r)
		return
	}
	p.node.ServeHTTP(w, r)
}

// hasOnlyRenewals reads the body of a BatchClaims. A claim's own renewal is an acquisition without a wait id.
func hasOnlyRenewals(body []byte) bool {
	return !slices.ContainsFunc(decoded(body[5:], &pb.BatchClaimsRequest{}).Calls, func(call *pb.BatchedCall) bool {
		switch call.Method {
		case "AcquireLock":
			return decoded(call.Request, &pb.AcquireLockRequest{}).WaitId != nil
		case "AcquireSemaphore":
			return decoded(call.Request, &pb.AcquireSemaphoreRequest{}).WaitId != nil
		}
		return call.Method != "RenewClaims"
	})
}

// onNextBatch serves one batch instead of the node.
func (p *proxy) onNextBatch(serve http.HandlerFunc) {
	once := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.serveBatch.Store(nil)
		serve(w, r)
	})
	p.serveBatch.Store(&once)
}

// holdNextResponse lets the node serve the next batch, and keeps its response until resume is called.
func (p *proxy) holdNextResponse(t *testing.T) (served <-chan struct{}, resume func()) {
	isServed, resumed := make(chan struct{}), make(chan struct{})
	p.onNextBatch(func(w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		p.node.ServeHTTP(response, r)
		close(isServed)
		<-resumed
		respondWithStream(w, response.Body.Bytes())
	})
	resume = sync.OnceFunc(func() { close(resumed) })
	t.Cleanup(resume)
	return isServed, resume
}

// requests returns the counts since its last call.
func (p *proxy) requests() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts := p.counts
	p.counts = map[string]int{}
	return counts
}

func respondWithStream(w http.ResponseWriter, body []byte) {
	w.Header().Set("Content-Type", "application/connect+proto")
	w.Write(body)
}

func envelope(flags byte, message string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(message))), message...)
}

// queue starts calls, and returns when all are queued. results waits for their errors.
func queue(t *testing.T, client *hedgerow.Client, count int, call func(i int) error) (results func() []error) {
	t.Helper()
	client.TakeSlots(time.Hour)
	before := client.QueuedCalls()
	results = start(count, call)
	until(t, "all calls are queued", func() bool { return client.QueuedCalls() == before+count })
	return results
}

func start(count int, call func(i int) error) (results func() []error) {
	errs := make([]error, count)
	var calls sync.WaitGroup
	calls.Add(count)
	for i := range count {
		go func() {
			defer calls.Done()
			errs[i] = call(i)
		}()
	}
	return func() []error {
		calls.Wait()
		return errs
	}
}

// together makes calls that leave their queue at once.
func together(t *testing.T, client *hedgerow.Client, count int, call func(i int) error) []error {
	t.Helper()
	results := queue(t, client, count, call)
	client.TakeSlots(0)
	return results()
}

func expectNoErrors(t *testing.T, errs []error) {
	t.Helper()
	expect(t, errors.Join(errs...), nil)
}

func nameOf(t *testing.T, i int) string { return fmt.Sprint(t.Name(), "/", i) }

func expectValue(ctx context.Context, client *hedgerow.Client, key, want string) error {
	entry, _, err := client.Get(ctx, key)
	if err == nil && entry.Value != want {
		return fmt.Errorf("%s has the value %.20q, want %.20q", key, entry.Value, want)
	}
	return err
}

func TestQueuedCallsShareOneRequestOfTheirKind(t *testing.T) {
	ctx, client, p := beginWithProxy(t)
	expectNoErrors(t, together(t, client, 20, func(i int) error {
		switch key := nameOf(t, i); i {
		case 0:
			return errOf(client.Delete(ctx, key))
		case 1:
			return errOf(client.Purge(ctx, key))
		case 2:
			return errOf(client.Put(ctx, key, key, hedgerow.TTL(time.Hour)))
		default:
			return errOf(client.Put(ctx, key, key))
		}
	}))
	expectNoErrors(t, together(t, client, 18, func(i int) error { return expectValue(ctx, client, nameOf(t, i+2), nameOf(t, i+2)) }))
	expect(t, p.requests(), "map[BatchReads:1 BatchWrites:1]")

	releases := make([]func(), 20)
	expectNoErrors(t, together(t, client, 20, func(i int) error {
		if i%2 == 0 {
			held, err := client.Lock(ctx, nameOf(t, i))
			releases[i] = held.Release
			return err
		}
		permit, err := client.Semaphore(nameOf(t, i), 1).TryAcquire(ctx)
		releases[i] = permit.Release
		return err
	}))
	other := connect(t, hedgerow.Config{})
	expectError(t, errOf(other.TryLock(ctx, nameOf(t, 0))), hedgerow.ErrTaken, "")
	together(t, client, 20, func(i int) error { releases[i](); return nil })
	must(other.TryLock(ctx, nameOf(t, 0)))
	must(other.Semaphore(nameOf(t, 1), 1).TryAcquire(ctx))
	requests := p.requests()
	expect(t, []int{requests["BatchClaims"], requests["ReleaseLock"], requests["ReleaseSemaphore"]}, "[2 0 0]")
}

func TestConcurrentCallersShareRequestsUnlessDisabled(t *testing.T) {
	ctx, _, p := beginSerially(t)
	const callers = 640
	putAll := func(config hedgerow.Config) map[string]int {
		config.Addresses = []string{p.url}
		client := connect(t, config)
		must(client.Put(ctx, t.Name(), "v"))
		p.requests()
		expectNoErrors(t, start(callers, func(i int) error { return errOf(client.Put(ctx, nameOf(t, i), "v")) })())
		return p.requests()
	}
	for _, config := range []hedgerow.Config{{}, {Transport: http.DefaultTransport, ShareRequests: true}} {
		shared := putAll(config)
		expect(t, []bool{shared["BatchWrites"] > 0, shared["Put"]+shared["BatchWrites"] < callers}, "[true true]")
	}
	for _, config := range []hedgerow.Config{{DisableSharedRequests: true}, {Transport: http.DefaultTransport}} {
		single := putAll(config)
		expect(t, []bool{len(single) == 1, single["Put"] >= callers}, "[true true]")
	}
}

// methodRecorder is a transport that records the methods of its requests.
type methodRecorder struct{ seen sync.Map }

func (r *methodRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.seen.Store(path.Base(request.URL.Path), true)
	return http.DefaultTransport.RoundTrip(request)
}

func TestWithShareRequestsTheFeedPassesThroughTheTransport(t *testing.T) {
	ctx, _ := begin(t)
	var transport methodRecorder
	config := hedgerow.Config{Addresses: addresses, Transport: &transport, ShareRequests: true}
	must(connect(t, config).Mirror(ctx, t.Name()))
	_, hasFeed := transport.seen.Load("WatchFeed")
	_, hasSingleStream := transport.seen.Load("WatchPrefix")
	expect(t, []bool{hasFeed, hasSingleStream}, "[true false]")

	config.DisableSharedRequests = true
	expectError(t, errOf(hedgerow.Connect(config)), hedgerow.ErrInvalidArgument, "give one")
}

func TestLongQueueLeavesInSeveralBatches(t *testing.T) {
	ctx, client, p := beginSerially(t)
	value := strings.Repeat("v", 60<<10)
	expectNoErrors(t, together(t, client, 12, func(i int) error { return errOf(client.Put(ctx, nameOf(t, i), value)) }))
	expect(t, p.requests(), "map[BatchWrites:3]")
	expectNoErrors(t, together(t, client, 300, func(i int) error {
		return errOf(client.TryLock(ctx, nameOf(t, i), hedgerow.Lease(time.Hour)))
	}))
	expect(t, p.requests(), "map[BatchClaims:2]")
}

func TestLargeValuesOfBatchedGetsArrive(t *testing.T) {
	ctx, client, _ := beginSerially(t)
	value := strings.Repeat("v", 1<<20)
	must(client.Put(ctx, t.Name(), value))
	expectNoErrors(t, together(t, client, 8, func(int) error { return expectValue(ctx, client, t.Name(), value) }))
}

func TestBadCallInBatchFailsNoOther(t *testing.T) {
	ctx, client, p := beginWithProxy(t)
	current := must(client.Put(ctx, t.Name(), "v"))
	p.requests()
	results := queue(t, client, 4, func(i int) error {
		key := []string{t.Name(), "", nameOf(t, 2), nameOf(t, 3)}[i]
		if i == 2 {
			return errOf(client.Put(ctx, key, "v", hedgerow.Fence(hedgerow.Held{Name: key, Token: "1"})))
		}
		return errOf(client.Put(ctx, key, "v", hedgerow.IfVersion("")))
	})
	expectError(t, errOf(client.Put(ctx, "k", "\xff")), hedgerow.ErrInvalidArgument, "not UTF-8")
	client.TakeSlots(0)
	errs := results()
	var conflict *hedgerow.Error
	expectError(t, errs[0], hedgerow.ErrConflict, "")
	expect(t, errors.As(errs[0], &conflict), true)
	expect(t, conflict.Current, current.Version)
	expectError(t, errs[1], hedgerow.ErrInvalidArgument, "key")
	expectError(t, errs[2], hedgerow.ErrFenced, "token")
	expect(t, []any{errs[3], p.requests()}, "[<nil> map[BatchWrites:1]]")
}

func TestBatchWithoutResultsIsOneAttemptOfEachCall(t *testing.T) {
	t.Parallel()
	// An ErrorDetail with the code "forbidden".
	const forbidden = `{"error":{"code":"permission_denied","details":[{"type":"hedgerow.v1.ErrorDetail","value":"Cglmb3JiaWRkZW4"}]}}`
	const secondAlone = "\x0a\x04\x08\x01\x20\x01"
	for name, respond := range map[string]func(http.ResponseWriter){
		"broken": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"short":  func(w http.ResponseWriter) { respondWithStream(w, envelope(2, "{}")) },
		"refusal after a result": func(w http.ResponseWriter) {
			respondWithStream(w, append(envelope(0, secondAlone), envelope(2, forbidden)...))
		},
		"unknown index": func(w http.ResponseWriter) { respondWithStream(w, envelope(0, "\x0a\x02\x08\x63")) },
		"bad gateway":   func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) },
		"web page":      func(w http.ResponseWriter) { io.WriteString(w, "<html>") },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, client, p := beginWithProxy(t)
			p.onNextBatch(func(w http.ResponseWriter, r *http.Request) {
				p.node.ServeHTTP(httptest.NewRecorder(), r)
				respond(w)
			})
			atMostOnce := queue(t, client, 1, func(int) error { return errOf(client.Put(ctx, nameOf(t, 7), "v", hedgerow.NoAppend())) })
			expectNoErrors(t, together(t, client, 7, func(i int) error {
				return errOf(client.Put(ctx, nameOf(t, i), "v", hedgerow.IfVersion("")))
			}))
			expectError(t, atMostOnce()[0], hedgerow.ErrOutcomeUnknown, "")
			for i := range 8 {
				expect(t, values(client.History(ctx, nameOf(t, i))), "[v]")
			}
		})
	}
}

func TestCallsShareRequestOnlyWithTheSameToken(t *testing.T) {
	ctx, _, p := beginWithProxy(t)
	type key struct{}
	client := must(hedgerow.Connect(hedgerow.Config{
		Addresses: []string{p.url},
		TokenFunc: func(ctx context.Context) (string, error) { return ctx.Value(key{}).(string), nil },
	}))
	defer client.Close()
	as := func(i int) context.Context {
		return context.WithValue(ctx, key{}, []string{token, readOnlyToken, "wrong"}[i%3])
	}
	for i, err := range together(t, client, 6, func(i int) error { return expectValue(as(i), client, t.Name(), "v") }) {
		expect(t, errors.Is(err, []error{nil, nil, hedgerow.ErrUnauthenticated}[i%3]), true)
	}
	expect(t, p.requests(), "map[BatchReads:3]")
	must(client.Put(as(0), t.Name(), "v"))
	for i, err := range together(t, client, 6, func(i int) error { return errOf(client.Put(as(i), nameOf(t, i), "v")) }) {
		expect(t, errors.Is(err, []error{nil, hedgerow.ErrForbidden, hedgerow.ErrUnauthenticated}[i%3]), true)
	}
}

func TestCallThatEndsWhileQueuedIsNeverSent(t *testing.T) {
	ctx, client, p := beginWithProxy(t)
	work, lose := context.WithCancelCause(ctx)
	results := queue(t, client, 2, func(i int) error {
		if i == 0 {
			return errOf(client.Lock(work, t.Name()))
		}
		return errOf(client.Put(work, t.Name(), "late"))
	})
	lose(&hedgerow.Error{Code: hedgerow.ErrClaimLost, Message: "the lock is lost"})
	for _, err := range results() {
		expectError(t, err, hedgerow.ErrClaimLost, "the lock is lost") // not an unknown outcome
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	late := errOf(client.Put(short, t.Name(), "late"))
	expectError(t, late, hedgerow.ErrTimeout, "allow more time")
	expect(t, errors.Is(late, context.DeadlineExceeded), true)
	until(t, "the queues are empty", func() bool { return client.QueuedCalls() == 0 })
	client.TakeSlots(0)
	client.Close()
	requests := p.requests()
	delete(requests, "CancelWait")
	expect(t, requests, "map[]")
}

func TestCallThatIsCanceledInBatchEndsAloneWithUnknownOutcome(t *testing.T) {
	ctx, client, p := beginWithProxy(t)
	served, resume := p.holdNextResponse(t)
	work, lose := context.WithCancelCause(ctx)
	canceled := queue(t, client, 1, func(int) error { return errOf(client.Put(work, t.Name(), "v")) })
	others := queue(t, client, 3, func(i int) error { return errOf(client.Put(ctx, nameOf(t, i), "v")) })
	client.TakeSlots(0)
	receive(t, served)
	lose(&hedgerow.Error{Code: hedgerow.ErrClaimLost, Message: "the lock is lost"})
	expectError(t, canceled()[0], hedgerow.ErrOutcomeUnknown, "the lock is lost")
	resume()
	expectNoErrors(t, others())
	expect(t, p.requests(), "map[BatchWrites:1]")
}

func TestBatchedAcquisitionsThatMustWaitDoSoAloneAndDelayNoCall(t *testing.T) {
	ctx, client, p := beginWithProxy(t)
	other, lease := connect(t, hedgerow.Config{}), hedgerow.Lease(time.Hour)
	var taken []hedgerow.Held
	for i := range 4 {
		taken = append(taken, must(other.Lock(ctx, nameOf(t, i), lease)))
	}
	results := queue(t, client, len(taken), func(i int) error { return errOf(client.Lock(ctx, nameOf(t, i), lease)) })
	client.TakeSlots(0)
	alone := 0
	until(t, "each waits alone", func() bool {
		alone += p.requests()["AcquireLock"]
		return alone >= len(taken)
	})
	must(client.TryLock(ctx, t.Name(), lease))
	expect(t, p.requests()["BatchClaims"], 0)
	for _, held := range taken {
		held.Release()
	}
	expectNoErrors(t, results())
}
