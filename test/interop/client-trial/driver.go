// The driver of DRIVER.md for clients/go.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strconv"
	"time"

	"hedgerow"
)

type event map[string]any

func report(e event) {
	os.Stdout.Write(append(must(json.Marshal(e)), '\n'))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func work(ctx context.Context, held hedgerow.Held) error {
	report(event{"event": "held", "token": held.Token, "at": time.Now().UnixMilli()})
	for at := time.Now(); ctx.Err() == nil; at = time.Now() {
		report(event{"event": "working", "token": held.Token, "at": at.UnixMilli()})
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
	report(event{"event": "lost", "token": held.Token, "at": time.Now().UnixMilli()})
	return nil
}

func job(_ context.Context, run hedgerow.Run) error {
	report(event{"event": "ran", "time": run.Time.UnixMilli(), "attempt": run.Attempt})
	time.Sleep(300 * time.Millisecond)
	return nil
}

func main() {
	ctx := context.Background()
	cluster := must(hedgerow.Connect(hedgerow.Config{Addresses: os.Args[2:]}))
	go func() { log.Fatal(cluster.WhileLocked(ctx, "trial", work, hedgerow.Lease(4*time.Second))) }()
	go func() { log.Fatal(cluster.Schedule(ctx, "trial", "* * * * *", job)) }()
	go func() {
		for entry, err := range cluster.WatchFrom(ctx, "trial/a", "") {
			report(event{"event": "version", "value": must(entry, err).Value})
		}
	}()
	go func() {
		for batch, err := range cluster.WatchPrefix(ctx, "trial/", "") {
			for _, entry := range must(batch, err).Entries {
				report(event{"event": "change", "key": entry.Key, "value": entry.Value})
			}
		}
	}()
	for n := 1; ; n++ {
		put := event{"event": "put", "value": strconv.Itoa(n)}
		var failure *hedgerow.Error
		if _, err := cluster.Put(ctx, "trial/"+os.Args[1], strconv.Itoa(n)); errors.As(err, &failure) {
			put["error"] = failure.Code
		}
		report(put)
		time.Sleep(50 * time.Millisecond)
	}
}
