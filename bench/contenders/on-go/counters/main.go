// The service and the callers of `bench actors` in Go: `PROGRAM [hedgerow] URL`. With `hedgerow` it calls, as
// counter-round.ts describes. Without, it serves until its stdin ends.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hedgerow"
)

type counter struct {
	Count int `json:"count"`
}

type round struct {
	Name          string
	Keys, Callers int
	Seconds       float64
	HasIDs        bool
}

var counters = hedgerow.Actor[counter]{Prefix: "counters/"}

const add hedgerow.Method0[counter, int] = "add"

func (c *counter) add(context.Context, *hedgerow.Step) (int, error) {
	c.Count++
	return c.Count, nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func serve(url string) {
	handlers := hedgerow.ActorHandlers[counter]{
		Actor:   counters,
		Pure:    true,
		Methods: hedgerow.Methods[counter]{add.Handle((*counter).add)},
	}
	_, err := hedgerow.Attach(context.Background(), url, hedgerow.AttachConfig{Actors: hedgerow.Actors{handlers}})
	check(err)
	fmt.Println("{}")
	_, err = io.Copy(io.Discard, os.Stdin)
	check(err)
}

func measure(cluster *hedgerow.Client, r round) map[string]float64 {
	var (
		calls     atomic.Int64
		callers   sync.WaitGroup
		mutex     sync.Mutex
		latencies []time.Duration
	)
	replies := make([][]int, r.Keys)
	started := time.Now()
	for range r.Callers {
		callers.Go(func() {
			for time.Since(started).Seconds() < r.Seconds {
				key, before := int(calls.Add(1))%r.Keys, time.Now()
				handle := counters.At(cluster, fmt.Sprint(r.Name, key))
				if r.HasIDs {
					handle = handle.WithID(rand.Text())
				}
				reply, err := add.Call(context.Background(), handle)
				check(err)
				mutex.Lock()
				latencies = append(latencies, time.Since(before))
				replies[key] = append(replies[key], reply)
				mutex.Unlock()
			}
		})
	}
	callers.Wait()
	seconds, count := time.Since(started).Seconds(), float64(len(latencies))
	for _, counts := range replies {
		slices.Sort(counts)
		for i, reply := range counts {
			if reply-i != counts[0] {
				log.Fatal("a counter has lost a call, or has counted one twice")
			}
		}
	}
	slices.Sort(latencies)
	return map[string]float64{"calls": count, "perSecond": count / seconds, "p50Ms": latencies[len(latencies)/2].Seconds() * 1e3}
}

func main() {
	if len(os.Args) == 2 {
		serve(os.Args[1])
		return
	}
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: os.Args[2:]})
	check(err)
	fmt.Println("{}")
	for rounds := json.NewDecoder(os.Stdin); rounds.More(); {
		var r round
		check(rounds.Decode(&r))
		check(json.NewEncoder(os.Stdout).Encode(measure(cluster, r)))
	}
}
