// The driver of `bench network`: `PROGRAM JOB`. bench/cases/client/client-drivers.ts has the protocol, and
// ../../network-job.ts the job. In a round of 0 seconds each caller makes one call.
package main

import (
	"context"
	"encoding/json"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

type job struct {
	Client, URL, OtherURL, Work, Prefix string
	Callers                             int
}

// work makes one call, and returns the time of the part that counts.
type work func(caller int) time.Duration

// idlePause is longer than the time after which a node checks its connection to the database.
const idlePause = 300 * time.Millisecond

var (
	ctx   = context.Background()
	value = strings.Repeat("v", 64)
)

// ownName returns a name that no other caller uses.
func (j job) ownName(caller int) string { return j.Prefix + strconv.Itoa(caller) }

func (j job) newName() string { return j.Prefix + strconv.FormatUint(rand.Uint64(), 10) }

func timed(call func()) time.Duration {
	start := time.Now()
	call()
	return time.Since(start)
}

func whole(call func(caller int)) work {
	return func(caller int) time.Duration { return timed(func() { call(caller) }) }
}

func afterPause(w work) work {
	return func(caller int) time.Duration {
		time.Sleep(idlePause)
		return w(caller)
	}
}

// acquire takes a lock or permit.
type acquire func(caller int) (release func())

func acquisition(take acquire) work {
	return func(caller int) time.Duration {
		start := time.Now()
		defer take(caller)()
		return time.Since(start)
	}
}

func release(take acquire) work {
	return func(caller int) time.Duration { return timed(take(caller)) }
}

func cycle(take acquire) work { return whole(func(caller int) { take(caller)() }) }

// untilEvent times each call until a listener's next event. The listener's first event says that it has begun.
func untilEvent(listen func(onEvent func()), call func()) work {
	events := make(chan time.Time, 1)
	go listen(func() { events <- time.Now() })
	<-events
	return func(int) time.Duration {
		start := time.Now()
		call()
		return (<-events).Sub(start)
	}
}

// existing calls put for each caller's own name, and then returns w.
func (j job) existing(put func(key string), w work) work {
	inParallel(j.Callers, func(caller int) { put(j.ownName(caller)) })
	return w
}

// measure runs one round in a closed loop. The callers start at random times, since they would stay in lockstep. Each has
// its own rate, so the round's end cuts no call.
func measure(w work, callers int, length time.Duration) map[string]float64 {
	var mu sync.Mutex
	var perSecond, totalMs, allCalls float64
	end := time.Now().Add(length)
	inParallel(callers, func(caller int) {
		time.Sleep(rand.N(length/16 + 1))
		start, calls, total := time.Now(), 0.0, time.Duration(0)
		for more := true; more; more = time.Now().Before(end) {
			total += w(caller)
			calls++
		}
		elapsed := time.Since(start)
		mu.Lock()
		defer mu.Unlock()
		perSecond += calls / elapsed.Seconds()
		totalMs += total.Seconds() * 1e3
		allCalls += calls
	})
	return map[string]float64{"perSecond": perSecond, "meanMs": totalMs / allCalls}
}

func inParallel(count int, run func(i int)) {
	var running sync.WaitGroup
	running.Add(count)
	for i := range count {
		go func() {
			defer running.Done()
			run(i)
		}()
	}
	running.Wait()
}

func check(isSo bool, problem string) {
	if !isSo {
		log.Fatal("the work was not done: ", problem)
	}
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	exitOn(err)
	return result
}

func main() {
	var j job
	exitOn(json.Unmarshal([]byte(os.Args[1]), &j))
	w := map[string]func(job) work{"hedgerow": hedgerowWork, "etcd": etcdWork}[j.Client](j)
	check(w != nil, j.Client+" has no work "+j.Work)
	samples := json.NewEncoder(os.Stdout)
	exitOn(samples.Encode(struct{}{}))
	for rounds := json.NewDecoder(os.Stdin); rounds.More(); {
		var seconds float64
		exitOn(rounds.Decode(&seconds))
		exitOn(samples.Encode(measure(w, j.Callers, time.Duration(seconds*1e9))))
	}
}
