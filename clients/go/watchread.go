package hedgerow

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Versions that a key's watch reads at its start. At most one of them is from NoAppend.
	watchReadVersions = 2
	// Like lateAfter, for these reads. Each late request adds a connection, and a busy node needs long for a full batch.
	watchReadLateAfter = time.Second
)

// watchReads makes the reads with which watches of keys start. Thousands may start at once, so the reads have their own
// limit and their own queue: they take few connections, and delay no other read.
type watchReads struct {
	limit     callLimit
	succeeded atomic.Uint64
}

// readNewest returns the newest versions of a key, newest first.
func (w *watchReads) readNewest(ctx context.Context, c *Client, key string) ([]Entry, error) {
	if err := w.enter(ctx, c.timeout); err != nil {
		return nil, err
	}
	defer w.limit.leave()
	response, err := call(ctx, c, policy{what: "Watch"}, api.Get, &pb.GetRequest{Key: key, Limit: watchReadVersions})
	if err == nil {
		w.succeeded.Add(1)
	}
	return entriesOf(response.GetEntries()), err
}

// enter waits for as long as the reads of other watches succeed.
func (w *watchReads) enter(ctx context.Context, timeout time.Duration) error {
	for {
		before := w.succeeded.Load()
		err := w.limit.enter(ctx, "Watch", time.Now().Add(timeout))
		if !errors.Is(err, ErrOverloaded) || w.succeeded.Load() == before {
			return err
		}
	}
}
