package hedgerow

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum reads of an address that travel as requests of their own. No batch carries a large value, or two versions.
	maxLoneWatchReads = 2
	// Like lateAfter, for these reads. Each late request adds a connection, and a busy node needs long for a full batch.
	watchReadLateAfter = time.Second
)

// watchReads makes the reads with which watches of keys start. Thousands may start at once, so the reads have their own
// limit and their own queue: they take few connections, and delay no other read.
type watchReads struct {
	limit     callLimit
	succeeded atomic.Uint64
}

// readNewest returns the newest version of a key, also a deletion. A version from NoAppend is followed by the one before it.
func (w *watchReads) readNewest(ctx context.Context, c *Client, key string) ([]Entry, error) {
	if err := w.enter(ctx, c.timeout); err != nil {
		return nil, err
	}
	defer w.limit.leave()
	read := func(versions int64) ([]Entry, error) {
		response, err := call(ctx, c, policy{what: "Watch"}, api.Get, &pb.GetRequest{Key: key, Limit: versions})
		return entriesOf(response.GetEntries()), err
	}
	newest, err := read(1)
	if len(newest) > 0 && newest[0].ID == noAppendID {
		newest, err = read(2)
	}
	if err == nil {
		w.succeeded.Add(1)
	}
	return newest, err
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

// getForWatch makes one attempt of such a read.
func (s *sharingAPI) getForWatch(ctx context.Context, r *pb.GetRequest) (*pb.GetResponse, error) {
	sendAlone := func(ctx context.Context, r *pb.GetRequest) (*pb.GetResponse, error) {
		select {
		case s.loneWatchReads <- struct{}{}:
			defer s.loneWatchReads.leave()
			return s.api.Get(ctx, r)
		case <-ctx.Done():
			return nil, errNotSent
		}
	}
	if r.Limit > 1 {
		return sendAlone(ctx, r)
	}
	return share(ctx, s.watchReads, "Get", sendAlone, r)
}
