// The driver of `bench growth` in Go. bench/cases/growth/things.ts has its protocol.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"hedgerow"
)

const callers = 64

type job struct {
	Things, URLs            []string
	Count                   int
	Attaches, ShareRequests bool
}

type command struct {
	Step, Cron string
	AtMs       int64
}

func (c command) timeLeft() time.Duration {
	return max(time.Second, time.Until(time.UnixMilli(c.AtMs)))
}

var (
	ctx   = context.Background()
	given job
	lost  atomic.Int64
)

// must ends the program after an error.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// runAll calls work with each number below count.
func runAll(count int, work func(int)) {
	var next atomic.Int64
	var running sync.WaitGroup
	running.Add(callers)
	for range callers {
		go func() {
			defer running.Done()
			for i := int(next.Add(1)); i <= count; i = int(next.Add(1)) {
				work(i - 1)
			}
		}()
	}
	running.Wait()
}

func connect() (client *hedgerow.Client, closeClient func() error) {
	config := hedgerow.Config{
		Timeout: time.Minute, DisableSharedRequests: !given.ShareRequests,
		OnEphemeralLost: func(context.Context) error { lost.Add(1); return nil },
	}
	if given.Attaches {
		attachConfig := hedgerow.AttachConfig{Config: config, Actors: hedgerow.Actors{customerHandlers}}
		node := must(hedgerow.Attach(ctx, given.URLs[len(given.URLs)-1], attachConfig))
		return node.Client, node.Close
	}
	config.Addresses = given.URLs
	client = must(hedgerow.Connect(config))
	return client, client.Close
}

func main() {
	check(json.Unmarshal([]byte(os.Args[1]), &given))
	client, closeClient := connect()
	must(client.Members(ctx))
	fmt.Println(0)
	finishes := make([]finish, len(given.Things)*given.Count)
	commands := json.NewDecoder(os.Stdin)
	for next := (command{}); commands.Decode(&next) == nil; {
		switch next.Step {
		case "create":
			runAll(len(finishes), func(i int) { finishes[i] = create[given.Things[i/given.Count]](client, i%given.Count, next) })
		case "due":
			runAll(len(finishes), func(i int) { finishes[i]() })
		default:
			check(closeClient())
		}
		fmt.Println(lost.Load())
	}
}
