// Closes the day's invoices each night, under a lock that other code takes too. Start it in any number of processes.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	closeDay := func(ctx context.Context, run hedgerow.Run) error {
		return cluster.WithLock(ctx, "invoices", func(ctx context.Context, held hedgerow.Held) error {
			_, err := cluster.Put(ctx, "closed-day", run.Time.Format(time.DateOnly), hedgerow.Fence(held))
			return err
		})
	}
	// Blocks until ctx ends. Beside a server, call it in a goroutine.
	err = cluster.Schedule(ctx, "billing", "0 3 * * *", closeDay, hedgerow.TimeZone("UTC"))
	cluster.Close()
	if err != nil {
		log.Fatal(err)
	}
}
