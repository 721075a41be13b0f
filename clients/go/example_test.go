package hedgerow_test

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

// connectToExampleNodes connects to the real nodes of this package's tests.
func connectToExampleNodes() *hedgerow.Client {
	return must(hedgerow.Connect(hedgerow.Config{Addresses: addresses, Token: token, Timeout: patience}))
}

func ExampleConnect() {
	cluster, err := hedgerow.Connect(hedgerow.Config{
		Addresses: []string{"http://hedgerow:9090"}, // the nodes' Service
		Token:     os.Getenv("HEDGEROW_TOKEN"),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close() // releases the client's locks at once
}

// Each pod declares the cron job, and one of them runs it each night.
func ExampleClient_Schedule() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	report := func(ctx context.Context, run hedgerow.Run) error {
		fmt.Println("report of", run.Time.Format(time.DateOnly))
		return nil
	}
	// Blocks until ctx ends.
	err = cluster.Schedule(ctx, "report", "30 2 * * *", report, hedgerow.TimeZone("Europe/Berlin"), hedgerow.Retries(2))
	if err != nil {
		log.Print(err)
	}
}

func ExampleClient_Publish() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	if err := cluster.Publish(context.Background(), "room/7", []byte("hello")); err != nil {
		log.Print(err)
	}
}

func ExampleClient_Subscribe() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	room, err := cluster.Subscribe(context.Background(), "room/7")
	if err != nil {
		log.Print(err)
		return
	}
	defer room.Close()
	fmt.Println("subscribed: load the room now")
	for message, err := range room.Messages() {
		switch {
		case err != nil:
			log.Print(err) // the last item
		case message.Gap:
			fmt.Println("messages may be missing: load the room again")
		default:
			fmt.Printf("%s\n", message.Data)
		}
	}
}
