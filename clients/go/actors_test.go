// Typed actors against real nodes.

package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"testing"
	"time"

	connectrpc "connectrpc.com/connect"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

// watchOf returns a function that gives a watch's next item.
func watchOf[T any](t *testing.T, states iter.Seq2[T, error]) func() (T, error) {
	next, stop := iter.Pull2(states)
	t.Cleanup(stop)
	return func() (T, error) {
		state, err, _ := next()
		return state, err
	}
}

func TestActorsAtANode(t *testing.T) {
	t.Parallel()
	urls, _ := startAttachable(t, 1, "--shards", "7", "--lease", "60s", "--state-prefix=accounts/", "--state-prefix=timers/", "--state-prefix=shows/")
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	service := attach(t, urls[0], hedgerow.AttachConfig{Actors: hedgerow.Actors{BankAccountHandlers, timerHandlers, showHandlers}})
	cluster := connect(t, hedgerow.Config{Addresses: urls})
	stored := func(key string) string {
		entry, _, err := cluster.Get(ctx, key)
		return must(entry.Value, err)
	}

	t.Run("a client, an attached process and a method call actors", func(t *testing.T) {
		ann, bob := BankAccounts.At(cluster, "ann"), BankAccounts.At(service, "bob")
		expect(t, []any{ann.Key(), must(ann.State(ctx)), must(Deposit.Call(ctx, ann, 50)), must(Deposit.Call(ctx, bob, 1))}, "[accounts/ann {0} 50 1]")
		expect(t, Pay.Call(ctx, ann, "bob", 20), nil)
		expect(t, rejectionOf(Pay.Call(ctx, ann, "bob", 31)), "{no_funds deposit more}")
		expect(t, []any{must(ann.State(ctx)), must(bob.State(ctx))}, "[{30} {21}]")
		expect(t, string(must(cluster.SendToOwner(ctx, "accounts/ann", []byte(`{"method":"pay","args":["bob",1]}`)))), "null")
	})
	t.Run("a reserved rejection is no ErrRejected for a typed caller", func(t *testing.T) {
		eve := BankAccounts.At(cluster, "eve")
		expectError(t, hedgerow.Action0[BankAccount]("rob").Call(ctx, eve), hedgerow.ErrNoHandler, `"accounts/eve" has no method "rob": call one of deposit, pay`)
		expectError(t, hedgerow.Action1[BankAccount, float64](Deposit).Call(ctx, eve, 1.5), hedgerow.ErrInvalidArgument, `argument 1 of "deposit"`)
		expect(t, []string{rejectionOf(errOf(eve.Send(ctx, []byte("x")))).Code, stored(eve.Key())}, "[hedgerow.invalid_call ]")
	})
	t.Run("a watch yields the initial state for an absent or deleted key", func(t *testing.T) {
		sam := BankAccounts.At(cluster, "sam")
		watchCtx, stop := context.WithCancel(ctx)
		defer stop()
		next := watchOf(t, sam.Watch(watchCtx))
		expect(t, must(next()), "{0}")
		must(Deposit.Call(ctx, sam, 5))
		expect(t, []any{must(next()), must(watchOf(t, sam.Watch(ctx))())}, "[{5} {5}]")
		must(cluster.Delete(ctx, sam.Key()))
		expect(t, []any{must(next()), must(watchOf(t, sam.Watch(ctx))()), must(sam.State(ctx))}, "[{0} {0} {0}]")
		stop()
		expectError(t, errOf(next()), hedgerow.ErrCanceled, "")
	})
	t.Run("a state that does not fit ends a watch", func(t *testing.T) {
		must(cluster.Put(ctx, "accounts/odd", `{"balance":"much"}`))
		expectError(t, firstError(BankAccounts.At(cluster, "odd").Watch(ctx)), hedgerow.ErrHandlerFailed, `"balance"`)
	})
	t.Run("a read or watch warns once of a stored field that its type lacks", func(t *testing.T) {
		logged := &logRecorder{}
		config := logged.config()
		config.Addresses, config.Token, config.Timeout = urls, token, patience
		reader := must(hedgerow.Connect(config))
		defer reader.Close()
		untagged := hedgerow.Actor[struct{ Balance int }]{Prefix: newName() + "/"}.At(reader, "1")
		must(cluster.Put(ctx, untagged.Key(), `{"balance":5}`))
		expect(t, []any{must(untagged.State(ctx)), must(untagged.State(ctx)), logged.count("field=balance")}, "[{0} {0} 1]")
		must(cluster.Put(ctx, untagged.Key(), `{"balance":5,"limit":1}`))
		expect(t, []any{must(watchOf(t, untagged.Watch(ctx))()), logged.count("field=balance"), logged.count("field=limit")}, "[{0} 1 1]")
	})
	t.Run("a watch starts again after expired", func(t *testing.T) {
		// A node expires the watch of a state only after a failover, so a proxy sends that error.
		proxy := newNodeProxy(t, urls[0])
		proxy.set("WatchLog", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			expired := connectrpc.NewError(connectrpc.CodeOutOfRange, errors.New("start a new watch"))
			expired.AddDetail(must(connectrpc.NewErrorDetail(&pb.ErrorDetail{Code: "expired"})))
			connectrpc.NewErrorWriter().Write(w, r, expired)
		})
		watcher := connect(t, hedgerow.Config{Addresses: []string{proxy.URL}, DisableSharedRequests: true})
		kim := BankAccounts.At(watcher, "kim")
		expectError(t, firstError(watcher.WatchInitial(ctx, kim.Key())), hedgerow.ErrExpired, "")
		next := watchOf(t, kim.Watch(ctx))
		expect(t, must(next()), "{0}")
		must(Deposit.Call(ctx, kim, 1))
		must(Deposit.Call(ctx, kim, 6))
		expect(t, must(next()), "{7}")

		restarts := len(proxy.seen("WatchLog")) + 2
		changed := inBackground(func() error {
			eventually(func() bool { return len(proxy.seen("WatchLog")) >= restarts })
			proxy.set("WatchLog", nil)
			return errOf(Deposit.Call(ctx, kim, 1))
		})
		expect(t, []any{must(next()), <-changed}, "[{8} <nil>]") // a restart repeats no state
	})
	t.Run("an alarm fires at its time, and not before", func(t *testing.T) {
		timer := timers.At(cluster, "1")
		deadline := time.Now().Add(50 * time.Millisecond)
		started := must(startTimer.Call(ctx, timer, deadline))
		expect(t, []any{started.Location(), time.Since(started).Abs() < patience}, "[UTC true]")
		next, fired := watchOf(t, timer.Watch(ctx)), time.Time{}
		for fired.IsZero() {
			fired = must(next()).Fired
		}
		expect(t, fired.Before(deadline), false)

		later := time.Now().Add(time.Hour).Truncate(time.Millisecond)
		must(startTimer.Call(ctx, timer, later.Add(-time.Microsecond)))
		expect(t, must(pendingAlarm.Call(ctx, timer)).Equal(later), true)
	})
	t.Run("reads, watches and steps migrate, and only a change is stored", func(t *testing.T) {
		const old = `{"revenue":500}`
		must(cluster.Put(ctx, "shows/1", old))
		one := shows.At(cluster, "1")
		expect(t, []any{must(one.State(ctx)), must(watchOf(t, one.Watch(ctx))()), must(sell.Call(ctx, one, 0))}, "[{500} {500} 500]")
		expect(t, stored("shows/1"), old)
		expect(t, []any{must(sell.Call(ctx, one, 1)), stored("shows/1")}, `[501 {"__hedgerow_version":2,"takings":501}]`)
	})
	t.Run("a newer state reaches no step, read or watch", func(t *testing.T) {
		const newer = `{"__hedgerow_version":3,"income":5}`
		must(cluster.Put(ctx, "shows/2", newer))
		two := shows.At(cluster, "2")
		for _, err := range []error{errOf(sell.Call(ctx, two, 1)), errOf(two.State(ctx)), firstError(two.Watch(ctx))} {
			expectError(t, err, hedgerow.ErrNoHandler, "has version 2: roll out the service of version 3")
		}
		expect(t, stored("shows/2"), newer)
	})
	t.Run("a panic of Migrate fails a read", func(t *testing.T) {
		must(cluster.Put(ctx, "shows/3", `{"revenue":"much"}`))
		expectError(t, errOf(shows.At(cluster, "3").State(ctx)), hedgerow.ErrHandlerFailed, "panic")
	})
}

