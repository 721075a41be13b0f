// The example of hedge's README, with ckit's observer and sharder.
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
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err) // only here, since it would skip Close
	}
}

func run(ctx context.Context) error {
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{
		OnSend: func(ctx context.Context, m hedgerow.Message) ([]byte, error) { // WithLeaderHandler
			_, err := m.Node.Put(ctx, "greeted", string(m.Data), hedgerow.Fence(m.Held)) // refused once another process leads
			return fmt.Appendf(nil, "hello %s", m.Data), err
		},
		OnBroadcast: func(ctx context.Context, m hedgerow.Message) ([]byte, error) { // WithBroadcastHandler
			return fmt.Appendf(nil, "broadcast %s", m.Data), nil
		},
	})
	if err != nil {
		return err
	}
	defer node.Close() // hands the leadership over

	err = node.Observe(ctx, func(members []*hedgerow.MemberStatus) { fmt.Println("members:", len(members)) })
	if err != nil {
		return err
	}
	owners, err := node.Lookup(ctx, "tenant-1", 1)
	if err != nil {
		return err
	}
	fmt.Println("tenant-1 is here:", owners[0].Address == node.Address())

	return node.WhileLeader(ctx, func(ctx context.Context, term hedgerow.Held) error { // WithLeaderCallback
		fmt.Println("leader here:", node.IsLeader()) // ctx ends with the term
		return nil
	})
}
