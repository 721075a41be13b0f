// The service of busy-service.mjs in Go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"hedgerow"
)

const alarmDelay = 200 * time.Millisecond

type state struct {
	Calls []int `json:"calls"`
}

const mail hedgerow.Activity[state, string, any] = "mail"

var (
	reader *hedgerow.Client
	// The time of each key's last run. The calls of a chain share one.
	lastTimes sync.Map
)

func describe(calls []int) string {
	if len(calls) == 0 {
		return "0 undefined"
	}
	return fmt.Sprint(len(calls), calls[len(calls)-1])
}

func checkStored(ctx context.Context, kind, key, seen string) error {
	entry, found, err := reader.Get(ctx, key)
	if err != nil {
		return err
	}
	var stored state
	if found {
		check(json.Unmarshal([]byte(entry.Value), &stored))
	}
	var length int
	_, err = fmt.Sscan(seen, &length)
	check(err)
	verdict := "unstored"
	if describe(stored.Calls[:min(length, len(stored.Calls))]) == seen {
		verdict = "stored"
	}
	fmt.Println(verdict, kind, key, seen)
	return nil
}

func busyActor(prefix string, isPure bool) hedgerow.ActorHandlers[state] {
	listed := func(name hedgerow.Method1[state, int, string]) hedgerow.MethodHandler[state] {
		return name.Handle(func(s *state, ctx context.Context, step *hedgerow.Step, call int) (string, error) {
			if last, _ := lastTimes.Swap(step.Key, step.Time.UnixMilli()); last == step.Time.UnixMilli() {
				fmt.Println("follower", step.Key)
			}
			seen := describe(s.Calls)
			if !isPure {
				if err := checkStored(ctx, "call", step.Key, seen); err != nil {
					return "", err
				}
			}
			s.Calls = append(s.Calls, call)
			switch {
			case name == "set" && step.AlarmTime.IsZero():
				step.SetAlarm(alarmDelay)
			case name == "start":
				mail.Start(step, describe(s.Calls))
			case name == "reject":
				return "", hedgerow.Reject("no", seen)
			}
			return seen, nil
		})
	}
	return hedgerow.ActorHandlers[state]{
		Actor:   hedgerow.Actor[state]{Prefix: prefix, Initial: state{Calls: []int{}}},
		Pure:    isPure,
		Methods: hedgerow.Methods[state]{listed("add"), listed("set"), listed("reject"), listed("start")},
		OnAlarm: func(s *state, ctx context.Context, step *hedgerow.Step) error {
			return checkStored(ctx, "alarm", step.Key, describe(s.Calls))
		},
		Activities: hedgerow.Activities[state]{
			mail.Handle(func(ctx context.Context, attempt hedgerow.ActivityAttempt, made string) (any, error) {
				return nil, checkStored(ctx, "activity", attempt.Key, made)
			}),
		},
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var err error
	reader, err = hedgerow.Connect(hedgerow.Config{Addresses: []string{os.Args[1]}})
	check(err)
	actors := hedgerow.Actors{busyActor("pure/", true), busyActor("plain/", false)}
	node, err := hedgerow.Attach(context.Background(), os.Args[1], hedgerow.AttachConfig{Actors: actors})
	check(err)
	defer node.Close()
	fmt.Println("attached")
	<-stopped.Done()
}
