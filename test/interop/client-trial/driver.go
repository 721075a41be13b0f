// The driver of DRIVER.md for clients/go.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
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

func compete(ctx context.Context, cluster *hedgerow.Client) {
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

type request struct {
	Key, Value, ID, Limit, Name string
	Label                       string
	IfVersion                   *string
	NoAppend, DirectWrite       bool
	Sleeps                      bool
	Conditions                  []struct{ Key, Version string }
	Puts                        []hedgerow.KeyValue
	Deletes                     []string
	WindDownMs, WorkMs, LeaseMs time.Duration
}

func (r request) options() (options []hedgerow.WriteOption) {
	if r.NoAppend {
		options = append(options, hedgerow.NoAppend())
	} else {
		options = append(options, hedgerow.ID(r.ID))
	}
	if r.IfVersion != nil {
		options = append(options, hedgerow.IfVersion(*r.IfVersion))
	}
	if r.DirectWrite {
		options = append(options, hedgerow.DirectWrite())
	}
	return options
}

func (r request) hold(ctx context.Context) error {
	from := time.Now().UnixMilli()
	report(event{"event": "began", "name": r.Name, "at": from})
	if r.WorkMs > 0 {
		time.Sleep(r.WorkMs * time.Millisecond)
		if at := time.Now().UnixMilli(); ctx.Err() == nil {
			report(event{"event": "worked", "name": r.Name, "from": from, "at": at})
		}
	}
	if r.WindDownMs > 0 {
		<-ctx.Done()
		time.Sleep(r.WindDownMs * time.Millisecond)
	}
	report(event{"event": "ended", "name": r.Name, "at": time.Now().UnixMilli()})
	return nil
}

func get(ctx context.Context, cluster *hedgerow.Client, key string, limit int) (entries []event, err error) {
	if limit == 0 {
		entry, found, err := cluster.Get(ctx, key)
		if !found {
			return nil, err
		}
		return []event{{"id": entry.ID, "value": entry.Value}}, nil
	}
	for entry, err := range cluster.History(ctx, key) {
		if err != nil || len(entries) == limit {
			return entries, err
		}
		entries = append(entries, event{"id": entry.ID, "value": entry.Value})
	}
	return entries, nil
}

// The methods of live-updates.go, if the program has that file.
var liveUpdates map[string]func(context.Context, *hedgerow.Client, request) error

func call(ctx context.Context, cluster *hedgerow.Client, method string, r request) (entries []event, err error) {
	if run, found := liveUpdates[method]; found {
		return nil, run(ctx, cluster, r)
	}
	switch method {
	case "Put":
		_, err = cluster.Put(ctx, r.Key, r.Value, r.options()...)
	case "Delete":
		_, err = cluster.Delete(ctx, r.Key, r.options()...)
	case "Purge":
		_, err = cluster.Purge(ctx, r.Key, r.options()...)
	case "Transact":
		txn := hedgerow.Txn{If: map[string]string{}, Put: r.Puts, Delete: r.Deletes}
		for _, condition := range r.Conditions {
			txn.If[condition.Key] = condition.Version
		}
		_, err = cluster.Transact(ctx, txn, r.options()...)
	case "Send":
		_, err = cluster.Send(ctx, []byte(r.Value))
	case "Lock":
		hold := func(ctx context.Context, _ hedgerow.Held) error { return r.hold(ctx) }
		err = cluster.WithLock(ctx, r.Name, hold, hedgerow.Lease(cmp.Or(r.LeaseMs*time.Millisecond, time.Minute)))
	case "Permit":
		err = cluster.Semaphore(r.Name, 1).WithPermit(ctx, r.hold)
	default:
		return get(ctx, cluster, r.Key, must(strconv.Atoi(r.Limit)))
	}
	return nil, err
}

func reportEnd(number int, entries []event, err error) {
	returned := event{"event": "returned", "call": number, "entries": entries}
	var failure *hedgerow.Error
	if errors.As(err, &failure) {
		returned["code"], returned["message"] = failure.Code, failure.Message
		returned["key"], returned["current"] = failure.Key, failure.Current
	} else if err != nil {
		log.Fatal(err)
	}
	report(returned)
}

func main() {
	cluster := must(hedgerow.Connect(hedgerow.Config{Addresses: os.Args[2:], Token: os.Getenv("DRIVER_TOKEN")}))
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	context.AfterFunc(terminated, func() {
		report(event{"event": "interrupted"})
		cluster.Close()
		report(event{"event": "closed"})
	})
	cancels := map[int]context.CancelFunc{}
	for commands := json.NewDecoder(os.Stdin); commands.More(); {
		var command struct {
			Call      int
			Method    string
			Request   request
			TimeoutMs time.Duration
		}
		must(0, commands.Decode(&command))
		switch command.Method {
		case "Compete":
			go compete(context.Background(), cluster)
		case "Cancel":
			cancels[command.Call]()
			report(event{"event": "interrupted"})
		default:
			ctx, cancel := context.WithTimeout(context.Background(), command.TimeoutMs*time.Millisecond)
			cancels[command.Call] = cancel
			go func() {
				entries, err := call(ctx, cluster, command.Method, command.Request)
				reportEnd(command.Call, entries, err)
			}()
		}
	}
}
