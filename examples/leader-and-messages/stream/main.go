// Streams two messages to the leader, whose handler replies in upper case.
package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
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
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{OnStream: shout})
	if err != nil {
		return err
	}
	defer node.Close()
	return sendAndRead(ctx, node)
}

func sendAndRead(ctx context.Context, node *hedgerow.AttachedNode) error {
	stream, err := node.StreamToLeader(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	sendErr := errors.Join(stream.Send([]byte("one")), stream.Send([]byte("two")), stream.CloseSend())
	for reply, err := range stream.Replies() {
		if err != nil {
			return err
		}
		fmt.Printf("%s\n", reply)
	}
	return sendErr
}

func shout(_ context.Context, stream *hedgerow.IncomingStream) error { // on the leader
	for message, err := range stream.Messages() {
		if err := cmp.Or(err, stream.Send(bytes.ToUpper(message))); err != nil { // after a failed read, Send fails too
			return err
		}
	}
	return nil
}
