// Exports the table that the argument names. At most three exports run in the cluster at a time.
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
	if err := run(ctx, os.Args[1]); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, table string) error {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		return err
	}
	defer cluster.Close()
	return cluster.Semaphore("exports", 3).WithPermit(ctx, func(ctx context.Context) error {
		fmt.Println("exporting", table)
		return nil
	}, hedgerow.Owner(table))
}
