// The driver of DRIVER.md for Go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"syscall"
	"time"

	"hedgerow"
)

type state struct {
	Done []string `json:"done"`
}

type order struct {
	Ms   int    `json:"ms"`
	Gate string `json:"gate"`
}

const (
	start hedgerow.Method2[state, int, string, string] = "start"
	work  hedgerow.Activity[state, order, string]      = "work"
)

func (*state) start(_ context.Context, step *hedgerow.Step, ms int, gate string) (string, error) {
	return work.Start(step, order{ms, gate}), nil
}

func (s *state) worked(_ context.Context, _ *hedgerow.Step, id string, _ hedgerow.EndedActivity[order]) error {
	s.Done = append(s.Done, id)
	return nil
}

func run(ctx context.Context, attempt hedgerow.ActivityAttempt, given order) (string, error) {
	fmt.Println("began", attempt.ID)
	for wait := time.Duration(given.Ms) * time.Millisecond; ; wait = 500 * time.Millisecond {
		select {
		case <-ctx.Done():
			fmt.Println("signaled", attempt.ID)
			return "", context.Cause(ctx)
		case <-time.After(wait):
		}
		if given.Gate == "" {
			check(syscall.Kill(os.Getpid(), syscall.SIGKILL))
		}
		if _, err := os.Stat(given.Gate); err == nil {
			return attempt.ID, nil
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	maxConcurrent, err := strconv.Atoi(os.Args[2])
	check(err)
	handlers := hedgerow.ActorHandlers[state]{
		Actor:   hedgerow.Actor[state]{Prefix: "work/", Initial: state{Done: []string{}}},
		Methods: hedgerow.Methods[state]{start.Handle((*state).start)},
		Activities: hedgerow.Activities[state]{
			work.Handle(run, hedgerow.ActivityPolicy{MaxConcurrent: maxConcurrent}).OnDone((*state).worked),
		},
	}
	_, err = hedgerow.Attach(context.Background(), os.Args[1], hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})
	check(err)
	fmt.Println("attached")
	select {}
}
