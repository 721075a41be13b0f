// The driver of DRIVER.md for Go.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log"
	"maps"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hedgerow"
)

type fields map[string]any

type command struct {
	Method, Store           string
	Count, PauseAt, LeaseMs int
	Streams, AtOnce         int
	Bytes, IdleMs           int
	Metadata                map[string]string
	ReadsLast               bool
}

var (
	url, filling = os.Args[1], os.Args[2]
	lines        = bufio.NewScanner(os.Stdin)
	cluster      = must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}}))
	store        *hedgerow.SpillStore
	endWork      func() fields
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func emit(event string, more fields) {
	all := fields{"event": event}
	maps.Copy(all, more)
	must(os.Stdout.Write(append(must(json.Marshal(all)), '\n')))
}

func outcomeOf(result fields, err error) fields {
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		return fields{"code": failure.Code, "message": failure.Message}
	}
	return must(result, err)
}

func putItems(count int, put func([]byte) error) error {
	for i := range count {
		if err := put(fmt.Appendf(nil, "%d %s", i, filling[i%1000:])); err != nil {
			return err
		}
	}
	return nil
}

// digestOf calls after with the number of items so far.
func digestOf(received iter.Seq2[[]byte, error], after func(count int)) (fields, error) {
	hash, count := sha256.New(), 0
	for item, err := range received {
		if err != nil {
			return nil, err
		}
		hash.Write(item)
		hash.Write([]byte{'\n'})
		if count++; after != nil {
			after(count)
		}
	}
	return fields{"count": count, "sha256": hex.EncodeToString(hash.Sum(nil))}, nil
}

func dataOf(before []hedgerow.Reply, replies iter.Seq2[hedgerow.Reply, error]) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, reply := range before {
			if !yield(reply.Data, reply.Err) {
				return
			}
		}
		for reply, err := range replies {
			if !yield(reply.Data, errors.Join(err, reply.Err)) {
				return
			}
		}
	}
}

