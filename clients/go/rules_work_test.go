//go:build rules

// The runner's jobs and tasks that follow a script: see "Scripts of work" in test/client-rules/README.md.

package hedgerow_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"hedgerow"
)

// scriptedWork is a job, task or handler that follows a script.
type scriptedWork struct {
	client *hedgerow.Client
	// Ends the schedule or task. nil for a handler.
	end func()
	// nil for a handler.
	notice func(string)
	// nil for a handler.
	program *ruleProgram
}

func (w scriptedWork) run(ctx context.Context, script string) error {
	for _, word := range strings.Fields(script) {
		if err := w.runWord(ctx, word); err != nil {
			return err
		}
	}
	return nil
}

func (w scriptedWork) runWord(ctx context.Context, word string) error {
	verb, argument, _ := strings.Cut(word, ":")
	if argument != "signal" && verb != "hold" {
		ctx = context.Background()
	}
	put := func(context.Context) error { return errOf(w.client.Put(context.Background(), "k", "v")) }
	switch verb {
	case "put":
		return put(ctx)
	case "sleep":
		time.Sleep(milliseconds(must(strconv.Atoi(argument))).duration())
		return nil
	case "lock":
		return w.client.WithLock(ctx, "orders", func(ctx context.Context, _ hedgerow.Held) error { return put(ctx) })
	case "tryLock":
		held, err := w.client.TryLock(ctx, "orders")
		if err != nil {
			return err
		}
		defer held.Release()
		return put(ctx)
	case "permit":
		return w.client.Semaphore("orders", 3).WithPermit(ctx, put)
	case "watch":
		return consumeAll(ctx, w.client.WatchFrom(ctx, "k", ""), func(hedgerow.Entry) {})
	case "watchPrefix":
		return consumeAll(ctx, w.client.WatchPrefix(ctx, "k/", ""), func(hedgerow.Batch) {})
	case "subscribe":
		subscription, err := w.client.Subscribe(ctx, "t")
		if err != nil {
			return err
		}
		return consumeAll(ctx, subscription.Messages(), func(hedgerow.TopicMessage) {})
	case "stream":
		stream, err := w.client.StreamToLeader(ctx)
		if err != nil {
			return err
		}
		stream.CloseSend()
		return errOf(stream.Recv())
	case "hold":
		w.notice("working")
		<-ctx.Done()
		w.notice("signaled")
		return nil
	case "fail":
		return errors.New("failing on purpose")
	case "close":
		return w.client.Close()
	case "end":
		w.end()
		return nil
	}
	return w.program.runWord(verb, argument, w.client)
}
