// The driver of `bench client` for Go: `PROGRAM JOB`. bench/cases/client/client-drivers.ts has the protocol.
package main

import (
	"encoding/json"
	"log"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

type job struct {
	Client, URL, Work, Prefix string
	Callers, Watchers         int
}

// measure runs one round in a closed loop, and verifies it. counts has each caller's number of calls so far.
func measure(w work, counts []int, seconds float64) map[string]float64 {
	latencies := make([][]time.Duration, len(counts))
	started, cpuBefore := time.Now(), cpuTime()
	besideDone := make(chan struct{})
	go func() {
		defer close(besideDone)
		for due := time.Duration(0); w.beside != nil && max(due, time.Since(started)).Seconds() < seconds; due += besidePace {
			time.Sleep(due - time.Since(started))
			w.beside()
		}
	}()
	inParallel(len(counts), func(caller int) {
		for more := true; more; more = time.Since(started).Seconds() < seconds {
			if w.before != nil {
				w.before(caller, counts[caller])
			}
			before := time.Now()
			w.call(caller, counts[caller])
			latencies[caller] = append(latencies[caller], time.Since(before))
			counts[caller]++
		}
	})
	elapsed, cpu := time.Since(started), cpuTime()-cpuBefore
	<-besideDone
	if w.verify != nil {
		inParallel(len(counts), func(caller int) { w.verify(caller, counts[caller]-1) })
	}
	all := slices.Concat(latencies...)
	slices.Sort(all)
	var total time.Duration
	for _, latency := range all {
		total += latency
	}
	return map[string]float64{
		"perSecond": float64(len(all)) / elapsed.Seconds(),
		"meanMs":    total.Seconds() * 1e3 / float64(len(all)),
		"p50Ms":     all[len(all)/2].Seconds() * 1e3,
		"p99Ms":     all[len(all)*99/100].Seconds() * 1e3,
		"cpuUs":     cpu.Seconds() * 1e6 / float64(len(all)),
	}
}

func inParallel(count int, run func(i int)) {
	var running sync.WaitGroup
	for i := range count {
		running.Add(1)
		go func() {
			defer running.Done()
			run(i)
		}()
	}
	running.Wait()
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	exitOn(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	exitOn(err)
	return value
}

func main() {
	j := job{Prefix: prefix}
	exitOn(json.Unmarshal([]byte(os.Args[1]), &j))
	prefix = j.Prefix
	connect := clients[j.Client]
	w, counts := works[j.Work](j, connect(j.URL), connect(j.URL)), make([]int, j.Callers)
	samples := json.NewEncoder(os.Stdout)
	exitOn(samples.Encode(struct{}{}))
	for rounds := json.NewDecoder(os.Stdin); rounds.More(); {
		var seconds float64
		exitOn(rounds.Decode(&seconds))
		exitOn(samples.Encode(measure(w, counts, seconds)))
	}
}
