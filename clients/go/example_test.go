package hedgerow_test

import (
	"context"
	"fmt"
	"log"

	"hedgerow"
)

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
