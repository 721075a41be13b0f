// Counts each key's messages in its owner's memory, works on the leader, and has a cache that broadcasts clear.
package main

import (
	"context"
	"os/signal"
	"strconv"
	"sync"
	"syscall"

	"hedgerow"
)

var cache, counters sync.Map

func count(ctx context.Context, m hedgerow.Message) (reply []byte, err error) {
	id := [2]string{m.Key, m.Held.Token}      // under another token, another process may have owned the key meanwhile
	last, found := counters.LoadAndDelete(id) // after a failed put, the next message loads again
	if !found {
		if last, _, err = m.Node.Get(ctx, m.Key); err != nil {
			return nil, err
		}
		context.AfterFunc(m.Held.Context(), func() { counters.Delete(id) }) // when the key is lost
	}
	calls, _ := strconv.Atoi(last.(hedgerow.Entry).Value)
	value := strconv.Itoa(calls + 1)
	written, err := m.Node.Put(ctx, m.Key, value, hedgerow.Fence(m.Held), hedgerow.IfVersion(last.(hedgerow.Entry).Version))
	if err == nil {
		counters.Store(id, hedgerow.Entry{Value: value, Version: written.Version})
	}
	return []byte(value), err
}

func main() {
	cache.Store("user-1", "Ada")
	drop := func(_ context.Context, m hedgerow.Message) ([]byte, error) {
		_, found := cache.LoadAndDelete(string(m.Data))
		return strconv.AppendBool(nil, found), nil
	}
	dropAll := func(context.Context, *hedgerow.AttachedNode) { cache.Clear() }
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{OnKey: count, OnBroadcast: drop, OnGap: dropAll})
	if err != nil {
		panic(err)
	}
	defer node.Close()
	node.WhileLeader(ctx, func(ctx context.Context, term hedgerow.Held) error {
		_, err := node.Put(ctx, "leader", node.Address(), hedgerow.Fence(term))
		return err
	})
}
