// Uses a lock, a mirror, a cron job and a singleton task. Run it in any number of processes.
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
	defer cluster.Close() // releases all that the client holds
	err = cluster.WithLock(ctx, "orders", func(ctx context.Context, held hedgerow.Held) error {
		_, err := cluster.Put(ctx, "flags/orders", "open", hedgerow.Fence(held)) // ctx ends when the lock is lost
		return err
	})
	if err != nil {
		return err
	}
	flags, err := cluster.Mirror(ctx, "flags/") // a live, read-only map
	if err != nil {
		return err
	}
	fmt.Println("orders are", flags.Entries()["flags/orders"].Value)
	go cluster.Schedule(ctx, "report", "30 2 * * *", func(ctx context.Context, run hedgerow.Run) error {
		fmt.Println("report of", run.Time)
		return nil
	})
	return cluster.WhileLocked(ctx, "mailer", func(ctx context.Context, held hedgerow.Held) error {
		sent, _, err := cluster.Get(ctx, "mail-sent") // where the last holder stopped
		if err != nil {
			return err
		}
		for mail, err := range cluster.WatchFrom(ctx, "mail", sent.Value) {
			if err != nil {
				return err
			}
			fmt.Println("sending", mail.Value) // after a crash here, the next holder repeats this mail
			if _, err := cluster.Put(ctx, "mail-sent", mail.ID, hedgerow.Fence(held)); err != nil {
				return err
			}
		}
		return nil
	})
}
