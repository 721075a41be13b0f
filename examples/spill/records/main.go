// Writes 50,000 lines to a spill store, and reads them back.
package main

import (
	"context"
	"crypto/rand"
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
	return writeAndRead(ctx, cluster)
}

func writeAndRead(ctx context.Context, cluster *hedgerow.Client) error {
	// A fixed name would also open the records of a run that has crashed.
	lines, err := cluster.Spill(ctx, "lines-"+rand.Text())
	if err != nil {
		return err
	}
	defer lines.Close() // frees the records on all nodes, and ends the writer
	writer := lines.Writer(ctx)
	for i := range 50_000 {
		if err := writer.Append(fmt.Appendf(nil, "line %d", i)); err != nil {
			return err
		}
	}
	count := 0
	for _, err := range lines.Records(ctx) { // flushes the writer first
		if err != nil {
			return err
		}
		count++
	}
	fmt.Println(count, "records")
	return nil
}
