package hedgerow_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"

	"hedgerow"
)

func ExampleClient_Spill() {
	ctx := context.Background()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	// A fixed name would also open the records of a run that has crashed.
	orders, err := cluster.Spill(ctx, "orders-"+rand.Text(), hedgerow.MemoryBytes(64<<20))
	if err != nil {
		log.Panic(err)
	}
	defer orders.Close()
	writer := orders.Writer(ctx)
	for i := range 1_000_000 {
		if err := writer.Append(fmt.Appendf(nil, "order %d", i)); err != nil {
			log.Panic(err)
		}
	}
	if err := writer.Close(); err != nil {
		log.Panic(err)
	}
	for record, err := range orders.Records(ctx) {
		if err != nil {
			log.Panic(err)
		}
		fmt.Printf("%s\n", record)
	}
}

// Another process reads a store by its handle, and skips the records of a node that is gone.
func ExampleSpillStore_Batches() {
	ctx := context.Background()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	orders, err := cluster.FindSpill(ctx, os.Getenv("ORDERS_HANDLE"))
	if err != nil {
		log.Panic(err)
	}
	readFrom := func(index int64) error {
		for batch, err := range orders.Batches(ctx, hedgerow.StartAt(index)) {
			if err != nil {
				return err
			}
			fmt.Println(batch.Len(), "records from", batch.First)
		}
		return nil
	}
	var failure *hedgerow.Error
	for err = readFrom(0); errors.As(err, &failure) && failure.Code == hedgerow.ErrDataLost; {
		err = readFrom(failure.Lost.To)
	}
	if err != nil {
		log.Panic(err)
	}
}
