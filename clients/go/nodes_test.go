package hedgerow_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

const (
	token         = "a-token-for-the-tests-0123456789"
	readOnlyToken = "a-token-for-readers-0123456789"
	scopedToken   = "a-token-with-a-scope-0123456789"
	callbackKey   = "a-key-for-the-tests-0123456789"
	patience      = 60 * time.Second
	// A lease that must survive a busy machine, and whose length a test waits for.
	survivableLease = 20 * time.Second
)

// addresses are those of two nodes that all tests share. Their handler for sends is serveCallback.
var addresses []string

// scope has the rights of scopedToken. If it is set, connect uses that token by default.
var scope = os.Getenv("TEST_SCOPE")

// needsNodes is false in the runner of the clients' rules, which plays against a script.
var needsNodes = true

func TestMain(m *testing.M) {
	if os.Getenv(blockedProgramVariable) != "" {
		runBlockedProgram()
		return
	}
	if !needsNodes {
		m.Run()
		return
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go http.Serve(listener, http.HandlerFunc(serveCallback))
	binary := cmp.Or(os.Getenv("TEST_BINARY"), must(filepath.Abs("../../dist/hedgerow")))
	var stop func()
	var err error
	addresses, stop, err = startNodes([]string{binary}, 2,
		"--lease", "60s", "--shards", "7", "--on-send", "http://"+listener.Addr().String()+"/send?x=1", "--callback-key-file", "keys")
	defer stop()
	if err != nil {
		log.Panicf("%v: build the node with bun scripts/build.ts", err)
	}
	m.Run()
}

func serveCallback(w http.ResponseWriter, r *http.Request) {
	body := must(io.ReadAll(r.Body))
	if err := hedgerow.VerifyCallback(r, body, callbackKey); err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
		return
	}
	fmt.Fprintf(w, "signed %s", body)
}

// startNodes returns the URLs of ready nodes on one SQLite file. Their lease is survivableLease, unless flags has another.
func startNodes(command []string, count int, flags ...string) (urls []string, stop func(), err error) {
	folder := must(os.MkdirTemp("", "hedgerow-go-"))
	var nodes []*exec.Cmd
	stop = func() {
		for _, node := range nodes {
			node.Process.Kill()
			node.Wait()
		}
		os.RemoveAll(folder)
	}
	tokens := "rw " + token + "\nro " + readOnlyToken
	if scope != "" {
		tokens += "\nscope tests " + scopedToken + " " + scope
	}
	for name, text := range map[string]string{"tokens": tokens, "keys": callbackKey} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			return nil, stop, err
		}
	}
	for range count {
		peerAddress, address := freeAddresses()
		node := exec.Command(command[0], command[1:]...)
		node.Args = append(node.Args, "serve", "--peer-addr", peerAddress, "--http-addr", address, "--client-token-file", "tokens")
		node.Args = append(node.Args, "--lease", survivableLease.String())
		node.Args, node.Dir = append(node.Args, flags...), folder
		node.Env = append(os.Environ(), "HEDGEROW_DEMO_REPLIES=true")
		if os.Getenv("TEST_NODE_LOGS") != "" {
			node.Stderr = os.Stderr
		}
		if err := node.Start(); err != nil {
			return nil, stop, err
		}
		nodes, urls = append(nodes, node), append(urls, "http://"+address)
		isReady := func() bool {
			response, err := http.Get("http://" + address + "/readyz")
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		}
		if !eventually(isReady) {
			return nil, stop, fmt.Errorf("%v is not ready (TEST_NODE_LOGS=1 shows why)", node)
		}
	}
	return urls, stop, nil
}

// refusingURL refuses connections. The node of another test could take a free address.
const refusingURL = "http://127.0.0.1:1"

// freeAddresses keeps the first port until it has the second, since the system may give a released port again at once.
func freeAddresses() (first, second string) {
	one, other := must(net.Listen("tcp", "127.0.0.1:0")), must(net.Listen("tcp", "127.0.0.1:0"))
	defer one.Close()
	defer other.Close()
	return one.Addr().String(), other.Addr().String()
}

// connect fills in the shared nodes, their token, and a timeout that outlasts a stall.
func connect(t testing.TB, config hedgerow.Config) *hedgerow.Client {
	if config.Addresses == nil {
		config.Addresses = addresses
	}
	if scope != "" {
		config.Token = cmp.Or(config.Token, scopedToken)
	}
	config.Token, config.Timeout = cmp.Or(config.Token, token), cmp.Or(config.Timeout, patience)
	config.Logger = slog.New(slog.DiscardHandler)
	client := must(hedgerow.Connect(config))
	t.Cleanup(func() { client.Close() })
	return client
}

// begin starts a parallel test with a client of the shared nodes.
func begin(t *testing.T) (context.Context, *hedgerow.Client) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	t.Cleanup(cancel)
	return ctx, connect(t, hedgerow.Config{})
}

// longLease is that of a lock whose expiry no test waits for.
var longLease = hedgerow.Lease(10 * time.Minute)

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// bare is the generated client, without this package's rules.
func bare() pb.HedgerowServiceClient { return bareAt(addresses[0]) }

func bareAt(address string) pb.HedgerowServiceClient {
	withToken := roundTripper(func(r *http.Request) (*http.Response, error) {
		r.Header.Set("Authorization", "Bearer "+token)
		return http.DefaultTransport.RoundTrip(r)
	})
	return pb.NewHedgerowServiceClient(&http.Client{Transport: withToken}, address)
}

// network is a transport to the real nodes that can lose responses, and be cut.
type network struct {
	// Number of next responses that are lost after the node has sent them.
	losses atomic.Int32

	mu      sync.Mutex
	isCut   bool
	cancels []context.CancelFunc
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context())
	n.mu.Lock()
	if n.cancels = append(n.cancels, cancel); n.isCut {
		cancel()
	}
	n.mu.Unlock()
	response, err := http.DefaultTransport.RoundTrip(r.WithContext(ctx))
	if err == nil && n.losses.Add(-1) >= 0 {
		response.Body = io.NopCloser(io.MultiReader(bytes.NewReader(must(io.ReadAll(response.Body))), brokenReader{}))
	}
	return response, err
}

// cut breaks all requests until it is called with false.
func (n *network) cut(isCut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isCut = isCut; isCut {
		for _, cancel := range n.cancels {
			cancel()
		}
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errOf[T any](_ T, err error) error { return err }

func eventually(condition func() bool) bool {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(25 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	if !eventually(condition) {
		t.Fatalf("not within %v: %s", patience, what)
	}
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		t.Fatalf("nothing received within %v", patience)
	}
	return value
}

// expect compares the printed values.
func expect(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func expectError(t *testing.T, err, want error, text string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %v with %q", err, want, text)
	}
}
