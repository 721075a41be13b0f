package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

func TestHandlersGetTheirMessagesAndUseTheNode(t *testing.T) {
	ctx, proxy := beginAttached(t)
	describe := func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		var err error
		if m.Held.Token != "" {
			_, err = m.Node.Put(ctx, "last", m.ID, hedgerow.Fence(m.Held))
		}
		_, hasDeadline := ctx.Deadline()
		return fmt.Appendf(nil, "%s %q %d %v", m.Data, m.Key, m.Attempt, []bool{m.Held.Token != "", m.ID != "", m.From == m.Node.Address(), hasDeadline}), err
	}
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnSend: describe, OnKey: describe, OnBroadcast: describe})
	expect(t, string(must(node.Send(ctx, []byte("one")))), `one "" 1 [true true true true]`)
	expect(t, string(must(node.SendToOwner(ctx, "a", []byte("two")))), `two "a" 1 [true true true true]`)
	expect(t, string(must(node.Broadcast(ctx, []byte("three")))[0].Data), `three "" 1 [false true true true]`)
}

func TestConstructedArgumentsOfHandlersAndObserversAreUsable(t *testing.T) {
	t.Parallel()
	m := hedgerow.Message{Key: "a"}
	m.Held.Release()
	expect(t, []error{m.Held.Err(), m.Held.Context().Err()}, "[<nil> <nil>]")
	change := hedgerow.OwnedChange{Lost: hedgerow.NewKeySet("a")}
	expect(t, []bool{change.Gained.Has("a"), change.Lost.Has("a"), change.Lost.Has("b")}, "[false true false]")
}

func TestSenderGetsTheFailureOfAHandler(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		switch m.Key {
		case "failing":
			return nil, errors.New("no such \xff" + strings.Repeat("é", 1<<20))
		case "huge":
			return make([]byte, 5<<20), nil
		case "large":
			return make([]byte, 4<<20), nil
		}
		return nil, nil
	}})
	send := func(key string) error { return errOf(node.SendToOwner(ctx, key, nil)) }
	expectError(t, send("failing"), hedgerow.ErrHandlerFailed, "no such éé")
	expectError(t, send("huge"), hedgerow.ErrHandlerFailed, "return at most 4194304")
	expect(t, len(must(node.SendToOwner(ctx, "large", nil))), 4<<20)
	proxy.set("FinishDeliveries", func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		if r.ContentLength > 1<<20 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		} else {
			pass.ServeHTTP(w, r)
		}
	})
	expectError(t, send("large"), hedgerow.ErrHandlerFailed, "raise the proxy's limit")
	expect(t, send("empty"), nil)
}

func TestFailureOfAHandlerIsLoggedUnlessItsContextCausedIt(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var logged logRecorder
	waiting, leave := context.WithCancel(ctx)
	defer leave()
	node := attach(t, proxy.URL, hedgerow.AttachConfig{Config: logged.config(), OnKey: func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		if string(m.Data) == "fail" {
			return nil, errors.New("no ink")
		}
		leave()
		<-ctx.Done()
		return nil, ctx.Err()
	}})
	expectError(t, errOf(node.SendToOwner(waiting, "a", nil)), hedgerow.ErrCanceled, "")
	expectError(t, errOf(node.SendToOwner(ctx, "a", []byte("fail"))), hedgerow.ErrHandlerFailed, "no ink")
	expect(t, []int{logged.count("a handler has failed"), logged.count("handler=OnKey key=a"), logged.count("no ink")}, "[1 1 1]")
}

func TestMessageFromAHandlerNamesItsCallers(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		if m.Key == "outer" {
			return m.Node.SendToOwner(ctx, "inner", nil)
		}
		return []byte(m.Key), nil
	}})
	expect(t, string(must(node.SendToOwner(ctx, "outer", nil))), "inner")
	hasCallers := func(i int) bool {
		return decode(proxy.seen("SendToOwner")[i].body, &pb.SendToOwnerRequest{}).GetCallers() != ""
	}
	expect(t, []bool{hasCallers(0), hasCallers(len(proxy.seen("SendToOwner")) - 1)}, "[false true]")
}

func TestHandlerEndsWithItsSenderAndWithItsGrant(t *testing.T) {
	ctx, proxy := beginAttached(t)
	started, causes := make(chan struct{}, 10), make(chan error, 10)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(ctx context.Context, _ hedgerow.Message) ([]byte, error) {
		started <- struct{}{}
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return nil, ctx.Err()
	}})
	sending, cancel := context.WithCancel(ctx)
	go node.SendToOwner(sending, "a", nil)
	receive(t, started)
	cancel()
	expectError(t, receive(t, causes), hedgerow.ErrCanceled, "no longer waits")

	go node.SendToOwner(ctx, "a", nil)
	receive(t, started)
	node.Suspend()
	expectError(t, receive(t, causes), hedgerow.ErrClaimLost, "not renewed in time")
}

