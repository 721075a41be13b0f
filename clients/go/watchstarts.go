package hedgerow

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

// Time after its creation for which a watch that begins with the current values holds writes. Such a watch waits out any
// outage. If it starts later, its first values include those writes.
const snapshotHold = 2 * time.Second

// watchStarts has the watches that are reading their positions. A write of a watched key waits for that read. Otherwise
// the write could overtake the read, and the watch would begin after the write.
type watchStarts struct {
	// Lets a write pass without the mutex.
	count          atomic.Int64
	mu             sync.Mutex
	keys, prefixes startsByName
}

// startsByName has a channel for each start of a key or prefix, which closes when writes may go on.
type startsByName map[string]map[chan struct{}]struct{}

// add holds the writes of a key or prefix until the first call of release.
func (w *watchStarts) add(starts *startsByName, name string, isSnapshot bool) (release func()) {
	started := make(chan struct{})
	w.mu.Lock()
	defer w.mu.Unlock()
	if *starts == nil {
		*starts = startsByName{}
	}
	if (*starts)[name] == nil {
		(*starts)[name] = map[chan struct{}]struct{}{}
	}
	(*starts)[name][started] = struct{}{}
	w.count.Add(1)
	remove := sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if delete((*starts)[name], started); len((*starts)[name]) == 0 {
			delete(*starts, name)
		}
		w.count.Add(-1)
		close(started)
	})
	if !isSnapshot {
		return remove
	}
	timer := time.AfterFunc(snapshotHold, remove)
	return func() { timer.Stop(); remove() }
}

// awaitBefore waits for the watches that a request of Put, Transact, Delete or Purge concerns.
func (w *watchStarts) awaitBefore(ctx context.Context, p policy, request any) error {
	if w.count.Load() == 0 {
		return nil
	}
	ctx, cancel := withDefaultTimeout(ctx, time.Until(p.deadline))
	defer cancel()
	for _, started := range w.matching(writtenBy(request)) {
		select {
		case <-started:
		case <-ctx.Done():
			const problem = "%s: not sent, since a watch of its key has not started in time: check the database, and the node"
			return contextError(ctx, p.what, newError(ErrTimeout, nil, problem, p.what))
		}
	}
	return nil
}

func (w *watchStarts) matching(keys []string, isPrefix bool) (found []chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	collect := func(starts map[chan struct{}]struct{}) {
		for started := range starts {
			found = append(found, started)
		}
	}
	isRemoved := func(name string) bool { return isPrefix && strings.HasPrefix(name, keys[0]) }
	for _, key := range keys {
		collect(w.keys[key])
	}
	if isPrefix {
		for key, starts := range w.keys {
			if isRemoved(key) {
				collect(starts)
			}
		}
	}
	for prefix, starts := range w.prefixes {
		if isRemoved(prefix) || slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, prefix) }) {
			collect(starts)
		}
	}
	return found
}

// writtenBy returns the keys of a write, or the one prefix whose keys it removes.
func writtenBy(request any) (keys []string, isPrefix bool) {
	if transaction, ok := request.(*pb.TransactRequest); ok {
		for _, put := range transaction.Puts {
			keys = append(keys, put.Key)
		}
		return append(keys, transaction.Deletes...), false
	}
	if removal, ok := request.(interface{ GetPrefix() string }); ok && removal.GetPrefix() != "" {
		return []string{removal.GetPrefix()}, true
	}
	return []string{request.(interface{ GetKey() string }).GetKey()}, false
}

// keyStart is the read with which a watch of a key finds its position.
type keyStart struct {
	done   chan struct{}
	newest []Entry
	err    error
}

// startKey reads the position of a new watch in a goroutine, which ends with that read.
func (c *Client) startKey(ctx context.Context, key string, start watchStart) *keyStart {
	read := &keyStart{done: make(chan struct{})}
	release := c.watchStarts.add(&c.watchStarts.keys, key, start.initial)
	ctx, stop := c.programWaits.bind(ctx)
	go func() {
		defer close(read.done)
		defer release()
		defer stop()
		read.newest, read.err = c.readKeyStart(ctx, key, start)
	}()
	return read
}

// prefixStart is the first stream of a prefix watch, which runs in a goroutine. If no loop has begun when the first batch
// arrives, the stream ends there. So a watch that is never iterated holds one batch, and nothing at a node.
type prefixStart struct {
	isIterated atomic.Bool
	// Has room for the first batch. It closes when the stream has ended.
	batches chan Batch
	// Gets a value when the loop has taken a batch and continues. It closes when the loop has ended.
	continues chan struct{}
	// The stream's error, once batches is closed. errLoopExited if it has ended at its first batch.
	err error
}

func (c *Client) startPrefix(ctx context.Context, prefix string) *prefixStart {
	s := &prefixStart{batches: make(chan Batch, 1), continues: make(chan struct{}, 1)}
	release := c.watchStarts.add(&c.watchStarts.prefixes, prefix, true)
	ctx, stop := c.programWaits.bind(ctx)
	go func() {
		defer close(s.batches)
		defer release()
		defer stop()
		s.err = c.followPrefix(ctx, prefixWatch{prefix: prefix}, func(batch Batch, _ time.Time) error {
			release()
			s.batches <- batch
			if s.isIterated.Load() {
				if _, continues := <-s.continues; continues {
					return nil
				}
			}
			return errLoopExited
		})
	}()
	return s
}

// follow passes the stream's batches to receive. It returns nil if the caller must continue after the last one.
func (s *prefixStart) follow(receive func(Batch, time.Time) error) error {
	s.isIterated.Store(true)
	defer close(s.continues)
	for batch := range s.batches {
		if err := receive(batch, time.Time{}); err != nil {
			return err
		}
		s.continues <- struct{}{}
	}
	if s.err == errLoopExited {
		return nil
	}
	return s.err
}
