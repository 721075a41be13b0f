// The worker of WORKER.md for Go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"hedgerow"
)

type state struct {
	Writer string `json:"writer"`
}

type order struct {
	ID, Verb        string
	DelayMs, WaitMs int
}

var (
	name  = fmt.Sprintf("%s#%d", must(os.Hostname()), time.Now().UnixMilli())
	steps atomic.Int64
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func obey(s *state, o order, step *hedgerow.Step) ([]byte, error) {
	id := fmt.Sprintf("%s#%d", name, steps.Add(1))
	run := map[string]any{"id": id, "key": step.Key, "saw": s.Writer, "verb": o.Verb, "at": time.Now().UnixMilli()}
	if o.ID != "" {
		run["message"], run["delayMs"] = o.ID, o.DelayMs
	}
	fmt.Printf("%s\n", must(json.Marshal(run)))
	time.Sleep(time.Duration(o.WaitMs) * time.Millisecond)
	if o.Verb != "read" {
		s.Writer = id
	}
	switch o.Verb {
	case "set":
		step.SetAlarm(time.Duration(o.DelayMs) * time.Millisecond)
	case "reject":
		return nil, hedgerow.Reject("not_now", id)
	}
	return []byte(id), nil
}

func onMessage(_ context.Context, s *state, data []byte, step *hedgerow.Step) ([]byte, error) {
	var o order
	if err := json.Unmarshal(data, &o); err != nil {
		return nil, err
	}
	return obey(s, o, step)
}

func onAlarm(_ context.Context, s *state, step *hedgerow.Step) error {
	_, err := obey(s, order{Verb: "write"}, step)
	return err
}

func main() {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	node := must(hedgerow.Attach(terminated, os.Getenv("HEDGEROW_SERVER"), hedgerow.AttachConfig{
		Config:    hedgerow.Config{Token: os.Getenv("HEDGEROW_TOKEN")},
		KeyStates: hedgerow.KeyStates{os.Args[1]: hedgerow.KeyState[state]{OnMessage: onMessage, OnAlarm: onAlarm}},
	}))
	defer node.Close()
	probe := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	go func() { log.Fatal(http.ListenAndServe(":3000", probe)) }()
	<-terminated.Done()
}