func TestKeyWaitsForItsHandlerAcrossAttachments(t *testing.T) {
	ctx, proxy := beginAttached(t)
	started, mayReturn := make(chan string, 10), make(chan struct{})
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		if started <- string(m.Data); string(m.Data) == "stuck" {
			<-mayReturn
		}
		return nil, nil
	}})
	go node.SendToOwner(ctx, "a", []byte("stuck"))
	expect(t, receive(t, started), "stuck")
	address := node.Address()
	others, _ := startAttachable(t, 1, "--shards", "7")
	proxy.route(others[0])
	until(t, "the process has attached again", func() bool { return node.Address() != address })
	owned(t, node, "a")

	short, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	expect(t, errOf(node.SendToOwner(short, "a", []byte("abandoned"))) != nil, true)
	next := inBackground(func() error { return errOf(node.SendToOwner(ctx, "a", []byte("next"))) })
	must(node.SendToOwner(ctx, "b", []byte("another key")))
	expect(t, receive(t, started), "another key")
	close(mayReturn)
	expect(t, []any{receive(t, started), receive(t, next)}, "[next <nil>]")
}

func TestMessageUnderALostGrantIsRefusedAndComesAgain(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		return []byte(m.Held.Token), nil
	}})
	lost := string(must(node.SendToOwner(ctx, "a", nil)))
	proxy.set("RenewAttachment", respondWith(http.StatusServiceUnavailable))
	node.Suspend()
	var reply []byte
	sent := inBackground(func() (err error) { reply, err = node.SendToOwner(ctx, "a", nil); return err })
	until(t, "the delivery has its result", func() bool { return len(proxy.seen("FinishDeliveries")) > 1 })
	proxy.set("RenewAttachment", nil)
	expect(t, receive(t, sent), nil)
	expect(t, string(reply) > lost, true)
}

func TestSmallAndLargeRepliesReachTheirSender(t *testing.T) {
	ctx, proxy := beginAttached(t)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnSend: echo})
	for _, size := range []int{1, 1 << 20, 1} {
		expect(t, len(must(node.Send(ctx, make([]byte, size)))), size)
	}
}

func TestResultsShareTwoRequestsThatAreRepeated(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var handled, open atomic.Int32
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		handled.Add(1)
		return []byte(m.Key), nil
	}})
	mayFail := make(chan struct{})
	proxy.set("FinishDeliveries", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		open.Add(1)
		<-mayFail
		w.WriteHeader(http.StatusBadGateway)
	})
	const count = 50
	wrong := make(chan error, count)
	for i := range count {
		go func() {
			reply, err := node.SendToOwner(ctx, fmt.Sprint(i), nil)
			if err == nil && string(reply) != fmt.Sprint(i) {
				err = fmt.Errorf("key %d has the reply %s", i, reply)
			}
			wrong <- err
		}()
	}
	until(t, "all handlers have run", func() bool { return handled.Load() == count && open.Load() >= 2 })
	proxy.set("FinishDeliveries", nil)
	close(mayFail)
	for range count {
		expect(t, receive(t, wrong), nil)
	}
	expect(t, []any{handled.Load(), len(proxy.seen("FinishDeliveries")) < count/2}, []any{count, true})
}

func TestCloseWaitsHalfASecondBeforeItEndsTheContextOfAHandler(t *testing.T) {
	ctx, proxy := beginAttached(t)
	started, ended := make(chan struct{}, 1), make(chan time.Time, 1)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(ctx context.Context, _ hedgerow.Message) ([]byte, error) {
		started <- struct{}{}
		<-ctx.Done()
		ended <- time.Now()
		return nil, nil
	}})
	sender := connect(t, hedgerow.Config{Addresses: []string{proxy.node()}})
	sent := inBackground(func() (err error) { _, err = sender.SendToOwner(ctx, "a", nil); return err })
	receive(t, started)
	closedAt := time.Now()
	node.Close()
	expect(t, receive(t, sent), nil)
	expect(t, receive(t, ended).Sub(closedAt) >= 500*time.Millisecond, true)
}

func TestCloseSendsTheReplyOfARunningHandler(t *testing.T) {
	ctx, proxy := beginAttachedSerially(t)
	started := make(chan struct{}, 1)
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnKey: func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		started <- struct{}{}
		<-ctx.Done()
		_, err := m.Node.Put(context.WithoutCancel(ctx), "saved", "state")
		return []byte("saved"), err
	}})
	sender := connect(t, hedgerow.Config{Addresses: []string{proxy.node()}})
	var reply []byte
	sent := inBackground(func() (err error) { reply, err = sender.SendToOwner(ctx, "a", nil); return err })
	receive(t, started)
	closing := time.Now()
	node.Close()
	t.Logf("Close took %v; it allows the handler 5s, and its reply 2s", time.Since(closing))
	expect(t, receive(t, sent), nil)
	expect(t, string(reply), "saved")
}

func TestHundredsOfHandlersThatEachWaitForAnotherKeySucceed(t *testing.T) {
	ctx, proxy := beginAttached(t)
	const orders = 300
	// The inner messages begin when the outer ones have taken the node's 256 slots of the process.
	var began atomic.Int32
	isFull := make(chan struct{})
	node := attach(t, proxy.node(), hedgerow.AttachConfig{OnKey: func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		number, isOrder := strings.CutPrefix(m.Key, "order/")
		if !isOrder {
			return nil, nil
		}
		if began.Add(1) == 256 {
			close(isFull)
		}
		select {
		case <-isFull:
		case <-ctx.Done():
		}
		return m.Node.SendToOwner(ctx, "stock/"+number, nil)
	}})
	results := make(chan error, orders)
	for i := range orders {
		go func() { results <- errOf(node.SendToOwner(ctx, fmt.Sprint("order/", i), nil)) }()
	}
	for range orders {
		expect(t, receive(t, results), nil)
	}
}
