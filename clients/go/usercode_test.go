package hedgerow_test

import (
	"context"
	"fmt"
	"io/fs"
	"runtime"
	"sync/atomic"
	"testing"

	"hedgerow"
)

// nilPointerError is not nil, and each of its methods panics.
var nilPointerError error = (*fs.PathError)(nil)

// oddEnds are the ends of a user's function besides a plain result and a panic, by the text of their failure.
var oddEnds = map[string]func() error{
	"*fs.PathError cannot be read":  func() error { return nilPointerError },
	"*fmt.wrapError cannot be read": func() error { return fmt.Errorf("wrapped: %w", nilPointerError) },
	"runtime.Goexit":                func() error { runtime.Goexit(); return nil },
}

func TestHandlerThatExitsOrReturnsANilPointerFailsOnlyItsMessage(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var log logRecorder
	node := attach(t, proxy.URL, hedgerow.AttachConfig{Config: log.config(), OnKey: func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		return nil, oddEnds[string(m.Data)]()
	}})
	for text := range oddEnds {
		expectError(t, errOf(node.SendToOwner(ctx, "a", []byte(text))), hedgerow.ErrHandlerFailed, text)
	}
	expect(t, []bool{log.count("OnKey has not returned") == 1, log.count("usercode_test.go") > 0}, "[true true]")
}

func TestJobThatExitsOrReturnsANilPointerIsRecordedAsFailed(t *testing.T) {
	ctx, client := begin(t)
	for text, end := range oddEnds {
		name := fmt.Sprint("odd-end-", len(text))
		go client.Schedule(ctx, name, "30 2 29 2 *", func(context.Context, hedgerow.Run) error { return end() })
		until(t, "the run begins", func() bool { return errOf(client.RunSchedule(ctx, name)) == nil })
		until(t, "the run fails with "+text, func() bool { return must(client.Runs(ctx, name))[0].Outcome == "failed" })
	}
}

func TestNilPointerAsErrorOfWorkAChangeOrATokenIsAFailure(t *testing.T) {
	ctx, client := begin(t)
	change := func(context.Context, string, bool) (string, error) { return "", nilPointerError }
	withoutToken := must(hedgerow.Connect(hedgerow.Config{
		Addresses: addresses, TokenFunc: func(context.Context) (string, error) { return "", nilPointerError },
	}))
	defer withoutToken.Close()
	for _, err := range []error{
		client.WithLock(ctx, "nil-pointer", func(context.Context, hedgerow.Held) error { return nilPointerError }, longLease),
		errOf(client.Update(ctx, "nil-pointer", change)),
		errOf(withoutToken.Members(ctx)),
	} {
		expectError(t, err, err, "*fs.PathError cannot be read")
	}
}

func TestObserversThatExitGetTheirNextCalls(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var gaps, owners, members, changes atomic.Int32
	exit := func(calls *atomic.Int32) { calls.Add(1); runtime.Goexit() }
	node := attach(t, proxy.URL, hedgerow.AttachConfig{OnGap: func(context.Context, *hedgerow.AttachedNode) { exit(&gaps) }})
	for range 2 {
		expect(t, node.Observe(ctx, func([]*hedgerow.MemberStatus) { exit(&members) }), nil)
		expect(t, node.ObserveOwned(ctx, func(hedgerow.OwnedChange) { exit(&owners) }), nil)
	}
	must(node.Mirror(ctx, "a", hedgerow.OnChange(func([]hedgerow.Change) { exit(&changes) })))
	until(t, "each is called twice", func() bool {
		must(node.Put(ctx, "a", "v"))
		if gaps.Load() < 2 {
			proxy.cut("WatchAttachment")
		}
		return min(gaps.Load(), owners.Load(), members.Load(), changes.Load()) >= 2
	})
}

func TestJobThatPanicsIsRecordedAsFailedAndLogsItsStack(t *testing.T) {
	ctx, _ := begin(t)
	var log logRecorder
	config := log.config()
	config.Addresses, config.Token, config.Timeout = addresses, token, patience
	client, name := must(hedgerow.Connect(config)), "panicking"
	defer client.Close()
	go client.Schedule(ctx, name, "30 2 29 2 *", func(context.Context, hedgerow.Run) error { panic("on purpose") })
	until(t, "the run begins", func() bool { return errOf(client.RunSchedule(ctx, name)) == nil })
	until(t, "the run fails", func() bool { return must(client.Runs(ctx, name))[0].Outcome == "failed" })
	expect(t, []any{must(client.Runs(ctx, name))[0].Error, log.count("usercode_test.go") > 0}, "[panic: on purpose true]")
}

func TestTaskThatPanicsRunsAgainAndLogsItsStack(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var log logRecorder
	node := attach(t, proxy.URL, hedgerow.AttachConfig{Config: log.config()})
	var retries atomic.Int32
	panicOnce := func() func(context.Context, hedgerow.Held) error {
		var first context.Context
		return func(ctx context.Context, _ hedgerow.Held) error {
			if first == nil {
				first = ctx
				panic("on purpose")
			}
			if first.Err() != nil {
				retries.Add(1)
			}
			return nil
		}
	}
	go node.WhileLeader(ctx, panicOnce())
	go node.WhileOwner(ctx, "a", panicOnce())
	go node.WhileLocked(ctx, "panicking", panicOnce(), longLease)
	until(t, "each task runs again after its first context has ended", func() bool { return retries.Load() >= 3 })
	expect(t, []any{log.count("a task has panicked"), log.count("usercode_test.go") > 0}, "[3 true]")
}

func TestWithRecoverHandlersAPanicFailsOnlyItsMessageAndReleasesItsLock(t *testing.T) {
	ctx, proxy := beginAttached(t)
	var log logRecorder
	onKey := func(ctx context.Context, m hedgerow.Message) ([]byte, error) {
		return m.Data, m.Node.WithLock(ctx, "recovered", func(ctx context.Context, _ hedgerow.Held) error {
			return errOf(m.Node.Update(ctx, "recovered", func(context.Context, string, bool) (string, error) {
				return string(m.Data[0]), nil
			}))
		}, longLease)
	}
	node := attach(t, proxy.URL, hedgerow.AttachConfig{Config: log.config(), OnKey: onKey, RecoverHandlers: true})
	expectError(t, errOf(node.SendToOwner(ctx, "a", nil)), hedgerow.ErrHandlerFailed, "panic: runtime error: index out of range")
	expect(t, string(must(node.SendToOwner(ctx, "a", []byte("next")))), "next")
	expect(t, []any{log.count("OnKey has panicked"), log.count("usercode_test.go") > 0}, "[1 true]")
}
