// The loader of DRIVER.md for Go.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hedgerow"
)

var errWrongData = errors.New("wrong data")

type load struct {
	Kind                           string
	Workers, Count, Bytes, DelayMs int
	data                           []byte
	isOver                         atomic.Bool
}

func (l *load) run(ctx context.Context) {
	l.data = bytes.Repeat([]byte("x"), l.Bytes)
	round := map[string]func(context.Context, string) error{
		"streams": l.stream, "spill": l.spill, "values": l.putAndGet, "watches": l.watch, "topics": l.publish, "states": l.editState,
	}[l.Kind]
	var workers sync.WaitGroup
	var rounds atomic.Int64
	var failing sync.Mutex
	failures := []string{}
	for worker := range l.Workers {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for !l.isOver.Load() {
				err := round(ctx, fmt.Sprintf("%s-%d", l.Kind, worker))
				if err == nil {
					rounds.Add(1)
					continue
				}
				failing.Lock()
				failures = append(failures, textOf(err))
				failing.Unlock()
				time.Sleep(100 * time.Millisecond)
			}
		}()
	}
	workers.Wait()
	emit("loaded", fields{"rounds": rounds.Load(), "errors": failures})
}

// expectData reads all items, and then asks how many there should have been.
func (l *load) expectData(items iter.Seq2[[]byte, error], expected func() int) error {
	count := 0
	for item, err := range items {
		if err != nil {
			return err
		}
		if bytes.Equal(item, l.data) {
			count++
		}
	}
	if count != expected() {
		return errWrongData
	}
	return nil
}

func (l *load) stream(ctx context.Context, _ string) error {
	stream, err := node.StreamToLeader(ctx, hedgerow.Metadata(map[string]string{"delayMs": strconv.Itoa(l.DelayMs)}))
	if err != nil {
		return err
	}
	defer stream.Close()
	sent := make(chan int, 1)
	go func() { // the replies end with the same failures
		count := 1
		for stream.Send(l.data) == nil && !l.isOver.Load() {
			count++
		}
		sent <- count
		_ = stream.CloseSend()
	}()
	return l.expectData(stream.Replies(), func() int { return <-sent })
}

func (l *load) spill(ctx context.Context, name string) (err error) {
	store, err := node.Spill(ctx, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	writer := store.Writer(ctx)
	for i := 0; i < l.Count && err == nil; i++ {
		err = writer.Append(l.data)
	}
	if err := errors.Join(err, writer.Close()); err != nil {
		return err
	}
	return l.expectData(store.Records(ctx), func() int { return l.Count })
}

func expectValue(length int, next func() (hedgerow.Entry, error)) error {
	entry, err := next()
	if err == nil && len(entry.Value) != length {
		return errWrongData
	}
	return err
}

func (l *load) putAndGet(ctx context.Context, name string) error {
	if _, err := node.Put(ctx, name, string(l.data)); err != nil {
		return err
	}
	return expectValue(l.Bytes, func() (hedgerow.Entry, error) {
		entry, _, err := node.Get(ctx, name)
		return entry, err
	})
}

func (l *load) watch(ctx context.Context, name string) error {
	if _, err := node.Put(ctx, name, ""); err != nil {
		return err
	}
	watches := make([]func() (hedgerow.Entry, error), l.Count)
	for i := range watches {
		next, stop := pull(node.WatchInitial(ctx, name))
		defer stop()
		watches[i] = next
	}
	expectInEach := func(length int) error {
		for _, next := range watches {
			if err := expectValue(length, next); err != nil {
				return err
			}
		}
		return nil
	}
	if err := expectInEach(0); err != nil {
		return err
	}
	if _, err := node.Put(ctx, name, string(l.data)); err != nil {
		return err
	}
	return expectInEach(len(l.data))
}

func (l *load) publish(ctx context.Context, name string) error {
	subscription, err := node.Subscribe(ctx, name)
	if err != nil {
		return err
	}
	defer subscription.Close()
	for range l.Count {
		if err := node.Publish(ctx, name, l.data); err != nil {
			return err
		}
	}
	unread := l.Count
	for message, err := range subscription.Messages() {
		if unread--; err != nil || message.Gap || unread == 0 {
			return err
		}
	}
	return errWrongData
}

func (l *load) editState(ctx context.Context, name string) error {
	_, err := node.SendToOwner(ctx, "load/"+name, l.data)
	return err
}
