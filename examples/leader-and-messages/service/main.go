// Works and replies while it leads, and drops a cached value at a broadcast.
package main

import (
	"context"
	"fmt"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"hedgerow"
)

func main() {
	var cache sync.Map
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{
		OnSend: func(ctx context.Context, m hedgerow.Message) ([]byte, error) { // on the leader
			_, err := m.Node.Put(ctx, "greeted", string(m.Data), hedgerow.Fence(m.Held)) // refused once another process leads
			return fmt.Appendf(nil, "hello %s", m.Data), err
		},
		OnBroadcast: func(_ context.Context, m hedgerow.Message) ([]byte, error) { // in every process
			cache.Delete(string(m.Data))
			return []byte("dropped"), nil
		},
		OnGap: func(context.Context, *hedgerow.AttachedNode) { cache.Clear() },
	})
	if err != nil {
		panic(err)
	}
	defer node.Close()
	node.WhileLeader(ctx, func(ctx context.Context, term hedgerow.Held) error { // blocks until SIGTERM or Ctrl-C
		for {
			fmt.Println("removing expired sessions")
			select {
			case <-ctx.Done(): // the term has ended
				return nil
			case <-time.After(time.Minute):
			}
		}
	})
}
