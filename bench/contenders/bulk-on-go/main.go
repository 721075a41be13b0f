// The driver of `bench client-spill` and `bench client-stream` for Go: `PROGRAM JOB`. ../bulk-work.ts explains the work. It has
// its own module, since on-go must also compile with the clients of older releases.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"hedgerow"
)

// Each byte of an item.
const fill = 7

var ctx = context.Background()

type job struct {
	Client, Work, URL, StoreURL string
	Count, Bytes, Batch         int
}

func (j job) item() []byte { return bytes.Repeat([]byte{fill}, j.Bytes) }

// tallyOf returns the tally of that many items.
func (j job) tallyOf(count int) tally { return tally{count, count * j.Bytes, count * fill} }

type work struct {
	pass func()
	// May be nil.
	after func()
}

type tally struct{ count, bytes, sum int }

func (t *tally) add(bytes int, firstByte byte) {
	t.count++
	t.bytes += bytes
	t.sum += int(firstByte)
}

func (t tally) String() string { return fmt.Sprint(t.count, t.bytes, t.sum) }

func prepare(j job) work {
	switch j.Work {
	case "write", "read":
		return spillWork(j)
	case "stream":
		return streamWork(j)
	case "send":
		return sendWork(j)
	case "handle":
		attachHandlers(j)
		return work{}
	}
	panic("no work " + j.Work)
}

func (w work) measure(seconds float64) map[string]float64 {
	var passes float64
	var spent time.Duration
	for ; spent.Seconds() < seconds; passes++ {
		began := time.Now()
		w.pass()
		spent += time.Since(began)
		if w.after != nil {
			w.after()
		}
	}
	return map[string]float64{"passes": passes, "seconds": spent.Seconds()}
}

func connectHedgerow(url string) *hedgerow.Client {
	return must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}}))
}

func verify[T comparable](found, expected T) {
	if found != expected {
		log.Fatalf("the work was not done: %v, not %v", found, expected)
	}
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
	var j job
	exitOn(json.Unmarshal([]byte(os.Args[1]), &j))
	w, samples := prepare(j), json.NewEncoder(os.Stdout)
	exitOn(samples.Encode(struct{}{}))
	for rounds := json.NewDecoder(os.Stdin); rounds.More(); {
		var seconds float64
		exitOn(rounds.Decode(&seconds))
		exitOn(samples.Encode(w.measure(seconds)))
	}
}
