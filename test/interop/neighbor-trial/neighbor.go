// The neighbor of DRIVER.md for Go.
package main

import (
	"context"
	"errors"
	"iter"
	"log"
	"strconv"
	"time"

	"hedgerow"
)

// report prints the event after the call, with its duration and its error.
func report(event string, with fields, call func() error) {
	start := time.Now()
	if err := call(); err != nil {
		with["error"] = textOf(err)
	}
	with["ms"] = time.Since(start).Seconds() * 1000
	emit(event, with)
}

func reportLoss(ctx context.Context, name string) error {
	<-ctx.Done()
	emit("lost", fields{"name": name})
	return nil
}

func reportRun(_ context.Context, run hedgerow.Run) error {
	emit("ran", fields{"time": run.Time.UnixMilli()})
	return nil
}

func passLock(ctx context.Context, name string) error {
	return node.WithLock(ctx, name, func(context.Context, hedgerow.Held) error { return nil }, hedgerow.Lease(patience))
}

// pull returns a function that reads the next item, and one that ends the sequence.
func pull[T any](items iter.Seq2[T, error]) (func() (T, error), func()) {
	next, stop := iter.Pull2(items)
	return func() (T, error) {
		item, err, ok := next()
		if !ok {
			err = errors.New("the sequence has ended")
		}
		return item, err
	}, stop
}

func beNeighbor(ctx context.Context) {
	held := must(node.Lock(ctx, "held", hedgerow.Lease(patience)))
	go reportLoss(held.Context(), "lock")
	lead := func(ctx context.Context, _ hedgerow.Held) error { return reportLoss(ctx, "leadership") }
	go func() { log.Fatal(node.WhileLeader(ctx, lead)) }()
	go func() { log.Fatal(node.Schedule(ctx, "job", "@every 1s", reportRun)) }()
	must(node.Put(ctx, "beat", ""))
	nextEntry, _ := pull(node.WatchInitial(ctx, "beat"))
	must(nextEntry())
	nextMessage, _ := pull(must(node.Subscribe(ctx, "beat")).Messages())
	call := func(name string, call func() error) { report("called", fields{"name": name}, call) }
	for round := 0; ; round++ {
		beat := strconv.Itoa(round)
		call("lock", func() error {
			ctx, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			return passLock(ctx, "free")
		})
		call("watch", func() error {
			_, err := node.Put(ctx, "beat", beat, hedgerow.Fence(held))
			for entry := (hedgerow.Entry{}); err == nil && entry.Value != beat; {
				entry, err = nextEntry()
			}
			return err
		})
		call("topic", func() error {
			err := node.Publish(ctx, "beat", []byte(beat))
			for message := (hedgerow.TopicMessage{}); err == nil && string(message.Data) != beat; {
				if message, err = nextMessage(); message.Gap {
					return errors.New("a gap")
				}
			}
			return err
		})
		call("send", func() error {
			_, err := node.Send(ctx, []byte(beat))
			return err
		})
		call("new watch", func() error {
			next, stop := pull(node.WatchInitial(ctx, "beat"))
			defer stop()
			_, err := next()
			return err
		})
		call("new subscription", func() error {
			subscription, err := node.Subscribe(ctx, "other")
			if err != nil {
				return err
			}
			return subscription.Close()
		})
		time.Sleep(20 * time.Millisecond)
	}
}
