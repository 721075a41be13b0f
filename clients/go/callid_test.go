// Calls with an id, against a real node.

package hedgerow_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectrpc "connectrpc.com/connect"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// inTurn gives each request the next fault, and passes all later ones on.
func inTurn(faults ...proxyFault) proxyFault {
	var requests atomic.Int32
	return func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		if i := int(requests.Add(1)) - 1; i < len(faults) {
			faults[i](w, r, pass)
		} else {
			pass.ServeHTTP(w, r)
		}
	}
}

// loseResponse lets the node serve the request, and breaks the connection.
func loseResponse(_ http.ResponseWriter, r *http.Request, pass http.Handler) {
	pass.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// reportAsNode responds with a node's error.
func reportAsNode(code hedgerow.Code) proxyFault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		failure := connectrpc.NewError(connectrpc.CodeUnavailable, errors.New("reported"))
		failure.AddDetail(must(connectrpc.NewErrorDetail(&pb.ErrorDetail{Code: string(code)})))
		connectrpc.NewErrorWriter().Write(w, r, failure)
	}
}

func TestCallsWithAnID(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=accounts/")
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	const method = "SendToOwnerOnce"
	const payOnce hedgerow.Action1[BankAccount, string] = "payOnce"
	handlers := BankAccountHandlers
	handlers.Methods = append(hedgerow.Methods[BankAccount]{payOnce.Handle(func(_ *BankAccount, ctx context.Context, step *hedgerow.Step, to string) error {
		return errOf(Deposit.Call(ctx, BankAccounts.At(step.Node, to).WithID(step.Key, hedgerow.IDTTL(time.Hour)), 1))
	})}, handlers.Methods...)
	serviceProxy := newNodeProxy(t, urls[0])
	attach(t, serviceProxy.URL, hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})
	cluster := connect(t, hedgerow.Config{Addresses: urls})

	t.Run("a retry gets the first result, even after a delete", func(t *testing.T) {
		ann := BankAccounts.At(cluster, "ann")
		first := ann.WithID("1")
		expect(t, []int{must(Deposit.Call(ctx, first, 5)), must(Deposit.Call(ctx, ann, 5)), must(Deposit.Call(ctx, first, 5))}, "[5 10 5]")
		expect(t, []int{must(Deposit.Call(ctx, first.WithID("2"), 5)), must(Deposit.Call(ctx, BankAccounts.At(cluster, "bob").WithID("1"), 7))}, "[15 7]")
		expectError(t, errOf(Deposit.Call(ctx, first, 6)), hedgerow.ErrConflict, "")
		must(cluster.Delete(ctx, ann.Key()))
		reply := must(cluster.SendToOwnerOnce(ctx, ann.Key(), "1", []byte(`{"method":"deposit","args":[5]}`)))
		expect(t, []any{string(reply), must(first.State(ctx))}, "[5 {0}]")
	})
	t.Run("a retry gets the first rejection", func(t *testing.T) {
		eve := BankAccounts.At(cluster, "eve")
		expect(t, rejectionOf(Pay.Call(ctx, eve.WithID("1"), "bob", 1)).Code, "no_funds")
		must(Deposit.Call(ctx, eve, 5))
		expect(t, rejectionOf(Pay.Call(ctx, eve.WithID("1"), "bob", 1)).Code, "no_funds")
	})
	t.Run("an invalid id or ttl is refused, and the call has no effect", func(t *testing.T) {
		sam := BankAccounts.At(cluster, "sam")
		expectError(t, errOf(Deposit.Call(ctx, sam.WithID(""), 1)), hedgerow.ErrInvalidArgument, "id")
		expectError(t, errOf(Deposit.Call(ctx, sam.WithID(strings.Repeat("i", 257)), 1)), hedgerow.ErrTooLarge, "id")
		expectError(t, errOf(Deposit.Call(ctx, sam.WithID("1", hedgerow.IDTTL(0)), 1)), hedgerow.ErrInvalidArgument, "ttl")
		expect(t, must(sam.State(ctx)), "{0}")
	})
	t.Run("a call from a method has its callers and its ttl", func(t *testing.T) {
		expect(t, payOnce.Call(ctx, BankAccounts.At(cluster, "kim"), "lee"), nil)
		request := decode(serviceProxy.seen(method)[0].body, &pb.SendToOwnerOnceRequest{})
		expect(t, []any{request.Id, request.IdTtl.AsDuration(), request.GetCallers() != ""}, "[accounts/kim 1h0m0s true]")
	})

	deposit := func(account hedgerow.ActorHandle[BankAccount]) error { return errOf(Deposit.Call(ctx, account, 1)) }
	overdraw := func(account hedgerow.ActorHandle[BankAccount]) error { return Pay.Call(ctx, account, "bob", 1) }
	rob := func(account hedgerow.ActorHandle[BankAccount]) error {
		return hedgerow.Action0[BankAccount]("rob").Call(ctx, account)
	}
	type faults = []proxyFault
	for name, each := range map[string]struct {
		faults faults
		call   func(hedgerow.ActorHandle[BankAccount]) error
		// Empty: the call succeeds.
		code              hedgerow.Code
		requests, balance int
	}{
		"a lost response is retried":                  {faults{loseResponse}, deposit, "", 2, 1},
		"a proxy's 502 is retried":                    {faults{respondWith(502)}, deposit, "", 2, 1},
		"a stopped node's call is retried":            {faults{reportAsNode(hedgerow.ErrStopped)}, deposit, "", 2, 1},
		"a refusal does not use up the retry":         {faults{reportAsNode(hedgerow.ErrUnavailable), loseResponse, reportAsNode(hedgerow.ErrMoved)}, deposit, "", 4, 1},
		"a second lost response ends the call":        {faults{loseResponse, loseResponse}, deposit, hedgerow.ErrOutcomeUnknown, 2, 1},
		"a node's unknown outcome is not retried":     {faults{reportAsNode(hedgerow.ErrOutcomeUnknown)}, deposit, hedgerow.ErrOutcomeUnknown, 1, 0},
		"a node's timeout is not retried":             {faults{reportAsNode(hedgerow.ErrTimeout)}, deposit, hedgerow.ErrTimeout, 1, 0},
		"a failed retry leaves the outcome unknown":   {faults{loseResponse, reportAsNode(hedgerow.ErrHandlerFailed)}, deposit, hedgerow.ErrOutcomeUnknown, 2, 1},
		"a retry gets the recorded rejection":         {faults{loseResponse}, overdraw, hedgerow.ErrRejected, 2, 0},
		"an invalid retry leaves the outcome unknown": {faults{loseResponse}, rob, hedgerow.ErrOutcomeUnknown, 2, 0},
		"an invalid first attempt has its own error":  {nil, rob, hedgerow.ErrNoHandler, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			proxy := newNodeProxy(t, urls[0])
			proxy.set(method, inTurn(each.faults...))
			account := BankAccounts.At(connect(t, hedgerow.Config{Addresses: []string{proxy.URL}}), newName())
			failure := &hedgerow.Error{}
			errors.As(each.call(account.WithID("1")), &failure)
			requests := proxy.seen(method)
			expect(t, []any{failure.Code, len(requests), must(account.State(ctx)).Balance}, []any{each.code, each.requests, each.balance})
			expect(t, bytes.Equal(requests[0].body, requests[len(requests)-1].body), true)
		})
	}
	t.Run("a node without the method is not asked to run the call without its id", func(t *testing.T) {
		proxy := newNodeProxy(t, urls[0])
		proxy.set(method, func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
			r.URL.Path += "OfALaterRelease"
			pass.ServeHTTP(w, r)
		})
		account := BankAccounts.At(connect(t, hedgerow.Config{Addresses: []string{proxy.URL}}), "old")
		expectError(t, deposit(account.WithID("1")), hedgerow.ErrNotSupported, "update the node")
		expect(t, must(account.State(ctx)), "{0}")
	})
}
