// The driver of DRIVER.md for Go.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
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
	cluster := must(hedgerow.Connect(hedgerow.Config{Addresses: os.Args[1:2]}))
	duration := must(time.ParseDuration(os.Args[2] + "s"))
	fmt.Println("ready")
	for _, group := range os.Args[3:] {
		fields := strings.Split(group, ",")
		for index := range must(strconv.Atoi(fields[1])) {
			name := fields[0] + strconv.Itoa(index)
			go cluster.Schedule(context.Background(), name, fields[2], func(ctx context.Context, run hedgerow.Run) error {
				fmt.Println("began", name, run.Attempt)
				select {
				case <-time.After(duration):
				case <-ctx.Done():
					fmt.Println("signaled", name, run.Attempt)
				}
				return nil
			})
		}
	}
	select {}
}
