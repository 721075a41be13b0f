// Prints a feature flag from a live copy each second. Set it with `hedgerow put flags/dark on`.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		return err
	}
	defer cluster.Close()
	flags, err := cluster.Mirror(ctx, "flags/") // returns when the copy is complete
	if err != nil {
		return err
	}
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		if dark, _ := flags.Get("flags/dark"); dark.Value == "on" {
			fmt.Println("dark")
		} else {
			fmt.Println("light")
		}
	}
	return nil
}
