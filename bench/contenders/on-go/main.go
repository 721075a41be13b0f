// A client in Go: `PROGRAM KIND URL`. For each line of LoadOptions (bench/load.ts) on stdin it prints a sample.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	etcd "go.etcd.io/etcd/client/v3"

	"hedgerow"
	pb "hedgerow/hedgerowv1"
)

type put func(ctx context.Context, key, value string) error

var clients = map[string]func(url string) put{
	"connect": func(url string) put {
		client := must(hedgerow.Connect(hedgerow.Config{Addresses: []string{url}}))
		return func(ctx context.Context, key, value string) error { return errOf(client.Put(ctx, key, value)) }
	},
	"generated": func(url string) put {
		// The default transport keeps only two connections.
		client := pb.NewHedgerowServiceClient(&http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}, url)
		return func(ctx context.Context, key, value string) error {
			return errOf(client.Put(ctx, &pb.PutRequest{Key: key, Value: value}))
		}
	},
	"etcd": func(url string) put {
		client := must(etcd.NewFromURL(url))
		return func(ctx context.Context, key, value string) error { return errOf(client.Put(ctx, key, value)) }
	},
}

type load struct {
	Callers int
	Seconds float64
}

// measure runs a closed loop: each caller starts its next put after the reply to the last one.
func (l load) measure(put put) map[string]float64 {
	var (
		calls     atomic.Int64
		callers   sync.WaitGroup
		latencies = make([][]time.Duration, l.Callers)
		value     = strings.Repeat("v", 64)
	)
	started, cpuBefore := time.Now(), cpuTime()
	for i := range l.Callers {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for time.Since(started).Seconds() < l.Seconds {
				before := time.Now()
				if err := put(context.Background(), "key-"+strconv.FormatInt(calls.Add(1)%10_000, 10), value); err != nil {
					log.Fatal(err)
				}
				latencies[i] = append(latencies[i], time.Since(before))
			}
		}()
	}
	callers.Wait()
	elapsed, cpu := time.Since(started), cpuTime()-cpuBefore
	all := slices.Concat(latencies...)
	slices.Sort(all)
	return map[string]float64{
		"perSecond": float64(len(all)) / elapsed.Seconds(),
		"p50Ms":     all[len(all)/2].Seconds() * 1e3,
		"p99Ms":     all[len(all)*99/100].Seconds() * 1e3,
		"cpuUs":     cpu.Seconds() * 1e6 / float64(len(all)),
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func errOf[T any](_ T, err error) error { return err }

func main() {
	put := clients[os.Args[1]](os.Args[2])
	for loads := json.NewDecoder(os.Stdin); loads.More(); {
		var next load
		if err := loads.Decode(&next); err != nil {
			log.Fatal(err)
		}
		must(os.Stdout.Write(append(must(json.Marshal(next.measure(put))), '\n')))
	}
}
