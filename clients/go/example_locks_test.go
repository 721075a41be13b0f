package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

func ExampleClient_WithLock() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	err := cluster.WithLock(ctx, "invoices", func(ctx context.Context, held hedgerow.Held) error {
		fmt.Println("holding", held.Name)
		// The database refuses this write if another process has the lock by now.
		_, err := cluster.Put(ctx, "last-invoice", "42", hedgerow.Fence(held))
		return err
	})
	if err != nil {
		log.Panic(err)
	}
	// Output:
	// holding invoices
}

func ExampleClient_Lock() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	held, err := cluster.Lock(ctx, "migration", hedgerow.Lease(time.Minute))
	if err != nil {
		log.Panic(err)
	}
	defer held.Release()
	fmt.Println("holding", held.Name) // work with held.Context(), which ends if the lock is lost
	// Output:
	// holding migration
}

func ExampleClient_TryLock() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	held, err := cluster.TryLock(ctx, "cleanup")
	if errors.Is(err, hedgerow.ErrTaken) {
		return // another process cleans up
	}
	if err != nil {
		log.Panic(err)
	}
	defer held.Release()
	fmt.Println("cleaning up")
	// Output:
	// cleaning up
}

func ExampleClient_WhileLocked() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	err = cluster.WhileLocked(ctx, "consumer", func(ctx context.Context, held hedgerow.Held) error {
		fmt.Println("consuming under token", held.Token)
		<-ctx.Done() // the lock is lost, or the program ends
		return nil
	})
	if err != nil {
		log.Print(err)
	}
}

func ExampleSemaphore_WithPermit() {
	ctx, cluster := context.Background(), connectToExampleNodes()
	defer cluster.Close()

	err := cluster.Semaphore("table-exports", 3).WithPermit(ctx, func(ctx context.Context) error {
		fmt.Println("one of at most three exports")
		return nil
	})
	if err != nil {
		log.Panic(err)
	}
	// Output:
	// one of at most three exports
}
