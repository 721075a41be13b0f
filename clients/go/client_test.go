package hedgerow_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"iter"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"hedgerow"
)

func firstError[T any](items iter.Seq2[T, error]) error {
	for _, err := range items {
		return err
	}
	return nil
}

func noTask(context.Context, hedgerow.Held) error { return nil }
func noJob(context.Context, hedgerow.Run) error   { return nil }

func TestMessagesReachLeaderOwnerAndMembers(t *testing.T) {
	ctx, _ := begin(t)
	// The first address refuses connections, so nothing was sent there.
	client := connect(t, hedgerow.Config{Addresses: []string{refusingURL, addresses[0]}})
	expect(t, string(must(client.Send(ctx, []byte("hello")))), "signed hello")
	expect(t, strings.Contains(string(must(client.SendToOwner(ctx, "key", []byte("hello")))), "hello"), true)
	until(t, "both members reply", func() bool { return len(must(client.Broadcast(ctx, nil))) == 2 })
	expect(t, len(must(client.Broadcast(ctx, nil, hedgerow.SkipSelf()))), 1)
	expect(t, len(must(client.Broadcast(ctx, nil, hedgerow.OnlySendTo()))), 0)
	member := must(client.Members(ctx))[1].Address
	replies := must(client.Broadcast(ctx, nil, hedgerow.OnlySendTo(member)))
	expect(t, []any{len(replies), replies[0].Node, replies[0].Err}, []any{1, member, nil})
}

func TestWrongConfigNamesFix(t *testing.T) {
	one := []string{"http://127.0.0.1:9090"}
	for fix, config := range map[string]hedgerow.Config{
		"give the URL":           {},
		"give one such as":       {Addresses: []string{"127.0.0.1:9090"}},
		"as Config.Token":        {Addresses: []string{"http://me:secret@127.0.0.1:9090"}},
		"use https":              {Addresses: one, TLS: &tls.Config{}},
		"only the word after":    {Addresses: one, Token: "rw " + token},
		"such as 10*time.Second": {Addresses: one, Timeout: 5000},
	} {
		expectError(t, errOf(hedgerow.Connect(config)), hedgerow.ErrInvalidArgument, fix)
	}
}

func TestWrongArgumentNamesFix(t *testing.T) {
	ctx, client := begin(t)
	for fix, err := range map[string]error{
		"Delete has no option TTL": errOf(client.Delete(ctx, "k", hedgerow.TTL(time.Hour))),
		"use Txn.If":               errOf(client.Transact(ctx, hedgerow.Txn{}, hedgerow.IfVersion(""))),
		"such as 30*time.Second":   errOf(client.Put(ctx, "k", "v", hedgerow.TTL(30))),
		"not UTF-8":                errOf(client.Put(ctx, "k", "\xff")),
		"encode binary data":       firstError(client.WatchPrefix(ctx, "\xff", "")),
		"prefix":                   errOf(client.DeletePrefix(ctx, "")),
		"such as 10*time.Second":   client.WhileLocked(ctx, "k", noTask, hedgerow.Lease(10)),
		"give a limit":             errOf(client.Semaphore("k", -1).Acquire(ctx)),
		"cron":                     client.Schedule(ctx, "k", "nightly", noJob),
		"Berlin":                   client.Schedule(ctx, "k", "@daily", noJob, hedgerow.TimeZone("Berlin")),
	} {
		expectError(t, err, hedgerow.ErrInvalidArgument, fix)
	}
}

func TestWrongTokenFailsEachKindOfCall(t *testing.T) {
	ctx, _ := begin(t)
	client := connect(t, hedgerow.Config{Token: "wrong"})
	for _, err := range []error{
		errOf(client.Put(ctx, "k", "v")),
		errOf(client.Mirror(ctx, "k")),
		errOf(client.Broadcast(ctx, nil)),
		client.Publish(ctx, "k", nil),
		errOf(client.Subscribe(ctx, "k")),
		client.WhileLocked(ctx, "k", noTask),
		client.Schedule(ctx, "k", "@daily", noJob),
	} {
		expectError(t, err, hedgerow.ErrUnauthenticated, "token")
	}
}

func TestTokenMayEndWithTheLineBreakOfItsFile(t *testing.T) {
	ctx, _ := begin(t)
	fromFile := func(context.Context) (string, error) { return token + "\n", nil }
	for _, config := range []hedgerow.Config{{Token: token + "\n"}, {TokenFunc: fromFile}} {
		config.Addresses = addresses
		client := must(hedgerow.Connect(config))
		defer client.Close()
		expect(t, errOf(client.Members(ctx)), nil)
	}
}

func TestWrongAddressNamesFix(t *testing.T) {
	ctx, _ := begin(t)
	at := func(address string) *hedgerow.Client {
		return connect(t, hedgerow.Config{Addresses: []string{address}, Timeout: 5 * time.Second})
	}
	nobody := at(refusingURL)
	expectError(t, errOf(nobody.Put(t.Context(), "k", "v")), hedgerow.ErrUnavailable, "hedgerow dev")
	expectError(t, errOf(nobody.Lock(ctx, "k")), hedgerow.ErrUnavailable, "hedgerow dev")
	expectError(t, errOf(nobody.Mirror(ctx, "k")), hedgerow.ErrUnavailable, "hedgerow dev")

	website := httptest.NewServer(http.NotFoundHandler())
	defer website.Close()
	expectError(t, errOf(at(website.URL).Members(ctx)), hedgerow.ErrNotFound, "correct the address")
	expectError(t, errOf(at(strings.Replace(website.URL, "http", "https", 1)).Members(t.Context())), hedgerow.ErrUnavailable, "use http")
}

func TestEmptyResponseIsNoCommit(t *testing.T) {
	ctx, _ := begin(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/proto")
	}))
	defer server.Close()
	client := connect(t, hedgerow.Config{Addresses: []string{server.URL}})
	expectError(t, errOf(client.Put(ctx, "k", "v")), hedgerow.ErrOutcomeUnknown, "no node sent it")
}

func TestOwnAuthorityIsTrustedOnlyIfGiven(t *testing.T) {
	ctx, _ := begin(t)
	proxy := httptest.NewUnstartedServer(forwardTo(addresses[0]))
	proxy.EnableHTTP2, proxy.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	must(x509.SystemCertPool()) // else the first handshake loads it, which can take seconds with -race
	config := hedgerow.Config{Addresses: []string{proxy.URL}, Timeout: 10 * time.Second}
	expectError(t, errOf(connect(t, config).Members(t.Context())), hedgerow.ErrUnavailable, "Config.TLS")
	config.Timeout = patience
	config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	config.TLS.RootCAs.AddCert(proxy.Certificate())
	must(connect(t, config).Members(ctx))
}
