// Waits for a lock, prints its fencing token, and releases it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"hedgerow"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err) // only here, since it would skip Close
	}
}

func run(ctx context.Context) error {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		return err
	}
	defer cluster.Close()
	return cluster.WithLock(ctx, "orders", func(ctx context.Context, held hedgerow.Held) error {
		fmt.Println("holding orders, token", held.Token)
		return nil
	})
}