// sendItems returns nil if the handler takes no more messages, since Recv then has the result.
func sendItems[R any](stream *hedgerow.Stream[R], count int) error {
	err := putItems(count, stream.Send)
	if err == nil {
		return stream.CloseSend()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func streamToLeader(ctx context.Context, c command) (fields, error) {
	stream, err := cluster.StreamToLeader(ctx, hedgerow.Metadata(c.Metadata))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	if !c.ReadsLast {
		go sendItems(stream, c.Count) // Recv returns the same failure
	} else if err := sendItems(stream, c.Count); err != nil {
		return nil, err
	}
	return digestOf(stream.Replies(), nil)
}

// echoOutcome returns "complete" or "wrong".
func echoOutcome(ctx context.Context, c command, onFirstEcho func()) (string, error) {
	stream, err := cluster.StreamToLeader(ctx, hedgerow.Metadata(c.Metadata))
	if err != nil {
		return "", err
	}
	defer stream.Close()
	go func() { // Recv returns the same failures
		for i := 0; i < c.Count && stream.Send(bytes.Repeat([]byte{byte(i)}, c.Bytes)) == nil; i++ {
			if i == 0 {
				time.Sleep(time.Duration(c.IdleMs) * time.Millisecond)
			}
		}
		_ = stream.CloseSend()
	}()
	echoes := 0
	for echo, err := range stream.Replies() {
		if err != nil || len(echo) != c.Bytes || echo[c.Bytes-1] != byte(echoes) {
			return "wrong", err
		}
		if echoes++; echoes == 1 {
			onFirstEcho()
		}
	}
	if echoes != c.Count {
		return "wrong", nil
	}
	return "complete", nil
}

func echoOutcomes(ctx context.Context, c command) fields {
	outcomes := make([]any, c.Streams)
	var started atomic.Int64
	var firstEnd sync.Once
	var all sync.WaitGroup
	starting := make(chan struct{}, c.AtOnce)
	for i := range outcomes {
		starting <- struct{}{}
		admitNext := sync.OnceFunc(func() { <-starting })
		all.Add(1)
		go func() {
			defer all.Done()
			defer admitNext()
			outcome, err := echoOutcome(ctx, c, func() {
				admitNext()
				if started.Add(1) == int64(c.Streams) {
					emit("started", nil)
				}
			})
			outcomes[i] = outcomeOf(fields{"code": outcome}, err)["code"]
			firstEnd.Do(func() { emit("ended", fields{"code": outcomes[i]}) })
		}()
	}
	all.Wait()
	return fields{"outcomes": outcomes}
}

func sleepFor(milliseconds string) {
	time.Sleep(time.Duration(must(strconv.Atoi(milliseconds))) * time.Millisecond)
}

func streamBroadcast(ctx context.Context, count int) (fields, error) {
	stream, err := cluster.StreamBroadcast(ctx)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	if err := sendItems(stream, count); err != nil {
		return nil, err
	}
	return digestOf(dataOf(nil, stream.Replies()), nil)
}

func onStream(_ context.Context, stream *hedgerow.IncomingStream) error {
	if stream.Metadata["echo"] != "" {
		return echo(stream, "0")
	}
	if stream.Metadata["pauseMs"] != "" {
		sleepFor(stream.Metadata["pauseMs"])
		return echo(stream, stream.Metadata["delayMs"])
	}
	emit("handled", outcomeOf(digestOf(stream.Messages(), func(count int) {
		if count == 1 {
			emit("began", nil)
			sleepFor(stream.Metadata["stallMs"])
		}
		if count%1000 == 0 {
			time.Sleep(20 * time.Millisecond)
		}
	})))
	return nil
}

func echo(stream *hedgerow.IncomingStream, delayMs string) error {
	for message, err := range stream.Messages() {
		if err != nil {
			return err
		}
		sleepFor(delayMs)
		if err := stream.Send(message); err != nil {
			return err
		}
	}
	return nil
}

func onSend(_ context.Context, message hedgerow.Message) ([]byte, error) {
	return []byte(message.Held.Token), nil
}

func beginWork(ctx context.Context, lease time.Duration) error {
	held, err := cluster.Lock(ctx, "work", hedgerow.Lease(lease))
	if err != nil {
		return err
	}
	result := make(chan fields)
	endWork = func() fields { return <-result }
	go func() {
		var sends []fields
		for {
			start := time.Now()
			reply, err := cluster.Send(ctx, nil)
			outcome := outcomeOf(fields{"code": string(reply)}, err)
			sends = append(sends, fields{"ms": time.Since(start).Milliseconds(), "reply": outcome["code"]})
			select {
			case result <- fields{"isHeld": held.Err() == nil, "sends": sends}:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	return nil
}

func use(opened *hedgerow.SpillStore, err error) (fields, error) {
	if err != nil {
		return nil, err
	}
	store = opened
	return fields{"handle": store.Handle()}, nil
}

func run(ctx context.Context, c command) (fields, error) {
	switch c.Method {
	case "Open":
		return use(cluster.Spill(ctx, c.Store))
	case "Find":
		return use(cluster.FindSpill(ctx, c.Store))
	case "Write":
		writer := store.Writer(ctx)
		return nil, errors.Join(putItems(c.Count, writer.Append), writer.Close())
	case "Read":
		return digestOf(store.Records(ctx), func(count int) {
			if count == c.PauseAt {
				emit("paused", nil)
				lines.Scan()
			}
		})
	case "Stats":
		s, err := store.Stats(ctx)
		return fields{"tiers": []int64{s.LocalMemory.Records, s.LocalDisk.Records, s.RemoteMemory.Records, s.RemoteDisk.Records}}, err
	case "Close":
		return nil, store.Close()
	case "Stream":
		return streamToLeader(ctx, c)
	case "Streams":
		return echoOutcomes(ctx, c), nil
	case "StreamBroadcast":
		return streamBroadcast(ctx, c.Count)
	case "Broadcast":
		replies, err := cluster.Broadcast(ctx, nil)
		if err != nil {
			return nil, err
		}
		return digestOf(dataOf(replies, cluster.BroadcastStream(ctx, nil)), nil)
	case "BeginWork":
		return nil, beginWork(ctx, time.Duration(c.LeaseMs)*time.Millisecond)
	case "EndWork":
		return endWork(), nil
	case "Attach":
		_, err := hedgerow.Attach(ctx, url, hedgerow.AttachConfig{OnStream: onStream, OnSend: onSend})
		return nil, err
	}
	return nil, fmt.Errorf("unknown method %s", c.Method)
}

func main() {
	for lines.Scan() {
		var c command
		must(0, json.Unmarshal(lines.Bytes(), &c))
		emit("returned", outcomeOf(run(context.Background(), c)))
	}
}
