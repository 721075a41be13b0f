// The worker of WORKER.md for Go.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"hedgerow"
)

type state struct {
	Attempts []string `json:"attempts"`
	Results  []string `json:"results"`
	EndsAt   int64    `json:"ends_at"`
}

const (
	start hedgerow.Action0[state]                      = "start"
	end   hedgerow.Action1[state, int64]               = "end"
	poll  hedgerow.Method2[state, string, bool, int64] = "poll"
	work  hedgerow.Activity[state, struct{}, string]   = "work"
)

var (
	pod   = must(os.Hostname())
	actor = hedgerow.Actor[state]{Prefix: os.Args[1], Initial: state{Attempts: []string{}, Results: []string{}}}
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (s *state) start(_ context.Context, step *hedgerow.Step) error {
	work.Start(step, struct{}{})
	return nil
}

func (s *state) end(_ context.Context, _ *hedgerow.Step, atMs int64) error {
	s.EndsAt = atMs
	return nil
}

func (s *state) poll(_ context.Context, _ *hedgerow.Step, pod string, isFirst bool) (int64, error) {
	if isFirst {
		s.Attempts = append(s.Attempts, pod)
	}
	return s.EndsAt, nil
}

func (s *state) done(_ context.Context, _ *hedgerow.Step, result string, _ hedgerow.EndedActivity[struct{}]) error {
	s.Results = append(s.Results, result)
	return nil
}

func run(ctx context.Context, attempt hedgerow.ActivityAttempt, _ struct{}) (string, error) {
	own := actor.At(attempt.Node, strings.TrimPrefix(attempt.Key, actor.Prefix))
	for isFirst := true; ; isFirst = false {
		endsAt, err := poll.Call(ctx, own, pod, isFirst)
		if err != nil || (endsAt > 0 && time.Now().UnixMilli() >= endsAt) {
			return pod, err
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func main() {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	config := hedgerow.AttachConfig{
		Config: hedgerow.Config{Token: os.Getenv("HEDGEROW_TOKEN")},
		Actors: hedgerow.Actors{hedgerow.ActorHandlers[state]{
			Actor:      actor,
			Methods:    hedgerow.Methods[state]{start.Handle((*state).start), end.Handle((*state).end), poll.Handle((*state).poll)},
			Activities: hedgerow.Activities[state]{work.Handle(run).OnDone((*state).done)},
		}},
	}
	if len(os.Args) > 2 {
		config.ActivityGrace = must(time.ParseDuration(os.Args[2] + "ms"))
	}
	node := must(hedgerow.Attach(terminated, os.Getenv("HEDGEROW_SERVER"), config))
	defer node.Close()
	probe := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	go func() { log.Fatal(http.ListenAndServe(":3000", probe)) }()
	<-terminated.Done()
}
