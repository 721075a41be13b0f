package hedgerow_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"

	"hedgerow"
)

func ExampleClient_BroadcastStream() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	for reply, err := range cluster.BroadcastStream(context.Background(), []byte("who has user-1?")) {
		if err != nil {
			log.Panic(err)
		}
		if string(reply.Data) == "me" {
			fmt.Println(reply.Node)
			break // does not wait for the other members
		}
	}
}

func ExampleClient_StreamToLeader() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	stream, err := cluster.StreamToLeader(context.Background(), hedgerow.Metadata(map[string]string{"table": "orders"}))
	if err != nil {
		log.Panic(err)
	}
	defer stream.Close()
	go func() { // sends while the replies are read, so their number has no limit
		for i := range 1_000_000 {
			if stream.Send(fmt.Appendf(nil, "order %d", i)) != nil {
				return // a short message fails only with its stream, whose replies end with the reason
			}
		}
		stream.CloseSend()
	}()
	for reply, err := range stream.Replies() {
		if err != nil {
			log.Panic(err)
		}
		fmt.Printf("%s\n", reply)
	}
}

func ExampleClient_StreamBroadcast() {
	cluster, err := hedgerow.Connect(hedgerow.Config{Addresses: []string{"http://127.0.0.1:9090"}})
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	stream, err := cluster.StreamBroadcast(context.Background(), hedgerow.SkipSelf())
	if err != nil {
		log.Panic(err)
	}
	defer stream.Close()
	err = errors.Join(stream.Send([]byte("user-1")), stream.Send([]byte("user-2")), stream.CloseSend())
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF the replies have the result
		log.Panic(err)
	}
	for reply, err := range stream.Replies() {
		if err != nil {
			log.Panic(err)
		}
		if reply.Err != nil {
			log.Printf("%s has failed: %v", reply.Node, reply.Err)
		}
	}
}

func ExampleStreamHandler() {
	count := func(_ context.Context, stream *hedgerow.IncomingStream) error {
		bytes := 0
		for message, err := range stream.Messages() {
			if err != nil {
				return err // the stream was cut
			}
			bytes += len(message)
		}
		return stream.Send(fmt.Appendf(nil, "%d bytes for %s", bytes, stream.Metadata["table"]))
	}
	node, err := hedgerow.Attach(context.Background(), "http://127.0.0.1:9090", hedgerow.AttachConfig{OnStream: count})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
}
