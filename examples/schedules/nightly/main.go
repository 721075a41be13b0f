// Reads sales.csv at 2:30 in Berlin, once in the cluster. Start it in any number of processes.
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

func report(ctx context.Context, run hedgerow.Run) error {
	sales, err := os.ReadFile("sales.csv")
	if err != nil {
		return err
	}
	fmt.Printf("report of %s, attempt %d: %d bytes\n", run.Time.Format(time.DateOnly), run.Attempt, len(sales))
	return nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	// Blocks until ctx ends. Beside a server, call it in a goroutine.
	err = cluster.Schedule(ctx, "report", "30 2 * * *", report, hedgerow.TimeZone("Europe/Berlin"), hedgerow.Retries(2))
	cluster.Close()
	if err != nil {
		log.Fatal(err)
	}
}
