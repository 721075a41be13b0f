package hedgerow

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	pb "hedgerow/hedgerowv1"
)

const (
	// Maximum reads that travel as requests of their own. No batch carries a large value, or two versions.
	maxLoneWatchReads = 2
	// Like lateAfter, for these reads. Each late request adds a connection, and a busy node needs long for a full batch.
	watchReadLateAfter = time.Second
)

// watchReads makes the reads with which watches of keys start. Thousands may start at once, so the reads have their own
// limit and their own queue: they take few connections, and delay no other read.
type watchReads struct {
	limit callLimit
	// Limits the reads that travel alone, if the client shares requests.
	lone      callLimit
	succeeded atomic.Uint64
}

// readNewest returns the newest version of a key, also a deletion. A version from NoAppend is followed by the one before it.
func (w *watchReads) readNewest(ctx context.Context, c *Client, key string) ([]Entry, error) {
	if err := w.enter(ctx, w.limit, c.timeout); err != nil {
		return nil, err
	}
	defer w.limit.leave()
	newest, err := w.read(ctx, c, &pb.GetRequest{Key: key, Limit: 1})
	if len(newest) > 0 && newest[0].ID == noAppendID {
		newest, err = w.read(ctx, c, &pb.GetRequest{Key: key, Limit: 2})
	}
	return newest, err
}

// read makes one call. If that must wait to travel alone, it begins again in its turn, so the wait uses none of its timeout.
func (w *watchReads) read(ctx context.Context, c *Client, request *pb.GetRequest) ([]Entry, error) {
	hasTurn, needsTurn := false, false
	attempt := func(ctx context.Context, e *endpoint) (*pb.GetResponse, error) {
		sharing, isSharing := e.api.(*sharingAPI)
		if !isSharing {
			return e.api.Get(ctx, request)
		}
		if hasTurn {
			return sharing.api.Get(ctx, request)
		}
		sendAlone := func(ctx context.Context, request *pb.GetRequest) (*pb.GetResponse, error) {
			select {
			case w.lone <- struct{}{}:
				defer w.lone.leave()
				return sharing.api.Get(ctx, request)
			default:
				needsTurn = true
				return nil, nil
			}
		}
		if request.Limit > 1 {
			return sendAlone(ctx, request)
		}
		return share(ctx, sharing.watchReads, "Get", sendAlone, request)
	}
	response, err := callEndpoints(ctx, c, policy{what: "Watch"}, attempt)
	if needsTurn {
		if err := w.enter(ctx, w.lone, c.timeout); err != nil {
			return nil, err
		}
		defer w.lone.leave()
		hasTurn = true
		response, err = callEndpoints(ctx, c, policy{what: "Watch"}, attempt)
	}
	if err == nil {
		w.succeeded.Add(1)
	}
	return entriesOf(response.GetEntries()), err
}

// enter waits for as long as the reads of other watches succeed.
func (w *watchReads) enter(ctx context.Context, limit callLimit, timeout time.Duration) error {
	for {
		before := w.succeeded.Load()
		err := limit.enter(ctx, "Watch", time.Now().Add(timeout))
		if !errors.Is(err, ErrOverloaded) || w.succeeded.Load() == before {
			return err
		}
	}
}