func TestAttachRefusesInvalidActorsWithoutANode(t *testing.T) {
	type handlers = hedgerow.ActorHandlers[show]
	with := func(change func(*handlers)) hedgerow.Actors {
		changed := showHandlers
		change(&changed)
		return hedgerow.Actors{changed}
	}
	withMethods := func(methods ...hedgerow.MethodHandler[show]) hedgerow.Actors {
		return with(func(h *handlers) { h.Methods = methods })
	}
	takesChan := func(*show, context.Context, *hedgerow.Step, chan int) error { return nil }
	givesFunc := func(*show, context.Context, *hedgerow.Step) (func(), error) { return nil, nil }
	for want, actors := range map[string]hedgerow.Actors{
		"Actors[0] is nil":                         {nil},
		`"shows/" and "shows/" overlap`:            {showHandlers, showHandlers},
		`"games/" and "games/old/" overlap`:        with(func(h *handlers) { h.Prefix = "games/old/" }),
		"Actors[0].Prefix is empty":                with(func(h *handlers) { h.Prefix = "" }),
		"Actors[0].Version is 2 without Migrate":   with(func(h *handlers) { h.Migrate = nil }),
		"Actors[0].Migrate has no effect":          with(func(h *handlers) { h.Version = 0 }),
		"Actors[0].Version is 1000000000: give 1":  with(func(h *handlers) { h.Version = 1e9 }),
		"Actors[0].Version is -1":                  with(func(h *handlers) { h.Version = -1 }),
		"Actors[0].AlarmTimeout has no effect":     with(func(h *handlers) { h.AlarmTimeout = 1 }),
		"Actors[0] has no Methods":                 withMethods(),
		"Actors[0].Methods[0] has no name":         withMethods(hedgerow.MethodHandler[show]{}),
		`has two methods "sell"`:                   withMethods(sell.Handle((*show).sell), sell.Handle((*show).sell)),
		`"a" has a nil function`:                   withMethods(hedgerow.Action0[show]("a").Handle(nil)),
		"argument 1, which has the type chan int":  withMethods(hedgerow.Action1[show, chan int]("a").Handle(takesChan)),
		"its result, which has the type func(), w": withMethods(hedgerow.Method0[show, func()]("a").Handle(givesFunc)),
	} {
		config := hedgerow.AttachConfig{Background: true, Actors: actors, KeyStates: hedgerow.KeyStates{"games/": games}}
		expectError(t, errOf(tryAttach(t.Context(), refusingURL, config)), hedgerow.ErrInvalidArgument, want)
	}
}

func TestHandleWithoutClientOrPrefixOrIDFailsEachCall(t *testing.T) {
	ctx, cluster := begin(t)
	for want, account := range map[string]hedgerow.ActorHandle[BankAccount]{
		"has no client":   BankAccounts.At(nil, "a"),
		"has a Node only": BankAccounts.At((&hedgerow.Step{}).Node, "a"),
		"Prefix is empty": hedgerow.Actor[BankAccount]{}.At(cluster, "a"),
		"id is empty":     BankAccounts.At(cluster, ""),
	} {
		for _, err := range []error{errOf(Deposit.Call(ctx, account, 1)), errOf(account.State(ctx)), firstError(account.Watch(ctx))} {
			expectError(t, err, hedgerow.ErrInvalidArgument, want)
		}
	}
	expect(t, strings.Contains(fmt.Sprint(Pay.Call(ctx, nil, "a", 1)), "is nil"), true)
}
