// The driver of DRIVER.md for Go.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hedgerow"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, key := context.Background(), os.Args[2]
	callers, calls, changeMs := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4])), must(strconv.Atoi(os.Args[5]))
	cluster := must(hedgerow.Connect(hedgerow.Config{Addresses: strings.Split(os.Args[1], ",")}))
	defer cluster.Close()
	increment := func(_ context.Context, value string, _ bool) (string, error) {
		time.Sleep(time.Duration(changeMs) * time.Millisecond)
		count, err := strconv.Atoi(cmp.Or(value, "0"))
		return strconv.Itoa(count + 1), err
	}
	update := func() string {
		updated, err := cluster.Update(ctx, key, increment)
		var failure *hedgerow.Error
		if errors.As(err, &failure) {
			return string(failure.Code)
		}
		return "ok " + must(updated, err).Value
	}

	if _, _, err := cluster.Get(ctx, key); err != nil {
		panic(err)
	}
	fmt.Println("ready")
	must(os.Stdin.Read(make([]byte, 1)))
	var started atomic.Int64
	var running sync.WaitGroup
	for range callers {
		running.Add(1)
		go func() {
			defer running.Done()
			for started.Add(1) <= int64(calls) {
				start := time.Now()
				outcome := update()
				fmt.Println(time.Since(start).Milliseconds(), outcome)
			}
		}()
	}
	running.Wait()
}
