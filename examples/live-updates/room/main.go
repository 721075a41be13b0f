// Greets a chat room, and prints its messages. Start it twice.
package main

import (
	"context"
	"fmt"
	"log"

	"hedgerow"
)

func main() {
	log.Fatal(run(context.Background()))
}

func run(ctx context.Context) error {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		return err
	}
	defer cluster.Close()
	room, err := cluster.Subscribe(ctx, "rooms/7") // returns when a node has confirmed it
	if err != nil {
		return err
	}
	defer room.Close()
	if err := cluster.Publish(ctx, "rooms/7", []byte("hello")); err != nil {
		return err
	}
	for message, err := range room.Messages() {
		if err != nil {
			return err
		} else if message.Gap {
			fmt.Println("some may be missing")
		} else {
			fmt.Println(string(message.Data))
		}
	}
	return nil
}
