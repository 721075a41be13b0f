// Gives out the next invoice number under a lock, with a fenced write.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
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
	return cluster.WithLock(ctx, "invoices", func(ctx context.Context, held hedgerow.Held) error {
		last, _, err := cluster.Get(ctx, "last-invoice")
		if err != nil {
			return err
		}
		number, _ := strconv.Atoi(last.Value) // 0 without the key
		if _, err := cluster.Put(ctx, "last-invoice", strconv.Itoa(number+1), hedgerow.Fence(held)); err != nil {
			return err
		}
		fmt.Println("invoice", number+1)
		return nil
	})
}
