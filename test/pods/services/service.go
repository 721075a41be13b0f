// The service of SERVICE.md for Go.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"hedgerow"
)

type fields map[string]any

var (
	role    = os.Args[1]
	pause   = must(time.ParseDuration(os.Args[2] + "ms"))
	key     = role + "/" + must(os.Hostname())
	message = []byte("message")
	ctx     = context.Background()
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func report(event string, with fields) {
	with["event"] = event
	os.Stdout.Write(append(must(json.Marshal(with)), '\n'))
}

func handler(kind string) hedgerow.Handler {
	return func(context.Context, hedgerow.Message) ([]byte, error) {
		report("handled", fields{"kind": kind})
		return nil, nil
	}
}

func openClient() (cluster *hedgerow.Client, closeClient func() error) {
	server, token := os.Getenv("HEDGEROW_SERVER"), os.Getenv("HEDGEROW_TOKEN")
	if role == "client" {
		cluster = must(hedgerow.Connect(hedgerow.Config{Addresses: []string{server}, Token: token}))
		return cluster, cluster.Close
	}
	node := must(hedgerow.Attach(ctx, server, hedgerow.AttachConfig{
		Config:      hedgerow.Config{Token: token},
		OnSend:      handler("send"),
		OnBroadcast: handler("broadcast"),
		OnKey:       handler("sendToOwner"),
	}))
	return node.Client, node.Close
}

func repeat(running context.Context, kind string, call func(count string) error) {
	for count := 1; running.Err() == nil; count++ {
		startedAt, failure := time.Now(), ""
		if err := call(strconv.Itoa(count)); err != nil {
			failure = err.Error()
		}
		report("called", fields{"kind": kind, "ms": time.Since(startedAt).Milliseconds(), "error": failure})
		time.Sleep(pause)
	}
}

func watchKey(cluster *hedgerow.Client) {
	for entry, err := range cluster.WatchFrom(ctx, key, "") {
		if must(entry, err).Value == "end" {
			return
		}
		report("watched", fields{"watch": "key", "key": key, "value": entry.Value})
	}
}

func watchPrefix(cluster *hedgerow.Client) {
	for batch, err := range cluster.WatchPrefix(ctx, role+"/", "") {
		for _, entry := range must(batch, err).Entries {
			if entry.Value != "end" {
				report("watched", fields{"watch": "prefix", "key": entry.Key, "value": entry.Value})
			} else if entry.Key == key {
				return
			}
		}
	}
}

func broadcast(cluster *hedgerow.Client) error {
	replies, err := cluster.Broadcast(ctx, message)
	for _, reply := range replies {
		if reply.Err != nil {
			report("unreached", fields{"member": reply.Node, "error": reply.Err.Error()})
		}
	}
	return err
}

func start(group *sync.WaitGroup, task func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		task()
	}()
}

func work(running context.Context, cluster *hedgerow.Client, held hedgerow.Held) {
	report("started", fields{"language": "Go"})
	nothing := func(context.Context, hedgerow.Held) error { return nil }
	calls := map[string]func(count string) error{
		"put":       func(count string) error { return errorOf(cluster.Put(ctx, key, count, hedgerow.Fence(held))) },
		"get":       func(string) error { _, _, err := cluster.Get(ctx, key); return err },
		"lock":      func(string) error { return cluster.WithLock(ctx, key+"/brief", nothing) },
		"send":      func(string) error { return errorOf(cluster.Send(ctx, message)) },
		"broadcast": func(string) error { return broadcast(cluster) },
		"publish":   func(string) error { return cluster.Publish(ctx, "topic", message) },
	}
	if role != "client" {
		calls["sendToOwner"] = func(count string) error { return errorOf(cluster.SendToOwner(ctx, count, message)) }
	}
	var watches, loops sync.WaitGroup
	start(&watches, func() { watchKey(cluster) })
	start(&watches, func() { watchPrefix(cluster) })
	for kind, call := range calls {
		start(&loops, func() { repeat(running, kind, call) })
	}
	<-running.Done()
	report("stopping", fields{})
	loops.Wait()
	must(cluster.Put(ctx, key, "end"))
	watches.Wait()
	if held.Err() != nil {
		report("lost", fields{})
	}
}

func main() {
	running, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	cluster, closeClient := openClient()
	go func() { log.Fatal(http.ListenAndServe(":3000", nil)) }()
	work(running, cluster, must(cluster.Lock(ctx, key)))
	must(0, closeClient())
	report("closed", fields{})
}
